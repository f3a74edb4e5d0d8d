import Catalog
import ClusterClient
import HTTPSyntax
import ObjectAccess

extension Refusal {
    package init(of error: AccessError) {
        switch error {
        case .noSuchBucket(let name):
            self.init(.noSuchBucket)
            self.details = [Detail("BucketName", name.text)]
        case .noSuchKey: self.init(.noSuchKey)
        case .noSuchVersion: self.init(.noSuchVersion)
        case .isDeleteMarker(let marker, let time):
            self.init(.methodNotAllowed)
            self.deleteMarker = marker
            self.lastModified = time
            self.allowedMethods = "DELETE"
        case .noSuchUpload: self.init(.noSuchUpload)
        case .bucketNotEmpty: self.init(.bucketNotEmpty)
        case .bucketTaken: self.init(.bucketTaken)
        case .preconditionFailed: self.init(.preconditionFailed)
        case .forbidden: self.init(.forbidden)
        case .encodedContent: self = .encodedContent
        case .unusablePath(let reason): self.init(.invalidArgument, "This is a drive: \(reason)")
        case .bodyMismatch(.sha256): self.init(.wrongSignedDigest)
        case .bodyMismatch(.md5), .bodyMismatch(.crc32), .bodyMismatch(.crc32c),
            .bodyMismatch(.chunk):
            self.init(.wrongDigest)
        case .bodyIncomplete: self.init(.incompleteBody)
        case .bodyTooLarge(let limitBytes):
            self.init(.bodyTooLarge)
            self.details = [Detail("MaxSizeAllowed", "\(limitBytes)")]
        case .source(let error): self.init(of: error)
        case .unavailable(let reason): self.init(.unavailable, cause: reason)
        case .overloaded: self.init(.overloaded)
        case .quotaExceeded: self.init(.quotaExceeded)
        case .diskFull(let reason): self.init(.diskFull, cause: reason)
        case .unreadable(let reason): self.init(.unavailable, cause: reason)
        // Never 412 or 409: the write may have been done, and only "unknown" is true.
        case .outcomeUnknown(let reason): self.init(.internalError, cause: reason)
        case .broken(let reason): self.init(.internalError, cause: reason)
        }
    }

    package init(of error: BodyError) {
        switch error {
        case .truncated: self.init(.incompleteBody)
        case .malformed(let reason): self.init(.invalidRequest, cause: reason)
        case .tooSlow: self.init(.bodyTooSlow)
        // Only the log receives it, since the connection is gone.
        case .connection(let reason): self.init(.bodyTooSlow, cause: reason)
        case .revoked: self.init(.forbidden, "Access was revoked during the upload")
        case .unavailable(let reason): self.init(.unavailable, cause: reason)
        }
    }

    package init(of error: ClusterError) {
        switch error {
        case .unavailable(let reason): self.init(.unavailable, cause: reason)
        case .diskFull(let reason): self.init(.diskFull, cause: reason)
        case .outcomeUnknown(let reason), .malformed(let reason):
            self.init(.internalError, cause: reason)
        }
    }
}

extension Refusal {
    /// For an upload into a drive that has a `Content-Encoding` (RFC 9110 §15.5.16).
    package static let encodedContent = Refusal(
        .invalidRequest, status: .unsupportedMediaType,
        "Drives don't accept Content-Encoding. Send the file uncompressed")
}
