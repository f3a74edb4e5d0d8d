import Catalog
import HTTPSyntax

/// The route table. Each entry has the method, the subresource parameter, Amazon's operation name,
/// the action in policies, and the function that serves it. `ops/reference/s3-compatibility.md` has
/// a row for each.
extension S3Route {
    package static let all =
        Self.buckets + Self.settings + Self.objects + FixedSetting.all.flatMap(\.routes)

    private static let buckets: [S3Route] = [
        .service(.get, "ListBuckets", BucketOperations.list),
        .bucket(.put, "", "CreateBucket", nil, BucketOperations.create),
        .bucket(.head, "", "HeadBucket", nil, BucketOperations.head),
        .bucket(.delete, "", "DeleteBucket", .deleteBucket, BucketOperations.delete),
        .bucket(
            .get, "location", "GetBucketLocation", .getBucketLocation,
            BucketOperations.getLocation),
        .bucket(.get, "", "ListObjects", nil, ListingOperations.listObjects),
        .bucket(.get, "versions", "ListObjectVersions", nil, ListingOperations.listVersions),
        .bucket(.get, "uploads", "ListMultipartUploads", nil, MultipartOperations.list),
        .bucket(.post, "delete", "DeleteObjects", nil, DeleteObjectsOperation.delete),
        .bucket(.post, "", "PostObject", nil, PostObjectOperation.refuse),
    ]

    private static let settings: [S3Route] = [
        .bucket(
            .get, "versioning", "GetBucketVersioning", .getBucketVersioning,
            VersioningOperations.get),
        .bucket(
            .put, "versioning", "PutBucketVersioning", .putBucketVersioning,
            VersioningOperations.put),
        .bucket(
            .get, "lifecycle", "GetBucketLifecycleConfiguration", .getLifecycleConfiguration,
            LifecycleOperations.get),
        .bucket(
            .put, "lifecycle", "PutBucketLifecycleConfiguration", .putLifecycleConfiguration,
            LifecycleOperations.put),
        .reset("lifecycle", "DeleteBucketLifecycle", .putLifecycleConfiguration, .lifecycle([])),
        .bucket(.get, "cors", "GetBucketCors", .getBucketCORS, CORSOperations.get),
        .bucket(.put, "cors", "PutBucketCors", .putBucketCORS, CORSOperations.put),
        .reset("cors", "DeleteBucketCors", .putBucketCORS, .crossOrigin([])),
        .bucket(.get, "tagging", "GetBucketTagging", .getBucketTagging, TaggingOperations.get),
        .bucket(.put, "tagging", "PutBucketTagging", .putBucketTagging, TaggingOperations.put),
        .bucket(
            .delete, "tagging", "DeleteBucketTagging", .putBucketTagging, TaggingOperations.delete),
        .bucket(
            .get, "notification", "GetBucketNotificationConfiguration", .getBucketNotification,
            EventOperations.get),
        .bucket(
            .put, "notification", "PutBucketNotificationConfiguration", .putBucketNotification,
            EventOperations.put),
        .bucket(.get, "policy", "GetBucketPolicy", .getBucketPolicy, PolicyOperations.get),
        .bucket(.put, "policy", "PutBucketPolicy", .putBucketPolicy, PolicyOperations.put),
        .reset("policy", "DeleteBucketPolicy", .deleteBucketPolicy, .policy(nil, isPublic: false)),
        .bucket(
            .get, "policyStatus", "GetBucketPolicyStatus", .getBucketPolicyStatus,
            PolicyOperations.getStatus),
        .bucket(
            .get, "publicAccessBlock", "GetPublicAccessBlock", .getBucketPublicAccessBlock,
            PolicyOperations.getBlock),
        .bucket(
            .put, "publicAccessBlock", "PutPublicAccessBlock", .putBucketPublicAccessBlock,
            PolicyOperations.putBlock),
        .reset(
            "publicAccessBlock", "DeletePublicAccessBlock", .putBucketPublicAccessBlock,
            .publicAccessBlock(nil)),
        .bucket(.get, "acl", "GetBucketAcl", .getBucketAcl, ACLOperations.get),
        .bucket(.put, "acl", "PutBucketAcl", nil, ACLOperations.put),
        .bucket(
            .get, "ownershipControls", "GetBucketOwnershipControls", .getBucketOwnershipControls,
            ACLOperations.getOwnership),
        .bucket(
            .put, "ownershipControls", "PutBucketOwnershipControls", .putBucketOwnershipControls,
            ACLOperations.putOwnership),
        .reset(
            "ownershipControls", "DeleteBucketOwnershipControls", .putBucketOwnershipControls,
            .ownership(nil)),
        .bucket(
            .get, "object-lock", "GetObjectLockConfiguration", .getBucketObjectLockConfiguration,
            ObjectLockOperations.get),
        .bucket(
            .put, "object-lock", "PutObjectLockConfiguration", .putBucketObjectLockConfiguration,
            ObjectLockOperations.put),
    ]

    private static let objects: [S3Route] = [
        .object(.put, "", "PutObject", nil, allowing: [], ObjectOperations.put),
        .download(.get, "GetObject"),
        .download(.head, "HeadObject"),
        .object(.delete, "", "DeleteObject", .deleteObject, ObjectOperations.delete),
        .object(
            .get, "attributes", "GetObjectAttributes", .getObjectAttributes, AttributesOperation.get
        ),
        .object(.get, "acl", "GetObjectAcl", .getObjectAcl, ACLOperations.get),
        .object(.put, "acl", "PutObjectAcl", nil, ACLOperations.put),
        .object(.get, "tagging", "GetObjectTagging", .getObjectTagging, TaggingOperations.get),
        .object(.put, "tagging", "PutObjectTagging", nil, TaggingOperations.put),
        .object(
            .delete, "tagging", "DeleteObjectTagging", .deleteObjectTagging,
            TaggingOperations.delete),
        .object(
            .get, "retention", "GetObjectRetention", .getObjectRetention,
            ObjectLockOperations.getRetention),
        .object(.put, "retention", "PutObjectRetention", nil, ObjectLockOperations.putRetention),
        .object(
            .get, "legal-hold", "GetObjectLegalHold", .getObjectLegalHold,
            ObjectLockOperations.getLegalHold),
        .object(
            .put, "legal-hold", "PutObjectLegalHold", .putObjectLegalHold,
            ObjectLockOperations.putLegalHold),

        .object(
            .post, "uploads", "CreateMultipartUpload", nil, allowing: [], MultipartOperations.create
        ),
        .object(
            .put, "uploadId", "UploadPart", .putObject, allowing: ["partNumber"],
            MultipartOperations.putPart),
        .object(
            .get, "uploadId", "ListParts", .listMultipartUploadParts,
            MultipartOperations.listParts),
        .object(
            .post, "uploadId", "CompleteMultipartUpload", .putObject, allowing: [],
            MultipartOperations.complete),
        .object(
            .delete, "uploadId", "AbortMultipartUpload", .abortMultipartUpload, allowing: [],
            MultipartOperations.abort),
    ]

    /// Returns the route that deletes a bucket's setting.
    private static func reset(
        _ subresource: String, _ name: String, _ action: S3Action, _ change: ConfigureBucket.Change
    ) -> S3Route {
        .bucket(.delete, subresource, name, action) { try await $1.configure(change, .noContent) }
    }
}
