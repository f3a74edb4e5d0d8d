import Catalog
import ClusterClient
import Consensus
import IORuntime
import MetaNode
import Primitives
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing
import Wire

/// Leaders that have evaluated entries which are not committed. `allocate` counts, so
/// each result depends on the entry before it.
struct EvaluationScenarioTests {
    private final class Results: Sendable {
        let all = Mutex<[UInt64?]>([])
    }

    private static let maxEntries = UInt64(MetaLogSettings().overlayEntries)

    private static func status(
        of machine: SimulatedNode, in world: MetaWorld
    ) async throws -> RaftStatus? {
        try await world.ask(machine) { await $0.meta.groupStatuses().first?.status } ?? nil
    }

    private static func leader(
        among machines: [SimulatedNode], in world: MetaWorld
    ) async throws -> SimulatedNode {
        var leader: SimulatedNode?
        try await world.waitAsync("a leader") {
            for machine in machines
            where try await Self.status(of: machine, in: world)?.role == .leader {
                leader = machine
            }
            return leader != nil
        }
        return try #require(leader)
    }

    /// Reads the group table's version from a refusal, and increments it by starting a restore.
    private static func allocate(_ process: MetaWorld.Process) async -> UInt64? {
        let groups = [GroupID.system, GroupID(1)].map {
            GroupDescriptor(id: $0, voters: [NodeID(1)])
        }
        let read = SetGroupTable(
            expected: 0, table: GroupTable(version: 1, dividingSlotsAmong: groups))
        let add = RecordRestore(source: "\(process.environment.randomNumber())", isFinished: false)
        let request = ProposeRequest(
            group: .system, encoded: [CatalogCommand(read).encoded, CatalogCommand(add).encoded])
        let outcome = await process.meta.propose(request)?.outcome(of: SetGroupTable.self)
        guard case .groupTableChanged(let number) = outcome else { return nil }
        return number
    }

    /// Allocates through a leader, retrying until it accepts commands.
    private static func allocate(at leader: SimulatedNode, in world: MetaWorld) async throws
        -> UInt64
    {
        var number: UInt64?
        try await world.waitAsync("a number") {
            number = try await world.ask(leader) { await Self.allocate($0) } ?? nil
            return number != nil
        }
        return try #require(number)
    }

    /// Sends more commands than a leader that can't commit evaluates.
    private static func fillOverlay(
        of leader: SimulatedNode, entries: UInt64 = Self.maxEntries, in world: MetaWorld
    ) async throws -> (results: Results, count: Int) {
        let (process, results) = (try #require(world.process(leader)), Results())
        let count = 600
        for _ in 0..<count {
            process.environment.simulatedLoops[0].spawn {
                let number = await Self.allocate(process)
                results.all.withLock { $0.append(number) }
            }
            try await world.simulator.loop.sleep(for: .milliseconds(1))
        }
        let status = try #require(try await Self.status(of: leader, in: world))
        expectEqual(status.last.index.rawValue - status.applied.rawValue, entries)
        #expect(results.all.withLock { $0.isEmpty }, "no outcome is known before the commit")
        return (results, count)
    }

    @Test func `commands that arrive while an entry is uncommitted share the next entries`() throws
    {
        let world = try MetaWorld(seed: 23)
        try world.run {
            let leader = try await Self.leader(among: world.machines, in: world)
            let (process, results) = (try #require(world.process(leader)), Results())
            _ = try await Self.allocate(at: leader, in: world)
            let before = try #require(try await Self.status(of: leader, in: world)).last.index
            for other in world.machines where other !== leader {
                world.simulator.network.clog(from: other, to: leader, for: .milliseconds(300))
            }
            for _ in 0..<20 {
                process.environment.simulatedLoops[0].spawn {
                    let number = await Self.allocate(process)
                    results.all.withLock { $0.append(number) }
                }
                try await world.simulator.loop.sleep(for: .milliseconds(10))
            }
            try await world.waitAsync("all results") { results.all.withLock { $0.count == 20 } }
            expectEqual(results.all.withLock { Set($0.compactMap { $0 }).count }, 20)
            // The first command alone, a batch of sixteen, and the rest after the commit.
            let after = try #require(try await Self.status(of: leader, in: world)).last.index
            expectEqual(after.rawValue - before.rawValue, 3)
        }
    }

    /// A large command doesn't wait for the commit, unless the overlay has reached its byte limit.
    @Test(.ci, arguments: zip([16 << 20, 1], [3, 1] as [UInt64]))
    func `large commands get their own entries while the overlay has space`(
        overlayBytes: Int, entryCount: UInt64
    ) throws {
        let world = try MetaWorld(seed: 23) { $0.overlayBytes = overlayBytes }
        try world.run {
            let leader = try await Self.leader(among: world.machines, in: world)
            let process = try #require(world.process(leader))
            _ = try await Self.allocate(at: leader, in: world)
            let before = try #require(try await Self.status(of: leader, in: world)).last.index
            for other in world.machines where other !== leader {
                world.simulator.network.clog(from: other, to: leader, for: .milliseconds(300))
            }
            let request = ProposeRequest(
                group: .system, encoded: [[UInt8](repeating: 0, count: 256 << 10)])
            for _ in 0..<3 {
                process.environment.simulatedLoops[0].spawn {
                    _ = await process.meta.propose(request)
                }
                try await world.simulator.loop.sleep(for: .milliseconds(50))
            }
            let after = try #require(try await Self.status(of: leader, in: world)).last.index
            expectEqual(after.rawValue - before.rawValue, entryCount)
        }
    }

    @Test func `a leader dies with a full overlay, and its successor continues from those rows`()
        throws
    {
        // The entries must fit into the send window, which no answer reopens.
        let world = try MetaWorld(seed: 21) { ($0.minBatch, $0.overlayEntries) = (1, 64) }
        try world.run {
            let leader = try await Self.leader(among: world.machines, in: world)
            let others = world.machines.filter { $0 !== leader }
            let first = try await Self.allocate(at: leader, in: world)
            // The followers store the entries, but the leader doesn't learn of it.
            for other in others {
                world.simulator.network.clog(from: other, to: leader, for: .seconds(2))
            }
            _ = try await Self.fillOverlay(of: leader, entries: 64, in: world)
            leader.crash()
            let successor = try await Self.leader(among: others, in: world)
            #expect(try await Self.allocate(at: successor, in: world) > first + 64)
            world.restart(leader)
        }
    }

    @Test(.ci)
    func `the overwritten rows of a deposed leader are never seen, even if it leads again`()
        throws
    {
        let world = try MetaWorld(seed: 22, preferredLeaders: [.system: NodeID(1)]) {
            $0.minBatch = 1
        }
        try world.run {
            let (leader, others) = (world.machines[0], Array(world.machines[1...]))
            _ = try await Self.leader(among: [leader], in: world)
            let first = try await Self.allocate(at: leader, in: world)
            world.simulator.network.isolate(leader)
            let (results, count) = try await Self.fillOverlay(of: leader, in: world)
            let successor = try await Self.leader(among: others, in: world)
            try await expectEqual(Self.allocate(at: successor, in: world), first + 1)
            world.simulator.network.heal()
            try await world.waitAsync("the old leader follows") {
                let status = try await Self.status(of: leader, in: world)
                return status?.role == .follower && status?.applied == status?.last.index
            }
            _ = try await Self.leader(among: [leader], in: world)
            // Callers are answered when their index is used again.
            for number in first + 2...first + 2 + Self.maxEntries {
                try #require(try await Self.allocate(at: leader, in: world) == number)
            }
            expectEqual(results.all.withLock { $0 }, Array(repeating: nil, count: count))
        }
    }
}
