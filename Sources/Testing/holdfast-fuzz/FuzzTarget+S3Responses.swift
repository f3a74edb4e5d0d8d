import Backup
import FileClient
import Formats

extension FuzzTarget {
    private static let bucket = RemotePath(bucket: "box")
    private static let object = RemotePath(bucket: "box", key: "b")
    /// The MD5 of "a".
    private static let etag = "etag: \"0cc175b9c0f1b6a831c399e269772661\"\n"
    private static let listing = """
        <ListBucketResult><Contents><Key>b</Key><Size>1</Size><ETag>e</ETag></Contents>\
        <CommonPrefixes><Prefix>c/</Prefix></CommonPrefixes></ListBucketResult>
        """
    private static let error =
        "<Error><Key>b</Key><Code>NoSuchKey</Code><Message>m</Message></Error>"

    /// The parsers of S3 responses and their headers, in the client and in backups.
    static let s3Responses: [FuzzTarget] = [
        ScriptedEdge.target(
            "s3-buckets", "503 retry-after: 1\n\n" + Self.error,
            "<ListAllMyBucketsResult><Buckets><Bucket><Name>box</Name></Bucket></Buckets>"
                + "</ListAllMyBucketsResult>"
        ) { try await $0.client.objects.buckets() },
        ScriptedEdge.target("s3-put", Self.etag + "\n") {
            try await $0.client.objects.put(bytes: [97], as: Self.object)
        },
        ScriptedEdge.target(
            "s3-range",
            "etag: \"b6ff9a06b7e20bcb2858c5b8ff744aea-1\"\nx-amz-meta-holdfast-part-bytes: 8\n"
                + "last-modified: Sun, 06 Nov 1994 08:49:37 GMT\nx-amz-meta-mtime: 1.5\n\n1",
            "206 content-range: bytes 0-0/1\n\na"
        ) { try await $0.client.store(of: Self.object).stream(Self.object) { _ in true } },
        ScriptedEdge.target(
            "s3-get", Self.listing, Self.etag + "x-amz-meta-executable: true\n\na"
        ) { user in
            try await user.withFile([]) { _ in
                try await user.client.get(Self.bucket, into: "/local", progress: .init()) { _ in }
            }
        },
        // The listed size makes it a multipart copy.
        ScriptedEdge.target(
            "s3-copy", "0", Self.listing.replacing(">1<", with: ">70000000<"), "etag: e\n\n1",
            "<R><UploadId>u</UploadId></R>", "<R><ETag>e</ETag></R>",
            "<CompleteMultipartUploadResult/>"
        ) {
            let plan = CopyPlan(from: Self.bucket, to: RemotePath(bucket: "other"))
            return try await $0.client.copy(plan, removing: false, progress: .init()) { _ in }
        },
        Self.versionRemoval,
        ScriptedEdge.target("s3-backup", Self.listing) {
            let variables = [
                "AWS_ACCESS_KEY_ID": "k", "AWS_SECRET_ACCESS_KEY": "s",
                "AWS_ENDPOINT_URL": "http://\(ScriptedEdge.address.host)",
            ]
            let location = try RepositoryLocation("s3://box", variables: variables)
            return try await location.storage($0.environment).list("")
        },
        Self(
            "document.parts",
            "<ListPartsResult><Part><PartNumber>1</PartNumber><Size>1</Size><ETag>e</ETag></Part>"
                + "<IsTruncated>true</IsTruncated><NextPartNumberMarker>1</NextPartNumberMarker>"
                + "</ListPartsResult>"
        ) { UploadedPartPage(try XMLElement.read($0)) },
    ]

    private static var versionRemoval: FuzzTarget {
        let page = """
            <ListVersionsResult><EncodingType>url</EncodingType><Version><Key>%62</Key>\
            <VersionId>v</VersionId><Size>1</Size></Version><IsTruncated>true</IsTruncated>\
            <NextKeyMarker>b</NextKeyMarker><NextVersionIdMarker>v</NextVersionIdMarker>\
            </ListVersionsResult>
            """
        var target = ScriptedEdge.target(
            "s3-versions", page, "<DeleteResult>\(Self.error)</DeleteResult>"
        ) { try await $0.client.versions.remove(Self.bucket, progress: .init()) { _ in } }
        // Errors that name no object.
        target.samples.append(Array("\(page)|<DeleteResult><Error/><Error/></DeleteResult>".utf8))
        return target
    }
}
