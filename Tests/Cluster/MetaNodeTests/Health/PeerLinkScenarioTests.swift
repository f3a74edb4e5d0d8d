import Catalog
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// How running nodes grade their links.
struct PeerLinkScenarioTests {
    /// Each read makes the leader and its followers exchange a heartbeat between two rounds.
    @Test func `a leader that serves reads notices that its links stall`() throws {
        let world = try MetaWorld(nodes: 3)
        try world.run {
            let (loop, network) = (world.simulator.loop, world.simulator.network)
            var found: SimulatedNode?
            try await world.waitAsync("a leader") {
                for machine in world.machines {
                    let statuses = try await world.ask(machine) { await $0.meta.groupStatuses() }
                    let status = statuses?.first { $0.group == .system }?.status
                    if status?.role == .leader { found = machine }
                }
                return found != nil
            }
            let leader = try #require(found)
            let process = try #require(world.process(leader))
            let others = world.machines.filter { $0 !== leader }
            // The rounds are 200 ms apart, so there is a read between any two of them.
            let own = process.environment.loops[0]
            let reads = own.spawn {
                while true {
                    do { try await own.sleep(for: .milliseconds(130)) } catch { return }
                    own.spawn {
                        _ = await process.meta.query(NodesQuery(), of: .system, .linearizable)
                    }
                }
            }
            for _ in 0..<8 {
                for other in others {
                    network.clog(from: leader, to: other, for: .milliseconds(400))
                }
                try await loop.sleep(for: .seconds(1))
            }
            reads.cancel()
            let lossy = try await world.ask(leader) { await $0.meta.lossyPeers }
            expectEqual(lossy, others.map { world.nodes[$0.index] })
        }
    }
}
