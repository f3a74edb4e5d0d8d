import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Policies, ACLs and locks between two users and a stranger, at edges and cache nodes.
@Suite(.ci) struct BucketAuthorizerTests {
    /// `ada`'s bucket `site`, with the objects `open/a` and `secret`.
    private struct Site {
        let ada: APIClient
        let ben: APIClient

        var visitor: APIClient { self.ada.anonymous }

        func setPolicy(_ statements: JSONValue...) async throws {
            try await self.ada.expect(204, "PUT /site?policy", ["Statement": .array(statements)])
            try await self.ada.wait(.seconds(1))
        }
    }

    private static func run(_ test: @escaping @Sendable (Site) async throws -> Void) throws {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.expect(200, "PUT /site")
            for key in ["open/a", "secret"] {
                try await ada.expect(200, "PUT /site/\(key)", text: key)
            }
            try await test(Site(ada: ada, ben: ben))
        }
    }

    private static func statement(
        _ effect: JSONValue = "Allow", _ action: JSONValue = "s3:GetObject",
        on resource: String = "site/open/*",
        to user: JSONValue = "*", if condition: JSONValue = [:]
    ) -> JSONValue {
        [
            "Effect": effect, "Principal": ["AWS": user], "Action": action,
            "Resource": .text("arn:aws:s3:::\(resource)"), "Condition": condition,
        ]
    }

    @Test func `a stranger reads what is public, and learns nothing else`() throws {
        try Self.run { site in
            try await site.setPolicy(Self.statement())
            expectEqual(
                try await site.visitor.expect(
                    200, "GET /site/open/a", headers: ["Accept": "text/html"]
                ).text, "open/a")
            let targets = [
                "/site", "/site?versions", "/site/secret", "/site/open/none",
                "/site/open/../secret", "/site/open/a?tagging",
                "/site/open/a?versionId=null", "/site?policy", "/site/open/a?attributes", "/ada/a",
                "/nobody/a",
                "/site/open/a?X-Amz-Credential=x",
            ]
            for target in targets {
                try await site.visitor.expect(403, "GET \(target)", headers: ["If-None-Match": "*"])
            }
            try await site.visitor.expect(403, "PUT /site/open/a", text: "x")
            try await site.visitor.expect(400, "GET /site/open/a?response-content-type=text/html")
            try await site.visitor.with(accessKey: "HFWRONG", secret: "x").expect(
                403, "GET /site/open/a")
            try await site.ada.eventually {
                try await site.ada.get("audit").text.contains("public policy")
            }
            try await site.ada.get("buckets").has(["buckets": [["access": "custom-public"]]])
            try await site.ada.expect(
                400, "PUT buckets/site/expiry", ["prefix": "open/*", "days": 1])
        }
    }

    @Test(.full) func `each way to end public access reaches the leases of edges and cache nodes`()
        throws
    {
        try Self.run { site in
            let (ada, ben, cache) = (site.ada, site.ben, try await site.ada.testbed.addCache())
            try await ada.expect(204, "PATCH users/ben", ["may_create_buckets": true])
            try await ben.expect(200, "PUT /blog")
            let readers = [site.visitor.at(2), site.visitor.through(cache)]
            for way in ["policy", "acl", "links", "owner"] {
                try await ben.expect(
                    200, "PUT /blog/a", text: way,
                    headers: ["x-amz-acl": way == "policy" ? "private" : "public-read"])
                if way == "policy" {
                    try await ben.expect(
                        204, "PUT /blog?policy", ["Statement": Self.statement(on: "blog/*")])
                }
                for round in 0..<3 {
                    try await ada.wait(round == 0 ? .seconds(6) : .milliseconds(300))
                    for reader in readers {
                        let response = try await reader.expect(200, "GET /blog/a")
                        expectEqual(response.text, way)
                        expectTrue(
                            round < 2 || response.requiredHeader("cache-status").contains("hit"),
                            way)
                    }
                }
                if way == "policy" { try await ben.expect(204, "DELETE /blog?policy") }
                if way == "acl" {
                    try await ben.expect(200, "PUT /blog/a?acl", headers: ["x-amz-acl": "private"])
                }
                if way == "links" {
                    try await ada.expect(200, "PATCH config/links", ["allow": "off"])
                }
                if way == "owner" {
                    try await ada.expect(204, "PATCH users/ben", ["disabled": true])
                }
                try await ada.wait(.seconds(1))
                try await readers[0].expect(403, "GET /blog/a")
                try await readers[1].expect(307, "GET /blog/a")
                guard way == "links" else { continue }
                try await ben.expect(403, "PUT /blog?acl", headers: ["x-amz-acl": "public-read"])
                try await ada.expect(200, "PATCH config/links", ["allow": "on"])
                try await ada.wait(.seconds(1))
            }
        }
    }

    @Test(.full) func `a missing key gets 404 in a public-read bucket, unless listing is denied`()
        throws
    {
        try Self.run { site in
            try await site.visitor.expect(403, "GET /site/none")
            try await site.ada.expect(200, "PUT /site?acl", headers: ["x-amz-acl": "public-read"])
            try await site.ada.wait(.seconds(1))
            for reader in [site.visitor, site.ben] {
                try await reader.expect(404, "GET /site/none")
                try await reader.expect(404, "HEAD /site/none")
                try await reader.expect(403, "GET /site/secret")
            }
            try await site.setPolicy(Self.statement("Deny", "s3:ListBucket", on: "site"))
            try await site.visitor.expect(403, "GET /site/none")
        }
    }

    @Test func `a policy grants nothing to a name that is still free`() throws {
        try Self.run { site in
            try await site.ada.expect(
                400, "PUT /site?policy", ["Statement": Self.statement(to: ["ben", "zoe"])])
            try await site.setPolicy(Self.statement(to: "ben"), Self.statement("Deny", to: "zoe"))
        }
    }

    @Test func `a policy with hundreds of names delays no other user's`() throws {
        try Self.run { site in
            try await site.ada.expect(204, "PATCH users/ben", ["may_create_buckets": true])
            try await site.ada.wait(.seconds(1))
            try await site.ben.expect(200, "PUT /flood")
            let names = JSONValue.array((0..<800).map { JSONValue.text("N\($0)") })
            let policy: JSONValue = ["Statement": Self.statement(on: "flood/*", to: names)]
            async let flood = site.ben.expect(400, "PUT /flood?policy", policy)
            try await site.ada.wait(.milliseconds(100))
            let began = site.ada.testbed.simulator.now
            try await site.ada.expect(
                204, "PUT /site?policy", ["Statement": Self.statement(to: "ben")])
            expectTrue(site.ada.testbed.simulator.now - began < .milliseconds(200))
            _ = try await flood
        }
    }

    @Test(.full) func `a cache node never lists, and never vouches for its client`() throws {
        try Self.run { site in
            let cached = site.visitor.through(try await site.ada.testbed.addCache())
            try await site.setPolicy(
                Self.statement("Allow", "s3:ListBucket", on: "site"),
                Self.statement(if: ["StringEquals": ["aws:Referer": "home"]]),
                Self.statement(
                    on: "site/secret", if: ["IpAddress": ["aws:SourceIp": "192.0.2.0/24"]]))
            for target in ["/site", "/site/open/a"] {
                try await site.visitor.expect(200, "GET \(target)", headers: ["Referer": "home"])
                try await cached.expect(307, "GET \(target)", headers: ["Referer": "home"])
            }
            try await site.visitor.expect(403, "GET /site/open/a")
            try await site.visitor.expect(
                403, "GET /site/secret",
                headers: ["X-Forwarded-For": "192.0.2.1", "Holdfast-Client": "192.0.2.1"])
        }
    }

    @Test(.full) func `copies, parts and batch deletes are decided for each key`() throws {
        try Self.run { site in
            let ben = site.ben
            try await site.setPolicy(
                Self.statement(
                    "Allow", ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], to: "ben"))
            let opened = try await ben.expect(200, "POST /site/open/b?uploads")
            let id = try #require(try XMLElement.read(opened.body).first("UploadId")).text
            for target in ["/site/open/b", "/site/open/b?partNumber=1&uploadId=\(id)"] {
                for (source, status) in [("open/a", 200), ("secret", 403), ("open/none", 403)] {
                    try await ben.expect(
                        status, "PUT \(target)", headers: ["x-amz-copy-source": "site/\(source)"])
                }
            }
            try await ben.expect(
                403, "PUT /site/open/c", text: "x", headers: ["x-amz-acl": "public-read"])
            try await ben.expect(
                403, "PUT /site/open/c", text: "x", headers: ["x-amz-tagging": "a=b"])
            let keys = ["open/a", "secret"].map { "<Object><Key>\($0)</Key></Object>" }.joined()
            let result = try await ben.expect(
                200, "POST /site?delete", text: "<Delete>\(keys)</Delete>")
            expectEqual(
                try XMLElement.read(result.body).children.map(\.name), ["Deleted", "Error"])
            try await site.ada.expect(200, "GET /site/secret")
        }
    }

    @Test(.full) func `a form obeys the policy and the owner's quota`() throws {
        try Self.run { site in
            try await site.ada.expect(204, "PATCH users/ada", ["quota_bytes": .integer(1_000)])
            try await site.setPolicy(Self.statement("Allow", "s3:PutObject"))
            try await site.ada.wait(.seconds(11))
            for (key, size, status) in [
                ("open/f", 1, 204), ("secret", 1, 403), ("open/g", 2_000, 507),
            ] {
                let start = "--b\r\nContent-Disposition: form-data; name="
                let form =
                    "\(start)key\r\n\r\n\(key)\r\n\(start)file; filename=f\r\n\r\n"
                    + String(repeating: "x", count: size) + "\r\n--b--\r\n"
                try await site.visitor.expect(
                    status, "POST /site", text: form,
                    headers: ["Content-Type": "multipart/form-data; boundary=b"])
            }
        }
    }

    @Test(.full) func `tags decide access, follow a copy, and leave the ETag and date alone`()
        throws
    {
        try Self.run { site in
            let ada = site.ada
            try await site.setPolicy(
                Self.statement(if: ["StringEquals": ["s3:ExistingObjectTag/a b": "c&"]]))
            try await ada.expect(
                200, "PUT /site/open/b", text: "b", headers: ["x-amz-tagging": "a+b=c%26&&d"])
            for (directive, status) in [("COPY", 200), ("REPLACE", 403)] {
                try await ada.expect(
                    200, "PUT /site/open/c",
                    headers: [
                        "x-amz-copy-source": "site/open/b", "x-amz-tagging-directive": directive,
                    ])
                try await site.visitor.expect(status, "GET /site/open/c")
            }
            let before = try await ada.expect(200, "HEAD /site/open/b")
            expectEqual(before.requiredHeader("x-amz-tagging-count"), "2")
            expectEqual(
                try await site.visitor.expect(200, "GET /site/open/b").headers.text(
                    "x-amz-tagging-count"), nil)
            try await ada.wait(.seconds(2))
            try await ada.expect(204, "DELETE /site/open/b?tagging")
            try await site.visitor.expect(403, "GET /site/open/b")
            let after = try await ada.expect(200, "HEAD /site/open/b")
            for name: StaticString in ["etag", "last-modified"] {
                expectEqual(after.requiredHeader(name), before.requiredHeader(name))
            }
            try await ada.expect(501, "PUT /ada/a", text: "a", headers: ["x-amz-tagging": "a=b"])
        }
    }

    @Test(.full) func `an administrator allows object lock, up to a longest retention`() throws {
        try Self.run { site in
            let (ada, locked) = (site.ada, ["x-amz-bucket-object-lock-enabled": "true"])
            try await ada.expect(403, "PUT /vault", headers: locked)
            try await ada.expect(200, "PATCH config/object_lock", ["allow": "on"])
            try await ada.wait(.seconds(5))
            try await ada.expect(200, "PUT /vault", headers: locked)
            try await ada.expect(409, "PUT /site", headers: locked)
            let century = [
                "x-amz-object-lock-mode": "COMPLIANCE",
                "x-amz-object-lock-retain-until-date": "2126-01-01T00:00:00Z",
            ]
            try await ada.expect(403, "PUT /vault/a", text: "a", headers: century)
            try await ada.expect(400, "PUT /site/a", text: "a", headers: century)
            let version = try await ada.expect(200, "PUT /vault/a", text: "a").requiredHeader(
                "x-amz-version-id")
            try await ada.expect(
                200, "PUT /vault/a?legal-hold", text: "<LegalHold><Status>ON</Status></LegalHold>")
            try await ada.expect(403, "DELETE /vault/a?versionId=\(version)")
            try await ada.eventually { try await ada.get("audit").text.contains("legal hold on") }
        }
    }
}
