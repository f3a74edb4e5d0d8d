import Catalog
import ClusterClient
import FileClient
import Health
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Tests what a cluster does about lossy links, and what `holdfast status` says about broken ones.
@Suite(.ci) struct NetworkHealthTests {
    private static let seeds: ClosedRange<UInt64> = Tier.pick(1...1, long: 1...4)

    @Test(arguments: Self.seeds)
    func `a leader that loses a fifth of its packets hands over, and requests are fast again`(
        seed: UInt64
    ) throws {
        try Testbed(seed: seed).run { testbed in
            let lossy = try await testbed.leader()
            let edges = testbed.others(than: lossy)
            _ = try await testbed.latencies(through: edges, for: .seconds(1))
            testbed.simulator.network.setLoss(0.2, at: lossy)
            let begun = testbed.simulator.now
            async let early = testbed.latencies(through: edges, for: .seconds(4))
            try await testbed.awaitHandover(by: lossy)
            let handover = testbed.simulator.now - begun
            let before = try await early
            let elections = try testbed.electionsWon(by: lossy)
            // This is longer than the delay after which leadership returns to a preferred leader.
            let after = try await testbed.latencies(through: edges, for: .seconds(13))
            let slow = [before, after].map { $0.count { $0 > .seconds(1) } }
            print(
                "lossy leader, seed \(seed): handover after \(handover); requests over 1 s: "
                    + "\(slow[0]) of \(before.count) before, \(slow[1]) of \(after.count) after")

            #expect(handover < .seconds(20))
            #expect(slow[0] > before.count / 5)
            #expect(slow[1] <= after.count / 100)
            // The node's store doesn't make reads and writes wait for retransmissions either.
            #expect(after.count { $0 > .milliseconds(200) } <= after.count / 20)
            try expectEqual(testbed.electionsWon(by: lossy), elections)
            #expect(try await testbed.status().isDegraded)
        }
    }

    @Test(.long) func `leadership returns once the loss has ended`() throws {
        try Testbed().run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            let lossy = try await testbed.leader()
            testbed.simulator.network.setLoss(0.2, at: lossy)
            try await testbed.awaitHandover(by: lossy)
            testbed.simulator.network.setLoss(0, at: lossy)
            try await testbed.simulator.loop.sleep(for: .seconds(40))
            #expect(try await testbed.leader() === lossy)
        }
    }

    @Test(.full) func `a leader whose disk is slow hands over, and doesn't take over again`() throws
    {
        try Testbed().run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            let slow = try await testbed.leader()
            let edges = [testbed.others(than: slow)[0]]
            let elections = try testbed.electionsWon(by: slow)
            slow.disk.conditions.syncTime = .seconds(3)...(.seconds(3))
            _ = try await testbed.latencies(through: edges, for: .seconds(25))
            #expect(try await testbed.leader() !== slow)
            try expectEqual(testbed.electionsWon(by: slow), elections)
        }
    }

    @Test func `an idle node whose disk hangs is named, and delays no upload for long`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        try Testbed(settings).run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            testbed[2].disk.conditions.syncTime = .seconds(90)...(.seconds(90))
            try await testbed.simulator.loop.sleep(for: .seconds(22))
            let status = try await testbed.status()
            #expect(status.problems.contains { $0.check == .metadataDiskSlow })
            #expect(status.groups.allSatisfy { $0.leader == 1 || $0.leader == 2 })
            expectEqual(
                status.reasonsNotToStop(1).first?.hasSuffix("1 of 3 voters, and needs 2"), true)
            for limit in [4, 1, 1] {
                let (name, begun) = (try key("file"), testbed.simulator.now)
                try await testbed.retry {
                    await $0.put(name, bytes(20_000, 1), through: testbed[0])
                }
                #expect(testbed.simulator.now - begun < .seconds(limit))
            }
        }
    }

    @Test(.full) func `leaders stay while all disks are slow, until one hangs`() throws {
        try Testbed().run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            let machines = testbed.cluster.machines
            for machine in machines {
                machine.disk.conditions.syncTime = .milliseconds(900)...(.milliseconds(1_500))
            }
            func write(through edge: SimulatedNode, seconds: Int) async throws {
                let end = testbed.simulator.now + .seconds(seconds)
                while testbed.simulator.now < end {
                    _ = await testbed.client.put(try key("file"), [1], through: edge)
                    try await testbed.simulator.loop.sleep(for: .milliseconds(100))
                }
            }
            try await write(through: testbed[0], seconds: 15)
            let elections = try machines.map { try testbed.electionsWon(by: $0) }
            try await write(through: testbed[0], seconds: 30)
            try expectEqual(machines.map { try testbed.electionsWon(by: $0) }, elections)

            let hung = try await testbed.leader()
            hung.disk.conditions.syncTime = .seconds(90)...(.seconds(90))
            try await write(through: testbed.others(than: hung)[0], seconds: 60)
            #expect(try await testbed.leader() !== hung)
        }
    }

    enum Trouble: CaseIterable {
        case lossyFollower, slowNetwork, slowDisks
    }

    @Test(.long, arguments: Trouble.allCases)
    func `a leader stays if no other node would do better`(trouble: Trouble) throws {
        try Testbed().run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            let leader = try await testbed.leader()
            let others = testbed.others(than: leader)
            let elections = try testbed.electionsWon(by: leader)
            switch trouble {
            case .lossyFollower: testbed.simulator.network.setLoss(0.2, at: others[0])
            case .slowNetwork:
                testbed.simulator.network.conditions = NetworkConditions(
                    delay: .milliseconds(80)...(.milliseconds(160)), lossProbability: 0.005)
            case .slowDisks:
                for machine in testbed.cluster.machines { machine.disk.conditions.slowdown = 100 }
            }
            _ = try await testbed.latencies(through: [others[1]], for: .seconds(25))
            #expect(try await testbed.leader() === leader)
            // A lossy follower hands over the groups that it leads, perhaps to this leader.
            if trouble != .lossyFollower {
                try expectEqual(testbed.electionsWon(by: leader), elections)
            }
        }
    }

    @Test func `status shows a broken link and a node that is cut off, until they heal`() throws {
        try Testbed().run { testbed in
            let network = testbed.simulator.network
            func problems(after seconds: Int) async throws -> [String] {
                try await testbed.simulator.loop.sleep(for: .seconds(seconds))
                return try await testbed.status().problems.flatMap(\.details)
            }
            let initial = try await problems(after: 6)
            expectEqual(initial, [])

            network.partition([testbed[1]], from: [testbed[2]])
            try await expectEqual(problems(after: 4), ["the link between nodes 2 and 3 is down"])

            network.heal()
            network.partition([testbed[4]], from: testbed.others(than: testbed[4]))
            try await expectEqual(problems(after: 6), ["node 5 is down"])

            network.heal()
            try await expectEqual(problems(after: 10), [])
        }
    }
}

extension Testbed {
    /// Queries all admin ports, as `holdfast status` does.
    func status() async throws -> ClusterStatus {
        let addresses = try self.cluster.machines.indices.filter { self[$0].isRunning }.map {
            try self.node($0).identity.configuration.admin
        }
        let environment = self.cluster.clientMachine.environment
        let results = await self.cluster.run(on: self.cluster.clientMachine) {
            try? await StatusClient(environment, loop: environment.loops[0]).status(at: addresses)
        }
        return try #require(results.flatMap { $0 })
    }

    fileprivate func electionsWon(by machine: SimulatedNode) throws -> UInt64 {
        try #require(self.cluster.node(on: machine)?.meta).counters.electionsWon.value
    }

    /// Waits until another machine leads the bucket's group.
    fileprivate func awaitHandover(by machine: SimulatedNode) async throws {
        let group = try #require(try self.node(0).cluster.group(owning: self.client.bucket.slot))
        for _ in 0..<300 {
            if let leader = await self.cluster.leader(of: group), leader !== machine { return }
            try await self.simulator.loop.sleep(for: .milliseconds(200))
        }
        throw Timeout(reason: "\(machine.name) still leads")
    }

    /// Starts four clients a second, at the edges in turn, and returns the latencies of their
    /// requests. Each writes an object that needs a chunk, and reads it through the next edge.
    fileprivate func latencies(
        through edges: [SimulatedNode], for span: Duration
    ) async throws -> [Duration] {
        try await withThrowingTaskGroup(of: [Duration].self) { group in
            let pause = Duration.milliseconds(250)
            for index in 0..<Int(span / pause) {
                let (writer, reader) = (
                    edges[index % edges.count], edges[(index + 1) % edges.count]
                )
                group.addTask {
                    let begun = self.simulator.now
                    let name = try key("k\(begun.nanoseconds)")
                    let body = bytes(5_000, begun.nanoseconds)
                    try await self.retry { await $0.put(name, body, through: writer) }
                    let written = self.simulator.now
                    try await self.retry { await $0.get(name, through: reader) }
                    return [written - begun, self.simulator.now - written]
                }
                try await self.simulator.loop.sleep(for: pause)
            }
            var all: [Duration] = []
            for try await latencies in group { all += latencies }
            return all
        }
    }
}
