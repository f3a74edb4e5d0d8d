import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite(.short) struct RemovalGuardTests {
    @Test func `a single node is drained only once the new one has everything`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        try Testbed(seed: 79, settings).run(within: .seconds(900)) { testbed in
            let (cluster, admin, old) = (
                testbed.cluster, testbed.cluster.makeOperator(), testbed[0]
            )
            let objects = try await testbed.putLarge(4)
            try await cluster.addNode(zone: "b", by: admin)
            try await cluster.drain(old, by: admin, force: true)
            cluster.lose(old)
            try await testbed.expect(objects)
        }
    }

    /// Fragments have homes only while coding is on.
    @Test(.long, arguments: [true, false])
    func `a drain moves what is left of a lost chunk, or is refused`(isCoding: Bool) throws {
        try CodedObject.run { object in
            let (cluster, admin) = (object.cluster, object.cluster.makeOperator())
            let drained = object.testbed[0]
            try await object.wait("only fragments are left") { object.copies.isEmpty }
            for index in [4, 3, 2] {
                let node = cluster.nodeID(of: object.testbed[index])
                cluster.lose(object.testbed[index])
                try await cluster.remove(node, isLost: true, acceptedLoss: 1, by: admin)
                try await object.sleep(10)
            }
            for _ in 0..<4 { try await cluster.addNode(zone: "a", by: admin) }
            if !isCoding { try await cluster.setCoding(nil) }
            do { try await cluster.drain(drained, by: admin, force: true) } catch {
                #expect("\(error)".contains("node 1 holds what is left of 1 chunk"))
                guard isCoding else {
                    try await cluster.remove(NodeID(1), isLost: false, acceptedLoss: 1, by: admin)
                    return
                }
                // A lost chunk has no pending copies to count, so the drain may look too early.
                try await object.sleep(10)
                try await cluster.drain(drained, by: admin, force: true)
            }
            cluster.lose(drained)
            #expect(isCoding)
            expectEqual(object.fragments.count { !object.machines(with: $0).isEmpty }, 2)
        }
    }

    @Test(.ci) func `removals count a coded chunk as lost only below k fragments, and only once`()
        throws
    {
        try Testbed(seed: 78, SimulatedClusterSettings()).run(within: .seconds(900)) { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            _ = try await testbed.putLarge(2)
            try await cluster.codeEverything()
            try await cluster.waitForConversions()
            let coded = try await cluster.operate {
                _ = try await admin.currentLayout()
                return try await admin.repairCount().chunksCoded
            }
            for index in [4, 2] {
                let node = cluster.nodeID(of: testbed[index])
                cluster.lose(testbed[index])
                try await cluster.remove(
                    node, isLost: true, by: admin)
                try await testbed.simulator.loop.sleep(for: .seconds(10))
            }
            cluster.lose(testbed[0])
            do {
                try await cluster.remove(NodeID(1), isLost: true, by: admin)
                Issue.record("the third removal was accepted")
            } catch { #expect("\(error)".hasSuffix("--accept-loss \(coded)")) }
        }
    }

    @Test(.full)
    func `a running node cannot be removed as lost, and losing a last copy needs consent`()
        throws
    {
        var settings = SimulatedClusterSettings()
        // Make repair too slow to help.
        settings.placement.chunksPerCommand = 1
        settings.placement.period = .seconds(600)
        settings.placement.repairPause = .seconds(600)
        settings.placement.busyPause = .seconds(600)
        try Testbed(seed: 77, settings).run(within: .seconds(900)) { testbed in
            let (cluster, admin) = (testbed.cluster, testbed.cluster.makeOperator())
            func refusal(_ node: UInt32, accepting loss: Int = 0) async -> String {
                do {
                    try await cluster.remove(
                        NodeID(node), isLost: true, acceptedLoss: loss, by: admin)
                    return "removed"
                } catch { return "\(error)" }
            }
            _ = try await testbed.putLarge(20)
            for node: UInt32 in [5, 3] {
                #expect(await refusal(node).hasPrefix("node \(node) is running"))
                cluster.lose(
                    try #require(cluster.machines.first { cluster.nodeID(of: $0) == NodeID(node) }))
                await expectEqual(refusal(node), "removed")
                try await testbed.simulator.loop.sleep(for: .seconds(10))
                // The next removal would wait for that slow placer to retire the store.
                let tables = try #require(cluster.node(on: testbed[0])?.cluster)
                let layout = try #require(tables.layout)
                let retire = FollowLayout(
                    layout: layout.version, holderRule: HolderRule(layout, nodes: tables.nodes))
                for group in tables.dataGroups {
                    #expect(await cluster.submit(retire, to: group) != nil)
                }
            }

            cluster.lose(testbed[0])
            let message = await refusal(1)
            try #require(message.hasPrefix("node 1 holds the last copy of "), "\(message)")
            let loss = try #require(message.split(separator: " ").last.flatMap { Int($0) })
            await expectEqual(refusal(1, accepting: loss + 1), message)
            await expectEqual(refusal(1, accepting: loss), "removed")
        }
    }
}
