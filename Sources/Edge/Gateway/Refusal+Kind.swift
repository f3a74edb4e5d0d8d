import HTTPSyntax

extension Refusal {
    /// What went wrong, as every door knows it.
    package enum Kind: CaseIterable, Sendable {
        case malformedTarget
        case invalidRequest
        case invalidArgument
        case invalidBucketName
        case invalidDigest
        /// The body does not have the checksum that was stated.
        case wrongDigest
        /// The body does not have the checksum that was signed.
        case wrongSignedDigest
        case incompleteBody
        case bodyTooLarge
        case bodyTooSlow
        case metadataTooLarge
        case forbidden
        /// No CORS rule allows the page's request.
        case forbiddenOrigin
        case wrongSignature
        case noSuchBucket
        case noSuchKey
        case noSuchVersion
        case noSuchUpload
        case methodNotAllowed
        case bucketTaken
        case bucketNotEmpty
        case missingLength
        case preconditionFailed
        case noSuchPart
        case unsatisfiableRange
        case internalError
        case notImplemented
        case unavailable
        case overloaded
        case diskFull
        case quotaExceeded
        /// Something that only one protocol has; its door knows more.
        case ofProtocol

        package var status: Status {
            switch self {
            case .malformedTarget, .invalidRequest, .invalidArgument, .invalidBucketName,
                .invalidDigest, .wrongDigest, .wrongSignedDigest, .incompleteBody, .bodyTooLarge,
                .bodyTooSlow, .metadataTooLarge, .ofProtocol:
                .badRequest
            case .forbidden, .forbiddenOrigin, .wrongSignature: .forbidden
            case .noSuchBucket, .noSuchKey, .noSuchVersion, .noSuchUpload: .notFound
            case .methodNotAllowed: .methodNotAllowed
            case .bucketTaken, .bucketNotEmpty: .conflict
            case .missingLength: .lengthRequired
            case .preconditionFailed: .preconditionFailed
            case .noSuchPart, .unsatisfiableRange: .rangeNotSatisfiable
            case .internalError: .internalError
            case .notImplemented: .notImplemented
            case .unavailable, .overloaded: .unavailable
            case .diskFull, .quotaExceeded: .insufficientStorage
            }
        }

        /// For a refusal that has nothing more exact to say.
        package var message: String {
            switch self {
            case .malformedTarget: "Couldn't parse the specified URI"
            case .invalidRequest, .ofProtocol: "Invalid Request"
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
                "You did not provide the number of bytes specified by the Content-Length HTTP header"
            case .bodyTooLarge: "Your proposed upload exceeds the maximum allowed size"
            case .bodyTooSlow:
                "Your socket connection to the server was not used within the time"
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
            case .missingLength: "You must provide the Content-Length HTTP header"
            case .preconditionFailed:
                "At least one of the pre-conditions you specified did not hold"
            case .noSuchPart: "The requested partnumber is not satisfiable"
            case .unsatisfiableRange: "The requested range is not satisfiable"
            case .internalError: "We encountered an internal error; please try again"
            case .notImplemented:
                "A header or parameter you provided implies functionality that is not implemented"
            case .unavailable:
                "Too few nodes can be reached at the moment, or this one is still starting; try "
                    + "again"
            case .overloaded: "This node holds as many bytes of uploads as it may; try again"
            case .quotaExceeded:
                "The owner's quota is exceeded. Delete files or unfinished uploads, or ask an "
                    + "administrator for more space"
            case .diskFull:
                "The disks of the cluster are full, so nothing was stored. Reads and deletes go "
                    + "on; delete objects, or versions where a bucket keeps them, or add disk "
                    + "space, then try again"
            }
        }
    }
}
