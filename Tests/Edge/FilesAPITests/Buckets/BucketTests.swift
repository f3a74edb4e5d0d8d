import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedAPI
import TestSupport
import Testing

@Suite(.ci) struct BucketTests {
    /// Runs a test in which ben has the object `/app/a`.
    private static func run(_ test: @escaping @Sendable (APIClient, APIClient) async throws -> Void)
        throws
    {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ben.expect(403, "POST buckets", ["name": "app"])
            try await ada.expect(204, "PATCH users/ben", ["may_create_buckets": true])
            try await ben.expect(200, "PUT /app")
            try await ben.expect(200, "PUT /app/a", text: "hello")
            try await test(ada, ben)
        }
    }

    private static func statement(_ effect: String, _ user: String, _ action: String) -> JSONValue {
        [
            "Effect": .text(effect), "Principal": ["AWS": .text(user)], "Action": .text(action),
            "Resource": ["arn:aws:s3:::app", "arn:aws:s3:::app/*"],
        ]
    }

    /// Returns the line of a request that is presigned with Signature Version 2.
    private static func signed(_ method: String, _ path: String, _ key: APIResponse) -> String {
        let text = Array("\(method)\n\n\n4102444800\n\(path)".utf8)
        let code = Base64.encode(HMACSHA1.authenticate(text, key: Array(key.string("secret").utf8)))
        return "\(method) \(path)?AWSAccessKeyId=\(key.string("id"))&Expires=4102444800&Signature="
            + String(decoding: PercentCoding.encode(Array(code.utf8)), as: UTF8.self)
    }

    @Test(.full) func `a scoped key is limited, audited, and listed as expired`() throws {
        try Self.run { _, ben in
            let invalid: [JSONValue] = [
                ["lifetime_seconds": 60], ["access": "read"], ["prefix": "a"], ["bucket": ""],
                ["bucket": .null], ["bucket": "app", "access": "all"],
                ["bucket": "app", "lifetime_seconds": "18446744073709551615"],
            ]
            for body in invalid { try await ben.expect(400, "POST access-keys", body) }
            try await ben.expect(404, "POST access-keys", ["bucket": "typo"])
            let scope: JSONValue = ["bucket": "app", "prefix": "a", "access": "read"]
            let key = try await ben.expect(
                201, "POST access-keys", scope.with(["lifetime_seconds": 5]))
            try await ben.anonymous.expect(200, Self.signed("GET", "/app/a", key))
            for (method, path) in [("DELETE", "/app/a"), ("GET", "/app/b"), ("GET", "/ben/a")] {
                try await ben.anonymous.expect(403, Self.signed(method, path, key))
            }
            expectTrue(try await ben.get("audit").text.contains("with read access to app/a* until"))
            try await ben.wait(.seconds(6))
            try await ben.anonymous.expect(403, Self.signed("GET", "/app/a", key))
            try await ben.get("access-keys").has(["access_keys": [scope.with(["expired": true])]])
        }
    }

    @Test(.full) func `simultaneous requests can't exceed the limit on access keys`() throws {
        try Self.run { _, ben in
            for _ in 0..<99 { try await ben.expect(201, "POST access-keys") }
            async let first = ben.request("POST access-keys", [:])
            async let second = ben.request("POST access-keys", [:])
            let responses = try await [first, second]
            let refused = responses.filter { $0.status != .created }
            expectTrue(!refused.isEmpty && refused.allSatisfy { $0.status == .conflict })
            // Each request may have counted the other's key, and then both were refused.
            if refused.count == 2 { try await ben.expect(201, "POST access-keys") }
            expectEqual(try await ben.get("access-keys").list("access_keys").count, 100)
        }
    }

    @Test func `private ends all public access, and both keep the rest of a policy`() throws {
        try Self.run { ada, ben in
            let policy: JSONValue = ["Statement": [Self.statement("Allow", "ada", "s3:ListBucket")]]
            try await ben.expect(204, "PUT /app?policy", policy)
            try await ben.expect(
                200, "PUT /app/b", text: "x", headers: ["x-amz-acl": "public-read"])
            try await ben.get("buckets").has(["buckets": [["access": "per-object", "size": 6]]])
            for isPublic in [true, true, false, true, false] {
                try await ben.expect(204, "PUT buckets/app/access", ["public": .bool(isPublic)])
                try await ben.get("buckets")
                    .has(["buckets": [["access": isPublic ? "public" : "private"]]])
                try await ben.anonymous.expect(isPublic ? 200 : 403, "GET /app/a")
                try await ben.anonymous.expect(isPublic ? 200 : 403, "GET /app/b")
                try await ben.anonymous.expect(403, "GET /app?list-type=2")
                try await ada.expect(200, "GET /app?list-type=2")
            }
            expectEqual(try await ben.expect(200, "GET /app?policy").json, policy)
            try await ben.eventually {
                try await ben.auditLog("ben").contains("bucketChanged ben app")
            }

            try await ada.expect(200, "PATCH config/links", ["allow": "off"])
            try await ben.waitForRevocation()
            try await ben.expect(403, "PUT buckets/app/access", ["public": true])
            expectTrue(
                try await !ben.expect(200, "GET /app?publicAccessBlock").text.contains("false"))
        }
    }

    @Test(.full) func `public doesn't revive a blocked statement, and a Deny applies`() throws {
        try Self.run { _, ben in
            let deny = Self.statement("Deny", "*", "s3:PutLifecycleConfiguration")
            try await ben.expect(
                204, "PUT /app?policy", ["Statement": [Self.statement("Allow", "*", "s3:*"), deny]])
            let block = """
                <PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets>\
                </PublicAccessBlockConfiguration>
                """
            try await ben.expect(200, "PUT /app?publicAccessBlock", text: block)
            try await ben.expect(204, "PUT buckets/app/access", ["public": true])
            try await ben.anonymous.expect(403, "DELETE /app/a")
            try await ben.expect(403, "PUT buckets/app/expiry", ["days": 1])
        }
    }

    @Test func `expiry keeps the rules of other tools`() throws {
        try Self.run { _, ben in
            let rules = """
                <LifecycleConfiguration><Rule><ID>holdfast-expiry-1</ID><Prefix>a</Prefix>\
                <Status>Enabled</Status><Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>\
                </Rule></LifecycleConfiguration>
                """
            try await ben.expect(200, "PUT /app?lifecycle", text: rules)
            let edits: [JSONValue] = [
                ["days": 9], ["days": 3, "prefix": "x"], ["days": 4, "prefix": "x"],
                ["days": .null],
            ]
            for edit in edits { try await ben.expect(204, "PUT buckets/app/expiry", edit) }
            try await ben.expect(400, "PUT buckets/app/expiry", ["days": 0])
            try await ben.expect(404, "PUT buckets/app/expiry", ["days": .null, "prefix": "a"])
            let stored = try await ben.expect(200, "GET /app?lifecycle")
            try await ben.expect(200, "PUT /app?lifecycle", text: stored.text)
            try await ben.eventually { try await ben.request("GET /app/a").status == .notFound }
            try await ben.get("buckets").value("buckets.0").has([
                "expiry": [["prefix": "x", "days": 4]], "other_rules": 1, "expired_count": 1,
            ])
        }
    }

    @Test(.full) func `a deleted owner's buckets are transferred without the access they granted`()
        throws
    {
        try Self.run { ada, ben in
            let eve = try await ada.addUser("eve")
            try await ada.createTeam()
            try await ben.expect(
                204, "PUT /app?policy", ["Statement": Self.statement("Allow", "ada", "s3:*")])
            try await ben.expect(200, "PUT /app/a?acl", headers: ["x-amz-acl": "public-read"])
            try await ada.expect(204, "DELETE users/ben?new_owner=crew")
            try await ada.expect(204, "DELETE teams/crew?new_owner=eve")
            try await ada.waitForRevocation()
            try await eve.expect(200, "GET /app/a")
            for other in [ada, ada.anonymous] { try await other.expect(403, "GET /app/a") }
            try await eve.get("buckets").has(["buckets": [["access": "private", "size": 5]]])
            try await eve.eventually { try await eve.get("me").value("drive.bucket_bytes") == 5 }
            expectTrue(try await eve.auditLog("eve").contains("bucketTransferred ada app"))
        }
    }

    @Test(.full) func `the members of a team use its buckets by their roles`() throws {
        try Self.run { ada, ben in
            let eve = try await ada.addUser("eve")
            try await ada.expect(201, "POST teams", ["name": "first"])
            try await ada.createTeam()
            try await ada.expect(204, "DELETE users/ben?new_owner=first")
            try await ada.expect(204, "DELETE teams/first?new_owner=crew")
            let full = try await eve.expect(201, "POST access-keys")
            let s3 = eve.anonymous.with(accessKey: full.string("id"), secret: full.string("secret"))
            let lines = [
                "GET /app/a", "GET /app?list-type=2", "PUT /app/b", "DELETE /app/b",
                "DELETE /app/b?versionId=null", "DELETE /app?policy", "DELETE /app?lifecycle",
                "POST /f/app/a?expires-in=60&methods=GET",
            ]
            for (role, count) in [("uploader", 0), ("viewer", 2), ("editor", 4), ("manager", 7)] {
                try await ada.expect(204, "PUT teams/crew/members/eve", ["role": .text(role)])
                try await ada.waitForRevocation()
                for (index, line) in lines.enumerated() {
                    let success = line.hasPrefix("DELETE") ? 204 : 200
                    try await s3.expect(index < count ? success : 403, line)
                }
                expectEqual(try await s3.request("GET /").text.contains("<Name>app<"), count > 0)
                expectEqual(try await eve.get("buckets").text.contains("app"), role == "manager")
                try await eve.expect(
                    role == "manager" ? 204 : 404, "PUT buckets/app/expiry", ["days": 9])
            }
            try await eve.expect(
                204, "PUT /app?policy", ["Statement": Self.statement("Deny", "*", "s3:PutObject")])
            try await eve.expect(403, "PUT /app/b")
            let key = try await eve.expect(201, "POST access-keys", ["bucket": "app"])
            try await ben.anonymous.expect(200, Self.signed("GET", "/app/a", key))
            try await ada.expect(204, "DELETE teams/crew/members/eve")
            try await ada.waitForRevocation()
            try await ben.anonymous.expect(403, Self.signed("GET", "/app/a", key))
            try await ada.expect(403, "GET /app/a")
        }
    }

    @Test func `a bucket isn't left with a new owner who is removed at the same time`() throws {
        try Self.run { ada, _ in
            try await ada.createTeam()
            let lines = ["DELETE users/ben?new_owner=crew", "DELETE teams/crew?new_owner=ada"]
            _ = try await lines.concurrentResults { try await ada.expect(204, $0) }.map {
                try $0.get()
            }
            try await ada.waitForRevocation()
            try await ada.expect(200, "GET /app/a")
        }
    }

    @Test(.full) func `without a new owner, only locked buckets survive`() throws {
        try Self.run { ada, ben in
            try await ada.expect(200, "PATCH config/object_lock", ["allow": "on"])
            let versioning =
                "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            try await ben.expect(200, "PUT /app?versioning", text: versioning)
            for _ in 0..<70 { try await ben.expect(204, "DELETE /app/a") }
            for _ in 0..<3 {
                try await ben.expect(200, "PUT /app/b", text: "x")
                try await ben.expect(200, "POST /app/c?uploads")
            }
            try await ben.waitForRevocation()
            try await ben.expect(
                200, "PUT /vault", headers: ["x-amz-bucket-object-lock-enabled": "true"])
            let version = try await ben.expect(
                200, "PUT /vault/a", text: "x", headers: ["x-amz-object-lock-legal-hold": "ON"]
            ).requiredHeader("x-amz-version-id")

            try await ada.expect(204, "DELETE users/ben?new_owner=nobody")
            try await ada.waitForRevocation()
            try await ada.get("buckets").has(["buckets": [["name": "vault"]]])
            try await ada.expect(403, "DELETE /vault/a?versionId=\(version)")
            try await ada.expect(200, "GET /vault/a")
            let log = Set(try await ada.auditLog("ada"))
            expectTrue(
                log.isSuperset(of: ["bucketTransferred ada vault", "bucketDeleted ada app"]))
            try await ada.eventually { try await ada.request("PUT /app").status == .ok }
            try await ada.expect(404, "GET /app/b")
        }
    }

    @Test(.full) func `simultaneous changes of a bucket's settings don't overwrite each other`()
        throws
    {
        try Self.run { ada, ben in
            let edits = await [0, 1, 2].concurrentResults { edge in
                try await ben.at(edge).expect(
                    204, "PUT buckets/app/expiry", ["days": 1, "prefix": .text("x\(edge)")])
            }
            for edit in edits { _ = try edit.get() }
            expectEqual(try await ben.get("buckets").list("buckets.0.expiry").count, 3)

            try await ben.expect(204, "PUT buckets/app/access", ["public": false])
            let policy: JSONValue = ["Statement": [Self.statement("Deny", "ada", "s3:*")]]
            async let published = ben.expect(204, "PUT buckets/app/access", ["public": true])
            try await ben.at(1).expect(204, "PUT /app?policy", policy)
            _ = try await published
            try await ada.waitForRevocation()
            try await ada.expect(403, "GET /app/a")
        }
    }
}
