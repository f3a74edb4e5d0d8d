import Catalog
import ClusterClient
import FileClient
import HTTPSyntax
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests how quickly removed and disabled keys stop working.
struct KeyScenarioTests {
    /// The key pair and the signature were generated with `openssl`, using SHA-256 and a policy for
    /// all of `photos` until the year 2100.
    private static let publicKey = """
        3059301306072a8648ce3d020106082a8648ce3d03010703420004cc01220bf2174e3727da911a870ba3af2dc423\
        14f798ffe3e851c2454258a51c7a75342deff2ca6dce1f42a0b17b77168c7934b9eac0bb8d38a520ba5975249d
        """
    private static let signedTarget = """
        /photos/a?Policy=eyJTdGF0ZW1lbnQiOlt7IlJlc291cmNlIjoiaHR0cCo6Ly8qL3Bob3Rvcy8qIiwiQ29uZGl0aW9u\
        Ijp7IkRhdGVMZXNzVGhhbiI6eyJBV1M6RXBvY2hUaW1lIjo0MTAyNDQ0ODAwfX19XX0_\
        &Signature=MEUCIQDHSfvD-sTIufN7vo2FTWqTY467f57K0ZXr79LlncPGEgIgUd2xbp1UvB4sTNL9Hj1fE24YhnenoU\
        11~vx3gM8MRfM_&Key-Pair-Id=K-PHOTOS&Hash-Algorithm=SHA256
        """

    @Test(.ci)
    func `a removed URL key stops working within a second, or 5 s on a partitioned edge`()
        throws
    {
        try Testbed(seed: 105).run { testbed in
            let key = try key("a")
            try await testbed.retry { await $0.put(key, bytes(300), through: testbed[0]) }
            let owner = try #require(OwnerID(NewCluster.firstOwner))
            let signer = URLKey(
                id: "K-PHOTOS", algorithm: .ecdsaP256,
                publicKey: try #require(Hex.decode(Self.publicKey)), wrappedPrivateKey: [],
                grant: URLKeyGrant(owner: owner))
            try await expectEqual(
                testbed.submit(AnyCommand(AddURLKey(signer)), in: .system),
                CommandResult(AddURLKey.Outcome.urlKeyAdded))
            for machine in testbed.cluster.machines {
                try await testbed.waitForStatus(.ok, to: Self.signedTarget, at: machine)
            }

            // Clients can still reach the edge, but it cannot reach other nodes.
            let edge = testbed[4]
            testbed.simulator.network.partition([edge], from: testbed.others(than: edge))
            let cutOff = testbed.simulator.now
            let removed = try await testbed.submit(
                AnyCommand(RemoveURLKey(id: signer.id)), in: .system)
            expectEqual(removed, CommandResult(RemoveURLKey.Outcome.urlKeyRemoved))
            try await testbed.simulator.loop.sleep(for: .milliseconds(1_100))
            for machine in testbed.others(than: edge) {
                try await expectEqual(
                    testbed.status(of: Self.signedTarget, at: machine), .forbidden)
            }
            var lastSuccess = cutOff
            while testbed.simulator.now - cutOff < .seconds(12) {
                if try await testbed.status(of: Self.signedTarget, at: edge) == .ok {
                    lastSuccess = testbed.simulator.now
                }
                try await testbed.simulator.loop.sleep(for: .milliseconds(100))
            }
            #expect(lastSuccess - cutOff < .milliseconds(5_500))
            testbed.simulator.network.heal()
            try await testbed.waitForStatus(.forbidden, to: Self.signedTarget, at: edge)
        }
    }

    @Test func `a disabled access key is rejected by every edge within a second`()
        throws
    {
        try Testbed(seed: 106).run { testbed in
            let id = try #require(AccessKeyID(testbed.cluster.credentials.accessKey))
            let group = try #require(
                testbed.cluster.node(on: testbed[0])?.cluster.group(owning: id.slot))
            for machine in testbed.cluster.machines {
                #expect(try await testbed.acceptsAccessKey(at: machine))
            }
            let disabled = try await testbed.submit(
                AnyCommand(SetAccessKeyState(id: id, state: .disabled)), in: group)
            expectEqual(disabled, CommandResult(SetAccessKeyState.Outcome.accessKeyStateSet))
            try await testbed.simulator.loop.sleep(for: .milliseconds(1_100))
            for machine in testbed.cluster.machines {
                #expect(try await !testbed.acceptsAccessKey(at: machine))
            }
            _ = try await testbed.submit(
                AnyCommand(SetAccessKeyState(id: id, state: .active)), in: group)
            try await testbed.simulator.loop.sleep(for: .milliseconds(1_100))
            for machine in testbed.cluster.machines {
                #expect(try await testbed.acceptsAccessKey(at: machine))
            }
        }
    }
}

extension Testbed {
    /// Returns whether an edge accepts a request signed with the cluster's first access key.
    fileprivate func acceptsAccessKey(at machine: SimulatedNode) async throws -> Bool {
        let result = await self.client.withFileClient(of: machine) {
            client throws(FileClientError) in
            try await client.objects.buckets()
        }
        switch try #require(result) {
        case .success: return true
        case .failure(.refused(let refusal, _)) where refusal.code == "InvalidAccessKeyId":
            return false
        case .failure(let error): throw error
        }
    }
}
