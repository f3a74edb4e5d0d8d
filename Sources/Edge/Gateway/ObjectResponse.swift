import Catalog
import Compression
import HTTPSyntax
import ObjectAccess
import Primitives
import Wire

/// Serves GET and HEAD of an object for all APIs, including conditional and range requests.
///
/// The value holds an API's choices about a response, apart from the request. So a lease can carry
/// it to a cache node, which evaluates each later request's conditions and ranges with the same
/// code. All checks come before the first byte: afterwards, a failure can only break the
/// connection.
@Wire package struct ObjectResponse: WireMessage {
    /// Headers that replace the stored ones, with lowercased names: S3's `response-…` parameters.
    @Limit(16) package var overrides: [ObjectHeader] = []
    /// The seconds for which a browser may keep an object that has neither `Cache-Control` nor
    /// `Expires`, or `nil` to say nothing.
    package var defaultMaxAge: Int64?
    /// Whether `defaultMaxAge` applies to shared caches too, and replaces the object's own headers.
    var isPublic = false
    /// Whether to send `x-amz-version-id`.
    package var includesVersion = false
    /// Whether to send the stored checksums (`x-amz-checksum-mode: ENABLED`).
    package var includesChecksums = false
    /// The only version that the client may read, or `nil` for any.
    @Limit(Int.max) package var onlyVersion: [UInt8]?
    /// The requested version, or `nil` for the current one.
    package var version: VersionName?
    /// How stale the cached current version may be.
    package var age: ReadAge = .current

    /// How to interpret a `Range` header.
    package var ranges: RangeSupport = .single
    /// The requested part of a multipart object, or `nil` for the whole object.
    package var part: PartNumber?

    /// What the content may do in a browser, unless the host names its bucket.
    package var policy: ContentPolicy = .isolatedScripts
    /// The server's time of the last change, if a client can choose the date in `Last-Modified`.
    package var changed: Timestamp?

    /// Whether to honor `Accept-Encoding` when a version that was looked up is sent whole.
    var mayCompress = false

    package init(maxAge: Int64? = nil, ranges: RangeSupport = .single, age: ReadAge = .current) {
        (self.defaultMaxAge, self.ranges, self.age) = (maxAge, ranges, age)
    }

    /// Evaluates the request against a version, and responds.
    ///
    /// - Parameters:
    ///   - headers: The initial headers.
    ///   - use: Whether the request's content lease, if any, was reused or newly issued.
    ///   - open: Returns a reader of the version. It is called only if the content is needed.
    /// - Throws: `Refusal` if the content is unreadable, a precondition fails, or the range is
    ///   unsatisfiable. Nothing has been sent then.
    func send(
        _ head: ObjectHead, _ part: RequestedPart? = nil, to exchange: APIExchange,
        headers: consuming HeaderBlock, as use: LeaseUse? = nil,
        _ open: () async throws -> ObjectReader
    ) async throws {
        guard var pending = try await self.begin(head, exchange, headers, part, use) else { return }
        if exchange.head.method == .head, pending.coding == nil {
            pending.headers.add(use, from: .memory)
            return await exchange.respondToHead(
                pending.status, pending.headers, length: pending.lengthBytes)
        }
        let reader = try await open()
        reader.mayStore = head.cacheControl(at: head.modified)?.mayStore ?? true
        guard pending.coding == nil else {
            return try await self.sample(reader, head.etag, pending, exchange, use)
        }
        try await exchange.stream(
            pending.status, pending.headers, pending.body, of: reader, as: use)
    }

    /// Sends a whole object, compressed unless its first bytes look random.
    ///
    /// Random bytes don't shrink, so compressing them would only cost time.
    private func sample(
        _ reader: ObjectReader, _ etag: ObjectETag, _ pending: PendingResponse,
        _ exchange: APIExchange, _ use: LeaseUse?
    ) async throws {
        var first = try await reader.next()
        let coding =
            first?.withUnsafeBytes(Compressibility.looksRandom) == true ? nil : pending.coding
        var headers = pending.headers
        headers.add(etag: etag.with(coding))
        headers.add(use, from: reader.tier)
        try await exchange.stream(
            .ok, headers, lengthBytes: pending.lengthBytes, as: coding,
            caching: use != nil && reader.mayStore ? reader.head : nil
        ) {
            if let first = first.take() { return first }
            return try await reader.next()
        }
    }

    /// The position of a part within its object.
    @Memberwise package struct RequestedPart: Equatable, Sendable {
        package let range: Range<UInt64>
        /// The number of parts, or `nil` if the object was uploaded in one request and so is its
        /// own only part.
        package let partCount: Int?
        /// The part's own checksums, if they were requested.
        package var checksums: [ObjectChecksum] = []
    }

    func requestedPart(
        of reader: ObjectReader, _ exchange: APIExchange
    ) async throws -> RequestedPart? {
        guard let number = self.part else { return nil }
        guard !exchange.head.headers.contains("range") else {
            throw Refusal(
                .invalidRequest, "Cannot specify both Range header and partNumber query parameter")
        }
        var part = try Self.part(number, of: reader.head, reader.parts)
        guard self.includesChecksums else { return part }
        guard part.partCount != nil else {
            part.checksums = reader.head.checksums
            return part
        }
        part.checksums =
            try await reader.listParts(from: number, limit: 1, deadline: exchange.deadline)
            .first?.checksums ?? []
        return part
    }

    /// Returns the position of a part.
    ///
    /// - Throws: `.noSuchPart` if the object has no such part.
    package static func part(
        _ number: PartNumber, of head: ObjectHead, _ table: PartTable?
    ) throws -> RequestedPart {
        guard head.etag.isMultipart, let table else {
            guard number == .min else { throw Refusal(.noSuchPart) }
            return RequestedPart(range: 0..<head.size, partCount: nil)
        }
        guard let place = table.part(number) else { throw Refusal(.noSuchPart) }
        return RequestedPart(range: place.range, partCount: table.partCount)
    }

    /// A response that is complete except for its body.
    private struct PendingResponse {
        let status: Status
        var headers: HeaderBlock
        let body: OutgoingRanges
        /// The coding to use if the content is compressible. The headers then lack the ETag.
        let coding: ContentCoding?
        var lengthBytes: UInt64 { self.body.lengthBytes }
    }

    /// Returns the headers that `begin` adds for a GET without conditions, ranges, an S3 signature
    /// and `Accept-Encoding`.
    func wholeHeaders(of head: ObjectHead) -> HeaderBlock {
        var headers = HeaderBlock()
        if self.isCompressible(head) { headers.addChecked("Vary", "Accept-Encoding") }
        let type = self.policy.contentType(for: self.contentType(of: head), request: nil)
        if let sandbox = self.policy.sandbox(for: type) {
            headers.addChecked("Content-Security-Policy", sandbox)
        }
        headers.add(etag: head.etag)
        self.describe(head, isWhole: true, in: &headers, contentType: type)
        return headers
    }

    /// Evaluates conditions and ranges. Returns `nil` if it has already responded with 304.
    private func begin(
        _ head: ObjectHead, _ exchange: APIExchange, _ headers: consuming HeaderBlock,
        _ part: RequestedPart?, _ use: LeaseUse?
    ) async throws -> PendingResponse? {
        var headers = consume headers
        let (coding, etag) = self.negotiate(head, exchange, &headers)
        let plan = try ReadPlan(
            exchange.head.method, exchange.head.headers, head, etag: etag, ranges: self.ranges,
            part: part?.range, changed: self.changed)
        let type = self.policy.contentType(for: self.contentType(of: head), request: exchange.head)
        func addSandbox(for type: String) {
            guard let sandbox = self.policy.sandbox(for: type) else { return }
            headers.addChecked("Content-Security-Policy", sandbox)
        }
        if let part {
            if let count = part.partCount { headers.add("x-amz-mp-parts-count", number: count) }
            part.checksums.add(to: &headers, withType: false)
            if self.includesChecksums { head.checksums.addType(to: &headers) }
        }
        let body: OutgoingRanges
        var bodyType = type
        switch plan {
        case .whole: body = .one(0..<head.size)
        case .partial(let range):
            headers.add(.bytes(range, size: head.size))
            body = .one(range)
        case .several(let ranges):
            let parts = MultipartRanges(
                ranges, of: head.size, contentType: type, boundary: "holdfast-\(exchange.id.text)")
            (body, bodyType) = (.several(parts), parts.contentType)
        case .notModified:
            addSandbox(for: type)
            headers.add(etag: etag)
            self.describeUnmodified(head, in: &headers)
            headers.add(use, from: .memory)
            await exchange.respond(.notModified, headers)
            return nil
        case .preconditionFailed: throw Refusal(.preconditionFailed)
        case .unsatisfiable:
            var refusal = Refusal(.unsatisfiableRange)
            refusal.unsatisfiedSize = head.size
            refusal.details = [.init("ActualObjectSize", "\(head.size)")]
            throw refusal
        }
        let download = PlannedDownload(body, etag: head.etag.text, sizeBytes: head.size)
        if let refusal = await exchange.admitDownload?(download) { throw refusal }
        addSandbox(for: bodyType)
        // With a coding, `sample` adds the ETag, once it knows whether it compresses.
        if coding == nil { headers.add(etag: head.etag) }
        self.describe(
            head, isWhole: plan == .whole && part == nil, in: &headers, contentType: bodyType)
        return PendingResponse(
            status: plan == .whole ? .ok : .partialContent, headers: headers, body: body,
            coding: coding)
    }

    func isCompressible(_ head: ObjectHead) -> Bool {
        self.mayCompress && head.size >= Compressibility.minBodyBytes
            && !Compressibility.isCompressed(type: self.contentType(of: head))
            && !head.attributes.headers.contains { $0.name == "content-encoding" }
    }

    /// Returns the coding to try, and the ETag against which conditions are evaluated.
    ///
    /// Each coding has its own ETag, and a condition may name any of them. Ranges address only the
    /// uncompressed content, so a compressed download can't be resumed with the wrong bytes.
    private func negotiate(
        _ head: ObjectHead, _ exchange: APIExchange, _ headers: inout HeaderBlock
    ) -> (coding: ContentCoding?, etag: ObjectETag) {
        // A link's download limit counts the bytes that are sent.
        guard self.isCompressible(head), exchange.admitDownload == nil else {
            return (nil, head.etag)
        }
        headers.addChecked("Vary", "Accept-Encoding")
        let request = exchange.head.headers
        guard !request.contains("range") else { return (nil, head.etag) }
        let conditions = Conditions(request)
        var named: ContentCoding?
        if case .tags(let tags)? = conditions?.match ?? conditions?.noneMatch {
            named = ContentCoding.allCases.first { coding in
                tags.contains { $0.opaque == head.etag.with(coding).text }
            }
        }
        return (exchange.responseCoding, head.etag.with(named))
    }

    /// Adds the headers of a 304 response, except the ETag.
    private func describeUnmodified(_ head: ObjectHead, in headers: inout HeaderBlock) {
        headers.add("Last-Modified", date: head.modified)
        self.addVersion(of: head, to: &headers)
        self.addStored(
            head.attributes.headers.filter { $0.name == "cache-control" || $0.name == "expires" },
            to: &headers)
    }

    private func addVersion(of head: ObjectHead, to headers: inout HeaderBlock) {
        guard self.includesVersion else { return }
        if let version { headers.add(version) } else { headers.add(version: head.version) }
    }

    private func addStored(_ stored: [ObjectHeader], to headers: inout HeaderBlock) {
        let stored =
            self.isPublic
            ? stored.filter { !["cache-control", "expires"].contains($0.name) } : stored
        for header in stored where !self.overrides.contains(where: { $0.name == header.name }) {
            headers.addChecked(header.name, header.value)
        }
        for header in self.overrides where header.name != "content-type" {
            headers.addChecked(header.name, header.value)
        }
        guard let seconds = self.defaultMaxAge,
            !stored.contains(where: { $0.name == "cache-control" || $0.name == "expires" }),
            !self.overrides.contains(where: { $0.name == "cache-control" })
        else { return }
        let scope = self.isPublic ? "public" : "private"
        headers.addChecked(
            "Cache-Control", seconds > 0 ? "\(scope), max-age=\(seconds)" : "private, no-cache")
    }

    private static let defaultContentType = "binary/octet-stream"

    private func contentType(of head: ObjectHead) -> String {
        let override = self.overrides.first { $0.name == "content-type" }?.value
        return override ?? head.attributes.contentType ?? Self.defaultContentType
    }

    /// Adds the headers of a 200 or 206 response, except the ETag.
    private func describe(
        _ head: ObjectHead, isWhole: Bool, in headers: inout HeaderBlock, contentType: String
    ) {
        headers.add("Last-Modified", date: head.modified)
        self.addVersion(of: head, to: &headers)
        headers.addChecked("Accept-Ranges", "bytes")
        headers.addChecked("Content-Type", contentType)
        self.addStored(head.attributes.headers, to: &headers)
        for header in head.attributes.metadata {
            headers.addChecked("x-amz-meta-\(header.name)", header.value)
        }
        if let sha256 = head.sha256 {
            headers.addChecked("x-holdfast-sha256", Hex.encode(sha256))
        }
        // Clients would check the whole object's checksum against the partial content.
        if self.includesChecksums, isWhole { head.checksums.add(to: &headers) }
    }
}

extension [ObjectChecksum] {
    /// Adds the `x-amz-checksum-…` headers.
    ///
    /// - Parameter withType: Whether to add `x-amz-checksum-type`, which a part doesn't have.
    package func add(to headers: inout HeaderBlock, withType: Bool = true) {
        for checksum in self {
            let parts = checksum.partCount == 0 ? "" : "-\(checksum.partCount)"
            headers.addChecked(
                "x-amz-checksum-\(checksum.algorithm.name)", Base64.encode(checksum.value) + parts)
        }
        if withType { self.addType(to: &headers) }
    }

    fileprivate func addType(to headers: inout HeaderBlock) {
        guard let first = self.first else { return }
        headers.addChecked(
            "x-amz-checksum-type", first.partCount == 0 ? "FULL_OBJECT" : "COMPOSITE")
    }
}

extension ChecksumAlgorithm {
    /// The lowercase name used in headers.
    package var name: String {
        switch self {
        case .crc32: "crc32"
        case .crc32c: "crc32c"
        case .crc64nvme: "crc64nvme"
        case .sha1: "sha1"
        case .sha256: "sha256"
        }
    }
}
