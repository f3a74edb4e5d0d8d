import Catalog
import HTTPSyntax
import ObjectAccess
import Primitives

extension PutOptions {
    /// Parses the headers of a PUT: the attributes to store, the precondition, and the declared
    /// size and checksums.
    ///
    /// - Throws: 400 if a header is malformed or too long, or 501 for an unsupported precondition.
    package init(_ head: RequestHead) throws {
        self.init()
        self.attributes = try ObjectAttributes(head.headers)
        self.precondition = try ObjectPrecondition(head.headers)
        self.declared = try DeclaredBody(head)
    }
}

extension DeclaredBody {
    /// Parses the declared size, MD5 and SHA-256 of a request's body.
    ///
    /// - Throws: 400 if a checksum is malformed, or of another type.
    package init(_ head: RequestHead) throws {
        self.init()
        self.sizeBytes = head.contentLength
        self.wantsSHA256 = head.headers.contains("x-holdfast-want-sha256")
        // S3 refuses an empty value, which WebDAV's clients send for none.
        if head.headers.text("content-md5") == "" { throw Refusal(.invalidDigest) }
        let sums = try DeclaredChecksums(head.headers)
        try sums.requireOnly([.md5, .sha256])
        (self.md5, self.sha256) = (sums.values[.md5], sums.values[.sha256])
    }

    /// Adds a SHA-256, or throws 400 if another one is declared already, since one must be wrong.
    package mutating func declare(sha256: [UInt8]) throws {
        guard self.sha256 ?? sha256 == sha256 else { throw Refusal(.wrongDigest) }
        self.sha256 = sha256
    }
}

extension ObjectAttributes {
    /// The headers that are stored with an object and returned with it.
    private static let stored: [StaticString] = [
        "cache-control", "content-disposition", "content-encoding", "content-language", "expires",
    ]
    private static let metadataPrefix = Array("x-amz-meta-".utf8)

    /// Parses the content type, the stored headers and the `x-amz-meta-` headers.
    ///
    /// - Throws: 400 if a value isn't UTF-8, or a size limit is exceeded.
    package init(_ headers: Headers) throws {
        self.init()
        if let value = headers.combined("content-type"), !value.isEmpty {
            let text = try Self.text(value[...], of: "content-type")
            guard text.utf8.count <= CatalogLimits.contentTypeBytes else {
                throw Refusal(.invalidArgument, "The content type is too long")
            }
            self.contentType = text
        }
        for name in Self.stored {
            guard let value = headers.combined(name) else { continue }
            var text = try Self.text(value[...], of: "\(name)")
            if name.description == "content-encoding" { text = Self.withoutChunking(text) }
            if text.isEmpty { continue }
            self.headers.append(ObjectHeader(name: "\(name)", value: text))
        }
        var places: [String: Int] = [:]
        var sizeBytes = 0
        for index in 0..<headers.count {
            let name = headers.name(at: index)
            guard name.starts(with: Self.metadataPrefix) else { continue }
            let word = String(repairing: name.dropFirst(Self.metadataPrefix.count))
            let value = try Self.text(headers.value(at: index), of: "x-amz-meta-\(word)")
            // Repeated headers are joined, as they were for the signature.
            if let place = places[word] {
                sizeBytes += 1 + value.utf8.count
                let first = self.metadata[place].value
                self.metadata[place] = ObjectHeader(name: word, value: "\(first),\(value)")
            } else {
                sizeBytes += word.utf8.count + value.utf8.count
                places[word] = self.metadata.count
                self.metadata.append(ObjectHeader(name: word, value: value))
            }
            guard sizeBytes <= CatalogLimits.userMetadataBytes else {
                throw Refusal(.metadataTooLarge)
            }
        }
        guard ObjectHeader.sizeBytes(of: self.headers) <= CatalogLimits.storedHeadersBytes else {
            throw Refusal(.metadataTooLarge, "The headers to be stored are too long")
        }
    }

    private static func text(_ value: ArraySlice<UInt8>, of name: String) throws -> String {
        guard let text = String(checking: value) else {
            throw Refusal(.invalidArgument, "\(name) is not UTF-8")
        }
        return text
    }

    /// Removes `aws-chunked`, which describes the request rather than the object. Everything else
    /// is kept as it was signed.
    private static func withoutChunking(_ value: String) -> String {
        let codings = value.split(separator: ",", omittingEmptySubsequences: false)
        let kept = codings.filter { $0.trimming { $0 == " " }.lowercased() != "aws-chunked" }
        return kept.count == codings.count
            ? value : String(kept.joined(separator: ",").trimming { $0 == " " })
    }
}

extension ObjectPrecondition {
    /// Parses the preconditions of a write. The catalog checks a single condition when it applies
    /// the write.
    ///
    /// - Throws: 400 if a header is malformed, or 501 if the catalog can't check the condition.
    package init(_ headers: Headers) throws {
        guard let conditions = Conditions(headers) else {
            throw Refusal(.invalidArgument, "A conditional header is malformed")
        }
        let unsupported = Refusal(
            .notImplemented, "Writes support either If-Match or If-None-Match, with one ETag or *")
        guard conditions.unmodifiedSince == nil else { throw unsupported }
        switch (conditions.match, conditions.noneMatch) {
        case (nil, nil): self = .none
        case (nil, .any): self = .absent
        case (.any, nil): self = .present
        case (.tags(let tags), nil):
            guard tags.count == 1, let tag = tags.first, !tag.isWeak,
                let stored = ObjectETag(tag.opaque)
            else { throw unsupported }
            self = .matches(stored)
        case (nil, .tags(let tags)):
            guard tags.count == 1, let tag = tags.first, let stored = ObjectETag(tag.opaque)
            else { throw unsupported }
            self = .differs(stored)
        case (.some, .some): throw unsupported
        }
    }
}
