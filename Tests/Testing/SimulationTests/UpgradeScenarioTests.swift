import Catalog
import ClusterClient
import Formats
import IORuntime
import MetaNode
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
    private static let (old, new) = (
        ClusterVersion.oldestServed, ClusterVersion.supported.upperBound
    )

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
                    try await expectEqual(testbed.allowsNewFormats(through: machine), false)
                    if release == Self.old || machine !== testbed[4] {
                        #expect(await testbed.refusal(of: admin) != nil)
                    }
                }
            }
            try await expectEqual(testbed.groupVersions(), [Self.old])
            await expectNil(testbed.refusal(of: admin))
            try await expectEqual(testbed.groupVersions(), [Self.new])
            for machine in cluster.machines {
                #expect(try await testbed.allowsNewFormats(through: machine))
            }
            try await testbed.simulator.loop.sleep(for: .seconds(3))

            testbed[1].crash()
            cluster.install(Self.old, on: testbed[1])
            cluster.restart(testbed[1])
            try await testbed.wait("it refuses") { $0.cluster.startError(on: $0[1]) != nil }
            expectEqual(
                cluster.startError(on: testbed[1]),
                .unsupportedVersion(Self.new, supported: ClusterVersion.first...Self.old))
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

    @Test(.ci) func `a cluster that skipped a release waits for the confirmation`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release) = (3, .release02)
        try Testbed(seed: 72, settings).run(within: .seconds(900)) { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            let (name, body) = (try key("old"), bytes(20_000))
            try await testbed.retry { await $0.put(name, body, through: testbed[0]) }
            for machine in cluster.machines {
                #expect(await testbed.refusal(of: admin) != nil)
                machine.crash()
                cluster.install(Self.new, on: machine)
                cluster.restart(machine)
                try await testbed.simulator.loop.sleep(for: .seconds(15))
                #expect(cluster.node(on: machine)?.cluster.isWaitingForUpgrade == true)
                for group in admin.cluster.dataGroups {
                    let leader = await cluster.leader(of: group)
                    #expect(leader !== machine)
                }
            }
            #expect(cluster.running.isEmpty)

            let backup: String = try await cluster.operate {
                do throws(ClusterError) {
                    _ = try await admin.cluster.submitIdempotent(
                        SetBackupHold(.release, holder: 1),
                        deadline: admin.environment.now + .seconds(10))
                    return "accepted"
                } catch { return "\(error)" }
            }
            #expect(backup.contains("Run 0.3.0 on all nodes"))

            await expectNil(testbed.refusal(of: admin))
            try await testbed.wait("all serve") { $0.cluster.running.count == 3 }
            try await testbed.expect([name: body])
        }
    }

    @Test func `groups take the version by themselves if the confirmation is interrupted`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release) = (1, Self.old)
        try Testbed(seed: 72, settings).run { testbed in
            try await testbed.replace(testbed[0], with: Self.new)
            let outcome = await testbed.cluster.submit(RaiseClusterVersion(to: Self.new))
            #expect(outcome == .clusterVersion(Self.new))
            try await testbed.simulator.loop.sleep(for: .seconds(10))
            try await expectEqual(testbed.groupVersions(), [Self.new])
        }
    }

    @Test func `a part gets an MD5 until the upgrade is confirmed`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release) = (1, .release03)
        settings.buckets.append(try #require(BucketName("ben")))
        try Testbed(seed: 72, settings).run { testbed in
            try await testbed.replace(testbed[0], with: .release04)
            let ben = try await APIClient(testbed, "ben")
            func etag(of part: [UInt8], at path: String) async throws -> String {
                let plan: JSONValue = ["path": .text(path), "size": .integer(part.count)]
                let id = try await ben.expect(201, "POST uploads", plan).string("id")
                return try await ben.expect(200, "PUT uploads/\(id)/chunks/1", body: part)
                    .requiredHeader("etag")
            }
            let (first, second) = (bytes(100, 1), bytes(100, 2))
            // Every node could read the new format now, but the old release may still return.
            try await testbed.wait("the release is known") {
                $0.cluster.node(on: $0[0])?.cluster.isSupportedByAllNodes(.release04) == true
            }
            expectEqual(try await etag(of: first, at: "ben/a"), "\"\(first.md5)\"")
            await expectNil(testbed.refusal(of: testbed.cluster.makeOperator()))
            #expect(try await testbed.allowsNewFormats(through: testbed[0]))
            expectEqual(
                try await etag(of: second, at: "ben/b"), "\"\(second.sha256.prefix(32))-0\"")
        }
    }

    @Test func `the leader migrates old drives once the upgrade is confirmed`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasAllSlots, settings.release) = (1, true, Self.old)
        try Testbed(seed: 72, settings).run { testbed in
            try await APIClient(testbed, "ben").expect(201, "POST folders", ["path": "ben/A"])
            try await testbed.replace(testbed[0], with: Self.new)
            let (node, drive) = (try testbed.node(0), try #require(BucketName("ben")))
            for isConfirmed in [false, true] {
                if isConfirmed {
                    _ = await testbed.cluster.submit(RaiseClusterVersion(to: Self.new))
                }
                try await testbed.simulator.loop.sleep(for: .seconds(20))
                let group = try #require(node.cluster.group(owning: drive.slot))
                let store = try #require(node.meta?.states[group]?.store.base as? SimulatedStore)
                var row: Drive?
                try store.inspect { row = try CatalogView($0).drive(drive).row() }
                expectEqual(row?.isMigrated, isConfirmed)
            }
        }
    }

    @Test func `a node without peers goes to the previous release's version by itself`() throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release) = (1, .release02)
        try Testbed(seed: 72, settings).run(within: .seconds(900)) { testbed in
            let (name, body) = (try key("old"), bytes(20_000))
            try await testbed.retry { await $0.put(name, body, through: testbed[0]) }
            try await testbed.replace(testbed[0], with: Self.new)
            #expect(testbed.cluster.node(on: testbed[0])?.cluster.versions?.current == Self.old)
            try await testbed.replace(testbed[0], with: Self.old)
            try await testbed.expect([name: body])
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
        do {
            _ = try await self.cluster.operate { try await admin.confirmUpgrade() }
            return nil
        } catch { return "\(error)" }
    }

    /// Returns the versions that the leaders of the data groups have stored.
    fileprivate func groupVersions() async throws -> Set<ClusterVersion> {
        var versions: Set<ClusterVersion> = []
        for group in try self.node(0).cluster.dataGroups {
            var found = await self.cluster.leader(of: group)
            while found == nil {
                try await self.simulator.loop.sleep(for: .milliseconds(100))
                found = await self.cluster.leader(of: group)
            }
            let leader = try #require(found)
            let state = try #require(self.cluster.node(on: leader)?.meta?.states[group])
            versions.insert(
                try await leader.environment.blocking(.metadata) { () throws -> ClusterVersion in
                    try CatalogView(state.store.snapshot()).clusterVersion()
                })
        }
        return versions
    }

    /// Returns whether an edge lets a request use the newest formats.
    fileprivate func allowsNewFormats(through machine: SimulatedNode) async throws -> Bool {
        try await self.retry {
            await $0.withAccess(on: machine) { access, _, deadline in
                do {
                    try await access.metadata.require(
                        ClusterVersion.supported.upperBound, deadline: deadline)
                    return true
                } catch AccessError.upgradeRequired { return false }
            }
        }
    }
}
