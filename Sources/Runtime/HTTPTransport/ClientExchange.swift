import HTTPSyntax
import IORuntime
import Primitives

/// Sends one request on a connection and reads the head of its final response.
///
/// A server may answer before it has read the body, for example with 403, and then stop reading. A
/// client that only wrote would block, or report a broken connection instead of that answer. So
/// sending looks for a response between writes. An early error ends the upload. An early success is
/// kept until the whole body is sent, since the server may still be reading it.
final class ClientExchange {
    let messages: MessageStream
    private let request: OutgoingRequest
    private let body: RequestBody
    private let expectsContinue: Bool
    private let isAbandoned: (() -> Bool)?
    private let settings: HTTPClientSettings
    private var parser: ResponseParser

    /// Whether any byte of a response has arrived.
    private var hasResponse = false
    private var isBodyStarted = false
    private var isBodySent = false
    /// A successful response that arrived while the body was still being sent.
    private var earlyHead: ResponseHead?
    /// The total size of the interim responses, which share the limit of one head.
    private var interimBytes = 0

    /// How often to check for an early response while writes are blocked.
    private static let responseCheckInterval: Duration = .milliseconds(100)
    /// How often `isAbandoned` is called while the response is awaited.
    private static let abandonCheckInterval: Duration = .milliseconds(250)
    /// Bodies up to this size are copied and sent in one write with the head.
    private static let copiedBodyBytes = 16_384

    init(
        _ request: OutgoingRequest, _ body: RequestBody, on stream: any ByteStream,
        expectsContinue: Bool, isAbandoned: (() -> Bool)?, settings: HTTPClientSettings
    ) {
        self.isAbandoned = isAbandoned
        self.request = request
        self.body = body
        self.expectsContinue = if case .none = body { false } else { expectsContinue }
        self.settings = settings
        self.parser = ResponseParser(limits: settings.limits)
        self.messages = MessageStream(
            stream, receiveLimitBytes: settings.limits.headBytes + 1024,
            minBytesPerSecond: settings.minBytesPerSecond, rateWindow: settings.rateWindow)
    }

    /// Whether the request was sent completely, which reusing the connection requires.
    var isReusable: Bool { self.isBodySent }

    /// Returns whether a request that failed on a pooled connection may be sent on a new one.
    ///
    /// The server may have closed that connection while it was idle, or may have carried out the
    /// request. So it is repeated only if it is idempotent, or if none of its body was sent. A
    /// stream that was begun can't be read again.
    func canRetry(after error: HTTPClientError) -> Bool {
        guard !self.hasResponse, case .connection(let cause) = error else { return false }
        if case .unresponsive = cause { return false }
        guard self.isBodyStarted else { return self.hasBody || self.request.method.isIdempotent }
        if case .stream = self.body { return false }
        return self.request.method.isIdempotent
    }

    private var hasBody: Bool {
        if case .none = self.body { false } else { true }
    }

    /// Sends the request and waits for the final response. An early error response stops the
    /// upload; an early success response does not.
    func run(by deadline: Instant) async throws(HTTPClientError) -> ResponseHead {
        self.request.append(
            to: &self.messages.pending, framing: self.framing,
            connection: self.request.isUpgrade ? .upgrade : .implied,
            expectsContinue: self.expectsContinue)
        if self.expectsContinue {
            let limit = min(deadline, self.messages.loop.now + self.settings.continueTimeout)
            if let head = try await self.awaitContinue(by: limit) { return head }
        }
        do throws(HTTPClientError) {
            if let head = try await self.sendBody(by: deadline) { return head }
        } catch {
            // A server that rejects a body may respond and close without reading all of it.
            guard case .connection = error, let head = try self.nextHead() ?? self.earlyHead else {
                throw error
            }
            return head
        }
        return try await self.finalHead(by: deadline)
    }

    private var framing: OutgoingFraming {
        switch self.body {
        case .none:
            // These methods need a Content-Length even if it is zero (RFC 9110 §8.6).
            switch self.request.method {
            case .put, .post, .patch: .length(0)
            case .get, .head, .delete, .options, .other: .none
            }
        case .bytes(let bytes): .length(UInt64(bytes.count))
        case .stream(let length, _): length.map { .length($0) } ?? .chunked
        }
    }

    // MARK: Sending

    /// Waits for 100 Continue. Returns `nil` if the body should be sent, or the final response if
    /// it came first.
    ///
    /// A server may ignore `Expect`, so the body is also sent if nothing has arrived by `limit`
    /// (RFC 9110 §10.1.1).
    private func awaitContinue(by limit: Instant) async throws(HTTPClientError) -> ResponseHead? {
        do throws(HTTPClientError) {
            return try await self.finalHead(by: limit, orInterim: true)
        } catch .deadlineExceeded {
            return nil
        }
    }

    private func sendBody(by deadline: Instant) async throws(HTTPClientError) -> ResponseHead? {
        switch self.body {
        case .none:
            try await self.flush(by: deadline)
        case .bytes(let bytes):
            self.isBodyStarted = !bytes.isEmpty
            if bytes.count <= Self.copiedBodyBytes {
                self.messages.pending.append(contentsOf: bytes)
                try await self.flush(by: deadline)
            } else if let head = try await self.send(bytes[...], by: deadline) {
                return head
            }
        case .stream(let length, let next):
            if let head = try await self.sendStream(length, next, by: deadline) { return head }
        }
        self.isBodySent = true
        return nil
    }

    private func sendStream(
        _ length: UInt64?, _ next: () async throws -> ArraySlice<UInt8>?, by deadline: Instant
    ) async throws(HTTPClientError) -> ResponseHead? {
        var given: UInt64 = 0
        while true {
            self.isBodyStarted = true
            let piece: ArraySlice<UInt8>?
            do { piece = try await next() } catch { throw .bodySourceFailed }
            guard let piece else { break }
            given += UInt64(piece.count)
            // The server would take the surplus bytes for the next request.
            if let length, given > length {
                throw .bodyLengthMismatch(declared: length, given: given)
            }
            // In chunked encoding, an empty piece would mark the end of the body.
            let isChunk = length == nil && !piece.isEmpty
            if isChunk {
                ChunkedEncoding.appendPrefix(ofChunk: piece.count, to: &self.messages.pending)
            }
            if let head = try await self.send(piece, by: deadline) { return head }
            if isChunk { self.messages.pending += ChunkedEncoding.chunkEnd }
        }
        if let length, given != length { throw .bodyLengthMismatch(declared: length, given: given) }
        if length == nil { ChunkedEncoding.appendEnd(to: &self.messages.pending) }
        try await self.flush(by: deadline)
        return nil
    }

    /// Sends part of the body, and watches for an early response.
    private func send(
        _ bytes: ArraySlice<UInt8>, by deadline: Instant
    ) async throws(HTTPClientError) -> ResponseHead? {
        var sent = 0
        while sent < bytes.count || self.messages.hasPending {
            if let head = try self.nextHead() { return head }
            do throws(StreamError) {
                let taken = try self.messages.sendNow(bytes.dropFirst(sent))
                sent += taken.ofBytes
                if taken.nothing { try await self.waitToSend(by: deadline) }
            } catch {
                throw HTTPClientError(error)
            }
        }
        if self.messages.mustYield {
            do throws(StreamError) { try await self.messages.yield() } catch {
                throw HTTPClientError(error)
            }
        }
        return nil
    }

    private func waitToSend(by deadline: Instant) async throws(StreamError) {
        let now = self.messages.loop.now
        guard now < deadline else { throw .deadlineExceeded }
        try await self.messages.writable(
            by: min(deadline, now + Self.responseCheckInterval))
    }

    private func flush(by deadline: Instant) async throws(HTTPClientError) {
        do throws(StreamError) { try await self.messages.flush(by: deadline) } catch {
            throw HTTPClientError(error)
        }
    }

    // MARK: Receiving

    /// Waits for the final response. With `orInterim`, returns `nil` on 100 Continue.
    private func finalHead(
        by deadline: Instant, orInterim: Bool
    ) async throws(HTTPClientError) -> ResponseHead? {
        while true {
            switch try self.parse() {
            case .final(let head): return head
            case .interim(let status):
                if orInterim, status == .continues { return nil }
            case .needMore:
                if try self.fillNow() { continue }
                try await self.waitToReceive(by: deadline)
            }
        }
    }

    private func waitToReceive(by deadline: Instant) async throws(HTTPClientError) {
        let check = self.messages.loop.now + Self.abandonCheckInterval
        let limit = self.isAbandoned == nil ? deadline : min(deadline, check)
        do throws(StreamError) { try await self.messages.readable(by: limit) } catch {
            guard error == .deadlineExceeded, limit < deadline else { throw HTTPClientError(error) }
            if self.isAbandoned?() == true { throw .abandoned }
        }
    }

    private func finalHead(by deadline: Instant) async throws(HTTPClientError) -> ResponseHead {
        while true {
            if let head = self.earlyHead { return head }
            if let head = try await self.finalHead(by: deadline, orInterim: false) { return head }
        }
    }

    /// Returns an early error response if one has arrived, without waiting.
    private func nextHead() throws(HTTPClientError) -> ResponseHead? {
        while self.earlyHead == nil {
            switch try self.parse() {
            case .final(let head):
                guard head.status.isSuccess else { return head }
                self.earlyHead = head
            case .interim: continue
            case .needMore:
                guard try self.fillNow() else { return nil }
            }
        }
        return nil
    }

    /// Reads available bytes. Returns false if there are none.
    private func fillNow() throws(HTTPClientError) -> Bool {
        do throws(StreamError) {
            guard let count = try self.messages.fillNow() else { return false }
            guard count > 0 else { throw StreamError.endedEarly }
            self.hasResponse = true
            return true
        } catch {
            throw HTTPClientError(error)
        }
    }

    private enum Parsed {
        case final(ResponseHead)
        case interim(Status)
        case needMore
    }

    private func parse() throws(HTTPClientError) -> Parsed {
        let received = self.messages.received
        switch self.parser.parse(received.bytes, respondingTo: self.request.method) {
        case .needMore: return .needMore
        case .refused(let refusal): throw .responseRefused(refusal)
        case .head(let head, let consumed):
            received.consume(consumed)
            // No HTTP follows a 101.
            let isFinal = !head.status.isInterim || head.status == .switchingProtocols
            if isFinal { return .final(head) }
            // Only a wait checks the deadline, and a server that keeps sending never causes one.
            self.interimBytes += consumed
            let limit = self.settings.limits.headBytes
            guard self.interimBytes <= limit else { throw .responseTooLarge(limit: limit) }
            return .interim(head.status)
        }
    }
}
