import FileClient
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import Testing

/// Tests what a cluster does about lossy links, and what `holdfast status` says about broken ones.
struct NetworkHealthTests {
    @Test(arguments: [UInt64(1), 2, 3, 4])
    func `a leader that loses a fifth of its packets hands over until the loss ends`(
        seed: UInt64
    ) throws {
        try Testbed(seed: seed).run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            let lossy = try await testbed.leader()
            let edges = testbed.others(than: lossy)
            testbed.simulator.network.setLoss(0.2, at: lossy)
            let before = try await testbed.latencies(through: edges, for: .seconds(5))
            var waited = 5
            while try await testbed.leader() === lossy, waited < 30 {
                try await testbed.simulator.loop.sleep(for: .seconds(1))
                waited += 1
            }
            _ = try await testbed.latencies(through: edges, for: .seconds(3))
            let elections = testbed.electionsWon(by: [lossy])
            let after = try await testbed.latencies(through: edges, for: .seconds(25))
            print("FIG", seed, waited, Self.fig(before), Self.fig(after))
            #expect(testbed.electionsWon(by: [lossy]) == elections)
            #expect(try await testbed.status().health.problems.contains("4 links lossy"))

            testbed.simulator.network.setLoss(0, at: lossy)
            try await testbed.simulator.loop.sleep(for: .seconds(40))
            #expect(try await testbed.leader() === lossy)
        }
    }

    static func fig(_ all: [Duration]) -> String {
        (0..<4).map { kind in
            let l = all.enumerated().filter { $0.offset % 4 == kind }.map(\.element).sorted()
            return
                "[n=\(l.count) >1s=\(l.count { $0 > .seconds(1) }) >.15=\(l.count { $0 > .milliseconds(150) }) p50=\(l[l.count / 2].wholeNanoseconds / 1_000_000)]"
        }.joined()
    }

    enum Trouble: CaseIterable {
        case lossyFollower, slowNetwork, slowDisks
    }

    @Test(arguments: Trouble.allCases)
    func `a leader stays if no other node would do better`(trouble: Trouble) throws {
        try Testbed().run { testbed in
            try await testbed.simulator.loop.sleep(for: .seconds(15))
            let leader = try await testbed.leader()
            let others = testbed.others(than: leader)
            let term = testbed.electionsWon(by: [leader])
            switch trouble {
            case .lossyFollower: testbed.simulator.network.setLoss(0.2, at: others[0])
            case .slowNetwork:
                testbed.simulator.network.conditions = LinkConditions(
                    delay: .milliseconds(80)...(.milliseconds(160)), lossProbability: 0.005)
            case .slowDisks:
                for machine in testbed.cluster.machines { machine.disk.conditions.slowdown = 100 }
            }
            let figures = try await testbed.latencies(through: [others[1]], for: .seconds(25))
            print("FIG", trouble, Self.fig(figures))
            #expect(try await testbed.leader() === leader)
            if trouble != .lossyFollower { #expect(testbed.electionsWon(by: [leader]) == term) }
        }
    }

    @Test func `status shows a broken link and a node that is cut off, until they heal`() throws {
        try Testbed().run { testbed in
            let network = testbed.simulator.network
            func status(after seconds: Int) async throws -> StatusTable {
                try await testbed.simulator.loop.sleep(for: .seconds(seconds))
                return try await testbed.status()
            }
            #expect(try await status(after: 3).health.problems == [])

            network.partition([testbed[1]], from: [testbed[2]])
            let cut = try await status(after: 4)
            #expect(cut.health.problems == ["1 link broken"])
            #expect(cut.lines.contains("WARNING: node 2 cannot reach node 3"))

            network.heal()
            network.partition([testbed[4]], from: testbed.others(than: testbed[4]))
            let isolated = try await status(after: 6)
            #expect(isolated.health.problems == ["1 node unreachable", "4 links broken"])
            #expect(!isolated.lines.contains { $0.contains("survives") })

            network.heal()
            #expect(try await status(after: 6).health.problems == [])
        }
    }
}

extension Testbed {
    /// Queries all admin ports, as `holdfast status` does.
    fileprivate func status() async throws -> StatusTable {
        let addresses = try self.cluster.machines.indices.map {
            try self.node($0).identity.configuration.admin
        }
        let environment = self.cluster.clientMachine.environment
        let results = await self.cluster.run(on: self.cluster.clientMachine) {
            await StatusClient(environment, loop: environment.loops[0]).query(addresses)
        }
        return StatusTable(try #require(results))
    }

    fileprivate func electionsWon(by machines: [SimulatedNode]) -> UInt64 {
        machines.reduce(0) {
            $0 + (self.cluster.node(on: $1)?.meta?.counters.electionsWon.value ?? 0)
        }
    }

    /// Runs one client per edge for a while, and returns the latencies of their requests. Each
    /// writes a small and a chunked object in turn, and reads them through the next edge.
    fileprivate func latencies(
        through edges: [SimulatedNode], for span: Duration
    ) async throws -> [Duration] {
        let end = self.simulator.now + span
        return try await withThrowingTaskGroup(of: [Duration].self) { group in
            for (index, edge) in edges.enumerated() {
                group.addTask {
                    let (name, reader) = (try key("k\(index)"), edges[(index + 1) % edges.count])
                    var latencies: [Duration] = []
                    while self.simulator.now < end {
                        for sizeBytes in [100, 5_000] {
                            let body = bytes(sizeBytes, self.simulator.now.nanoseconds)
                            let begun = self.simulator.now
                            try await self.retry { await $0.put(name, body, through: edge) }
                            let written = self.simulator.now
                            try await self.retry { await $0.get(name, through: reader) }
                            latencies += [written - begun, self.simulator.now - written]
                        }
                        try await self.simulator.loop.sleep(for: .milliseconds(500))
                    }
                    return latencies
                }
            }
            var all: [Duration] = []
            for try await latencies in group { all += latencies }
            return all
        }
    }
}
