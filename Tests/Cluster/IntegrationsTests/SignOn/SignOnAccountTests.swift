import Catalog
import ClusterClient
import Formats
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Which name a new account gets.
@Suite(.short) struct SignOnAccountTests {
    private static func submit(_ command: some Command, _ testbed: Testbed) async throws {
        let slot = try #require(command.slot)
        let group = try #require(try testbed.node(0).cluster.group(owning: slot))
        _ = try await testbed.submit(AnyCommand(command), in: group)
    }

    /// Bypasses the API, which refuses a policy whose principal doesn't exist.
    private static func setPolicy(_ text: String?, of bucket: BucketName, _ testbed: Testbed)
        async throws
    {
        let cluster = try testbed.node(0).cluster
        let command = ConfigureBucket(bucket, .policy(text, isPublic: false))
        let outcome = await testbed.client.withAccess(on: testbed[0]) { _, _, deadline in
            try await cluster.submit(command, deadline: deadline)
        }
        expectEqual(try outcome?.get(), .bucketConfigured)
        // Until its notice is delivered, since no edge has preregistered the names.
        try await testbed.simulator.loop.sleep(for: .seconds(2))
    }

    @Test func `a first sign-in creates the account that a slower one has claimed`() throws {
        try APIClient.run(nodeCount: 1, withSlotsFor: ["zoe", "zed"]) { ada, _ in
            let provider = try await ForgingProvider(ada)
            let claim = ClaimIdentity(
                TokenHash(of: "sub\n\(ForgingProvider.issuer)\nz"),
                for: try #require(UserName("zoe")), replacing: nil,
                signIn: .init(nonce: TokenHash(of: "slow"), attempt: 1, session: nil))
            try await Self.submit(claim, ada.testbed)
            let user = try await provider.signIn(["sub": "z", "preferred_username": "zed"])
            expectEqual(user.name, "zoe")
        }
    }

    @Test func `nobody takes the name of a former owner while a policy grants it access`() throws {
        try APIClient.run(nodeCount: 1, withSlotsFor: ["zoe", "zoe-2", "dumps"]) { ada, _ in
            let bucket = try #require(BucketName("dumps"))
            let policy = """
                {"Statement": {"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam:::user/zoe"},
                "Action": "s3:GetObject", "Resource": "arn:aws:s3:::dumps/*"}}
                """
            try await ada.expect(204, "POST buckets", ["name": "dumps"])
            try await Self.setPolicy(policy, of: bucket, ada.testbed)
            let provider = try await ForgingProvider(ada)
            let user = try await provider.signIn(["sub": "z", "preferred_username": "zoe"])
            expectEqual(user.name, "zoe-2")
            try await ada.expect(409, "POST users", ["username": "zoe"]).hasCode("name-taken")
            try await ada.expect(409, "POST teams", ["name": "zoe"]).hasCode("name-taken")
            try await Self.setPolicy(nil, of: bucket, ada.testbed)
            try await ada.expect(201, "POST users", ["username": "zoe"])
        }
    }

    @Test func `simultaneous first sign-ins all get the same account`() throws {
        let names = ["zoe", "zed", "zia", "zak"]
        try APIClient.run(nodeCount: 1, withSlotsFor: names) { ada, _ in
            let provider = try await ForgingProvider(ada)
            let accounts = try await withThrowingTaskGroup(of: String.self) { group in
                for name in names {
                    let claims: JSONValue = ["sub": "z", "preferred_username": .text(name)]
                    group.addTask { try await provider.signIn(claims).name }
                }
                return try await group.reduce(into: Set<String>()) { $0.insert($1) }
            }
            expectEqual(accounts.count, 1)
            try await ada.awaitIndex()
            expectEqual(try await ada.get("users").list("users").count, 3)
        }
    }
}
