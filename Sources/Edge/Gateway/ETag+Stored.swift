import Catalog
import HTTPSyntax

extension HeaderBlock {
    /// Adds the `ETag` field of a stored object or part.
    package mutating func add(etag: ObjectETag) {
        if let tag = ETag(etag.text) { self.add(etag: tag) }
    }
}

extension Validators {
    /// What a request's conditions on an object are compared with.
    package init(of head: ObjectHead) throws(Refusal) {
        guard let tag = ETag(head.etag.text) else {
            throw Refusal(.internalError, cause: "entity tag \(head.etag)")
        }
        self.init(etag: tag, lastModified: head.modified)
    }
}
