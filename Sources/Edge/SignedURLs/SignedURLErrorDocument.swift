import Formats
import Gateway
import Signing

/// The XML body of this API's error responses. It uses S3's elements and codes, because S3 clients
/// also follow signed URLs.
package enum SignedURLErrorDocument {
    package static func code(of refusal: Refusal) -> String {
        if let signature = refusal.signature { return signature.code }
        return switch refusal.kind {
        case .malformedTarget: "InvalidURI"
        case .invalidRequest, .protocolSpecific: "InvalidRequest"
        case .invalidArgument: "InvalidArgument"
        case .invalidBucketName: "InvalidBucketName"
        case .invalidDigest: "InvalidDigest"
        case .wrongDigest: "BadDigest"
        case .wrongSignedDigest: "XAmzContentSHA256Mismatch"
        case .incompleteBody: "IncompleteBody"
        case .bodyTooLarge: "EntityTooLarge"
        case .bodyTooSlow: "RequestTimeout"
        case .metadataTooLarge: "MetadataTooLarge"
        case .forbidden: "AccessDenied"
        case .forbiddenOrigin: "AccessForbidden"
        case .wrongSignature: "SignatureDoesNotMatch"
        case .noSuchBucket: "NoSuchBucket"
        case .noSuchKey: "NoSuchKey"
        case .noSuchVersion: "NoSuchVersion"
        case .noSuchUpload: "NoSuchUpload"
        case .methodNotAllowed: "MethodNotAllowed"
        case .bucketTaken: "BucketAlreadyExists"
        case .bucketNotEmpty: "BucketNotEmpty"
        case .locked: "OperationAborted"
        case .missingLength: "MissingContentLength"
        case .preconditionFailed: "PreconditionFailed"
        case .noSuchPart: "InvalidPartNumber"
        case .unsatisfiableRange: "InvalidRange"
        case .internalError: "InternalError"
        case .notImplemented: "NotImplemented"
        case .unavailable: "ServiceUnavailable"
        case .overloaded: "SlowDown"
        case .quotaExceeded: "QuotaExceeded"
        case .diskFull: "InsufficientStorage"
        }
    }

    /// Returns the body for an error.
    ///
    /// - Parameter resource: The request's path as it was sent.
    package static func write(
        _ refusal: Refusal, resource: ArraySlice<UInt8>, id: RequestID
    ) -> [UInt8] {
        var xml = XMLWriter()
        xml.element("Error") { xml in
            xml.element("Code", Self.code(of: refusal))
            xml.element("Message", refusal.message)
            for detail in refusal.details { xml.element(named: detail.name, detail.value) }
            xml.element("Resource", utf8: resource)
            xml.element("RequestId", id.text)
            xml.element("HostId", id.host)
        }
        return xml.bytes
    }
}
