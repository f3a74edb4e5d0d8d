import HTTPSyntax

/// All operations, a line each: method, the parameter that names the operation, Amazon's name for
/// it, and the function that answers it. `ops/reference/s3-compatibility.md` has a row for each.
extension S3Route {
    package static let all: [S3Route] =
        [
            .service(.get, "ListBuckets", BucketOperations.list),

            .bucket(.put, "", "CreateBucket", isOwned: false, BucketOperations.create),
            .bucket(.head, "", "HeadBucket", BucketOperations.head),
            .bucket(.delete, "", "DeleteBucket", BucketOperations.delete),
            .bucket(.get, "location", "GetBucketLocation", BucketOperations.getLocation),
            .bucket(.get, "versioning", "GetBucketVersioning", VersioningOperations.get),
            .bucket(.put, "versioning", "PutBucketVersioning", VersioningOperations.put),
            .bucket(
                .get, "lifecycle", "GetBucketLifecycleConfiguration", LifecycleOperations.get),
            .bucket(
                .put, "lifecycle", "PutBucketLifecycleConfiguration", LifecycleOperations.put),
            .bucket(.delete, "lifecycle", "DeleteBucketLifecycle", LifecycleOperations.delete),
            .bucket(.get, "cors", "GetBucketCors", CORSOperations.get),
            .bucket(.put, "cors", "PutBucketCors", CORSOperations.put),
            .bucket(.delete, "cors", "DeleteBucketCors", CORSOperations.delete),
            .bucket(.get, "tagging", "GetBucketTagging", BucketTaggingOperations.get),
            .bucket(.put, "tagging", "PutBucketTagging", BucketTaggingOperations.put),
            .bucket(.delete, "tagging", "DeleteBucketTagging", BucketTaggingOperations.delete),
            .bucket(.get, "acl", "GetBucketAcl", AccessListOperations.get),
            .bucket(.put, "acl", "PutBucketAcl", AccessListOperations.put),

            .bucket(.get, "", "ListObjects", ListingOperations.listObjects),
            .bucket(.get, "versions", "ListObjectVersions", ListingOperations.listVersions),
            .bucket(.get, "uploads", "ListMultipartUploads", UploadOperations.list),
            .bucket(.post, "delete", "DeleteObjects", DeleteObjectsOperation.delete),
            .bucket(.post, "", "PostObject", PostObjectOperation.refuse),

            .object(.put, "", "PutObject", ObjectOperations.put),
            .object(
                .get, "", "GetObject", allowing: ["partNumber", "versionId"], ObjectOperations.get),
            .object(
                .head, "", "HeadObject", allowing: ["partNumber", "versionId"], ObjectOperations.get
            ),
            .object(
                .delete, "", "DeleteObject", allowing: ["versionId"], ObjectOperations.delete),
            .object(.get, "attributes", "GetObjectAttributes", AttributesOperation.get),
            .object(.get, "acl", "GetObjectAcl", AccessListOperations.getOfObject),
            .object(
                .put, "acl", "PutObjectAcl", allowing: ["versionId"],
                AccessListOperations.putOfObject),

            .object(.post, "uploads", "CreateMultipartUpload", UploadOperations.create),
            .object(
                .put, "uploadId", "UploadPart", allowing: ["partNumber"], UploadOperations.putPart),
            .object(.get, "uploadId", "ListParts", UploadOperations.listParts),
            .object(.post, "uploadId", "CompleteMultipartUpload", UploadOperations.complete),
            .object(.delete, "uploadId", "AbortMultipartUpload", UploadOperations.abort),
        ] + FixedSetting.all.flatMap(\.routes)
}
