import Catalog
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

/// Leadership transfers among three nodes, of which the third is preferred.
struct HandoverScenarioTests {
    private static let group = GroupID(1)

    private static func status(
        of machine: SimulatedNode, in world: MetaWorld
    ) async throws -> RaftStatus? {
        try await world.ask(machine) { process in
            await process.meta.groupStatuses().first { $0.group == Self.group }?.status
        } ?? nil
    }

    private static func waitForLeader(
        in world: MetaWorld, _ isWanted: (SimulatedNode) -> Bool
    ) async throws -> SimulatedNode {
        var leader: SimulatedNode?
        try await world.waitAsync("a leader") {
            for machine in world.machines where isWanted(machine) {
                let status = try await Self.status(of: machine, in: world)
                if status?.role == .leader { leader = machine }
            }
            return leader != nil
        }
        return try #require(leader)
    }

    private static func create(
        _ count: Int, in world: MetaWorld, through machine: SimulatedNode
    ) async throws {
        let names = (0...).lazy.compactMap { BucketName("bucket-\($0)") }
            .filter { $0.slot.rawValue < 8192 }
        let owner = try #require(OwnerID("root"))
        for name in names.prefix(count) {
            let create = CreateBucket(
                name: name, owner: owner, wrappedKey: [UInt8](repeating: 5, count: 1000))
            let result = try await world.ask(machine) { process -> CommandResult? in
                do throws(ClusterError) {
                    return try await process.client.submit(
                        AnyCommand(create), deadline: process.environment.now + .seconds(15))
                } catch { return nil }
            }
            expectEqual(result, CommandResult(CreateBucket.Outcome.bucketCreated))
        }
    }

    @Test(.ci) func `a voter does not become leader while it is fetching its state`() throws {
        let world = try MetaWorld(
            seed: 51, nodes: 3, preferredLeaders: [Self.group: NodeID(3)]
        ) { log in
            log.snapshots.pieceBytes = 2 << 10
            log.snapshots.bytesPerSecond = 6 << 10
        }
        try world.run {
            let preferred = world.machines[2]
            _ = try await Self.waitForLeader(in: world) { $0 === preferred }
            try await Self.create(40, in: world, through: world.machines[0])
            _ = try await world.ask(preferred) {
                await $0.meta.refetchState(of: Self.group, because: "this is a test")
            }
            let leader = try await Self.waitForLeader(in: world) { $0 !== preferred }
            let meta = try #require(world.process(preferred)?.meta)
            // A preferred voter must keep up for ten seconds first.
            let end = world.simulator.now + .seconds(13)
            var handovers = 0
            while world.simulator.now < end {
                let status = try #require(try await Self.status(of: leader, in: world))
                expectEqual(status.role, .leader)
                handovers += status.transferTarget == nil ? 0 : 1
                try await world.simulator.loop.sleep(for: .milliseconds(100))
            }
            expectEqual(handovers, 0)
            let known = try #require(try await Self.status(of: leader, in: world))
            expectEqual(known.peers.map(\.isRecentlyActive), [true, true])
            expectEqual(known.peers.map(\.mayTakeOver), known.peers.map { $0.node != NodeID(3) })
            expectEqual(meta.counters.snapshots.installed.value, 0, "it was still being fetched")

            try await world.wait("it has a state", for: .seconds(120)) {
                meta.counters.snapshots.installed.value == 1
            }
            _ = try await Self.waitForLeader(in: world) { $0 === preferred }
        }
    }
}
