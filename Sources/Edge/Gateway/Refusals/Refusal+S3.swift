import Formats
import HTTPSyntax
import Signing

/// Errors in S3's format, which signed URLs use too, because S3 clients follow them.
extension Refusal {
    /// The `Code` element (Amazon S3 API Reference, "Error responses").
    package var s3Code: String {
        if let signature { return signature.code }
        return switch self.kind {
        case .malformedTarget: "InvalidURI"
        case .protocolSpecific where self.status == .forbidden && self.denial != nil:
            "AccessDenied"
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
        // Amazon has neither. The first is Ceph's, and the second the name of its HTTP status.
        case .quotaExceeded: "QuotaExceeded"
        case .diskFull: "InsufficientStorage"
        }
    }

    /// Returns the XML body of the error response.
    ///
    /// - Parameters:
    ///   - code: Replaces `s3Code`.
    ///   - resource: The request's path as it was sent.
    package func s3Document(
        code: String? = nil, resource: ArraySlice<UInt8>, id: RequestID
    ) -> [UInt8] {
        var xml = XMLWriter()
        xml.element("Error") { xml in
            xml.element("Code", code ?? self.s3Code)
            xml.element("Message", self.message)
            for detail in self.details { xml.element(named: detail.name, detail.value) }
            xml.element("Resource", utf8: Array(resource))
            xml.element("RequestId", id.text)
            xml.element("HostId", id.host)
        }
        return xml.bytes
    }
}
