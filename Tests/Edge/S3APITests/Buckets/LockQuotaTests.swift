import Catalog
import ClusterClient
import Formats
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// Ten buckets, in several groups, that share a quota of 1,000 bytes.
@Suite(.short) struct LockQuotaTests {
    private static let buckets = (0..<10).map { "vault-\($0)" }
    private static let locked = ["x-amz-bucket-object-lock-enabled": "true"]

    private static func prepare(_ ada: APIClient, _ headers: [String: String]) async throws {
        try await ada.allowObjectLock()
        try await ada.expect(204, "PATCH users/ada", ["quota_bytes": 1_000])
        for name in self.buckets { try await ada.expect(200, "PUT /\(name)", headers: headers) }
    }

    /// Sends a request for each bucket at once, through all edges. Returns how many succeeded.
    private static func race(
        _ ada: APIClient, _ send: @escaping @Sendable (APIClient, Int) async throws -> APIResponse
    ) async throws -> Int {
        let statuses = try await Array(self.buckets.indices).concurrentResults {
            try await send(ada.at($0 % 3), $0).statusCode
        }.map { try $0.get() }
        expectEqual(statuses.filter { $0 != 200 && $0 != 507 }, [])
        return statuses.count { $0 == 200 }
    }

    @Test func `simultaneous uploads and copies fill the quota exactly`() throws {
        try APIClient.run(withSlotsFor: Self.buckets) { ada, _ in
            try await Self.prepare(ada, Self.locked)
            let lock = ada.lockHeaders("COMPLIANCE", days: 1)
            let inOne = try await Self.race(ada) {
                try await $0.request("PUT /vault-0/\($1)", body: bytes(10), headers: lock)
            }
            expectEqual(inOne, 10)
            try await ada.eventually { try await ada.get("me").value("drive.bucket_bytes") == 100 }
            let uploads = try await Self.race(ada) {
                try await $0.request("PUT /vault-\($1)/a", body: bytes(290), headers: lock)
            }
            let copy = lock.merging(["x-amz-copy-source": "vault-0/0"]) { $1 }
            let copies = try await Self.race(ada) {
                try await $0.request("PUT /vault-\($1)/b", headers: copy)
            }
            expectEqual([uploads, copies], [3, 3])
            try await ada.expect(507, "PUT content/ada/a", text: "x")

            // Backups must be able to keep what they have.
            try await ada.expect(204, "PATCH users/ada", ["quota_bytes": 1])
            try await ada.wait(.seconds(6))
            try await ada.expect(
                200, "PUT /vault-0/0?retention", text: ada.retentionDocument("COMPLIANCE", days: 2))
        }
    }

    @Test(.ci) func `simultaneous uploads lock no more items than the quota allows`() throws {
        try APIClient.run(withSlotsFor: Self.buckets) { ada, _ in
            try await Self.prepare(ada, Self.locked)
            // With 10 KiB of tags, an empty object weighs 11 of the 1,000 items.
            let value = String(repeating: "%F0%A0%80%80", count: 256)
            let tags = (0..<10).map { "\($0)=\(value)" }.joined(separator: "&")
            let lock = ada.lockHeaders("COMPLIANCE", days: 1).merging(["x-amz-tagging": tags]) {
                $1
            }
            var count = 0
            for _ in 0..<11 {
                count += try await Self.race(ada) {
                    try await $0.request("PUT /vault-\($1)/a", headers: lock)
                }
            }
            expectTrue((70...90).contains(count), "\(count) were locked")
        }
    }

    @Test(.ci, arguments: ["retention", "legal-hold", "completion"])
    func `what was written beyond the quota can't be locked afterwards`(way: String) throws {
        try APIClient.run(withSlotsFor: Self.buckets) { ada, _ in
            try await Self.prepare(ada, [:])
            let document =
                way == "retention"
                ? ada.retentionDocument("COMPLIANCE", days: 1)
                : "<LegalHold><Status>ON</Status></LegalHold>"
            let requests = try await Self.buckets.concurrentResults {
                name async throws -> (line: String, text: String) in
                guard way == "completion" else {
                    try await ada.expect(200, "PUT /\(name)/a", body: bytes(900))
                    return ("PUT /\(name)/a?\(way)", document)
                }
                let opened = try await ada.expect(200, "POST /\(name)/a?uploads")
                return try await ada.putOnlyPart(of: "/\(name)/a", opened, bytes(900))
            }.map { try $0.get() }
            let count = try await Self.race(ada) {
                try await $0.enableObjectLock(
                    in: "vault-\($1)", "<Mode>COMPLIANCE</Mode><Days>1</Days>")
                return try await $0.request(requests[$1].line, text: requests[$1].text)
            }
            expectTrue(count <= 1, "\(count) were locked")
        }
    }

    @Test(.ci) func `the quota follows a locked bucket that is transferred, replaced or deleted`()
        throws
    {
        try APIClient.run(withSlotsFor: Self.buckets) { ada, ben in
            func awaitCharge(_ bytes: JSONValue) async throws {
                try await ada.eventually {
                    try await ada.get("me").value("drive.bucket_bytes") == bytes
                }
            }
            try await ada.allowObjectLock()
            try await ada.expect(204, "PATCH users/ada", ["quota_bytes": 1_000])
            try await ada.expect(204, "PATCH users/ben", ["may_create_buckets": true])
            try await ben.expect(200, "PUT /vault-0", headers: Self.locked)
            let version = try await ben.expect(200, "PUT /vault-0/a", body: bytes(600))
                .requiredHeader("x-amz-version-id")
            try await ada.expect(204, "DELETE users/ben?new_owner=ada")
            try await ada.waitForRevocation()
            try await ada.expect(507, "PUT /vault-0/b", body: bytes(401))
            try await awaitCharge(600)
            try await ada.expect(204, "DELETE /vault-0/a?versionId=\(version)")
            try await ada.expect(204, "DELETE /vault-0")
            try await ada.expect(200, "PUT /vault-0")
            try await ada.expect(200, "PUT /vault-0/a", body: bytes(7))
            try await awaitCharge(7)
            for path in ["vault-0/a", "vault-0"] { try await ada.expect(204, "DELETE /\(path)") }
            try await awaitCharge(0)
        }
    }

    @Test func `locked buckets of release 0.1.0 begin to reserve`() throws {
        try APIClient.run(withSlotsFor: Self.buckets + ["model"]) { ada, _ in
            try await ada.allowObjectLock()
            try await ada.expect(204, "PATCH users/ada", ["quota_bytes": 1_000])
            try await ada.expect(200, "PUT /model", headers: Self.locked)
            let model = try #require(BucketName("model"))
            let names = Self.buckets.compactMap { BucketName($0) }
            // That release's command had no `reservesQuota`.
            let created = await ada.testbed.client.withAccess(on: ada.testbed[0]) {
                access, _, deadline -> Int in
                let cluster = access.metadata.cluster
                let row = try await cluster.query(BucketQuery(model), deadline: deadline).found
                guard let row else { return 0 }
                var count = 0
                for name in names {
                    let key = try await cluster.generateBucketKey(for: name, deadline: deadline)
                    let create = CreateBucket(
                        name: name, owner: row.owner, wrappedKey: key.bytes, limitBytes: 1_000,
                        settings: row.settings)
                    let outcome = try await cluster.submit(create, deadline: deadline)
                    if outcome == .bucketCreated { count += 1 }
                }
                return count
            }
            expectEqual(try created?.get(), names.count)
            try await ada.expect(200, "PUT /vault-0/old", body: bytes(400))
            try await ada.wait(.seconds(11))
            let count = try await Self.race(ada) {
                try await $0.request("PUT /vault-\($1)/a", body: bytes(300))
            }
            expectEqual(count, 2)
        }
    }
}
