import Compression
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization

/// The network path between a client and its edges. It measures and counts the bodies that pass,
/// keeps them within the bandwidth limits, and compresses them when that saves time.
final class MeteredNetwork: Sendable {
    private struct State {
        var estimator: NetworkEstimator
        /// One element per direction.
        var buckets = [TokenBucket](repeating: .init(capacity: MeteredNetwork.burst), count: 2)
        var bytes: [UInt64] = [0, 0]
    }

    /// How much unused bandwidth is saved up. It makes up for timers that fire late.
    private static let burst: Duration = .milliseconds(100)
    /// A request with a smaller body measures the round-trip time rather than the bandwidth.
    private static let minTransferBytes: UInt64 = 8 << 10
    /// A body is sent compressed only if that saves 1/16 of it.
    private static let savedShare: UInt64 = 16

    let loop: any EventLoop
    private let environment: any Environment
    private let state: Mutex<State>
    /// The bandwidth limit of each direction, in bytes per second.
    private let limits: [Int?]
    /// Admits only as many uploads as can each keep the minimum rate. It is `nil` without a limit.
    private let uploads: TransferPermits?

    init(_ environment: any Environment, loop: any EventLoop, options: FileClientOptions) {
        let minLimit = FileClientOptions.minBandwidthLimit
        let limits = [options.maxUploadBytesPerSecond, options.maxDownloadBytesPerSecond]
            .map { $0.map { max($0, minLimit) } }
        self.loop = loop
        self.environment = environment
        self.limits = limits.map { $0.map { Int(clamping: $0) } }
        self.uploads = limits[0].map { limit in TransferPermits { Int(clamping: limit / minLimit) }
        }
        self.state = Mutex(
            State(
                estimator: NetworkEstimator(
                    maxUploadBytesPerSecond: limits[0], maxDownloadBytesPerSecond: limits[1])))
    }

    /// Gives access to the estimator and the current time.
    func estimate<Value: Sendable>(_ body: (inout NetworkEstimator, Instant) -> Value) -> Value {
        let now = self.loop.now
        return self.state.withLock { body(&$0.estimator, now) }
    }

    var transferLimits: TransferLimits { self.estimate { $0.transferLimits(at: $1) } }

    var traffic: (sentBytes: UInt64, receivedBytes: UInt64) {
        self.state.withLock { ($0.bytes[0], $0.bytes[1]) }
    }

    // MARK: Bandwidth limits

    /// Returns how much to move at a time, or `nil` if the direction has no limit.
    ///
    /// That amount is a *turn*: 1/32 of a second at the limit, from 1 to 64 KiB. `move` pauses once
    /// per turn, so a large buffer causes many short pauses instead of one long silence.
    func turnBytes(_ direction: NetworkEstimator.Direction) -> Int? {
        self.limits[direction.rawValue].map { min(max($0 / 32, 1 << 10), 64 << 10) }
    }

    /// Counts bytes, and waits until the limit allows them.
    func move(_ count: Int, _ direction: NetworkEstimator.Direction) async throws(HTTPClientError) {
        let now = self.loop.now
        let pause = self.state.withLock { state -> Duration in
            state.bytes[direction.rawValue] += UInt64(count)
            guard let limit = self.limits[direction.rawValue] else { return .zero }
            return state.buckets[direction.rawValue].take(count, perSecond: limit, at: now)
        }
        guard pause > .zero else { return }
        do { try await self.loop.sleep(for: pause) } catch { throw .connection(.closed) }
    }

    // MARK: Sending

    /// Passes a request's body through the connection.
    ///
    /// - Parameter send: Sends the request with the given body. Its deadline must begin when it is
    ///   called, since a request may first wait for its share of the bandwidth limit.
    func send(
        _ body: RequestBody, bodyBytes: UInt64,
        _ send: (RequestBody) async throws(HTTPClientError) -> HTTPClientResponse
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        guard bodyBytes > 0, let uploads else {
            return try await self.measure(body, bodyBytes, send)
        }
        return try await uploads.holding { () async throws(HTTPClientError) in
            try await self.measure(body, bodyBytes, send)
        }
    }

    private func measure(
        _ body: RequestBody, _ bodyBytes: UInt64,
        _ send: (RequestBody) async throws(HTTPClientError) -> HTTPClientResponse
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        let began = self.loop.now
        guard bodyBytes >= Self.minTransferBytes else {
            let response = try await send(try await self.metered(body))
            self.estimate { $0.answered(after: $1 - began) }
            return response
        }
        let transfer = self.estimate { $0.began(.upload, at: $1) }
        do throws(HTTPClientError) {
            let response = try await send(try await self.metered(body))
            // An edge that refuses a request doesn't wait for its body.
            let bytes = response.head.status.isSuccess ? bodyBytes : 0
            let busy = Self.edgeTime(in: response.head)
            self.estimate {
                $0.ended(
                    transfer, bytes: bytes, waited: $1 - began - (busy ?? .zero),
                    isExact: busy != nil, at: $1)
            }
            return response
        } catch {
            self.estimate { $0.failed(transfer, at: $1) }
            throw error
        }
    }

    /// Returns how long the edge worked on a request, without waiting for its body.
    private static func edgeTime(in head: ResponseHead) -> Duration? {
        let prefix = "edge;dur=".utf8
        guard let value = head.headers.first("server-timing"), value.starts(with: prefix) else {
            return nil
        }
        return UInt32(String(repairing: value.dropFirst(prefix.count)))
            .map { .milliseconds($0) }
    }

    /// Returns a body that is counted, and that waits for its turns if there is a limit.
    private func metered(_ body: RequestBody) async throws(HTTPClientError) -> RequestBody {
        let turnBytes = self.turnBytes(.upload) ?? .max
        if case .bytes(let bytes) = body, bytes.count <= turnBytes {
            try await self.move(bytes.count, .upload)
            return body
        }
        guard let (length, next) = Self.pieces(of: body) else { return body }
        var rest: ArraySlice<UInt8> = []
        return .stream(length: length) {
            if rest.isEmpty {
                guard let piece = try await next() else { return nil }
                rest = piece
            }
            let turn = rest.prefix(turnBytes)
            rest = rest.count > turn.count ? rest.dropFirst(turn.count) : []
            try await self.move(turn.count, .upload)
            return turn
        }
    }

    private static func pieces(
        of body: RequestBody
    ) -> (length: UInt64?, next: () async throws -> ArraySlice<UInt8>?)? {
        switch body {
        case .none: return nil
        case .stream(let length, let next): return (length, next)
        case .bytes(let bytes):
            var piece: ArraySlice<UInt8>? = bytes[...]
            return (UInt64(bytes.count), { piece.take() })
        }
    }

    // MARK: Compression

    /// Returns whether a compressible body arrives sooner if it is compressed.
    func favorsCompression(_ direction: NetworkEstimator.Direction) -> Bool {
        self.estimate { $0.level(for: direction, at: $1) } != nil
    }

    /// Compresses a request's body with zstd, or returns `nil` if it is better sent as it is. That
    /// includes a body that can't be read, since sending it reports why.
    func compress(_ body: () -> RequestBody, bodyBytes: UInt64, type: String?) async -> [UInt8]? {
        guard bodyBytes >= Compressibility.minBodyBytes, bodyBytes <= ContentCoding.maxDecodedBytes,
            let level = self.estimate({ $0.level(for: .upload, at: $1) }),
            type.map(Compressibility.isCompressed) != true,
            let (_, next) = Self.pieces(of: body())
        else { return nil }
        var output: [UInt8] = []
        var doneBytes: UInt64 = 0
        while doneBytes < bodyBytes {
            let piece: ArraySlice<UInt8>?
            do { piece = try await next() } catch { return nil }
            guard let piece, !piece.isEmpty,
                doneBytes > 0 || !piece.withUnsafeBytes(Compressibility.looksRandom)
            else { return nil }
            let (frame, time) = await self.environment.blocking(.compute) { [environment] in
                let began = environment.now
                let frame = Zstd.compress(piece, level: level)
                return (frame, environment.now - began)
            }
            self.estimate { estimator, _ in
                estimator.compressed(bytes: piece.count, level: level, in: time)
            }
            output += frame
            doneBytes += UInt64(piece.count)
        }
        let isWorthwhile = output.count <= bodyBytes - bodyBytes / Self.savedShare
        return doneBytes == bodyBytes && isWorthwhile ? output : nil
    }
}
