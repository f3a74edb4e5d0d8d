import Cryptography
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Signing
import Synchronization
import Testing

/// The state that fake edges share. Each `FakeEdge` serves a minimal S3 API from it, checks signed
/// payload hashes, and injects the faults that a test requests.
final class FakeStore: Sendable {
    struct State {
        var buckets: [String: [String: [UInt8]]] = [:]
        /// Every request as `EDGE METHOD target`.
        var requests: [String] = []
        /// The `x-amz-content-sha256` of every uploaded object.
        var payloads: [String] = []
        var uploads: [String: FakeUpload] = [:]
        var uploadCount = 0
        /// The content type of the last multipart upload.
        var uploadType: String?
        /// The part size and checksum of each multipart object.
        var partsOf: [String: (partBytes: String, checksum: String?)] = [:]
        /// The number of further parts to accept, or `nil` for no limit.
        var partLimit: Int?
        /// The number of object bytes sent to clients.
        var sentBytes = 0
        /// The number of compressed bodies, which are all refused and not listed in `requests`.
        var compressedCount = 0
        /// The most entries of a batch that are served. Larger pages of over 100 items time out.
        var capacity = Int.max
        /// The number of further batches whose entries are all refused for overload.
        var overloadedBatches = 0
        /// The number of changes in each batch that wasn't refused as a whole.
        var batchSizes: [Int] = []
        /// The fields for which a request is refused, in the words of release 0.3.0.
        var unknownFields: [String] = []
        var maxAtOnce = 0
        var atOnce = 0
    }
    let state = Mutex(State())

    func content(_ bucket: String, _ key: String) -> [UInt8]? {
        self.state.withLock { $0.buckets[bucket]?[key] }
    }
    func set(_ bucket: String, _ key: String, _ bytes: [UInt8]) {
        self.state.withLock { $0.buckets[bucket, default: [:]][key] = bytes }
    }
    func keys(_ bucket: String) -> [String] {
        self.state.withLock { ($0.buckets[bucket]?.keys).map { $0.sorted() } ?? [] }
    }
    var payloads: [String] { self.state.withLock { $0.payloads } }
    var requests: [String] { self.state.withLock { $0.requests } }
}

final class FakeEdge: HTTPResponder {
    enum Trouble: Sendable {
        case status(Status, retryAfter: Int?)
        /// Sends this many bytes of a GET response and then drops the connection.
        case cutAfter(Int)
        case corrupt
        /// Sends a GET response without its length, as a proxy may.
        case chunked
        /// Stores altered content, and returns its checksums.
        case storeWrongly
        /// Stores altered content, and returns only its MD5.
        case storeWronglyAndSaysMD5
    }

    let store: FakeStore
    let number: Int
    /// The faults to inject, consumed in order by GETs and PUTs of objects. Any fault loses the
    /// response to the deletion of a bucket.
    let troubles: Mutex<[Trouble?]>
    let pageKeys: Int
    /// An additional delay of every request but the probes.
    let delay = Mutex<Duration>(.zero)
    private let loop: any EventLoop
    /// A delay that makes concurrent requests overlap.
    private static let thinkingTime: Duration = .milliseconds(20)

    init(
        _ store: FakeStore, number: Int, loop: any EventLoop, troubles: [Trouble?], pageKeys: Int
    ) {
        self.loop = loop
        self.store = store
        self.number = number
        self.troubles = Mutex(troubles)
        self.pageKeys = pageKeys
    }

    func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
        if request.head.headers.text("authorization")?.hasPrefix("Bearer") == true {
            #expect(request.head.headers.text("holdfast-release") == "\(Release.current)")
        }
        if request.head.headers.text("content-encoding") == "zstd" {
            self.store.state.withLock { $0.compressedCount += 1 }
            do { try await exchange.respond(OutgoingResponse(.unsupportedMediaType)) } catch {
                // The client has disconnected.
            }
            return
        }
        let target = String(decoding: request.head.target, as: UTF8.self)
        if target == "/healthz" || target == "/readyz" {
            do { try await exchange.respond(OutgoingResponse(.ok)) } catch { exchange.abort() }
            return
        }
        self.store.state.withLock {
            $0.requests.append("\(self.number) \(request.head.method) \(target)")
            $0.atOnce += 1
            $0.maxAtOnce = max($0.maxAtOnce, $0.atOnce)
        }
        do {
            try await self.loop.sleep(for: Self.thinkingTime + self.delay.withLock { $0 })
            try await self.answer(request.head, exchange)
        } catch {
            // The client has disconnected.
        }
        self.store.state.withLock { $0.atOnce -= 1 }
    }

    private func answer(_ head: RequestHead, _ exchange: HTTPExchange)
        async throws(HTTPExchangeError)
    {
        let path = PercentCoding.decode(head.path) ?? []
        let parts = path.dropFirst().split(
            separator: UInt8(ascii: "/"), maxSplits: 1, omittingEmptySubsequences: false)
        let bucket = String(decoding: parts[0], as: UTF8.self)
        let key = parts.count > 1 ? String(decoding: parts[1], as: UTF8.self) : ""
        if bucket == "v1" { return try await self.answerFilesAPI(key, head, exchange) }
        if bucket == "f" { return try await self.link(head, path, exchange) }
        if key.isEmpty { return try await self.bucket(bucket, head, exchange) }
        if try await self.answerUpload(bucket, key, head, exchange) { return }
        if head.headers.contains("x-amz-copy-source") {
            return try await self.copy(bucket, key, head, exchange)
        }
        let trouble = self.troubles.withLock { troubles -> Trouble? in
            let isData = head.method == .get || head.method == .put
            return !isData || troubles.isEmpty ? nil : troubles.removeFirst()
        }
        if case .status(let status, let retryAfter) = trouble {
            var headers = HeaderBlock()
            if let retryAfter { headers.add("Retry-After", number: retryAfter) }
            return try await exchange.respond(OutgoingResponse(status, headers: headers))
        }
        switch head.method {
        case .put: try await self.put(bucket, key, head, exchange, trouble)
        case .get, .head: try await self.get(bucket, key, head, exchange, trouble)
        case .delete:
            self.store.state.withLock { $0.buckets[bucket]?[key] = nil }
            try await exchange.respond(OutgoingResponse(.noContent))
        case .post, .options, .patch, .other:
            try await exchange.respond(OutgoingResponse(.methodNotAllowed))
        }
    }

    private func put(
        _ bucket: String, _ key: String, _ head: RequestHead, _ exchange: HTTPExchange,
        _ trouble: Trouble?
    ) async throws(HTTPExchangeError) {
        var body = try await exchange.collectBody(limit: 1 << 28)
        let declared = head.headers.text("x-amz-content-sha256") ?? ""
        self.store.state.withLock { $0.payloads.append(declared) }
        guard declared == "UNSIGNED-PAYLOAD" || declared == Hex.encode(SHA256.hash(body)) else {
            return try await self.refuse(.badRequest, "XAmzContentSHA256Mismatch", exchange)
        }
        var saysHash = true
        switch trouble {
        case .storeWrongly: body.append(0)
        case .storeWronglyAndSaysMD5:
            body.append(0)
            saysHash = false
        case .status, .cutAfter, .corrupt, .chunked, nil: break
        }
        let known = self.store.state.withLock { $0.buckets[bucket] != nil }
        guard known else { return try await self.refuse(.notFound, "NoSuchBucket", exchange) }
        self.store.set(bucket, key, body)
        try await exchange.respond(
            OutgoingResponse(.ok, headers: Self.headers(body, withChecksum: saysHash)))
    }

    private func get(
        _ bucket: String, _ key: String, _ head: RequestHead, _ exchange: HTTPExchange,
        _ trouble: Trouble?
    ) async throws(HTTPExchangeError) {
        let known = self.store.state.withLock { $0.buckets[bucket] != nil }
        guard known else { return try await self.refuse(.notFound, "NoSuchBucket", exchange) }
        guard var body = self.store.content(bucket, key) else {
            return try await self.refuse(.notFound, "NoSuchKey", exchange)
        }
        let parts = self.store.state.withLock { $0.partsOf["\(bucket)/\(key)"] }
        let etag = parts == nil ? Hex.encode(MD5.hash(body)) : "\(CRC32C.of(body))-2"
        guard head.headers.text("if-match").map({ $0 == "\"\(etag)\"" }) ?? true else {
            return try await self.refuse(.preconditionFailed, "PreconditionFailed", exchange)
        }
        var headers =
            parts.map { Self.headers(ofParts: $0, etag: etag) }
            ?? Self.headers(body, withChecksum: true)
        var status = Status.ok
        if let range = head.headers.text("range"), range.hasPrefix("bytes="),
            let dash = range.firstIndex(of: "-"), let first = Int(range.dropFirst(6)[..<dash])
        {
            let last = Int(range[range.index(after: dash)...]) ?? body.count - 1
            headers.add(.bytes(UInt64(first)..<UInt64(last + 1), size: UInt64(body.count)))
            body = Array(body[first...last])
            status = .partialContent
        }
        if head.method == .get { self.store.state.withLock { $0.sentBytes += body.count } }
        if case .corrupt = trouble { body[body.count / 2] ^= 1 }
        let length: UInt64? = if case .chunked = trouble { nil } else { UInt64(body.count) }
        try exchange.start(OutgoingResponse(status, headers: headers), length: length)
        if case .cutAfter(let count) = trouble {
            try await exchange.write(Array(body.prefix(count)))
            // Flush first, since aborting discards buffered bytes.
            try await exchange.flush()
            return exchange.abort()
        }
        try await exchange.write(body)
        try exchange.finish()
    }

    private static func headers(
        ofParts parts: (partBytes: String, checksum: String?), etag: String
    ) -> HeaderBlock {
        var headers = HeaderBlock()
        if let etag = ETag(etag) { headers.add(etag: etag) }
        do throws(HeaderError) {
            try headers.add("x-amz-meta-holdfast-part-bytes", parts.partBytes)
            try headers.add("content-type", "text/x-parts")
            if let checksum = parts.checksum {
                try headers.add("x-amz-checksum-sha256", checksum)
            }
        } catch {
            brokenInvariant("digits are a valid header value")
        }
        return headers
    }

    private static func headers(_ body: [UInt8], withChecksum: Bool) -> HeaderBlock {
        var headers = HeaderBlock()
        if let etag = ETag(Hex.encode(MD5.hash(body))) { headers.add(etag: etag) }
        do throws(HeaderError) {
            if withChecksum {
                try headers.add("x-holdfast-sha256", Hex.encode(SHA256.hash(body)))
            }
        } catch {
            brokenInvariant("digits are a valid header value")
        }
        return headers
    }

    func refuse(
        _ status: Status, _ code: String, _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) {
        let text = "<Error><Code>\(code)</Code><Message>Because &amp; so.</Message></Error>"
        try await exchange.respond(OutgoingResponse(status), body: Array(text.utf8))
    }

    private func link(
        _ head: RequestHead, _ path: [UInt8], _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) {
        let query = String(decoding: head.query ?? [], as: UTF8.self)
        let answer =
            #"{"path":"\#(String(decoding: path, as: UTF8.self))?asked=\#(query)","expires":"soon"}"#
        try await exchange.respond(OutgoingResponse(.ok), body: Array(answer.utf8))
    }

    private func bucket(
        _ bucket: String, _ head: RequestHead, _ exchange: HTTPExchange
    ) async throws(HTTPExchangeError) {
        let isThere = self.store.state.withLock { $0.buckets[bucket] != nil }
        switch head.method {
        case .put:
            self.store.state.withLock { $0.buckets[bucket] = $0.buckets[bucket] ?? [:] }
            try await exchange.respond(OutgoingResponse(.ok))
        case .head: try await exchange.respond(OutgoingResponse(isThere ? .ok : .notFound))
        case .delete:
            self.store.state.withLock { $0.buckets[bucket] = nil }
            let trouble = self.troubles.withLock { $0.isEmpty ? nil : $0.removeFirst() }
            guard trouble == nil else { return exchange.abort() }
            guard isThere else { return try await self.refuse(.notFound, "NoSuchBucket", exchange) }
            try await exchange.respond(OutgoingResponse(.noContent))
        case .get:
            guard isThere || bucket.isEmpty else {
                return try await self.refuse(.notFound, "NoSuchBucket", exchange)
            }
            let page = bucket.isEmpty ? self.bucketList() : self.page(bucket, head)
            try await exchange.respond(OutgoingResponse(.ok), body: Array(page.utf8))
        case .post:
            let body = try await exchange.collectBody(limit: 1 << 20)
            let errors = self.delete(String(decoding: body, as: UTF8.self), in: bucket)
            let text = "<DeleteResult>\(errors)</DeleteResult>"
            try await exchange.respond(OutgoingResponse(.ok), body: Array(text.utf8))
        case .options, .patch, .other:
            try await exchange.respond(OutgoingResponse(.methodNotAllowed))
        }
    }

    /// Deletes the listed keys, but returns an error for each that ends in `stays`.
    private func delete(_ document: String, in bucket: String) -> String {
        var errors = ""
        for part in document.components(between: "<Key>", and: "</Key>") {
            let key = part.replacing("&amp;", with: "&")
            guard !key.hasSuffix("stays") else {
                errors += "<Error><Key>\(part)</Key><Code>InternalError</Code></Error>"
                continue
            }
            self.store.state.withLock { $0.buckets[bucket]?[key] = nil }
        }
        return errors
    }

    private func bucketList() -> String {
        let names = self.store.state.withLock { $0.buckets.keys.sorted() }
        return "<ListAllMyBucketsResult><Buckets>"
            + names.map { "<Bucket><Name>\($0)</Name></Bucket>" }.joined()
            + "</Buckets></ListAllMyBucketsResult>"
    }

    private func page(_ bucket: String, _ head: RequestHead) -> String {
        let parameters = QueryParameter.split(head.query ?? [])
        func value(_ name: String) -> String {
            let found = parameters.first { $0.name.elementsEqual(name.utf8) }?.value ?? []
            return String(decoding: PercentCoding.decode(found) ?? [], as: UTF8.self)
        }
        let (prefix, token) = (value("prefix"), value("continuation-token"))
        let keys = self.store.keys(bucket).filter { $0.hasPrefix(prefix) && $0 > token }
        let page = keys.prefix(self.pageKeys)
        let entries = page.map { key in
            let encoded = PercentCoding.encode(key.utf8, keepingSlashes: true)
            let size = self.store.content(bucket, key)?.count ?? 0
            let tag = Hex.encode(MD5.hash(self.store.content(bucket, key) ?? []))
            return "<Contents><Key>\(String(decoding: encoded, as: UTF8.self))</Key>"
                + "<Size>\(size)</Size><ETag>\"\(tag)\"</ETag></Contents>"
        }
        let isTruncated = page.count < keys.count
        return "<?xml version=\"1.0\"?><ListBucketResult xmlns=\"s3\">"
            + "<EncodingType>url</EncodingType><IsTruncated>\(isTruncated)</IsTruncated>"
            + (isTruncated
                ? "<NextContinuationToken>\(page.last ?? "")</NextContinuationToken>" : "")
            + entries.joined() + "</ListBucketResult>"
    }
}

extension String {
    /// Returns the substrings between two delimiters, in order.
    fileprivate func components(between start: String, and end: String) -> [String] {
        self.ranges(of: start).map { range in
            let rest = self[range.upperBound...]
            return String(rest[..<(rest.firstRange(of: end)?.lowerBound ?? rest.endIndex)])
        }
    }
}
