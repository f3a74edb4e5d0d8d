import Catalog
import HTTPSyntax

/// An error that only S3 has (Amazon S3 API Reference, "Error responses"). The raw value is the
/// `Code` element, which clients match on. `Refusal.s3Code` has those of the shared errors.
package enum S3ErrorCode: String, CaseIterable, Sendable {
    case accessControlListNotSupported = "AccessControlListNotSupported"
    case bucketAlreadyOwnedByYou = "BucketAlreadyOwnedByYou"
    case entityTooSmall = "EntityTooSmall"
    case formFieldsTooLarge = "MaxPostPreDataLengthExceeded"
    case invalidBucketACL = "InvalidBucketAclWithObjectOwnership"
    case invalidBucketState = "InvalidBucketState"
    case invalidPart = "InvalidPart"
    case invalidPartOrder = "InvalidPartOrder"
    case invalidPolicyDocument = "InvalidPolicyDocument"
    case invalidRetentionPeriod = "InvalidRetentionPeriod"
    case invalidStorageClass = "InvalidStorageClass"
    case invalidTag = "InvalidTag"
    case keyTooLong = "KeyTooLongError"
    case malformedForm = "MalformedPOSTRequest"
    case malformedPolicy = "MalformedPolicy"
    case malformedTrailer = "MalformedTrailerError"
    case malformedXML = "MalformedXML"
    case maxMessageLengthExceeded = "MaxMessageLengthExceeded"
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

    /// The status and the default message.
    package var definition: (status: Status, message: String) {
        switch self {
        case .accessControlListNotSupported: (.badRequest, "The bucket does not allow ACLs")
        case .bucketAlreadyOwnedByYou:
            (
                .conflict,
                "Your previous request to create the named bucket succeeded and you already own it"
            )
        case .entityTooSmall:
            (.badRequest, "Your proposed upload is smaller than the minimum allowed size")
        case .formFieldsTooLarge:
            // Quoted from Amazon's message, which is about form fields.
            (.badRequest, "Your POST request fields preceding the upload file were too large")
        case .invalidBucketACL: (.badRequest, BucketRefusal.hasPublicACL.description)
        case .invalidBucketState: (.conflict, BucketRefusal.lockNeedsVersioning.description)
        case .invalidPart:
            (
                .badRequest,
                "One or more of the specified parts could not be found, or their ETags differ"
            )
        case .invalidPartOrder: (.badRequest, "The list of parts was not in ascending order")
        case .invalidPolicyDocument:
            (.badRequest, "The form's policy document is invalid")
        case .invalidRetentionPeriod:
            (.badRequest, "The retention period must be a positive number")
        case .invalidStorageClass: (.badRequest, "The storage class you specified is not valid")
        case .invalidTag: (.badRequest, "The tag provided was not a valid tag")
        case .keyTooLong: (.badRequest, "Your key is too long")
        case .malformedForm:
            (.badRequest, "The body of your POST request is not well-formed multipart/form-data")
        case .malformedPolicy: (.badRequest, "The policy is not valid UTF-8")
        case .malformedTrailer:
            (.badRequest, "The request contained trailing data that was not well-formed")
        case .malformedXML:
            (.badRequest, "The XML you provided was not well-formed or did not validate")
        case .maxMessageLengthExceeded: (.badRequest, "Your request was too big")
        case .noSuchCORSConfiguration: (.notFound, "The CORS configuration does not exist")
        case .noSuchBucketPolicy: (.notFound, "The bucket policy does not exist")
        case .noSuchOwnershipControls: (.notFound, "The bucket has no ownership controls")
        case .noSuchPublicAccessBlock: (.notFound, "The bucket has no public access block")
        case .noSuchTagSet: (.notFound, "There is no tag set associated with the bucket")
        case .noSuchLifecycleConfiguration:
            (.notFound, "The lifecycle configuration does not exist")
        case .noSuchWebsiteConfiguration:
            (.notFound, "The bucket does not have a website configuration")
        case .noSuchReplicationConfiguration:
            (.notFound, "The replication configuration was not found")
        case .noSuchBucketLock:
            (.notFound, "Object Lock configuration does not exist for this bucket")
        case .noSuchObjectLock:
            (.notFound, "The object does not have an Object Lock configuration")
        }
    }
}
