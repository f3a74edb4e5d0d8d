import Catalog
import HTTPSyntax
import ObjectAccess
import Primitives

/// Answers GET and HEAD of an object, at any door.
package struct ObjectResponse {
    /// Values that replace stored ones, by their names in lower case: the `response-…` parameters
    /// of S3, and the freshness that a link sets.
    package var overrides: [(name: String, value: String)] = []
    /// Whether the response names the version.
    package var includesVersion = false
    /// Whether the response has the stored checksums (`x-amz-checksum-mode: ENABLED`).
    package var includesChecksums = false
    /// The only version that the client may read; nil: any.
    package var onlyVersion: [UInt8]?
    /// The version that the client names; nil: the current one.
    package var version: VersionName?
    /// How old the current version may be.
    package var age = ReadAge.current

    /// What a `Range` field means.
    package var ranges = RangeSupport.single
    /// The part that the client wants, of those that the object was written in; nil: all.
    package var part: PartNumber?

    /// What the content may do in a browser, unless the host names its bucket.
    package var policy = ContentPolicy.isolatedScripts
    /// The server's time of the last change, if a client can choose the date in `Last-Modified`.
    package var changed: Timestamp?

    package init() {}

    /// Answers the request, or throws why not.
    package func serve(
        _ object: HashedObject, of access: ObjectAccess, to exchange: APIExchange
    ) async throws(Refusal) {
        // Only a reader knows where parts begin.
        if exchange.head.method == .head, self.part == nil {
            let head: ObjectHead
            do throws(AccessError) {
                head = try await access.head(
                    object, version: self.version, age: self.age, deadline: exchange.deadline)
            } catch { throw Refusal(of: error) }
            if let begun = try await self.begin(head, exchange) {
                exchange.respondToHead(begun.status, begun.headers, length: begun.lengthBytes)
            }
            return
        }
        let reader: ObjectReader
        do throws(AccessError) {
            reader = try await access.read(
                object, version: self.version, age: self.age, on: exchange.loop,
                deadline: exchange.deadline)
        } catch { throw Refusal(of: error) }
        let part = try await self.wantedPart(of: reader, exchange)
        guard let begun = try await self.begin(reader.head, exchange, part) else { return }
        if exchange.head.method == .head {
            exchange.respondToHead(begun.status, begun.headers, length: begun.lengthBytes)
        } else {
            try await exchange.stream(begun.status, begun.headers, begun.body, of: reader)
        }
    }

    /// Answers with a version whose head and manifest the door has already.
    package func serve(
        _ version: FoundObject, in bucket: BucketName, of access: ObjectAccess,
        to exchange: APIExchange
    ) async throws(Refusal) {
        guard let begun = try await self.begin(version.head, exchange) else { return }
        if exchange.head.method == .head {
            return exchange.respondToHead(begun.status, begun.headers, length: begun.lengthBytes)
        }
        let reader: ObjectReader
        do throws(AccessError) {
            reader = try await access.read(
                version, in: bucket, on: exchange.loop, deadline: exchange.deadline)
        } catch { throw Refusal(of: error) }
        try await exchange.stream(begun.status, begun.headers, begun.body, of: reader)
    }

    /// A part's place in the whole object.
    package struct WantedPart: Equatable, Sendable {
        package let range: Range<UInt64>
        /// How many there are; nil where the object was written whole, which is one part as well.
        package let partCount: Int?
        /// Of the part alone; filled in where they are asked for.
        package var checksums: [ObjectChecksum] = []

        package init(range: Range<UInt64>, partCount: Int?) {
            self.range = range
            self.partCount = partCount
        }
    }

    private func wantedPart(
        of reader: ObjectReader, _ exchange: APIExchange
    ) async throws(Refusal) -> WantedPart? {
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
        do throws(AccessError) {
            part.checksums =
                try await reader.listParts(from: number, limit: 1, deadline: exchange.deadline)
                .first?.checksums ?? []
        } catch { throw Refusal(of: error) }
        return part
    }

    /// Whether the client sent the object in parts, by its entity tag. An edge cuts a long body
    /// too, which makes no parts that a client knows.
    package static func isInParts(_ head: ObjectHead) -> Bool {
        head.etag.text.utf8.contains(UInt8(ascii: "-"))
    }

    package static func part(
        _ number: PartNumber, of head: ObjectHead, _ table: PartTable?
    ) throws(Refusal) -> WantedPart {
        guard self.isInParts(head), let table else {
            guard number == .least else { throw Refusal(.noSuchPart) }
            return WantedPart(range: 0..<head.size, partCount: nil)
        }
        guard let place = table.part(number) else { throw Refusal(.noSuchPart) }
        return WantedPart(range: place.range, partCount: table.partCount)
    }

    /// A response that only lacks its body.
    private struct Begun {
        let status: Status
        let headers: HeaderBlock
        let body: OutgoingRanges
        var lengthBytes: UInt64 { self.body.lengthBytes }
    }

    /// Nil if the request was answered already.
    private func begin(
        _ head: ObjectHead, _ exchange: APIExchange, _ part: WantedPart? = nil
    ) async throws(Refusal) -> Begun? {
        if let only = self.onlyVersion, only != Array(head.version.description.utf8) {
            throw Refusal(.noSuchVersion)
        }
        let plan = try ReadPlan(
            exchange.head.method, exchange.head.headers, head, ranges: self.ranges,
            part: part?.range, changed: self.changed)
        var headers = exchange.makeHeaders()
        let policy = exchange.bucketPrefix.isEmpty ? self.policy : .unrestricted
        let type = policy.contentType(for: self.contentType(of: head), request: exchange.head)
        func addSandbox(for type: String) {
            guard let sandbox = policy.sandbox(for: type) else { return }
            headers.addChecked("Content-Security-Policy", sandbox)
        }
        if let part {
            if let count = part.partCount { headers.add("x-amz-mp-parts-count", number: count) }
            part.checksums.add(to: &headers, withType: part.partCount == nil)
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
            self.addValidators(of: head, to: &headers)
            self.addVersion(of: head, to: &headers)
            self.addStored(
                head.attributes.headers.filter {
                    $0.name == "cache-control" || $0.name == "expires"
                },
                to: &headers)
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
        self.describe(
            head, isWhole: plan == .whole && part == nil, in: &headers, contentType: bodyType)
        return Begun(status: plan == .whole ? .ok : .partialContent, headers: headers, body: body)
    }

    private func addValidators(of head: ObjectHead, to headers: inout HeaderBlock) {
        headers.add(etag: head.etag)
        headers.add("Last-Modified", date: head.modified)
    }

    private func addVersion(of head: ObjectHead, to headers: inout HeaderBlock) {
        guard self.includesVersion else { return }
        if let version { headers.add(version) } else { headers.add(version: head.version) }
    }

    private func addStored(_ stored: [ObjectHeader], to headers: inout HeaderBlock) {
        for field in stored where !self.overrides.contains(where: { $0.name == field.name }) {
            headers.addChecked(field.name, field.value)
        }
        for (name, value) in self.overrides where name != "content-type" {
            headers.addChecked(name, value)
        }
    }

    private static let defaultContentType = "binary/octet-stream"

    private func contentType(of head: ObjectHead) -> String {
        let override = self.overrides.first { $0.name == "content-type" }?.value
        return override ?? head.attributes.contentType ?? Self.defaultContentType
    }

    /// The fields of a 200 or 206.
    private func describe(
        _ head: ObjectHead, isWhole: Bool, in headers: inout HeaderBlock, contentType: String
    ) {
        self.addValidators(of: head, to: &headers)
        self.addVersion(of: head, to: &headers)
        headers.addChecked("Accept-Ranges", "bytes")
        headers.addChecked("Content-Type", contentType)
        self.addStored(head.attributes.headers, to: &headers)
        for field in head.attributes.metadata {
            headers.addChecked("x-amz-meta-\(field.name)", field.value)
        }
        if let sha256 = head.sha256 {
            headers.addChecked("x-holdfast-sha256", Hex.encode(sha256))
        }
        // Clients would compare the whole object's checksum with the bytes of the part.
        if self.includesChecksums, isWhole { head.checksums.add(to: &headers) }
    }
}

extension [ObjectChecksum] {
    /// As `x-amz-checksum-…` fields.
    ///
    /// - Parameter withType: whether to add how the checksums were made; a part has only one way.
    package func add(to headers: inout HeaderBlock, withType: Bool = true) {
        for checksum in self {
            let parts = checksum.partCount == 0 ? "" : "-\(checksum.partCount)"
            headers.addChecked(
                "x-amz-checksum-\(checksum.algorithm.name)", Base64.encode(checksum.value) + parts)
        }
        guard withType, let first = self.first else { return }
        headers.addChecked(
            "x-amz-checksum-type", first.partCount == 0 ? "FULL_OBJECT" : "COMPOSITE")
    }
}

extension ChecksumAlgorithm {
    /// In lower case, as in a field's name.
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
