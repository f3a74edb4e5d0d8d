import Catalog
import ClusterClient
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests nodes of two releases side by side.
struct UpgradeScenarioTests {
    private static let (old, new) = (ClusterVersion.first, ClusterVersion.supported.upperBound)

    private static func testbed() throws -> Testbed {
        var settings = SimulatedClusterSettings()
        settings.release = Self.old
        return try Testbed(seed: 72, settings)
    }

    @Test(.ci) func `a cluster upgrades node by node, goes back, and upgrades again`() throws {
        try Self.testbed().run(within: .seconds(900)) { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            var objects: [ObjectKey: [UInt8]] = [:]
            for release in [Self.new, Self.old, Self.new] {
                for machine in cluster.machines {
                    try await testbed.replace(machine, with: release)
                    let name = try key("object \(objects.count)")
                    let body = bytes(20_000, UInt64(objects.count))
                    try await testbed.retry { await $0.put(name, body, through: machine) }
                    objects[name] = body
                    try await testbed.expect([name: body])
                    try await expectEqual(testbed.setNewSetting(through: machine), false)
                    if release == Self.old || machine !== testbed[4] {
                        #expect(await testbed.refusal(of: admin) != nil)
                    }
                }
            }
            await expectNil(testbed.refusal(of: admin))
            for machine in cluster.machines {
                #expect(try await testbed.setNewSetting(through: machine))
            }
            try await testbed.simulator.loop.sleep(for: .seconds(3))

            testbed[1].crash()
            cluster.install(Self.old, on: testbed[1])
            cluster.restart(testbed[1])
            try await testbed.wait("it refuses") { $0.cluster.startError(on: $0[1]) != nil }
            expectEqual(
                cluster.startError(on: testbed[1]),
                .unsupportedVersion(Self.new, supported: Self.old...Self.old))
            try await testbed.replace(testbed[1], with: Self.new)
            try await testbed.expect(objects)
        }
    }

    @Test func `an old node that is down blocks the upgrade, and one that missed it stops`() throws
    {
        let testbed = try Self.testbed()
        testbed.simulator.allowsTermination = true
        testbed.run { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            let last = testbed[4]
            for machine in testbed.others(than: last) {
                try await testbed.replace(machine, with: Self.new)
            }
            last.crash()
            await expectEqual(testbed.refusal(of: admin)?.contains("by node 5;"), true)

            try await testbed.replace(last, with: Self.new)
            last.crash()
            await expectNil(testbed.refusal(of: admin))
            cluster.install(Self.old, on: last)
            cluster.restart(last)
            try await testbed.wait("it stops") { testbed in
                #expect(testbed.cluster.node(on: last)?.cluster.isStarted != true)
                return !last.isRunning
            }
            expectEqual(last.terminations.last?.reason.contains("supports only"), true)
            try await testbed.replace(last, with: Self.new)
        }
    }
}

extension Testbed {
    /// Restarts a machine with another release, and waits until its node has joined.
    fileprivate func replace(_ machine: SimulatedNode, with release: ClusterVersion) async throws {
        if machine.isRunning { machine.crash() }
        self.cluster.install(release, on: machine)
        self.cluster.restart(machine)
        try await self.wait("it joins") { $0.cluster.running.contains { $0 === machine } }
    }

    /// Confirms the upgrade. Returns the error's message, or `nil` if it succeeds.
    fileprivate func refusal(of admin: ClusterOperator) async -> String? {
        do throws(OperatorError) {
            _ = try await self.cluster.operate { () async throws(OperatorError) in
                try await admin.confirmUpgrade()
            }
            return nil
        } catch { return "\(error)" }
    }

    /// Returns whether a setting of version 2 can be stored.
    fileprivate func setNewSetting(through machine: SimulatedNode) async throws -> Bool {
        let bucket = self.client.bucket
        return try await self.retry {
            await $0.withAccess(on: machine) { access, _, deadline in
                do {
                    try await BucketHandle(bucket, of: access, deadline: deadline)
                        .setTags([1])
                    return true
                } catch AccessError.upgradeRequired { return false }
            }
        }
    }
}
