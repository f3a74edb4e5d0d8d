import HTTPSyntax

extension Refusal {
    /// The errors that all APIs have in common.
    package enum Kind: CaseIterable, Sendable {
        case malformedTarget
        case invalidRequest
        case invalidArgument
        case invalidBucketName
        case invalidDigest
        /// The body doesn't match the declared checksum.
        case wrongDigest
        /// The body doesn't match the signed SHA-256.
        case wrongSignedDigest
        case incompleteBody
        case bodyTooLarge
        case bodyTooSlow
        case metadataTooLarge
        case forbidden
        /// No CORS rule allows the request.
        case forbiddenOrigin
        case wrongSignature
        case noSuchBucket
        case noSuchKey
        case noSuchVersion
        case noSuchUpload
        case methodNotAllowed
        case bucketTaken
        case bucketNotEmpty
        /// A WebDAV lock forbids a change by key, as in S3, which has no status 423.
        case locked
        case missingLength
        case preconditionFailed
        case noSuchPart
        case unsatisfiableRange
        case internalError
        case notImplemented
        case unavailable
        /// The tenant has waited for its share of a resource in vain. Nothing was applied.
        case overloaded
        case diskFull
        case quotaExceeded
        /// Any other error. The refusal has its own status and message.
        case protocolSpecific

        package var status: Status {
            switch self {
            case .malformedTarget, .invalidRequest, .invalidArgument, .invalidBucketName,
                .invalidDigest, .wrongDigest, .wrongSignedDigest, .incompleteBody, .bodyTooLarge,
                .bodyTooSlow, .metadataTooLarge, .protocolSpecific:
                .badRequest
            case .forbidden, .forbiddenOrigin, .wrongSignature: .forbidden
            case .noSuchBucket, .noSuchKey, .noSuchVersion, .noSuchUpload: .notFound
            case .methodNotAllowed: .methodNotAllowed
            case .bucketTaken, .bucketNotEmpty, .locked: .conflict
            case .missingLength: .lengthRequired
            case .preconditionFailed: .preconditionFailed
            case .noSuchPart, .unsatisfiableRange: .rangeNotSatisfiable
            case .internalError: .internalError
            case .notImplemented: .notImplemented
            case .unavailable: .unavailable
            case .overloaded: .tooManyRequests
            case .diskFull, .quotaExceeded: .insufficientStorage
            }
        }

        /// The default error code.
        var code: String {
            switch self {
            case .malformedTarget, .invalidRequest, .invalidArgument, .invalidBucketName: "invalid"
            case .invalidDigest, .wrongDigest, .wrongSignedDigest: "wrong-digest"
            case .incompleteBody, .missingLength, .bodyTooSlow: "incomplete-body"
            case .bodyTooLarge, .metadataTooLarge: "too-large"
            case .forbidden, .forbiddenOrigin, .wrongSignature: "forbidden"
            case .noSuchBucket, .noSuchKey, .noSuchVersion, .noSuchUpload, .noSuchPart: "not-found"
            case .methodNotAllowed: "method-not-allowed"
            case .bucketTaken, .bucketNotEmpty: "conflict"
            case .locked: "locked"
            case .preconditionFailed: "changed"
            case .unsatisfiableRange: "unsatisfiable-range"
            case .internalError: "internal"
            case .notImplemented: "not-implemented"
            case .unavailable: "unavailable"
            case .overloaded: "overloaded"
            case .quotaExceeded: "quota-exceeded"
            case .diskFull: "disk-full"
            case .protocolSpecific: "refused"
            }
        }

        /// The default message. Where S3 has the same error, the wording follows Amazon's.
        package var message: String {
            switch self {
            case .malformedTarget: "Couldn't parse the specified URI"
            case .invalidRequest, .protocolSpecific: "Invalid Request"
            case .invalidArgument: "Invalid Argument"
            case .invalidBucketName: "The specified bucket is not valid"
            case .invalidDigest:
                "The Content-MD5 or checksum value that you specified is not valid"
            case .wrongDigest:
                "The Content-MD5 or checksum value that you specified did not match what was "
                    + "received"
            case .wrongSignedDigest:
                "The provided 'x-amz-content-sha256' header does not match what was computed"
            case .incompleteBody:
                "You did not provide the number of bytes specified by the Content-Length HTTP "
                    + "header"
            case .bodyTooLarge: "Your proposed upload exceeds the maximum allowed size"
            case .bodyTooSlow:
                "Your socket connection to the server was not used within the timeout period"
            case .metadataTooLarge:
                "Your metadata headers exceed the maximum allowed metadata size"
            case .forbidden: "Access Denied"
            case .forbiddenOrigin: "Access Forbidden"
            case .wrongSignature:
                "The request signature we calculated does not match the signature you provided"
            case .noSuchBucket: "The specified bucket does not exist"
            case .noSuchKey: "The specified key does not exist"
            case .noSuchVersion: "The specified version does not exist"
            case .noSuchUpload:
                "The specified upload does not exist: it may have been aborted or completed"
            case .methodNotAllowed: "The specified method is not allowed against this resource"
            case .bucketTaken:
                "The requested bucket name is not available; select a different name and try again"
            case .bucketNotEmpty: "The bucket you tried to delete is not empty"
            case .locked: "The file or its folder is locked; try again later"
            case .missingLength: "You must provide the Content-Length HTTP header"
            case .preconditionFailed:
                "At least one of the pre-conditions you specified did not hold"
            case .noSuchPart: "The requested partnumber is not satisfiable"
            case .unsatisfiableRange: "The requested range is not satisfiable"
            case .internalError: "We encountered an internal error; please try again"
            case .notImplemented:
                "A header or parameter you provided implies functionality that is not implemented"
            case .unavailable:
                "Too few nodes are reachable, or this node is starting or too busy; try again"
            case .overloaded:
                "The server is busy. Wait a moment, then send fewer or smaller requests at a time"
            case .quotaExceeded:
                "The owner's quota is exceeded. Delete files or unfinished uploads, or ask an "
                    + "administrator for more space"
            case .diskFull:
                "The cluster's disks are full, so nothing was stored. Reads and deletes still "
                    + "work. Delete objects or old versions, or add disk space, then try again"
            }
        }
    }
}
