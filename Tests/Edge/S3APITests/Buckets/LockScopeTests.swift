import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// What limited credentials may do with the locks in `ada`'s bucket `vault`.
@Suite(.ci) struct LockScopeTests {
    private enum Way: CaseIterable {
        case put, copy, multipart, form, presigned
    }

    private struct Key {
        let client: APIClient
        let id: String
        let secret: String

        init(of user: APIClient, _ scope: JSONValue? = nil) async throws {
            let key = try await user.expect(201, "POST access-keys", scope)
            (self.id, self.secret) = (key.string("id"), key.string("secret"))
            self.client = user.anonymous.with(accessKey: self.id, secret: self.secret)
        }

        /// Writes `in/a`, and returns the status.
        func upload(_ way: Way, _ lock: [String: String]) async throws -> Int {
            let (client, target) = (self.client, "/vault/in/a")
            let fields = lock.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
            switch way {
            case .put: return try await client.request("PUT \(target)", headers: lock).statusCode
            case .copy:
                var headers = lock
                headers["x-amz-copy-source"] = "vault/in/source"
                return try await client.request("PUT \(target)", headers: headers).statusCode
            case .multipart:
                let opened = try await client.request("POST \(target)?uploads", headers: lock)
                guard opened.status == .ok else { return opened.statusCode }
                let (line, parts) = try await client.putOnlyPart(of: target, opened, [1])
                return try await client.request(line, text: parts).statusCode
            case .form: return try await self.post(fields)
            case .presigned:
                let query = fields.map { "\($0)=\($1)" }.joined(separator: "&")
                return try await self.putPresigned("\(target)?\(query)")
            }
        }

        func putPresigned(_ target: String, adding headers: [String: String] = [:]) async throws
            -> Int
        {
            let host = self.client.testbed[0].host
            var headers = headers
            headers["Host"] = host
            var request = SignableRequest(
                method: "PUT", target: target, headers: [.init("host", host)])
            self.client.signer?.presign(
                &request, expiresSeconds: 600, at: self.client.cluster.clientEnvironment.wallClock)
            return try await self.client.anonymous.request(
                "PUT \(request.target)", headers: headers
            )
            .statusCode
        }

        private func post(_ lock: [(String, String)]) async throws -> Int {
            var fields = lock + [("key", "in/a"), ("success_action_status", "200")]
            let conditions = fields.map { #"{"\#($0)":"\#($1)"},"# }.joined()
            let text =
                #"{"expiration":"2100-01-01T00:00:00Z","#
                + #""conditions":[\#(conditions){"bucket":"vault"}]}"#
            let policy = Base64.encode(Array(text.utf8))
            let code = HMACSHA1.authenticate(Array(policy.utf8), key: Array(self.secret.utf8))
            fields += [
                ("policy", policy), ("AWSAccessKeyId", self.id), ("signature", Base64.encode(code)),
            ]
            let body = Form.body(fields: fields, files: [("f", [1])])
            return try await self.client.anonymous.request(
                "POST /vault", body: body, headers: Form.headers
            )
            .statusCode
        }
    }

    private static let hold = ["x-amz-object-lock-legal-hold": "ON"]
    private static let bypass = ["x-amz-bypass-governance-retention": "true"]

    /// Runs a test with a default retention of 8 days.
    private static func run(
        _ mode: String, _ test: @escaping @Sendable (APIClient, APIClient) async throws -> Void
    ) throws {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.allowObjectLock()
            try await ada.expect(200, "PUT /vault")
            try await ada.enableObjectLock(in: "vault", "<Mode>\(mode)</Mode><Days>8</Days>")
            try await ada.expect(200, "PUT /vault/in/source", text: "x")
            try await test(ada, ben)
        }
    }

    private static func policy(
        _ effect: JSONValue, _ user: JSONValue, _ actions: JSONValue, if condition: JSONValue = [:]
    ) -> JSONValue {
        let statement: JSONValue = [
            "Effect": effect, "Principal": ["AWS": user], "Action": actions,
            "Resource": "arn:aws:s3:::vault/*", "Condition": condition,
        ]
        return ["Statement": statement]
    }

    @Test func `who may only upload gets the default retention, and can set no lock`() throws {
        try Self.run("COMPLIANCE") { ada, ben in
            try await ada.expect(
                204, "PUT /vault?policy",
                Self.policy("Allow", "ben", ["s3:GetObject", "s3:PutObject"]))
            let year = ada.lockHeaders("COMPLIANCE", days: 365)
            for key in try await [
                Key(of: ada, ["bucket": "vault", "access": "write"]), Key(of: ben),
            ] {
                for way in Way.allCases {
                    for lock in [year, ada.lockHeaders("GOVERNANCE", days: 1), Self.hold] {
                        expectEqual(try await key.upload(way, lock), 403, "\(way) \(lock)")
                    }
                    guard way != .copy else { continue }
                    expectEqual(try await key.upload(way, ["x-amz-meta-a": "b"]), 200, "\(way)")
                    expectEqual(try await ada.retention(), "COMPLIANCE 8")
                }
                try await key.client.retain(403, "COMPLIANCE", days: 365)
            }
            // Nor can whoever has the owner's URL for an upload.
            let owner = try await Key(of: ada)
            expectEqual(try await owner.putPresigned("/vault/in/a", adding: year), 403)
            let url = try await owner.client.expect(
                200, "POST /f/vault/in/a?expires-in=60&methods=PUT")
            try await ada.anonymous.expect(
                200, "PUT \(url.string("path"))", text: "x", headers: year)
            expectEqual(try await ada.retention(), "COMPLIANCE 8")
        }
    }

    @Test(.full, arguments: [("COMPLIANCE", "GOVERNANCE"), ("GOVERNANCE", "COMPLIANCE")])
    func `only the owner departs from the default's mode, or shortens it`(
        mode: String, other: String
    ) throws {
        try Self.run(mode) { ada, ben in
            let actions: JSONValue = ["s3:GetObject", "s3:PutObject", "s3:PutObjectRetention"]
            try await ada.expect(204, "PUT /vault?policy", Self.policy("Allow", "ben", actions))
            let keys = try await [
                Key(of: ada, ["bucket": "vault", "prefix": "in/"]), Key(of: ben),
            ]
            for key in keys {
                for way in Way.allCases {
                    for lock in [
                        ada.lockHeaders(mode, days: 5), ada.lockHeaders(other, days: 9), Self.hold,
                    ] {
                        expectEqual(try await key.upload(way, lock), 403, "\(way) \(lock)")
                    }
                    for days in [6, 9] {
                        expectEqual(
                            try await key.upload(way, ada.lockHeaders(mode, days: days)), 200)
                        expectEqual(try await ada.retention(), "\(mode) \(max(days, 8))", "\(way)")
                    }
                }
                try await key.client.retain(200, mode, days: 10)
                try await key.client.retain(403, mode, days: 1, headers: Self.bypass)
                for line in ["PUT /vault?object-lock", "PUT /vault/in/a?legal-hold"] {
                    try await key.client.expect(403, line)
                }
            }
            try await ada.expect(200, "PUT /vault/in/a", headers: ada.lockHeaders(other, days: 1))
            expectEqual(try await ada.retention(), "\(other) 1")
            try await keys[0].client.retain(200, other, days: 2)

            try await ada.enableObjectLock(in: "vault")
            expectEqual(try await keys[0].upload(.put, ada.lockHeaders(other, days: 1)), 200)
            try await ada.expect(200, "PUT /vault/in/a")
            let opened = try await keys[0].client.expect(
                200, "POST /vault/in/b?uploads", headers: ada.lockHeaders(mode, days: 1))
            let early = try await keys[0].client.putOnlyPart(of: "/vault/in/b", opened, [1])
            try await ada.enableObjectLock(in: "vault", "<Mode>\(mode)</Mode><Days>8</Days>")
            try await keys[0].client.expect(403, early.line, text: early.text)
            try await keys[0].client.retain(403, other, days: 9)
        }
    }

    @Test func `each deletion of a batch needs its own permission to bypass`() throws {
        try Self.run("GOVERNANCE") { ada, _ in
            let isKept: JSONValue = ["StringEquals": ["s3:ExistingObjectTag/keep": "1"]]
            try await ada.expect(
                204, "PUT /vault?policy",
                Self.policy("Deny", "*", "s3:BypassGovernanceRetention", if: isKept))
            // The first one names no version, and so needs no bypass.
            var objects = "<Object><Key>in/source</Key></Object>"
            for key in 0..<6 {
                let version = try await ada.expect(
                    200, "PUT /vault/\(key)", headers: ["x-amz-tagging": "keep=\(key % 2)"]
                ).requiredHeader("x-amz-version-id")
                objects += "<Object><Key>\(key)</Key><VersionId>\(version)</VersionId></Object>"
            }
            try await ada.expect(
                200, "POST /vault?delete", text: "<Delete>\(objects)</Delete>", headers: Self.bypass
            )
            for key in 0..<6 { try await ada.expect(key % 2 == 1 ? 200 : 404, "GET /vault/\(key)") }
        }
    }

    @Test func `a Deny limits retention and the bypass`() throws {
        try Self.run("GOVERNANCE") { ada, _ in
            let key = try await Key(of: ada, ["bucket": "vault"])
            let long: JSONValue = [
                "NumericGreaterThan": ["s3:object-lock-remaining-retention-days": 30]
            ]
            try await ada.expect(
                204, "PUT /vault?policy",
                Self.policy("Deny", "*", "s3:PutObjectRetention", if: long))
            for way in Way.allCases {
                expectEqual(try await key.upload(way, ada.lockHeaders("GOVERNANCE", days: 31)), 403)
            }
            let version = try await ada.expect(200, "PUT /vault/in/a").requiredHeader(
                "x-amz-version-id")
            try await key.client.retain(403, "GOVERNANCE", days: 31)
            try await key.client.retain(200, "GOVERNANCE", days: 29)
            let object = "<Object><Key>in/a</Key><VersionId>\(version)</VersionId></Object>"
            // The key is refused by its scope, and then the owner by the policy.
            for client in [key.client, ada] {
                try await client.retain(403, "GOVERNANCE", days: 1, headers: Self.bypass)
                try await client.expect(
                    403, "DELETE /vault/in/a?versionId=\(version)", headers: Self.bypass)
                try await client.expect(
                    200, "POST /vault?delete", text: "<Delete>\(object)</Delete>",
                    headers: Self.bypass)
                expectEqual(try await ada.retention(), "GOVERNANCE 29")
                try await ada.expect(
                    204, "PUT /vault?policy",
                    Self.policy("Deny", "*", "s3:BypassGovernanceRetention"))
            }
        }
    }
}

extension APIClient {
    private func date(inDays days: Int) -> String {
        ISOTime.textInSeconds(self.cluster.clientEnvironment.wallClock + .seconds(days * 86_400))
    }

    func lockHeaders(_ mode: String, days: Int) -> [String: String] {
        [
            "x-amz-object-lock-mode": mode,
            "x-amz-object-lock-retain-until-date": self.date(inDays: days),
        ]
    }

    func retentionDocument(_ mode: String, days: Int) -> String {
        "<Retention><Mode>\(mode)</Mode>"
            + "<RetainUntilDate>\(self.date(inDays: days))</RetainUntilDate></Retention>"
    }

    fileprivate func retain(
        _ status: Int, _ mode: String, days: Int, headers: [String: String] = [:],
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        try await self.expect(
            status, "PUT /vault/in/a?retention", text: self.retentionDocument(mode, days: days),
            headers: headers, sourceLocation: sourceLocation)
    }

    /// Returns the mode of `in/a` and the days that are left.
    fileprivate func retention() async throws -> String {
        let head = try await self.expect(200, "HEAD /vault/in/a")
        let date = head.requiredHeader("x-amz-object-lock-retain-until-date")
        let until = try #require(ISOTime.timestamp(of: date))
        let days = (until.seconds + 60 - self.cluster.clientEnvironment.wallClock.seconds) / 86_400
        return "\(head.requiredHeader("x-amz-object-lock-mode")) \(days)"
    }

    func allowObjectLock() async throws {
        try await self.expect(200, "PATCH config/object_lock", ["allow": "on"])
        try await self.waitForRevocation()
    }

    /// - Parameter retention: The elements of the default retention, if there is one.
    func enableObjectLock(in bucket: String, _ retention: String? = nil) async throws {
        try await self.expect(
            200, "PUT /\(bucket)?versioning",
            text: "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
        let rule = retention.map { "<Rule><DefaultRetention>\($0)</DefaultRetention></Rule>" } ?? ""
        try await self.expect(
            200, "PUT /\(bucket)?object-lock",
            text: "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"
                + "\(rule)</ObjectLockConfiguration>")
    }

    /// Stores a part of a multipart upload, and returns the request that completes it.
    func putOnlyPart(of target: String, _ opened: APIResponse, _ body: [UInt8]) async throws -> (
        line: String, text: String
    ) {
        let id = try #require(try XMLElement.read(opened.body).first("UploadId")).text
        let etag = try await self.expect(
            200, "PUT \(target)?uploadId=\(id)&partNumber=1", body: body
        ).requiredHeader("etag")
        let part = "<Part><PartNumber>1</PartNumber><ETag>\(etag)</ETag></Part>"
        return (
            "POST \(target)?uploadId=\(id)",
            "<CompleteMultipartUpload>\(part)</CompleteMultipartUpload>"
        )
    }
}
