import Cryptography
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization

/// Reads from the cache node that the edges assign to the client's network.
///
/// A cache node is not trusted. This type has no credentials to send it, and its callers verify
/// what it returns against hashes from an edge. Nothing is retried: the caller asks an edge
/// instead, and the node is avoided for a while.
final class CacheNodeClient: Sendable {
    /// The timeout for connecting, and for silence once connected.
    private static let connectTimeout: Duration = .seconds(2)
    private static let stallTimeout: Duration = .seconds(10)
    /// The rate below which a response counts as stalled.
    private static let minBytesPerSecond = 16 << 10
    /// How long the node is avoided after a failure, and after one that cost time or bytes.
    private static let cooldown: Duration = .seconds(60)
    private static let longCooldown: Duration = .seconds(600)

    private struct State {
        var node: EdgeAddress?
        var cooldownEnd: Instant?
    }

    private let network: MeteredNetwork
    private let http: HTTPClient
    private let requiresTLS: Bool
    private let onFailure: @Sendable (FailedAttempt) -> Void
    private let state = Mutex(State())

    init(
        _ environment: any Environment, network: MeteredNetwork, options: FileClientOptions,
        security: (any ChannelSecurity)?
    ) {
        var settings = options.http
        settings.connectTimeout = Self.connectTimeout
        settings.minBytesPerSecond = Self.minBytesPerSecond
        settings.rateWindow = Self.stallTimeout
        self.http = HTTPClient(
            environment, loop: network.loop, security: security, settings: settings
        ) { stream, _ in WatchedStream(stream) { $0 >= Self.stallTimeout } }
        self.network = network
        self.requiresTLS = options.edges.allSatisfy(\.isSecure)
        self.onFailure = options.onCacheFailure
    }

    /// Closes idle connections.
    func close() { self.http.closeUnused() }

    /// The node that the last response of the files API named, if any.
    var assigned: EdgeAddress? { self.state.withLock { $0.node } }

    /// Whether the client has a cache node that hasn't failed recently.
    var isUsable: Bool {
        let now = self.network.loop.now
        return self.state.withLock { $0.node != nil && $0.cooldownEnd ?? now <= now }
    }

    /// Records which node a successful response of the files API names.
    func edgeAnswered(_ head: ResponseHead) {
        var node = head.headers.text("holdfast-cache-node").flatMap { EdgeAddress($0) }
        // A client that reaches all edges over TLS must not send signed URLs, or receive files, in
        // the clear.
        if self.requiresTLS, node?.isSecure == false { node = nil }
        self.state.withLock { $0.node = node }
    }

    /// Streams a non-empty byte range, unverified.
    ///
    /// - Parameter take: Receives the bytes in order with their offset, never outside `range`.
    /// - Returns: `false` if the node didn't deliver all of the range.
    /// - Throws: Whatever `take` throws.
    func read<Failure>(
        _ range: Range<UInt64>, of url: DownloadURL,
        _ take: (_ bytes: [UInt8], _ offset: UInt64) async throws(Failure) -> Void
    ) async throws(Failure) -> Bool {
        guard self.isUsable, let node = self.assigned,
            let response = await self.request(range, of: url, from: node)
        else { return false }
        defer { response.close() }
        var rest = range
        while !rest.isEmpty {
            let bytes: [UInt8]
            do throws(HTTPClientError) {
                let limit = self.network.turnBytes(.download) ?? TransferBounds.readBytes
                bytes = try await response.read(upTo: min(rest.count, limit))
                if bytes.isEmpty { throw .responseTruncated }
                // The bandwidth limit applies, but the estimates describe the connection to the
                // edges.
                try await self.network.move(bytes.count, .download)
            } catch {
                self.failed(error, at: node)
                return false
            }
            try await take(bytes, rest.lowerBound)
            rest = rest.dropFirst(bytes.count)
        }
        return true
    }

    private func request(
        _ range: Range<UInt64>, of url: DownloadURL, from node: EdgeAddress
    ) async -> HTTPClientResponse? {
        let isWhole = range == 0..<url.sizeBytes
        var request: OutgoingRequest
        do {
            request = try OutgoingRequest(.get, target: url.target, host: node.host)
            let bytes = "bytes=\(range.lowerBound)-\(range.upperBound - 1)"
            if !isWhole { try request.headers.add("Range", bytes) }
        } catch { return nil }
        do throws(HTTPClientError) {
            let response = try await self.http.send(
                request, to: node.endpoint,
                deadline: self.network.loop.now + Self.connectTimeout + Self.stallTimeout)
            let status = response.head.status
            if status == (isWhole ? .ok : .partialContent) { return response }
            // These concern one URL, such as that of a version that was just deleted.
            if status != .forbidden, status != .notFound {
                self.failed(EdgeFailure(response.head) ?? .failed(status: status.rawValue))
            }
        } catch { self.failed(error, at: node) }
        return nil
    }

    private func failed(_ error: HTTPClientError, at node: EdgeAddress) {
        do {
            self.failed(try EdgeFailure(error, at: node, subject: ""))
        } catch { self.failed(.broken) }
    }

    /// Avoids the node for a while, and reports that once.
    func failed(_ failure: EdgeFailure) {
        guard !Task.isCancelled, let node = self.assigned else { return }
        let isCostly = failure == .timedOut || failure == .corrupted
        if self.isUsable {
            self.onFailure(FailedAttempt(edge: node, failure: failure, reason: nil))
        }
        self.avoid(for: isCostly ? Self.longCooldown : Self.cooldown)
    }

    /// Avoids the node for a while.
    func avoid(for duration: Duration = CacheNodeClient.cooldown) {
        let end = self.network.loop.now + duration
        self.state.withLock { $0.cooldownEnd = max($0.cooldownEnd ?? end, end) }
    }
}
