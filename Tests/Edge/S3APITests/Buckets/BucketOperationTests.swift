import Catalog
import HTTPSyntax
import SimulatedAPI
import Simulation
import TestSupport
import Testing

@Suite struct BucketOperationTests {
    @Test func `creating a bucket can be retried, and its name is no IP address`() throws {
        try S3Client.run { s3, other in
            for _ in 0..<2 { try await s3.expect(200, "PUT /simulated") }
            try await other.expect(200, "HEAD /simulated")
            try await s3.expectError(400, "InvalidBucketName", "PUT /1.2.3.4")
            try await other.expect(200, "GET /?max-buckets=1&prefix=sim")
                .hasXML(["Buckets.Bucket.Name": ["simulated"]])
        }
    }

    @Test func `only an empty bucket can be deleted`() throws {
        try S3Client.run { s3, other in
            try await s3.expect(200, "PUT a", "1")
            try await other.expectError(409, "BucketNotEmpty", "DELETE /photos")
            try await s3.expect(204, "DELETE a")
            try await other.expectError(404, "NoSuchKey", "GET a")
            try await s3.expect(204, "DELETE /photos")
            try await other.expectError(404, "NoSuchBucket", "GET ?list-type=2")
        }
    }

    @Test func `the host names the bucket only below a configured domain`() throws {
        try S3Client.run { s3, _ in
            var virtual = s3
            virtual.host = "photos.localhost"
            try await virtual.expect(200, "PUT /f/by%20host", "host")
            try await s3.expectObject("f/by%20host", "host")
            try await virtual.expect(204, "DELETE /f/by%20host")
            // With the bucket in the host, this path is a key.
            try await virtual.expect(200, "PUT /photos")
            try await virtual.expect(204, "DELETE /photos")

            virtual.host = "simulated.elsewhere.example"
            for method in ["PUT", "DELETE"] {
                let response = try await virtual.expect(400, "\(method) /photos")
                expectTrue(response.text.contains("--domains"), response.text)
            }
            try await s3.expect(200, "HEAD /photos")
        }
    }

    @Test func `an empty continuation token starts a listing and is echoed`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "GET ?list-type=2&continuation-token=")
                .hasXML(["ContinuationToken": [""]])
        }
    }

    @Test func `bucket tags are visible at every edge, and their keys are unique`() throws {
        try S3Client.run { s3, other in
            let team = "<Tag><Key>team</Key><Value>R &amp; D</Value></Tag>"
            let empty = "<Tag><Key>empty</Key><Value></Value></Tag>"
            try await s3.expect(
                204, "PUT ?tagging", "<Tagging><TagSet>\(team)\(empty)</TagSet></Tagging>")
            try await other.expect(200, "GET ?tagging")
                .hasXML(["TagSet.Tag.Key": ["team", "empty"], "TagSet.Tag.Value": ["R & D", ""]])
            try await s3.expectError(
                400, "InvalidTag", "PUT ?tagging",
                "<Tagging><TagSet>\(team)\(team)</TagSet></Tagging>")
            try await s3.expect(204, "DELETE ?tagging")
            try await other.expectError(404, "NoSuchTagSet", "GET ?tagging")
        }
    }

    @Test func `options that a public access block omits are off`() throws {
        try S3Client.run { s3, other in
            try await s3.expect(
                200, "PUT ?publicAccessBlock",
                "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls>"
                    + "</PublicAccessBlockConfiguration>")
            let block = try await other.expect(200, "GET ?publicAccessBlock")
                .hasXML(["BlockPublicAcls": ["true"], "BlockPublicPolicy": ["false"]])
            try await s3.expect(200, "PUT ?publicAccessBlock", block.text)
            try await s3.expect(204, "DELETE ?publicAccessBlock")
            try await other.expectError(
                404, "NoSuchPublicAccessBlockConfiguration", "GET ?publicAccessBlock")
        }
    }

    @Test func `an absent setting has its own error code, and can be deleted`() throws {
        try S3Client.run { s3, _ in
            for (setting, code) in [
                ("policy", "NoSuchBucketPolicy"), ("tagging", "NoSuchTagSet"),
                ("lifecycle", "NoSuchLifecycleConfiguration"), ("cors", "NoSuchCORSConfiguration"),
                ("object-lock", "ObjectLockConfigurationNotFoundError"),
                ("replication", "ReplicationConfigurationNotFoundError"),
                ("website", "NoSuchWebsiteConfiguration"),
                ("ownershipControls", "OwnershipControlsNotFoundError"),
            ] {
                try await s3.expectError(404, code, "GET ?\(setting)")
            }
            for setting in [
                "policy", "tagging", "encryption", "website", "publicAccessBlock", "cors",
            ] {
                try await s3.expect(204, "DELETE ?\(setting)")
            }
        }
    }

    @Test func `a fixed setting accepts only its own value`() throws {
        try S3Client.run { s3, _ in
            for setting in ["acl", "encryption"] {
                let document = try await s3.expect(200, "GET ?\(setting)").text
                try await s3.expect(200, "PUT ?\(setting)", document)
            }
            try await s3.expectError(
                400, "AccessControlListNotSupported", "PUT ?acl",
                headers: [("x-amz-acl", "public-read-write")])
            try await s3.expectError(
                400, "AccessControlListNotSupported", "PUT ?acl",
                """
                <AccessControlPolicy><AccessControlList><Grant><Grantee><ID>bob</ID></Grantee>
                <Permission>FULL_CONTROL</Permission></Grant></AccessControlList>
                </AccessControlPolicy>
                """)
            try await s3.expectError(
                501, "NotImplemented", "PUT ?encryption",
                """
                <ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>
                <SSEAlgorithm>aws:kms</SSEAlgorithm>
                </ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>
                """)
        }
    }

    private static let origin = "https://app.example"
    private static let corsRules = """
        <CORSConfiguration>
        <CORSRule><AllowedOrigin>\(Self.origin)</AllowedOrigin>
        <AllowedMethod>GET</AllowedMethod><AllowedMethod>PUT</AllowedMethod>
        <AllowedHeader>content-type</AllowedHeader><AllowedHeader>x-amz-*</AllowedHeader>
        <ExposeHeader>ETag</ExposeHeader></CORSRule>
        <CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule>
        </CORSConfiguration>
        """

    @Test func `a preflight request succeeds only if a CORS rule matches`() throws {
        try S3Client.run { s3, _ in
            func preflight(_ status: Int, _ origin: String, _ method: String, _ names: String = "")
                async throws -> APIResponse
            {
                try await s3.anonymous.expect(
                    status, "OPTIONS \(s3.presign("GET a"))",
                    headers: [
                        "Origin": origin, "Access-Control-Request-Method": method,
                        "Access-Control-Request-Headers": names,
                    ])
            }
            try await s3.expect(200, "PUT ?cors", Self.corsRules)
            try await preflight(200, Self.origin, "PUT", "content-type, X-Amz-Date").hasHeaders([
                "access-control-allow-origin": Self.origin,
                "access-control-allow-headers": "content-type, x-amz-date",
            ])
            try await preflight(200, "https://other.example", "GET").hasHeaders([
                "access-control-allow-origin": "*", "access-control-allow-headers": nil,
            ])
            try await preflight(403, "https://other.example", "PUT")
                .hasHeaders(["access-control-allow-origin": nil])
            try await preflight(403, Self.origin, "PUT", "x-other")
                .hasHeaders(["access-control-allow-origin": nil])
            try await s3.expect(204, "DELETE ?cors")
            _ = try await preflight(403, Self.origin, "GET")
        }
    }

    @Test func `every response to an allowed origin has CORS headers, even an error`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "PUT a", "12")
            try await s3.expect(200, "PUT ?cors", Self.corsRules)
            let line = "GET \(s3.presign("GET a"))"
            let forged = "GET /photos/b" + line.drop { $0 != "?" }
            let cases = [(200, line, ""), (206, line, "bytes=0-0"), (403, forged, "")]
            for (status, line, range) in cases {
                let response = try await s3.anonymous.expect(
                    status, line, headers: ["Origin": Self.origin, "Range": range])
                response.hasHeaders([
                    "access-control-allow-origin": Self.origin,
                    "access-control-expose-headers": "ETag",
                ])
                expectTrue(response.requiredHeader("vary").contains("Origin"))
            }
            let sameOrigin = try await s3.anonymous.expect(200, line)
                .hasHeaders(["access-control-allow-origin": nil])
            expectTrue(sameOrigin.requiredHeader("vary").contains("Origin"))

            try await s3.expect(204, "DELETE ?cors")
            try await s3.anonymous.expect(200, line, headers: ["Origin": Self.origin])
                .hasHeaders(["access-control-allow-origin": nil])
        }
    }
}
