extension AccessError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .noSuchBucket(let name): "no such bucket: \(name)"
        case .noSuchKey: "no such key"
        case .noSuchVersion: "no such version"
        case .isDeleteMarker(let version, _): "version \(version) is a delete marker"
        case .noSuchUpload: "no such upload"
        case .bucketNotEmpty: "the bucket is not empty"
        case .bucketTaken: "the bucket name is taken"
        case .preconditionFailed: "precondition failed"
        case .upgradeRequired(let version): "this needs cluster version \(version)"
        case .bodyMismatch(let digest): "the body does not match its \(digest.rawValue)"
        case .bodyIncomplete: "the body does not match its declared length"
        case .bodyTooLarge(let limit): "the body exceeds the limit of \(limit) bytes"
        case .exceedsLimit(let reason): "the request exceeds a limit: \(reason)"
        case .unavailable(let reason): "unavailable: \(reason)"
        case .diskFull(let reason): "out of disk space: \(reason)"
        case .quotaExceeded: "quota exceeded"
        case .itemQuotaExceeded(let message): message
        case .unreadable(let reason): "unreadable: \(reason)"
        case .overloaded: "timed out waiting for a shared resource"
        case .outcomeUnknown(let reason): "outcome unknown: \(reason)"
        case .broken(let reason): "internal error: \(reason)"
        }
    }
}

extension BodyError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .truncated: "unexpected end of the body"
        case .tooSlow: "the client is too slow"
        case .revoked: "access was revoked"
        case .malformed(let reason), .connection(let reason): reason
        }
    }
}
