import Catalog
import ClusterClient
import Compression
import Cryptography
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// One request to an API, with its response.
///
/// It adds the headers that all responses share, and enforces the request's authorization and rate
/// limit on both bodies. It is confined to the connection's task.
package final class APIExchange {
    package let request: HTTPRequest
    package let requestClass: RequestClass
    package private(set) var head: RequestHead
    /// The undecoded path as `/BUCKET/KEY`, even if the host names the bucket.
    package let path: ArraySlice<UInt8>
    /// The cluster's public URL, or `nil` if it has none or the host names a bucket.
    let publicURL: PublicURL?
    package let id: RequestID
    /// When the request was dispatched.
    package let began: Instant
    private let callTimeout: Duration
    /// The event loop that serves the request.
    package var loop: any EventLoop { self.exchange.loop }
    /// The request's authorization. Bodies stop in both directions once it is revoked.
    package let authorization: Authorization

    let compression: CompressionBudget
    /// The decoder of the request body, or `nil` if it isn't compressed.
    private(set) var compressedBody: CompressedBody?
    /// How long the request has waited for its body to arrive.
    package private(set) var bodyWait = Duration.zero

    /// The response status, or `nil` before the response has started.
    package private(set) var status: Status?
    package private(set) var receivedBytes: UInt64 = 0 {
        didSet { self.meter(bytes: self.receivedBytes - oldValue) }
    }
    package private(set) var sentBytes: UInt64 = 0 {
        didSet { self.meter(bytes: self.sentBytes - oldValue) }
    }
    /// `sentBytes`, plus the bytes of a write that failed, some of which may have arrived.
    package private(set) var offeredBytes: UInt64 = 0
    /// Why the request was refused, relayed or its response aborted, for the log.
    package private(set) var cause: String?
    /// The rule that has refused the request or cut its transfer, for the operator.
    package var denial: Denial?
    /// The authenticated user or owner of an access key, for the log.
    package internal(set) var user: String?
    /// The error to send instead of a response that was withheld because access had ended.
    package private(set) var replacement: Refusal?

    /// Called with the number of body bytes transferred, and returns how long to pause. It is `nil`
    /// if there is no bandwidth limit.
    package var rateLimit: ((Int) -> Duration?)?

    /// Called before a response with stored bytes begins. Returns a refusal to prevent it.
    package var admitDownload: ((PlannedDownload) async -> Refusal?)?

    /// The initial capacity for response headers, enough for a typical object.
    private static let defaultHeaderBytes = 640
    /// The maximum number of bytes sent between two authorization checks, however slow the client
    /// is.
    private static let maxWriteBytes = 256 << 10
    private static let reads: [Method] = [.get, .head, Method("PROPFIND")]

    let exchange: HTTPExchange
    /// The headers added to every response.
    package private(set) var commonHeaders: HeaderBlock
    /// Knows the cluster's cache nodes. It is `nil` on a cache node.
    let cluster: ClusterClient?

    /// - Parameter bucket: The bucket that the host names, or `nil` for a path-style request.
    package init(
        _ request: HTTPRequest, _ requestClass: RequestClass, _ exchange: HTTPExchange,
        id: RequestID, callTimeout: Duration, commonHeaders: HeaderBlock, bucket: String?,
        publicURL: PublicURL?, compression: CompressionBudget, cluster: ClusterClient?
    ) {
        self.request = request
        self.requestClass = requestClass
        self.head = request.head
        self.path =
            bucket.map { (Array("/\($0)".utf8) + request.head.path)[...] } ?? request.head.path
        self.publicURL = bucket == nil ? publicURL : nil
        self.exchange = exchange
        self.id = id
        (self.compression, self.cluster) = (compression, cluster)
        self.began = exchange.loop.now
        self.callTimeout = callTimeout
        self.commonHeaders = commonHeaders
        self.authorization = Authorization(
            on: exchange.loop, hasClientClosed: exchange.hasClientClosed)
    }

    /// The deadline for a metadata call that starts now.
    ///
    /// Don't keep it while a body is transferred, which only the transport's minimum rate bounds.
    package var deadline: Instant { self.loop.now + self.callTimeout }

    /// Returns the headers that are the same in all responses of a process.
    package static func commonHeaders(of node: NodeID) -> HeaderBlock {
        var headers = HeaderBlock()
        headers.addChecked("Server", "Holdfast")
        // Otherwise a cache could serve a response without CORS headers to a script that needs
        // them.
        headers.addChecked("Vary", "Origin")
        // Browsers must use the stored type, and never sniff an object as a script.
        headers.addChecked("X-Content-Type-Options", "nosniff")
        headers.addChecked("x-amz-server-side-encryption", "AES256")
        headers.addChecked("x-amz-id-2", RequestID(process: 0, count: 0, node: node).host)
        return headers
    }

    /// Returns the initial headers for a response.
    package func makeHeaders() -> HeaderBlock {
        var headers = HeaderBlock(capacityBytes: Self.defaultHeaderBytes)
        headers.add(self.commonHeaders)
        headers.addChecked("x-amz-request-id", self.id.text)
        return headers
    }

    /// `/BUCKET` if the host names the bucket, and otherwise empty.
    package var bucketPrefix: ArraySlice<UInt8> {
        self.path.dropLast(self.request.head.path.count)
    }

    /// The part of the path that begins with the name of the bucket whose CORS rules apply, if any.
    package var bucketPath: ArraySlice<UInt8>? {
        self.requestClass.bucketNameOffset.map { self.path.dropFirst($0) }
    }

    /// Adds the `x-amz-` parameters of the URL as headers, after its signature was verified.
    func addSignedParameters() throws {
        self.head = try self.head.addingSignedParameters()
    }

    /// Continues as if the request had sent a token from its body in `Authorization`. A token that
    /// can't be a header's value is ignored.
    package func addBearerToken(_ token: String) {
        guard token.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) else { return }
        let header = (name: Array("authorization".utf8), value: Array("Bearer \(token)".utf8))
        self.head = self.head.adding([header]) ?? self.head
    }

    /// Adds headers to whichever response is sent, including an error response.
    package func extendHeaders(_ add: (inout HeaderBlock) -> Void) { add(&self.commonHeaders) }

    /// How to look up the request's credential now.
    package var lookups: Lookups {
        // A revocation may be what has woken a long poll or WebSocket, and the cache may not show
        // it yet.
        let hasWaited = self.request.heldUntil != nil || self.status == .switchingProtocols
        return Lookups(hasWaited ? .current : .cached, by: self.deadline)
    }

    // MARK: Request body

    /// Makes `ExchangeBody` decode a body that has a `Content-Encoding`. From then on,
    /// `head.contentLength` is its decoded length, if the client has declared one.
    ///
    /// - Throws: 415 with the codings to use instead (RFC 9110 §12.5.3), or 400 for a bad
    ///   length.
    package func decodeBody(isAllowed: Bool) throws {
        let coding = self.head.headers.combined("content-encoding").flatMap {
            ContentCoding(rawValue: String(repairing: $0).lowercased())
        }
        guard isAllowed, let coding else {
            let usable = isAllowed ? ContentCoding.allCases.map(\.rawValue) : ["identity"]
            self.extendHeaders { $0.addChecked("Accept-Encoding", usable.joined(separator: ", ")) }
            throw Refusal.encodedContent
        }
        let body = try CompressedBody(self.head, coding, self.compression)
        self.compressedBody = body
        self.head = self.head.with(contentLength: body.lengthBytes)
    }

    func readBody(upTo limit: Int) async throws -> [UInt8] {
        let began = self.loop.now
        let bytes: [UInt8]
        do {
            bytes = try await self.exchange.readBody(upTo: limit)
        } catch { throw Self.readFailure(error) }
        try await self.received(bytes.count, since: began)
        return bytes
    }

    func readBody(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        let began = self.loop.now
        let count: Int
        do {
            count = try await self.exchange.readBody(into: &bytes, at: part)
        } catch { throw Self.readFailure(error) }
        try await self.received(count, since: began)
        return count
    }

    /// Validates the authorization after the read, since a client may hold back its body for a long
    /// time.
    private func received(_ count: Int, since began: Instant) async throws {
        self.bodyWait += self.loop.now - began
        self.receivedBytes += UInt64(count)
        await self.moved(count)
        self.authorization.noteReceived()
        do { try await self.authorization.validate() } catch let denial as Denial {
            throw BodyError.revoked(denial)
        }
    }

    // MARK: Response

    /// Whether the request is parked as a long poll, and will be dispatched again.
    package var isHeld: Bool { self.exchange.isHeld }

    /// Confirms the authorization before a response begins. Even an error may reveal what exists.
    /// If it returns `false`, the response must be withheld, and the router sends `replacement`.
    private func mayRespond(_ status: Status) async -> Bool {
        let revealsNothing =
            status == .unauthorized || status == .forbidden || status.isTransient
            || status == self.replacement?.status
        // A read may also have written, for example to count a download.
        let isRead = Self.reads.contains(self.head.method)
        // A write that was applied is reported even if access has ended since. Otherwise its client
        // would believe that nothing had changed.
        if revealsNothing || (self.authorization.hasWritten && !isRead) { return true }
        do {
            try await self.authorization.confirm(by: self.deadline)
            return true
        } catch {
            // A read gets what a new one would: 404 if its file is gone.
            self.replacement = Refusal(of: error)
            if isRead, let denial = error as? Denial, denial.rule == .invisibleItem {
                self.replacement = Refusal(of: DriveRefusal.noSuchItem).because(denial)
            }
            return false
        }
    }

    /// Sends a complete response. If the client has disconnected, only `cause` is set.
    ///
    /// - Parameter isShared: Whether the body stays in memory anyway, and so needs no budget.
    package func respond(
        _ status: Status, _ headers: HeaderBlock, body: [UInt8] = [], isShared: Bool = false
    ) async {
        guard await self.mayRespond(status) else { return }
        self.status = status
        let response = OutgoingResponse(status, headers: headers)
        do {
            try await self.exchange.respond(response, body: body, isShared: isShared)
            if self.head.method != .head { self.sentBytes += UInt64(body.count) }
        } catch {
            self.cause = "\(error)"
        }
    }

    /// Sends an error response.
    ///
    /// - Parameter document: Builds the body in the API's own format.
    package func refuse(_ refusal: Refusal, contentType: String, document: () -> [UInt8]) async {
        (self.cause, self.denial) = (refusal.cause, refusal.denial ?? self.denial)
        var headers = self.makeHeaders()
        let wait = refusal.retryAfterSeconds ?? (refusal.status == .unavailable ? 1 : nil)
        if let wait { headers.add("Retry-After", number: wait) }
        if let size = refusal.unsatisfiedSize { headers.add(.unsatisfied(size: size)) }
        if let marker = refusal.deleteMarker { headers.add(deleteMarker: marker) }
        if let time = refusal.lastModified { headers.add("Last-Modified", date: time) }
        if let methods = refusal.allowedMethods { headers.addChecked("Allow", methods) }
        guard !refusal.status.forbidsBody else {
            await self.respond(refusal.status, headers)
            return
        }
        headers.addChecked("Content-Type", contentType)
        await self.respond(refusal.status, headers, body: document())
    }

    /// Takes over a response that `HotPath` has begun, if any, and returns the bytes it has sent.
    func resumeResponse() -> UInt64? {
        guard let count = self.exchange.writtenBytes else { return nil }
        (self.status, self.sentBytes) = (.ok, count)
        return count
    }

    /// Streams ranges of an object. An error after the response has started aborts the connection,
    /// so that the client can't mistake a truncated body for a complete one.
    ///
    /// - Parameter use: Whether the request's content lease, if any, was reused or newly issued.
    /// - Throws: `Refusal` if the first bytes can't be read.
    package func stream(
        _ status: Status, _ headers: consuming HeaderBlock, _ body: OutgoingRanges,
        of reader: ObjectReader, as use: LeaseUse? = nil
    ) async throws {
        var headers = consume headers
        let parts: [MultipartRanges.Part]
        let suffix: [UInt8]
        switch body {
        case .one(let range):
            parts = [MultipartRanges.Part(texts: [], range: range)]
            suffix = []
        case .several(let ranges):
            parts = ranges.parts
            suffix = ranges.suffix
        }
        for part in parts {
            let hasStarted = self.exchange.writtenBytes != nil
            reader.restrict(to: part.range)
            do { try await reader.fill() } catch {
                guard hasStarted else { throw error }
                return self.cut(by: error)
            }
            do {
                if !hasStarted {
                    guard await self.mayRespond(status) else { return }
                    self.status = status
                    headers.add(use, from: reader.tier)
                    try self.exchange.start(
                        OutgoingResponse(status, headers: headers), length: body.lengthBytes)
                }
                try await self.write(part.prefix[...])
                while reader.remainingBytes > 0 {
                    let count: Int?
                    do {
                        count = try await reader.whileFilled {
                            try await self.authorization.validate()
                            return try self.writeNow(from: reader)
                        }
                    } catch { return self.cut(by: error) }
                    // No bytes are held during this wait, so a slow client's can be taken back.
                    guard let count else {
                        self.memory.release(.response)
                        try await self.exchange.writable()
                        continue
                    }
                    try await self.exchange.flush()
                    await self.moved(count)
                }
            } catch {
                self.cause = "\(error)"
                return
            }
        }
        do {
            try await self.write(suffix[...])
            try self.exchange.finish()
        } catch {
            self.cause = "\(error)"
        }
    }

    /// Streams a body that is generated while it is sent. An error after the response has started
    /// aborts the connection.
    ///
    /// - Parameters:
    ///   - lengthBytes: The length of the body, or `nil` if it is unknown.
    ///   - next: Returns the next bytes, or `nil` at the end.
    /// - Throws: The error of the first call to `next`.
    package func stream(
        _ status: Status, _ headers: HeaderBlock, lengthBytes: UInt64?,
        _ next: () async throws -> ArraySlice<UInt8>?
    ) async throws {
        var slice = try await next()
        guard await self.mayRespond(status) else { return }
        do {
            self.status = status
            try self.exchange.start(OutgoingResponse(status, headers: headers), length: lengthBytes)
            while let bytes = slice.take() {
                try await self.write(bytes)
                do { slice = try await next() } catch {
                    let refusal = Refusal(of: error)
                    return self.cut(by: error, refusal.cause ?? refusal.message)
                }
            }
            try self.exchange.finish()
        } catch {
            self.cause = "\(error)"
        }
    }

    /// Upgrades the connection to WebSocket. Returns `nil` if the connection has failed.
    ///
    /// - Throws: 400 if the request isn't a WebSocket handshake.
    package func switchToWebSocket() async throws -> WebSocketConnection? {
        let headers = self.head.headers
        guard self.head.method == .get, headers.text("upgrade")?.lowercased() == "websocket",
            headers.text("sec-websocket-version") == "13",
            let key = headers.text("sec-websocket-key")
        else { throw Refusal(.invalidRequest, "This endpoint requires WebSocket version 13") }
        var response = HeaderBlock()
        response.addChecked("x-amz-request-id", self.id.text)
        response.addChecked("Upgrade", "websocket")
        response.addChecked("Sec-WebSocket-Accept", WebSocketConnection.accept(of: key))
        self.status = .switchingProtocols
        do { return try await self.exchange.switchToWebSocket(response) } catch {
            self.cause = "\(error)"
            return nil
        }
    }

    private func writeNow(from reader: ObjectReader) throws(HTTPExchangeError) -> Int? {
        let bytes = reader.available.prefix(Self.maxWriteBytes)
        guard !bytes.isEmpty else { return 0 }
        self.offeredBytes += UInt64(bytes.count)
        let count = try self.exchange.writeNow(bytes)
        self.offeredBytes -= UInt64(bytes.count - (count ?? 0))
        self.sentBytes += UInt64(count ?? 0)
        reader.advance(by: count ?? 0)
        return count
    }

    private func write(_ bytes: consuming ArraySlice<UInt8>) async throws(HTTPExchangeError) {
        var rest = consume bytes
        while !rest.isEmpty {
            do { try await self.authorization.validate() } catch {
                self.cut(by: error)
                throw .aborted("\(error)")
            }
            let count = min(rest.count, Self.maxWriteBytes)
            self.offeredBytes += UInt64(count)
            try await self.exchange.write(rest.prefix(count))
            rest = rest.count > count ? rest.dropFirst(count) : []
            self.sentBytes += UInt64(count)
            await self.moved(count)
        }
    }

    /// Records, for the log, a request that was passed on through the transport itself.
    package func noteRelayed(_ response: ResponseHead, sentBytes: UInt64) {
        (self.status, self.sentBytes) = (response.status, self.sentBytes + sentBytes)
        // The client sees the edge's request ID.
        self.cause = response.headers.text("x-amz-request-id").map { "relayed request \($0)" }
    }

    /// Counts bytes against the client's bandwidth limit.
    package func moved(_ count: Int) async {
        guard let pause = self.rateLimit?(count) else { return }
        do { try await self.loop.sleep(for: pause) } catch {
            // The connection is closing anyway.
        }
    }

    private func cut(by error: any Error, _ cause: String? = nil) {
        self.cause = cause ?? "\(error)"
        self.noteCut(by: error)
        self.exchange.abort()
    }

    /// Responds to HEAD. `length` is that of the body that GET would return, if it is known.
    package func respondToHead(_ status: Status, _ headers: HeaderBlock, length: UInt64?) async {
        guard await self.mayRespond(status) else { return }
        self.status = status
        do {
            try self.exchange.start(OutgoingResponse(status, headers: headers), length: length)
            try self.exchange.finish()
        } catch {
            self.cause = "\(error)"
        }
    }
}
