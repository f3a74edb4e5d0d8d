import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import Wire

/// The tags of buckets and of object versions.
///
/// `S3Call.perform` authorizes each operation with its route's action before calling it. Only
/// PutObjectTagging calls `authorize` itself: a policy can test the new tags
/// (`s3:RequestObjectTag`), and those are known only once the body is read.
enum TaggingOperations {
    static func get(_ object: ObjectName, _ request: S3Request) async throws {
        let head = try await request.head(of: object)
        request.exchange.extendHeaders { $0.add(version: head.version) }
        await request.respond(TagSet(head.attributes.controls.tags).document)
    }

    static func put(_ object: ObjectName, _ request: S3Request) async throws {
        let tags = try TagSet(document: await request.collectBody(), limit: ObjectControls.maxTags)
            .tags
        try await request.authorize(
            .putObjectTagging, object.key, in: object.bucket, setting: ObjectControls(tags: tags))
        try await request.change(object, .tags(tags))
    }

    static func delete(_ object: ObjectName, _ request: S3Request) async throws {
        try await request.change(object, .tags([]), .noContent)
    }

    static func get(_ name: BucketName, _ request: S3Request) async throws {
        let stored = try await request.bucket(name).tags()
        guard let stored else { throw S3Refusal(.noSuchTagSet) }
        do { await request.respond(try TagSet(decoding: stored).document) } catch {
            throw S3Refusal(.internalError, cause: "tags of bucket \(name): \(error)")
        }
    }

    static func put(_ name: BucketName, _ request: S3Request) async throws {
        let body = try await request.collectBody()
        let tags = try TagSet(document: body)
        try await self.set(tags.isEmpty ? nil : tags.encoded, of: name, request)
    }

    static func delete(_ name: BucketName, _ request: S3Request) async throws {
        try await self.set(nil, of: name, request)
    }

    private static func set(
        _ value: [UInt8]?, of name: BucketName, _ request: S3Request
    ) async throws {
        try await request.bucket(name).setTags(value)
        await request.respond(.noContent)
    }
}

/// The tags of a bucket or an object, in their document's order, or by key if from a header.
@Wire package struct TagSet: WireMessage, Equatable {

    @Limit(Self.limit) package let tags: [ObjectTag]

    var isEmpty: Bool { self.tags.isEmpty }

    package init(_ tags: [ObjectTag]) { self.tags = tags }

    // MARK: XML

    // Amazon S3 User Guide, "Using cost allocation S3 bucket tags".
    package static let limit = 50

    /// Parses a `Tagging` document.
    ///
    /// - Throws: `MalformedXML`, or `InvalidTag` for tags that S3 doesn't allow.
    package init(document: [UInt8], limit: Int = TagSet.limit) throws {
        let root = try XMLElement.read(request: document)
        guard root.name == "Tagging", let set = root.first("TagSet") else {
            throw S3Refusal(.malformedXML)
        }
        try self.init(elements: set.children, limit: limit)
    }

    init(elements: [XMLElement], limit: Int) throws {
        let tags = try elements.map { element in
            guard element.name == "Tag" else { throw S3Refusal(.malformedXML) }
            try element.allow("Key", "Value")
            return try ObjectTag(element.required("Key") { $0 }, element.required("Value") { $0 })
        }
        try self.init(checking: tags, limit: limit)
    }

    /// Parses `x-amz-tagging`, which is encoded like a form.
    init(header: [UInt8]) throws {
        guard !header.isEmpty else {
            self.init([])
            return
        }
        func text(_ raw: ArraySlice<UInt8>) throws -> String {
            let bytes = PercentCoding.decodeForm(raw)
            guard let text = bytes.flatMap({ String(checking: $0) }) else {
                throw S3Refusal(
                    .invalidArgument, "x-amz-tagging must be URL-encoded \(OutsideText.rule)")
            }
            return text
        }
        // One tag beyond the limit is enough to refuse the header, so the rest isn't decoded.
        let tags = try QueryParameter.split(header[...]).prefix(ObjectControls.maxTags + 1).map {
            try ObjectTag(text($0.name), text($0.value ?? []))
        }
        // The order is visible in GetObjectTagging. The compatibility suite s3-tests uploads with
        // `foo=bar&bar`, and expects `bar` first (`test_put_obj_with_tags`).
        try self.init(checking: tags.sorted { $0.key < $1.key }, limit: ObjectControls.maxTags)
    }

    private init(checking tags: [ObjectTag], limit: Int) throws {
        guard tags.count <= limit else {
            throw S3Refusal(.invalidTag, "There can be at most \(limit) tags")
        }
        var keys: Set<String> = []
        for tag in tags {
            guard !(tag.key + tag.value).utf8.contains(where: { $0 < 0x20 }) else {
                throw S3Refusal(.invalidTag, "Tags can't have control characters")
            }
            guard ObjectTag.keyCharacters.contains(tag.key.unicodeScalars.count),
                ObjectTag.valueCharacters.contains(tag.value.unicodeScalars.count)
            else {
                throw S3Refusal(
                    .invalidTag,
                    "Tag keys must have 1 to 128 characters, and values at most 256: \(tag.key)")
            }
            guard !tag.key.lowercased().hasPrefix("aws:") else {
                throw S3Refusal(
                    .invalidTag, "Tag keys that begin with aws: are reserved: \(tag.key)")
            }
            guard keys.insert(tag.key).inserted else {
                throw S3Refusal(.invalidTag, "Duplicate tag key \(tag.key)")
            }
        }
        self.tags = tags
    }

    package var document: XMLWriter {
        XMLWriter(s3: "Tagging") { xml in
            xml.element("TagSet") { $0.tags(self.tags) }
        }
    }
}

extension XMLWriter {
    mutating func tags(_ tags: [ObjectTag]) {
        for tag in tags {
            self.element("Tag") { xml in
                xml.element("Key", tag.key)
                xml.element("Value", tag.value)
            }
        }
    }
}
