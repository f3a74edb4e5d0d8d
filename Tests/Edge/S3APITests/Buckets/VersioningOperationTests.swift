import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

@Suite struct VersioningOperationTests {
    private static let large = bytes(300_000)

    /// Stores three versions of `plan`: `null`, which predates versioning, a large and a small one.
    private static func putVersions(_ s3: S3Client) async throws -> (first: String, second: String)
    {
        try await s3.expect(200, "PUT plan", "before").hasHeaders(["x-amz-version-id": nil])
        try await s3.setVersioning("Enabled")
        return (
            try await s3.expect(200, "PUT plan", body: Self.large).versionID,
            try await s3.expect(200, "PUT plan", "second").versionID
        )
    }

    @Test func `overwritten versions stay readable by their IDs`() throws {
        try S3Client.run { s3, other in
            let (first, second) = try await Self.putVersions(s3)
            try await other.expectObject("plan", "second").hasHeaders(["x-amz-version-id": second])
            try await other.expectObject("plan?versionId=\(first)", body: Self.large)
            try await other.expectObject("plan?versionId=null", "before")
            try await s3.expect(200, "HEAD plan?versionId=\(first)")
                .hasHeaders(["content-length": "300000"])
            try await other.expect(200, "GET ?versions").hasXML([
                "Version.VersionId": [second, first, "null"],
                "Version.IsLatest": ["true", "false", "false"], "DeleteMarker": [],
            ])
            try await s3.expectError(404, "NoSuchVersion", "GET other?versionId=\(first)")
            try await s3.expectError(400, "InvalidArgument", "GET plan?versionId=no%20version")
        }
    }

    @Test func `a delete marker hides an object until it is deleted itself`() throws {
        try S3Client.run { s3, other in
            let (first, second) = try await Self.putVersions(s3)
            let marker = try await s3.expect(204, "DELETE plan")
                .hasHeaders(["x-amz-delete-marker": "true"]).versionID
            try await other.expectError(404, "NoSuchKey", "GET plan")
            try await s3.expectError(405, "MethodNotAllowed", "GET plan?versionId=\(marker)")
            for method in ["GET", "HEAD"] {
                try await s3.expect(404, "\(method) plan")
                    .hasHeaders(["x-amz-delete-marker": "true", "x-amz-version-id": marker])
                let response = try await s3.expect(405, "\(method) plan?versionId=\(marker)")
                    .hasHeaders(["x-amz-delete-marker": "true", "allow": "DELETE"])
                expectTrue(response.headers.contains("last-modified"))
            }
            try await other.expect(200, "GET ?list-type=2").hasXML(["KeyCount": ["0"]])
            try await other.expect(200, "GET ?versions").hasXML([
                "DeleteMarker.VersionId": [marker], "DeleteMarker.IsLatest": ["true"],
                "Version.VersionId": [second, first, "null"],
            ])
            try await s3.expectError(409, "BucketNotEmpty", "DELETE /photos")

            try await s3.expect(204, "DELETE plan?versionId=\(marker)")
                .hasHeaders(["x-amz-delete-marker": "true"])
            try await other.expectObject("plan", "second")
        }
    }

    @Test func `a copy restores a version, and deleting the copy keeps the original`() throws {
        try S3Client.run { s3, other in
            let (first, _) = try await Self.putVersions(s3)
            let copy = try await s3.expect(
                200, "PUT plan", headers: [("x-amz-copy-source", "photos/plan?versionId=\(first)")]
            ).hasHeaders(["x-amz-copy-source-version-id": first]).versionID
            try await other.expectObject("plan", body: Self.large)
            try await s3.expect(204, "DELETE plan?versionId=\(copy)")
            try await other.expectObject("plan", "second")
            try await other.expectObject("plan?versionId=\(first)", body: Self.large)
        }
    }

    @Test func `a multipart upload creates a version`() throws {
        try S3Client.run { s3, other in
            try await s3.setVersioning("Enabled")
            let upload = try await s3.startUpload("a")
            let part = try await s3.putPart(1, of: upload, Self.large)
            let version = try await s3.expect(200, "POST \(upload)", completion(part)).versionID
            try await other.expectObject("a?versionId=\(version)", body: Self.large)
        }
    }

    @Test func `suspended versioning keeps old versions and replaces the null version`() throws {
        try S3Client.run { s3, other in
            let (first, second) = try await Self.putVersions(s3)
            try await s3.setVersioning("Suspended")
            for content in ["third", "fourth"] { try await s3.expect(200, "PUT plan", content) }
            try await other.expectObject("plan", "fourth")
            try await other.expectObject("plan?versionId=null", "fourth")
            try await other.expectObject("plan?versionId=\(second)", "second")
            try await other.expect(200, "GET ?versions&prefix=plan")
                .hasXML(["Version.VersionId": ["null", second, first]])

            try await s3.expect(204, "DELETE plan").hasHeaders(["x-amz-version-id": "null"])
            try await other.expect(200, "GET ?versions&prefix=plan").hasXML([
                "Version.VersionId": [second, first], "Version.IsLatest": ["false", "false"],
            ])
        }
    }

    @Test func `lifecycle rules are visible at every edge, and survive a refused change`() throws {
        try S3Client.run { s3, other in
            func rule(_ action: String) -> String {
                """
                <LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status>
                <Filter><Prefix></Prefix></Filter>\(action)<NoncurrentVersionExpiration>
                <NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration>
                </Rule></LifecycleConfiguration>
                """
            }
            try await s3.setVersioning("Enabled")
            try await s3.expect(200, "PUT ?lifecycle", rule(""))
            try await s3.expectError(
                400, "InvalidStorageClass", "PUT ?lifecycle",
                rule("<Transition><Days>1</Days></Transition>"))
            try await other.expect(200, "GET ?lifecycle")
                .hasXML(["Rule.NoncurrentVersionExpiration.NoncurrentDays": ["30"]])
            try await s3.expect(204, "DELETE ?lifecycle")
            try await other.expectError(404, "NoSuchLifecycleConfiguration", "GET ?lifecycle")
        }
    }
}

extension APIResponse {
    fileprivate var versionID: String { self.requiredHeader("x-amz-version-id") }
}
