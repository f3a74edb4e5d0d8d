import Catalog
import ClusterClient
import Consensus
import MetaNode
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

/// The expiry of snapshots. The third of three nodes was down and needs a snapshot of each group.
struct SnapshotExpiryTests {
    private static let group = GroupID(1)

    private static func makeWorld(bytesPerSecond: Int) throws -> MetaWorld {
        try MetaWorld(preferredLeaders: [.system: NodeID(1), Self.group: NodeID(1)]) { log in
            log.flushBytes = 1 << 10
            log.entriesKeptForSlow = 8
            log.snapshots.pieceBytes = 1 << 10
            log.snapshots.bytesPerSecond = bytesPerSecond
            log.snapshots.lifetime = .seconds(1)
        }
    }

    @Test(.ci) func `a snapshot is created once even if its receiver is long busy with another`()
        throws
    {
        let world = try Self.makeWorld(bytesPerSecond: 2 << 10)
        try world.run {
            let (first, third) = (world.machines[0], world.machines[2])
            try await Self.outrun(third, world)
            world.restart(third)
            try await Self.awaitLevel(third, world)
            let counters = try #require(world.process(first)?.meta.counters.snapshots)
            expectEqual(counters.made.value, 2, "one of each group")
        }
    }

    @Test func `a snapshot that is corrupt on the sender's disk is replaced`() throws {
        let world = try Self.makeWorld(bytesPerSecond: 64 << 10)
        try world.run {
            let (first, third) = (world.machines[0], world.machines[2])
            try await Self.outrun(third, world)
            world.restart(third)
            let name = "/outgoing/\(Self.group)-"
            try await world.wait("there is a copy") {
                first.disk.filePaths.contains { $0.contains(name) }
                    && world.process(first)?.meta.counters.snapshots.made.value == 2
            }
            for path in first.disk.filePaths where path.contains(name) {
                first.disk.flipRandomBit(in: path)
            }
            try await Self.awaitLevel(third, world)
            let counters = try #require(world.process(first)?.meta.counters.snapshots)
            expectEqual(counters.made.value, 3)
        }
    }

    /// Waits until a machine has applied what the first one has.
    private static func awaitLevel(_ machine: SimulatedNode, _ world: MetaWorld) async throws {
        try await world.waitAsync("\(machine.name) catches up", for: .seconds(400)) {
            let there = try await Self.statuses(of: machine, world).map(\.applied)
            let wanted = try await Self.statuses(of: world.machines[0], world).map(\.applied)
            return !there.isEmpty && there == wanted
        }
    }

    /// Writes enough to both groups to truncate their logs while a machine is down.
    private static func outrun(_ machine: SimulatedNode, _ world: MetaWorld) async throws {
        let first = world.machines[0]
        let record = try #require(world.bootstrap.nodes.last)
        try await world.waitAsync("the first node leads") {
            try await Self.statuses(of: first, world).allSatisfy { $0.role == .leader }
        }
        machine.crash()
        for name in Self.buckets {
            try await Self.create(name, at: first, world)
            let registered = try await world.administer(
                AnyCommand(RegisterNode(record)), from: first)
            expectEqual(registered, CommandResult(RegisterNode.Outcome.nodeRegistered))
        }
    }

    private static func create(
        _ name: BucketName, at machine: SimulatedNode, _ world: MetaWorld
    ) async throws {
        let create = CreateBucket(
            name: name, owner: try #require(OwnerID("root")),
            wrappedKey: [UInt8](repeating: 5, count: 500))
        let answer = try await world.ask(machine) { process -> CommandResult? in
            do throws(ClusterError) {
                return try await process.client.submit(
                    AnyCommand(create), deadline: process.environment.now + .seconds(5))
            } catch { return nil }
        }
        expectEqual(answer, .some(CommandResult(CreateBucket.Outcome.bucketCreated)))
    }

    /// The names of buckets whose slots the group owns.
    private static let buckets = Array(
        (1...1_280).compactMap { BucketName("bucket-\($0)") }
            .filter { $0.slot.rawValue < 8192 }.prefix(20))

    /// One value per group, in order.
    private static func statuses(
        of machine: SimulatedNode, _ world: MetaWorld
    ) async throws -> [RaftStatus] {
        try await world.ask(machine) { await $0.meta.groupStatuses().map(\.status) } ?? []
    }
}
