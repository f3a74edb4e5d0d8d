import Catalog
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Wire

/// One response that a cache node serves from a lease. It fetches the slices that aren't cached,
/// and knows whether the response may continue.
///
/// If the edge has lost the lease, or stopped confirming it, the transfer presents its request
/// again and continues with the new one. While there is no edge, it pauses.
final class LeaseTransfer: ChunkSource {
    private struct State {
        var lease: ContentLease
        /// When access was last known to be granted, or `nil` if the edge has lost the lease.
        var confirmed: Instant?
        var isRenewing = false
    }

    private static let retryPause: Duration = .milliseconds(100)
    /// The longest that a call waits for its turn on a slow network.
    private static let maxQueueTime: Duration = .seconds(3_600)

    private let request: HTTPRequest
    private let requestClass: RequestClass
    private let client: LeaseClient
    private let loop: any EventLoop
    /// Whether it began before any outage. Otherwise its client had better get an error at once.
    private let mayPause: Bool
    private let state: Mutex<State>

    init(
        _ lease: ContentLease, confirmed: Instant, for exchange: APIExchange, client: LeaseClient
    ) {
        self.request = exchange.request
        self.requestClass = exchange.requestClass
        self.client = client
        self.loop = exchange.loop
        self.mayPause = !client.follower.isCutOff
        self.state = Mutex(State(lease: lease, confirmed: confirmed))
    }

    var lease: ContentLease { self.state.withLock { $0.lease } }

    // MARK: Authorization

    func leaseWasConfirmed(_ id: LeaseID, at time: Instant) {
        self.state.withLock { state in
            if state.lease.id == id { state.confirmed = max(state.confirmed ?? time, time) }
        }
    }

    func leaseWasLost(_ id: LeaseID) {
        self.client.follower.remove(id)
        self.state.withLock { if $0.lease.id == id { $0.confirmed = nil } }
    }

    /// Returns if the response may continue. It waits for an edge if the lease is stale.
    ///
    /// - Throws: A `Denial`, or `.unavailable` if no edge has answered within `CacheNode.maxPause`.
    func check(maxStaleness: Duration) async throws {
        _ = try await self.validLease(
            maxStaleness: maxStaleness, deadline: self.loop.now + CacheNode.maxPause)
    }

    /// Returns the lease, after renewing it if it is lost or stale. Concurrent calls share that.
    private func validLease(
        maxStaleness: Duration?, deadline: Instant
    ) async throws -> ContentLease {
        while true {
            let now = self.loop.now
            let (lease, mustRenew) = self.state.withLock { state -> (ContentLease?, Bool) in
                if let confirmed = state.confirmed,
                    maxStaleness.map({ now - confirmed < $0 }) ?? true
                {
                    return (state.lease, false)
                }
                defer { state.isRenewing = true }
                return (nil, !state.isRenewing)
            }
            if let lease { return lease }
            if mustRenew, let renewed = try await self.renew(deadline: deadline) { return renewed }
            try await self.pause(after: "the lease could not be renewed", deadline: deadline)
        }
    }

    /// Presents the request again. Returns `nil` if the edge has no answer yet.
    ///
    /// - Throws: A `Denial` if the request is refused, or now leads to other content.
    private func renew(deadline: Instant) async throws -> ContentLease? {
        defer { self.state.withLock { $0.isRenewing = false } }
        let requested = self.loop.now
        let answer: LeaseClient.Answer
        do {
            answer = try await self.client.present(
                self.request, self.requestClass, on: self.loop, deadline: deadline)
        } catch { return nil }
        switch answer {
        case .response(let response):
            guard response.head.status.isTransient else {
                throw Denial.endedByEdge(response.head.headers.text("x-amz-request-id") ?? "-")
            }
            await response.discard()
            return nil
        case .lease(let lease, _):
            let (old, new) = (self.lease.response.head, lease.response.head)
            // In a drive, the ETag of a version changes when its file is renamed or saved again.
            guard old.manifest == new.manifest, old.version == new.version || old.etag == new.etag
            else {
                throw Denial.leaseEnded
            }
            self.state.withLock { ($0.lease, $0.confirmed) = (lease, requested) }
            return lease
        }
    }

    private func pause(after failure: String, deadline: Instant) async throws {
        guard self.loop.now + Self.retryPause < deadline else {
            throw AccessError.unavailable(failure)
        }
        do { try await self.loop.sleep(for: Self.retryPause) } catch {
            throw AccessError.unavailable(failure)
        }
    }

    // MARK: Content

    func run(at position: UInt64, deadline: Instant) async throws -> ChunkRun {
        if case .chunks(let run, _) = self.lease.content, run.range.contains(position) {
            return run
        }
        return try await self.call(CachePath.chunks, deadline: deadline) { token, deadline in
            try await self.send(
                ChunksRequest(at: position, of: token), to: CachePath.chunks, by: deadline)
        }
    }

    /// On a slow network, this takes several requests in one turn. One that began before the line
    /// proved slow is given up if it hardly moves, or its many rivals would clog the line for
    /// minutes.
    func fetch(
        _ request: FrameRequest, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames {
        let origin = self.client.origin
        var (lengths, body) = ([Int](), [[UInt8]]())
        try await self.call(CachePath.frames, deadline: deadline) { token, deadline -> Void in
            let (wasSlow, timeout) = (origin.isNetworkSlow, deadline - self.loop.now)
            while lengths.count < request.frames.count {
                let frames = request.frames.dropFirst(lengths.count).prefix(origin.maxFrames)
                let piece: SealedFrames = try await self.send(
                    FramesRequest(frames, at: request.position, of: token), to: CachePath.frames,
                    by: self.loop.now + timeout
                ) { !wasSlow && origin.isNetworkCongested }
                lengths += piece.lengths
                body += piece.body
                // An edge that sends no frames would keep this loop running. Stop, and let `verify`
                // reject the wrong count.
                if piece.lengths.count != frames.count { return }
            }
        }
        return try request.verify(SealedFrames(lengths: lengths, body: body))
    }

    private func send<Answer: WireMessage>(
        _ message: some WireMessage, to path: String, by deadline: Instant,
        isAbandoned: @escaping () -> Bool = { false }
    ) async throws -> Answer {
        let follower = self.client.follower
        return try await self.client.origin.call(
            path, message, in: .misses, on: self.loop, deadline: deadline
        ) { follower.isCutOff || Task.isCancelled || isAbandoned() }
    }

    /// Waits for a permit of `missQueue`. While a slow network is busy with the requests ahead, the
    /// wait doesn't count against the deadline.
    private func awaitTurn(
        for path: String, by deadline: inout Instant, limit: Instant
    ) async throws -> FairBudget.Permit {
        defer {
            if self.client.origin.isNetworkSlow {
                deadline = max(deadline, min(self.loop.now + CacheNode.maxPause, limit))
            }
        }
        return try await self.client.awaitTurn(
            isSlice: path == CachePath.frames, on: self.loop, by: deadline)
    }

    /// Makes a call about the lease, and repeats it across an outage or a change of edge.
    private func call<Answer>(
        _ path: String, deadline: Instant, _ attempt: (LeaseToken, Instant) async throws -> Answer
    ) async throws -> Answer {
        let (follower, limit) = (self.client.follower, self.loop.now + Self.maxQueueTime)
        var deadline = deadline
        while self.mayPause || !follower.isCutOff {
            let token = try await self.validLease(maxStaleness: nil, deadline: deadline).token
            do {
                let permit = try await self.awaitTurn(for: path, by: &deadline, limit: limit)
                defer { self.client.origin.missQueue.release(permit) }
                return try await attempt(token, deadline)
            } catch {
                if case OriginCallError.status(.gone) = error {
                    self.leaseWasLost(token.id)
                } else if case OriginCallError.status(let status) = error, !status.isTransient {
                    follower.remove(token.id)
                    if status == .forbidden { throw Denial.endedByEdge(token.id.recordName) }
                    throw AccessError.unreadable("\(path): \(status)")
                }
                try await self.pause(after: "\(path): \(error)", deadline: deadline)
            }
        }
        throw AccessError.unavailable("no edge is reachable")
    }
}
