import APIDocuments
import Compression
import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing
import Synchronization

/// A response with its complete body.
package struct EdgeResponse {
    let head: ResponseHead
    package let body: [UInt8]
    let edge: EdgeAddress
    /// What error messages should name.
    let subject: String

    /// Parses a response of the files API.
    func decode<Document: JSONConvertible>(
        _ type: Document.Type = Document.self
    ) throws(FileClientError) -> Document {
        guard let json = JSONValue(self.body), let document = Document(json: json) else {
            throw .malformedResponse(subject: self.subject)
        }
        return document
    }

    /// Parses a response of the S3 API, which is malformed if `read` returns `nil`.
    func parse<Value>(_ read: (XMLElement) -> Value?) throws(FileClientError) -> Value {
        if let value = self.document.flatMap(read) { return value }
        throw .malformedResponse(subject: self.subject)
    }

    func document(named name: String) throws(FileClientError) -> XMLElement {
        try self.parse { $0.name == name ? $0 : nil }
    }

    /// The body parsed as XML, or `nil` if it isn't XML.
    var document: XMLElement? { Self.document(self.body) }

    static func document(_ body: [UInt8]) -> XMLElement? {
        do { return try XMLElement.read(body) } catch { return nil }
    }
}

/// Sends idempotent requests, failing over between edges until one accepts or refuses the request
/// or the retries are exhausted. It must be used from a single event loop.
final class EdgeClient: Sendable {
    private let edges: [EdgeAddress]
    let options: FileClientOptions
    let network: MeteredNetwork
    let cache: CacheNodeClient
    let fence = WriteFence()
    private let signer: RequestSigner
    private let environment: any Environment
    let loop: any EventLoop
    let security: (any ChannelSecurity)?
    private let http: HTTPClient
    private let monitor: EdgeMonitor
    private let turns: Mutex<EdgeRotation>
    /// The source of retry jitter. It is not cryptographically secure.
    let jitter: Mutex<SeededGenerator>
    /// Scales pages and batches.
    let sizes = Mutex(LoadScale())
    /// Scales the number of concurrent transfers.
    let concurrency = Mutex(LoadScale())
    private let bodyLimit = Mutex(Int(UInt32.max))
    /// Until when new requests wait, because another was refused for overload.
    private let pausedUntil = Mutex(Instant(nanoseconds: 0))

    /// The result of one attempt.
    private enum Attempt {
        case answered(StreamedResponse)
        case failed(EdgeFailure, EdgeRefusal?)
    }

    /// Creates a client. `security` is required for `https://` edges.
    init(
        _ environment: any Environment, loop: any EventLoop, options: FileClientOptions,
        security: (any ChannelSecurity)?, sibling: EdgeClient? = nil
    ) {
        invariant(!options.edges.isEmpty, "a client has at least one edge")
        self.edges = options.edges
        self.options = options
        self.signer = RequestSigner(options.credentials)
        self.environment = environment
        self.loop = loop
        self.security = security
        self.network = sibling?.network ?? MeteredNetwork(environment, loop: loop, options: options)
        self.cache = CacheNodeClient(
            environment, network: self.network, options: options, security: security)
        var settings = options.http
        settings.minBytesPerSecond = TransferBounds.minBytesPerSecond
        if options.edges.count > 1 {
            settings.connectTimeout = TransferBounds.failoverConnectTimeout
        }
        let monitor =
            sibling?.monitor
            ?? EdgeMonitor(environment, loop: loop, options: options, security: security)
        self.monitor = monitor
        self.http = HTTPClient(environment, loop: loop, security: security, settings: settings) {
            monitor.watch($0, to: $1)
        }
        let seed = environment.randomNumber()
        var generator = SeededGenerator(seed: seed)
        // Start at a random edge, so that many short-lived clients don't all use the first.
        let first = Int(generator.next() % UInt64(options.edges.count))
        self.turns = Mutex(EdgeRotation(edgeCount: options.edges.count, first: first))
        self.jitter = Mutex(generator)
    }

    /// Closes idle connections.
    func close() {
        self.http.closeUnused()
        self.monitor.close()
        self.cache.close()
    }

    /// The size of a body that the connection is likely to carry: half of the last one that was
    /// interrupted, and an eighth of what has arrived since.
    var maxBodyBytes: Int { self.bodyLimit.withLock { $0 } }

    /// Whether all edges use TLS.
    var isSecure: Bool { self.edges.allSatisfy(\.isSecure) }

    /// Returns the retry state for a new request, starting at the next edge in the rotation.
    func attempts(maxRounds: Int? = nil) -> EdgeAttempts {
        let now = self.loop.now
        let first = self.turns.withLock { $0.next(at: now) }
        var limits = self.options.attempts
        limits.maxRounds = maxRounds ?? limits.maxRounds
        return EdgeAttempts(edgeCount: self.edges.count, first: first, limits: limits)
    }

    /// Sends a request with a small signed body, and reads the whole response.
    ///
    /// - Throws: `.responseTooLarge` if the response exceeds `limitBytes`.
    func fetch(
        _ request: EdgeRequest, body: [UInt8] = [],
        limitBytes: Int = TransferBounds.maxResponseBytes
    ) async throws(FileClientError) -> EdgeResponse {
        var request = request
        if !body.isEmpty, self.signer.signsPayload { request.payload = .hash(SHA256.hash(body)) }
        return try await self.fetch(
            request, bodyBytes: UInt64(body.count), limitBytes: limitBytes
        ) { body.isEmpty ? .none : .bytes(body) }
    }

    /// Sends a request with a large body, which `body` recreates for each attempt, and reads the
    /// whole response.
    func fetch(
        _ request: EdgeRequest, bodyBytes: UInt64,
        limitBytes: Int = TransferBounds.maxResponseBytes, body: () -> RequestBody
    ) async throws(FileClientError) -> EdgeResponse {
        let type = request.headers.first { $0.name == "content-type" }?.value
        if request.compressesBody,
            let bytes = await self.network.compress(body, bodyBytes: bodyBytes, type: type)
        {
            var compressed = request
            compressed.headers += [
                ("content-encoding", ContentCoding.zstd.rawValue),
                ("\(ContentCoding.decodedLengthHeader)", "\(bodyBytes)"),
            ]
            // An edge that is short of memory asks for the plain body (RFC 9110 §12.5.3).
            compressed.acceptedRefusals.append(.unsupportedMediaType)
            let response = try await self.collect(compressed, UInt64(bytes.count), limitBytes) {
                .bytes(bytes)
            }
            if response.head.status != .unsupportedMediaType { return response }
        }
        return try await self.collect(request, bodyBytes, limitBytes, body)
    }

    /// Sends independent entries in batches whose size follows the load. Entries that are refused
    /// for overload are sent again.
    ///
    /// - Parameters:
    ///   - isAtomic: Whether the entries must all be in one request.
    ///   - send: Fetches the request with some entries, and returns a result for each.
    /// - Throws: The error of any batch. Earlier batches stay applied.
    func inBatches<Entry, Value>(
        _ entries: [Entry], of request: EdgeRequest, isAtomic: Bool = false,
        sizeBytes: (Entry) -> Int = { _ in 0 },
        send: ([Entry], EdgeRequest) async throws(FileClientError) -> [Result<Value, EdgeRefusal>]
    ) async throws(FileClientError) -> [Result<Value, EdgeRefusal>] {
        var results = [Result<Value, EdgeRefusal>?](repeating: nil, count: entries.count)
        var (request, attempts) = (request, self.attempts())
        request.isBatch = true
        while case let left = results.indices.filter({ results[$0] == nil }), !left.isEmpty {
            var freeBytes = self.maxBodyBytes
            let maxCount = self.sizes.withLock { $0.scaled(BatchRequest.maxChanges) }
            let batch = left.prefix(isAtomic ? left.count : maxCount).prefix {
                freeBytes -= sizeBytes(entries[$0])
                return freeBytes >= 0 || $0 == left.first || isAtomic
            }
            // Only one attempt is made, so that a retry can send a smaller batch.
            var once = request
            once.onlyEdge = attempts.edge
            var failure: (kind: EdgeFailure, reason: EdgeRefusal?)?
            do throws(FileClientError) {
                for (index, result) in zip(batch, try await send(batch.map { entries[$0] }, once)) {
                    if case .failure(let refusal) = result, refusal.isOverload {
                        failure = (.overloaded(retryAfter: nil), refusal)
                        continue
                    }
                    // After a 5xx the change may still be applied, except for 507 (no space).
                    if case .failure(let refusal) = result, refusal.status >= 500,
                        refusal.status != 507
                    {
                        // A later batch may throw, and then the caller never sees this result.
                        if request.isFenced { self.fence.hasUnknownOutcome = true }
                        self.sizes.withLock { $0.failed(at: self.loop.now) }
                    }
                    results[index] = result
                    attempts.progressed()
                }
            } catch {
                guard case .retriesExhausted(_, _, let last, let reason, _) = error else {
                    throw error
                }
                failure = (last, reason)
            }
            guard let failure else { continue }
            try await self.prepareNext(&attempts, after: failure.kind, failure.reason, of: request)
        }
        return results.compactMap { $0 }
    }

    private func collect(
        _ request: EdgeRequest, _ bodyBytes: UInt64, _ limitBytes: Int, _ body: () -> RequestBody
    ) async throws(FileClientError) -> EdgeResponse {
        var attempts =
            request.onlyEdge.map { EdgeAttempts(edgeCount: self.edges.count, first: $0) }
            ?? self.attempts(maxRounds: request.triesEachEdgeOnce ? 1 : nil)
        while true {
            let response = try await self.send(
                request, &attempts, bodyBytes: bodyBytes, body: body)
            do {
                let body = try await response.collect(limit: limitBytes)
                return EdgeResponse(
                    head: response.head, body: body, edge: self.edges[attempts.edge],
                    subject: request.subject)
            } catch {
                try await self.prepareNext(&attempts, after: error, of: request)
            }
        }
    }

    /// Sends a request until an edge accepts or refuses it, and returns the response with its body
    /// unread.
    ///
    /// - Parameters:
    ///   - attempts: The retry state, which the caller can reuse if the response body fails.
    ///   - bodyBytes: The size of the body. `body` is called once per attempt.
    func send(
        _ request: EdgeRequest, _ attempts: inout EdgeAttempts, bodyBytes: UInt64 = 0,
        body: () -> RequestBody = { .none }
    ) async throws(FileClientError) -> StreamedResponse {
        var request = request
        if request.acceptsCompression, self.network.favorsCompression(.download) {
            request.headers.append(("accept-encoding", ContentCoding.zstd.rawValue))
        }
        let wait = self.pausedUntil.withLock { $0 }
        if case let now = self.loop.now, wait > now { try await self.pause(wait - now) }
        while true {
            let edge = self.edges[attempts.edge]
            var request = request
            let page = request.pageSizeIndex
            if let page, let size = Int(request.query[page].value) {
                request.query[page].value = "\(self.sizes.withLock { $0.scaled(size) })"
            }
            if request.isFenced, let token = self.fence.token {
                request.headers.append(("holdfast-fencing-token", token))
            }
            let outgoing: OutgoingRequest
            do {
                outgoing = try self.signer.sign(
                    request, for: edge, at: self.environment.wallClock)
            } catch {
                throw .unsendable(subject: request.subject)
            }
            switch try await self.attempt(outgoing, request, edge, body(), bodyBytes) {
            case .answered(let response):
                let position = attempts.edge
                self.turns.withLock { $0.answered(position) }
                self.concurrency.withLock { $0.succeeded() }
                self.bodyLimit.withLock { $0 += Int(bodyBytes / 8) }
                if page != nil || request.isBatch { self.sizes.withLock { $0.succeeded() } }
                if response.head.status.isSuccess, request.rawPath.starts(with: "/v1/".utf8) {
                    self.cache.edgeAnswered(response.head)
                }
                return try await self.checkStatus(response, request)
            case .failed(let failure, let reason):
                if failure.isInterruption, bodyBytes > TransferBounds.minBodyBytes {
                    let half = max(Int(bodyBytes / 2), TransferBounds.minBodyBytes)
                    self.bodyLimit.withLock { $0 = min($0, half) }
                    // This makes `prepareNext` throw, so that the caller divides the body.
                    if request.isDivisible { request.onlyEdge = attempts.edge }
                }
                try await self.prepareNext(&attempts, after: failure, reason, of: request)
            }
        }
    }

    /// Records a failure while reading a response body, and waits for the next attempt. Throws if
    /// there is none.
    func prepareNext(
        _ attempts: inout EdgeAttempts, after error: HTTPClientError, of request: EdgeRequest
    ) async throws(FileClientError) {
        let failure = try EdgeFailure(
            error, at: self.edges[attempts.edge], subject: request.subject)
        try await self.prepareNext(&attempts, after: failure, of: request)
    }

    /// Records a failure and waits for the next attempt. Throws if there is none.
    func prepareNext(
        _ attempts: inout EdgeAttempts, after failure: EdgeFailure, _ reason: EdgeRefusal? = nil,
        of request: EdgeRequest
    ) async throws(FileClientError) {
        if request.isFenced, !failure.isOverload { self.fence.hasUnknownOutcome = true }
        guard !Task.isCancelled else { throw .cancelled }
        let (edge, count) = (attempts.edge, attempts.attemptCount)
        let now = self.loop.now
        // The idle connections have probably met the same fate.
        if failure == .timedOut { self.http.closeUnused() }
        // An edge that returned one corrupt object may still serve others correctly.
        if failure != .corrupted, !failure.isOverload {
            self.turns.withLock { $0.failed(edge, at: now, hasTimedOut: failure == .timedOut) }
        }
        guard request.onlyEdge == nil else {
            throw .retriesExhausted(
                subject: request.subject, edge: self.edges[edge], last: failure, reason: reason,
                attempts: count)
        }
        if failure.suggestsSmallerRequests, request.isBatch || request.pageSizeIndex != nil {
            self.sizes.withLock { $0.failed(at: now) }
        }
        let attempt = FailedAttempt(edge: self.edges[edge], failure: failure, reason: reason)
        if reason != nil { attempts.lastExplained = attempt }
        let shown = failure == .unreachable ? attempts.lastExplained ?? attempt : attempt
        let jitter = self.jitter.withLock { $0.next() }
        switch attempts.failed(failure, at: self.loop.now, jitter: jitter) {
        case .again(_, let pause):
            if failure.isOverload {
                self.concurrency.withLock { $0.failed(at: now) }
                self.pausedUntil.withLock {
                    $0 = max($0, now + min(pause, self.options.attempts.maxRetryAfter))
                }
            }
            if pause > .zero || failure == .timedOut { self.options.onRetry(shown) }
            if pause > .zero { try await self.pause(pause) }
        case .giveUp:
            throw .retriesExhausted(
                subject: request.subject, edge: shown.edge, last: shown.failure,
                reason: shown.reason, attempts: count)
        }
    }

    /// Runs `work` with a connection of its own, which is closed when it returns or is cancelled.
    /// It is for a request that waits: unlike on pooled connections, silence causes no probes.
    ///
    /// - Parameter work: Sends the signed request, once.
    func withOwnConnection(
        for request: EdgeRequest, to edge: EdgeAddress,
        _ work: (HTTPClient, OutgoingRequest) async throws -> Void
    ) async throws {
        let outgoing = try self.signer.sign(request, for: edge, at: self.environment.wallClock)
        let http = HTTPClient(
            self.environment, loop: self.loop, security: self.security, settings: self.options.http
        ) { stream, _ in
            self.monitor.watch(stream, to: nil)
        }
        defer { http.closeUnused() }
        try await work(http, outgoing)
    }

    /// Sleeps between polls or attempts.
    func pause(_ duration: Duration) async throws(FileClientError) {
        do { try await self.loop.sleep(for: duration) } catch { throw .cancelled }
    }

    /// Sends a prepared request once, without retries.
    func exchange(
        _ request: OutgoingRequest, with edge: EdgeAddress, body: RequestBody = .none,
        bodyBytes: UInt64 = 0, acceptsCompression: Bool = false
    ) async throws(HTTPClientError) -> StreamedResponse {
        let response = try await self.network.send(body, bodyBytes: bodyBytes) {
            (body) async throws(HTTPClientError) in
            try await self.http.send(
                request, to: edge.endpoint, body: body,
                // Let the edge refuse a large body before it is sent.
                expectsContinue: bodyBytes > UInt64(TransferBounds.pieceBytes),
                deadline: TransferBounds.deadline(from: self.loop.now, bodyBytes: bodyBytes))
        }
        return StreamedResponse(response, on: self.network, acceptsCompression: acceptsCompression)
    }

    private func attempt(
        _ outgoing: OutgoingRequest, _ request: EdgeRequest, _ edge: EdgeAddress,
        _ body: RequestBody, _ bodyBytes: UInt64
    ) async throws(FileClientError) -> Attempt {
        do {
            let response = try await self.exchange(
                outgoing, with: edge, body: body, bodyBytes: bodyBytes,
                acceptsCompression: request.acceptsCompression)
            guard let failure = EdgeFailure(response.head) else { return .answered(response) }
            // Drain the body, so that the connection can be reused.
            let text = try await response.collect(limit: TransferBounds.maxResponseBytes)
            let refusal = EdgeRefusal(status: response.head.status, body: text)
            if refusal.isOverload, case .unavailable(let rest) = failure {
                return .failed(.overloaded(retryAfter: rest), refusal)
            }
            return .failed(failure, refusal)
        } catch {
            return .failed(try EdgeFailure(error, at: edge, subject: request.subject), nil)
        }
    }

    /// Returns the response if it is a success or an accepted refusal, and throws otherwise.
    private func checkStatus(
        _ response: StreamedResponse, _ request: EdgeRequest
    ) async throws(FileClientError) -> StreamedResponse {
        let status = response.head.status
        if status.isSuccess || request.acceptedRefusals.contains(status) { return response }
        // If the error body is lost, the status is enough.
        let body = await response.drain()
        if status == .unauthorized, !request.hasPassword, case .session = self.options.credentials {
            throw .sessionExpired
        }
        throw .refused(EdgeRefusal(status: status, body: body), subject: request.subject)
    }
}
