import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing
import Synchronization

/// A response that was read to its end.
struct EdgeAnswer {
    let head: ResponseHead
    let body: [UInt8]
    let edge: EdgeAddress

    /// The XML document in the body; nil if there is none.
    var document: XMLElement? { Self.document(self.body) }

    static func document(_ body: [UInt8]) -> XMLElement? {
        do throws(XMLElement.Failure) { return try XMLElement.read(body) } catch { return nil }
    }
}

/// Sends requests to any edge. If one edge fails, it uses the next, until an edge accepts or
/// refuses the request, or until every attempt has failed. It can repeat every request.
///
/// Only tasks of one loop may use a client.
final class EdgeClient: Sendable {
    private let edges: [EdgeAddress]
    private let limits: EdgeAttempts.Limits
    private let waits: @Sendable (EdgeTrouble) -> Void
    let askForSecret: @Sendable (_ prompt: String) async -> String?
    private let signer: RequestSigner
    private let environment: any Environment
    private let loop: any EventLoop
    private let http: HTTPClient
    private let turns: Mutex<EdgeTurns>
    /// Spreads pauses. No secret depends on it.
    private let jitter: Mutex<SeededGenerator>

    /// The outcome of one attempt.
    private enum Attempt {
        case answered(HTTPClientResponse)
        case failed(EdgeFailure, EdgeRefusal?)
    }

    /// `security` is for edges with `https://`; without it they are refused.
    init(
        _ environment: any Environment, loop: any EventLoop, options: FileClientOptions,
        signer: RequestSigner, security: (any ChannelSecurity)?
    ) {
        invariant(!options.edges.isEmpty, "a client knows an edge")
        self.edges = options.edges
        self.limits = options.attempts
        self.waits = options.waits
        self.askForSecret = options.askForSecret
        self.signer = signer
        self.environment = environment
        self.loop = loop
        var settings = HTTPClientSettings()
        settings.minBytesPerSecond = TransferBounds.minBytesPerSecond
        self.http = HTTPClient(environment, loop: loop, security: security, settings: settings)
        let seed = environment.randomBytes(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        var generator = SeededGenerator(seed: seed)
        // Many clients start at the same moment and send one request; they must not all use the
        // first edge.
        let first = Int(generator.next() % UInt64(options.edges.count))
        self.turns = Mutex(EdgeTurns(edgeCount: options.edges.count, first: first))
        self.jitter = Mutex(generator)
    }

    /// Closes the connections that are not in use.
    func close() { self.http.closeUnused() }

    /// Whether others on the network can change no request.
    var isSecure: Bool { self.edges.allSatisfy(\.isSecure) }

    /// The attempts at a new request, beginning with the next edge in turn.
    func attempts() -> EdgeAttempts {
        let now = self.loop.now
        let first = self.turns.withLock { $0.next(at: now) }
        return EdgeAttempts(edgeCount: self.edges.count, first: first, limits: self.limits)
    }

    /// Sends a request and reads the whole response. Throws if it is longer than `limitBytes`.
    ///
    /// - Parameter body: small, and covered by the signature.
    func fetch(
        _ request: EdgeRequest, body: [UInt8] = [],
        limitBytes: Int = TransferBounds.smallAnswerBytes
    ) async throws(FileClientError) -> EdgeAnswer {
        var request = request
        if !body.isEmpty { request.payload = .hash(SHA256.hash(body)) }
        return try await self.fetch(
            request, bodyBytes: UInt64(body.count), limitBytes: limitBytes
        ) { body.isEmpty ? .none : .bytes(body) }
    }

    /// The same with a large body, which is made for each attempt.
    func fetch(
        _ request: EdgeRequest, bodyBytes: UInt64,
        limitBytes: Int = TransferBounds.smallAnswerBytes, body: () -> RequestBody
    ) async throws(FileClientError) -> EdgeAnswer {
        var attempts = self.attempts()
        while true {
            let response = try await self.send(
                request, &attempts, bodyBytes: bodyBytes, body: body)
            do throws(HTTPClientError) {
                let body = try await response.collect(limit: limitBytes)
                return EdgeAnswer(
                    head: response.head, body: body, edge: self.edges[attempts.edge])
            } catch {
                try await self.prepareNext(&attempts, after: error, of: request)
            }
        }
    }

    /// Sends a request until an edge accepts or refuses it. Returns the response before its body is
    /// read.
    ///
    /// - Parameters:
    ///   - attempts: the caller can continue with them if the response's body is bad.
    ///   - bodyBytes: the size of the body; `body` is called for each attempt.
    func send(
        _ request: EdgeRequest, _ attempts: inout EdgeAttempts, bodyBytes: UInt64 = 0,
        body: () -> RequestBody = { .none }
    ) async throws(FileClientError) -> HTTPClientResponse {
        while true {
            let edge = self.edges[attempts.edge]
            let outgoing: OutgoingRequest
            do throws(HeaderError) {
                outgoing = try self.signer.sign(
                    request, for: edge, at: self.environment.wallClock)
            } catch {
                throw .unsendable(subject: request.subject)
            }
            switch try await self.attempt(outgoing, request, edge, body(), bodyBytes) {
            case .answered(let response):
                let position = attempts.edge
                self.turns.withLock { $0.answered(position) }
                return try await Self.judge(response, request)
            case .failed(let failure, let reason):
                try await self.prepareNext(&attempts, after: failure, reason, of: request)
            }
        }
    }

    /// Waits for the next attempt after a response whose body broke off. Throws if there is none.
    func prepareNext(
        _ attempts: inout EdgeAttempts, after error: HTTPClientError, of request: EdgeRequest
    ) async throws(FileClientError) {
        let failure = try EdgeFailure(
            error, at: self.edges[attempts.edge], subject: request.subject)
        try await self.prepareNext(&attempts, after: failure, of: request)
    }

    /// Records a failure and waits until the next attempt. Throws if there is none.
    func prepareNext(
        _ attempts: inout EdgeAttempts, after failure: EdgeFailure, _ reason: EdgeRefusal? = nil,
        of request: EdgeRequest
    ) async throws(FileClientError) {
        let (edge, count) = (attempts.edge, attempts.attemptCount)
        let now = self.loop.now
        // An edge that returned one bad copy may be right about other objects.
        if failure != .corrupted { self.turns.withLock { $0.failed(edge, at: now) } }
        let trouble = EdgeTrouble(edge: self.edges[edge], failure: failure, reason: reason)
        if reason != nil { attempts.lastExplained = trouble }
        let shown = failure == .unreachable ? attempts.lastExplained ?? trouble : trouble
        let jitter = self.jitter.withLock { $0.next() }
        switch attempts.failed(failure, at: self.loop.now, jitter: jitter) {
        case .again(_, let pause):
            guard pause > .zero else { return }
            self.waits(shown)
            do { try await self.loop.sleep(for: pause) } catch { throw .cancelled }
        case .giveUp:
            throw .noEdgeAnswered(
                subject: request.subject, edge: shown.edge, last: shown.failure,
                reason: shown.reason, attempts: count)
        }
    }

    /// Waits before the state of some work in the cluster is asked for again.
    func pause(_ duration: Duration) async throws(FileClientError) {
        do { try await self.loop.sleep(for: duration) } catch { throw .cancelled }
    }

    /// Sends one finished request once.
    func exchange(
        _ request: OutgoingRequest, with edge: EdgeAddress, body: RequestBody = .none,
        bodyBytes: UInt64 = 0
    ) async throws(HTTPClientError) -> HTTPClientResponse {
        try await self.http.send(
            request, to: edge.endpoint, body: body,
            // An edge can refuse a large body before the client sends it.
            expectsContinue: bodyBytes > UInt64(TransferBounds.pieceBytes),
            deadline: TransferBounds.deadline(from: self.loop.now, bodyBytes: bodyBytes))
    }

    private func attempt(
        _ outgoing: OutgoingRequest, _ request: EdgeRequest, _ edge: EdgeAddress,
        _ body: RequestBody, _ bodyBytes: UInt64
    ) async throws(FileClientError) -> Attempt {
        do throws(HTTPClientError) {
            let response = try await self.exchange(
                outgoing, with: edge, body: body, bodyBytes: bodyBytes)
            guard let failure = EdgeFailure(response.head) else { return .answered(response) }
            // Read the rest, so that the next attempt can use the connection.
            let text = try await response.collect(limit: TransferBounds.smallAnswerBytes)
            return .failed(failure, EdgeRefusal(status: response.head.status, body: text))
        } catch {
            return .failed(try EdgeFailure(error, at: edge, subject: request.subject), nil)
        }
    }

    /// Returns a successful response, or a refusal that the caller accepts. Throws for others.
    private static func judge(
        _ response: HTTPClientResponse, _ request: EdgeRequest
    ) async throws(FileClientError) -> HTTPClientResponse {
        let status = response.head.status
        if status.isSuccess || request.acceptedRefusals.contains(status) { return response }
        var body: [UInt8] = []
        do throws(HTTPClientError) {
            body = try await response.collect(limit: TransferBounds.smallAnswerBytes)
        } catch {
            // The reason did not arrive; the status is enough.
        }
        throw .refused(EdgeRefusal(status: status, body: body), subject: request.subject)
    }

    /// Reads the rest of a successful response, so that the connection can be used again.
    static func readAway(_ response: HTTPClientResponse) async {
        do throws(HTTPClientError) {
            _ = try await response.collect(limit: TransferBounds.smallAnswerBytes)
        } catch {
            response.close()
        }
    }
}
