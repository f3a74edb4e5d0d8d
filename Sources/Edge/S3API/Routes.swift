import HTTPSyntax

/// The route table. Each entry has the method, the subresource parameter, Amazon's operation name,
/// and the function that serves it. `ops/reference/s3-compatibility.md` has a row for each.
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
            .bucket(.get, "publicAccessBlock", "GetPublicAccessBlock", PublicAccessOperations.get),
            .bucket(.put, "publicAccessBlock", "PutPublicAccessBlock", PublicAccessOperations.put),
            .bucket(
                .delete, "publicAccessBlock", "DeletePublicAccessBlock",
                PublicAccessOperations.delete),
            .bucket(.get, "acl", "GetBucketAcl", ACLOperations.get),
            .bucket(.put, "acl", "PutBucketAcl", ACLOperations.put),

            .bucket(.get, "", "ListObjects", ListingOperations.listObjects),
            .bucket(.get, "versions", "ListObjectVersions", ListingOperations.listVersions),
            .bucket(.get, "uploads", "ListMultipartUploads", MultipartOperations.list),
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
            .object(.get, "acl", "GetObjectAcl", ACLOperations.getOfObject),
            .object(
                .put, "acl", "PutObjectAcl", allowing: ["versionId"],
                ACLOperations.putOfObject),

            .object(.post, "uploads", "CreateMultipartUpload", MultipartOperations.create),
            .object(
                .put, "uploadId", "UploadPart", allowing: ["partNumber"],
                MultipartOperations.putPart),
            .object(.get, "uploadId", "ListParts", MultipartOperations.listParts),
            .object(.post, "uploadId", "CompleteMultipartUpload", MultipartOperations.complete),
            .object(.delete, "uploadId", "AbortMultipartUpload", MultipartOperations.abort),
        ] + FixedSetting.all.flatMap(\.routes)
}
