import Catalog
import Compression
import HTTPSyntax

extension ObjectETag {
    /// Returns the ETag of the content in a coding, or this one for `nil`.
    func with(_ coding: ContentCoding?) -> ObjectETag {
        coding.flatMap { ObjectETag(self.text + $0.etagSuffix) } ?? self
    }
}

extension HeaderBlock {
    /// Adds the `ETag` header of a stored object or part.
    package mutating func add(etag: ObjectETag) {
        if let tag = ETag(etag.text) { self.add(etag: tag) }
    }
}

extension Validators {
    /// Creates the validators for conditional requests on an object.
    ///
    /// - Throws: 500 if the stored ETag is invalid.
    package init(of head: ObjectHead) throws {
        guard let tag = ETag(head.etag.text) else {
            throw Refusal(.internalError, cause: "invalid stored ETag \(head.etag)")
        }
        self.init(etag: tag, lastModified: head.modified)
    }
}
