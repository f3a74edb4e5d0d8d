import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import Wire

/// GetBucketTagging, PutBucketTagging and DeleteBucketTagging.
enum BucketTaggingOperations {
    static func get(_ name: BucketName, _ request: S3Request) async throws {
        let stored = try await request.bucket(name).setting(.tags)
        guard let stored else { throw S3Refusal(.noSuchTagSet) }
        do throws(FormatError) {
            await request.respond(try TagSet(decoding: stored).document)
        } catch {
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
        try await request.bucket(name).setSetting(.tags, to: value)
        await request.respond(.noContent)
    }
}

/// A bucket's tags, in the order in which they were set.
@Wire package struct TagSet: WireMessage, Equatable {
    @Wire package struct Tag: WireMessage, Equatable {
        @Label("_") @Limit(4 * TagSet.keyCharacters.upperBound) package let key: String
        @Label("_") @Limit(4 * TagSet.valueCharacters.upperBound) package let value: String
    }

    @Limit(Self.limit) package let tags: [Tag]

    var isEmpty: Bool { self.tags.isEmpty }

    package init(_ tags: [Tag]) { self.tags = tags }

    // MARK: XML

    // Amazon S3 User Guide, "Using cost allocation S3 bucket tags".
    package static let limit = 50
    package static let keyCharacters = 1...128
    package static let valueCharacters = 0...256

    /// Parses a `Tagging` document.
    ///
    /// - Throws: `MalformedXML`, or `InvalidTag` for tags that S3 doesn't allow.
    package init(document: [UInt8]) throws {
        let root = try XMLElement.read(request: document)
        guard root.name == "Tagging", let set = root.first("TagSet") else {
            throw S3Refusal(.malformedXML)
        }
        var tags: [Tag] = []
        for element in set.children {
            guard element.name == "Tag", let key = element.first("Key"),
                let value = element.first("Value")
            else { throw S3Refusal(.malformedXML) }
            tags.append(Tag(key.text, value.text))
        }
        guard tags.count <= Self.limit else {
            throw S3Refusal(.invalidTag, "A bucket can have at most \(Self.limit) tags")
        }
        var keys: Set<String> = []
        for tag in tags {
            guard Self.keyCharacters.contains(tag.key.unicodeScalars.count),
                Self.valueCharacters.contains(tag.value.unicodeScalars.count)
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
        var xml = XMLWriter()
        xml.element("Tagging", namespace: XMLWriter.s3Namespace) { xml in
            xml.element("TagSet") { xml in
                for tag in self.tags {
                    xml.element("Tag") { xml in
                        xml.element("Key", tag.key)
                        xml.element("Value", tag.value)
                    }
                }
            }
        }
        return xml
    }
}
