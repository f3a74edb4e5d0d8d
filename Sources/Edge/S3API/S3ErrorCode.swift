import Catalog
import Gateway
import HTTPSyntax

/// An S3 error code (Amazon S3 API Reference, "Error responses"). The raw value is the `Code`
/// element, which clients match on.
package enum S3ErrorCode: String, CaseIterable, Sendable {
    case accessControlListNotSupported = "AccessControlListNotSupported"
    case accessDenied = "AccessDenied"
    case accessForbidden = "AccessForbidden"
    case authorizationHeaderMalformed = "AuthorizationHeaderMalformed"
    case badDigest = "BadDigest"
    case bucketAlreadyExists = "BucketAlreadyExists"
    case bucketAlreadyOwnedByYou = "BucketAlreadyOwnedByYou"
    case bucketNotEmpty = "BucketNotEmpty"
    case entityTooLarge = "EntityTooLarge"
    case entityTooSmall = "EntityTooSmall"
    case formFieldsTooLarge = "MaxPostPreDataLengthExceeded"
    case incompleteBody = "IncompleteBody"
    /// An extension, named after its HTTP status (RFC 4918 §11.5).
    case insufficientStorage = "InsufficientStorage"
    case internalError = "InternalError"
    case invalidAccessKeyId = "InvalidAccessKeyId"
    case invalidArgument = "InvalidArgument"
    case invalidBucketName = "InvalidBucketName"
    case invalidBucketACL = "InvalidBucketAclWithObjectOwnership"
    case invalidBucketState = "InvalidBucketState"
    case invalidDigest = "InvalidDigest"
    case invalidPart = "InvalidPart"
    case invalidPartNumber = "InvalidPartNumber"
    case invalidPartOrder = "InvalidPartOrder"
    case invalidPolicyDocument = "InvalidPolicyDocument"
    case invalidRange = "InvalidRange"
    case invalidRequest = "InvalidRequest"
    case invalidRetentionPeriod = "InvalidRetentionPeriod"
    case invalidStorageClass = "InvalidStorageClass"
    case invalidTag = "InvalidTag"
    case invalidURI = "InvalidURI"
    case keyTooLong = "KeyTooLongError"
    case malformedForm = "MalformedPOSTRequest"
    case malformedPolicy = "MalformedPolicy"
    case malformedTrailer = "MalformedTrailerError"
    case malformedXML = "MalformedXML"
    case maxMessageLengthExceeded = "MaxMessageLengthExceeded"
    case metadataTooLarge = "MetadataTooLarge"
    case methodNotAllowed = "MethodNotAllowed"
    case missingContentLength = "MissingContentLength"
    case noSuchBucket = "NoSuchBucket"
    case noSuchCORSConfiguration = "NoSuchCORSConfiguration"
    case noSuchBucketPolicy = "NoSuchBucketPolicy"
    case noSuchOwnershipControls = "OwnershipControlsNotFoundError"
    case noSuchPublicAccessBlock = "NoSuchPublicAccessBlockConfiguration"
    case noSuchTagSet = "NoSuchTagSet"
    case noSuchLifecycleConfiguration = "NoSuchLifecycleConfiguration"
    case noSuchWebsiteConfiguration = "NoSuchWebsiteConfiguration"
    case noSuchReplicationConfiguration = "ReplicationConfigurationNotFoundError"
    case noSuchBucketLock = "ObjectLockConfigurationNotFoundError"
    case noSuchObjectLock = "NoSuchObjectLockConfiguration"
    case noSuchKey = "NoSuchKey"
    case noSuchUpload = "NoSuchUpload"
    case noSuchVersion = "NoSuchVersion"
    case notImplemented = "NotImplemented"
    case operationAborted = "OperationAborted"
    case preconditionFailed = "PreconditionFailed"
    /// An extension, as in Ceph. Amazon S3 has no quotas.
    case quotaExceeded = "QuotaExceeded"
    case requestTimeout = "RequestTimeout"
    case serviceUnavailable = "ServiceUnavailable"
    case signatureDoesNotMatch = "SignatureDoesNotMatch"
    case slowDown = "SlowDown"
    case contentHashMismatch = "XAmzContentSHA256Mismatch"

    private enum Definition {
        /// An error that all APIs share.
        case shared(Refusal.Kind)
        /// An error specific to S3, with its status and default message.
        case own(Status, String)
    }

    private var definition: Definition {
        switch self {
        case .accessControlListNotSupported: .own(.badRequest, "The bucket does not allow ACLs")
        case .accessDenied: .shared(.forbidden)
        case .accessForbidden: .shared(.forbiddenOrigin)
        case .authorizationHeaderMalformed:
            .own(.badRequest, "The authorization header is malformed")
        case .badDigest: .shared(.wrongDigest)
        case .bucketAlreadyExists: .shared(.bucketTaken)
        case .bucketAlreadyOwnedByYou:
            .own(
                .conflict,
                "Your previous request to create the named bucket succeeded and you already own it")
        case .bucketNotEmpty: .shared(.bucketNotEmpty)
        case .entityTooLarge: .shared(.bodyTooLarge)
        case .entityTooSmall:
            .own(.badRequest, "Your proposed upload is smaller than the minimum allowed size")
        case .formFieldsTooLarge:
            // Quoted from Amazon's message, which is about form fields.
            .own(.badRequest, "Your POST request fields preceding the upload file were too large")
        case .incompleteBody: .shared(.incompleteBody)
        case .insufficientStorage: .shared(.diskFull)
        case .internalError: .shared(.internalError)
        case .invalidAccessKeyId:
            .own(.forbidden, "The access key Id you provided does not exist in our records")
        case .invalidArgument: .shared(.invalidArgument)
        case .invalidBucketName: .shared(.invalidBucketName)
        case .invalidBucketACL: .own(.badRequest, BucketRefusal.hasPublicACL.description)
        case .invalidBucketState: .own(.conflict, BucketRefusal.lockNeedsVersioning.description)
        case .invalidDigest: .shared(.invalidDigest)
        case .invalidPart:
            .own(
                .badRequest,
                "One or more of the specified parts could not be found, or their ETags differ"
            )
        case .invalidPartNumber: .shared(.noSuchPart)
        case .invalidPartOrder: .own(.badRequest, "The list of parts was not in ascending order")
        case .invalidPolicyDocument:
            .own(.badRequest, "The form's policy document is invalid")
        case .invalidRange: .shared(.unsatisfiableRange)
        case .invalidRequest: .shared(.invalidRequest)
        case .invalidRetentionPeriod:
            .own(.badRequest, "The retention period must be a positive number")
        case .invalidStorageClass: .own(.badRequest, "The storage class you specified is not valid")
        case .invalidTag: .own(.badRequest, "The tag provided was not a valid tag")
        case .invalidURI: .shared(.malformedTarget)
        case .keyTooLong: .own(.badRequest, "Your key is too long")
        case .malformedForm:
            .own(
                .badRequest, "The body of your POST request is not well-formed multipart/form-data")
        case .malformedPolicy: .own(.badRequest, "The policy is not valid UTF-8")
        case .malformedTrailer:
            .own(.badRequest, "The request contained trailing data that was not well-formed")
        case .malformedXML:
            .own(.badRequest, "The XML you provided was not well-formed or did not validate")
        case .maxMessageLengthExceeded: .own(.badRequest, "Your request was too big")
        case .metadataTooLarge: .shared(.metadataTooLarge)
        case .methodNotAllowed: .shared(.methodNotAllowed)
        case .missingContentLength: .shared(.missingLength)
        case .noSuchBucket: .shared(.noSuchBucket)
        case .noSuchCORSConfiguration: .own(.notFound, "The CORS configuration does not exist")
        case .noSuchBucketPolicy: .own(.notFound, "The bucket policy does not exist")
        case .noSuchOwnershipControls: .own(.notFound, "The bucket has no ownership controls")
        case .noSuchPublicAccessBlock: .own(.notFound, "The bucket has no public access block")
        case .noSuchTagSet: .own(.notFound, "There is no tag set associated with the bucket")
        case .noSuchLifecycleConfiguration:
            .own(.notFound, "The lifecycle configuration does not exist")
        case .noSuchWebsiteConfiguration:
            .own(.notFound, "The bucket does not have a website configuration")
        case .noSuchReplicationConfiguration:
            .own(.notFound, "The replication configuration was not found")
        case .noSuchBucketLock:
            .own(.notFound, "Object Lock configuration does not exist for this bucket")
        case .noSuchObjectLock:
            .own(.notFound, "The object does not have an Object Lock configuration")
        case .noSuchKey: .shared(.noSuchKey)
        case .noSuchUpload: .shared(.noSuchUpload)
        case .noSuchVersion: .shared(.noSuchVersion)
        case .notImplemented: .shared(.notImplemented)
        case .operationAborted: .shared(.locked)
        case .preconditionFailed: .shared(.preconditionFailed)
        case .quotaExceeded: .shared(.quotaExceeded)
        case .requestTimeout: .shared(.bodyTooSlow)
        case .serviceUnavailable: .shared(.unavailable)
        case .signatureDoesNotMatch: .shared(.wrongSignature)
        case .slowDown: .shared(.overloaded)
        case .contentHashMismatch: .shared(.wrongSignedDigest)
        }
    }

    /// The shared kind of error, or `nil` if the code is specific to S3.
    package var kind: Refusal.Kind? {
        if case .shared(let kind) = self.definition { kind } else { nil }
    }

    package var status: Status {
        switch self.definition {
        // The SDKs expect 503 where the other APIs have 429.
        case .shared(.overloaded): .unavailable
        case .shared(let kind): kind.status
        case .own(let status, _): status
        }
    }

    /// The default message.
    package var message: String {
        switch self.definition {
        case .shared(let kind): kind.message
        case .own(_, let message): message
        }
    }

    /// Returns the code for a shared kind of error.
    init(_ kind: Refusal.Kind) {
        self = Self.allCases.first { $0.kind == kind } ?? .invalidRequest
    }
}
