import Catalog
import ClusterClient
import Consensus
import MetaNode
import PeerTransport
import Placement
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing
import Wire

/// Garbage collection of chunks. The test acts as the edges and the stores.
struct SweepScenarioTests {
    private static let group = GroupID(1)
    private static let chunk = ChunkName(high: 900, low: 1)

    private static var settings: SweepSettings {
        var settings = SweepSettings()
        settings.grace = .seconds(4)
        settings.period = .milliseconds(500)
        return settings
    }

    private static func bucket() throws -> BucketName {
        for number in 1... {
            let name = try #require(BucketName("bucket-\(number)"))
            if name.slot.rawValue < 8192 { return name }
        }
        throw MetaWorld.Tired(what: "a bucket")
    }

    private static func submit(
        _ operation: AnyCommand, in world: MetaWorld, through machine: SimulatedNode
    ) async throws -> CommandResult? {
        try await world.ask(machine) { process -> CommandResult? in
            do throws(ClusterError) {
                return try await process.client.submit(
                    operation, deadline: process.environment.now + .seconds(15))
            } catch {
                Issue.record(error)
                return nil
            }
        } ?? nil
    }

    private static func propose(
        _ operation: AnyCommand, in world: MetaWorld, through machine: SimulatedNode,
        within span: Duration = .seconds(15)
    ) async throws -> Result<CommandResult, ClusterError>? {
        try await world.ask(machine) { process in
            do throws(ClusterError) {
                return .success(
                    try await process.client.propose(
                        operation, in: Self.group, deadline: process.environment.now + span))
            } catch { return .failure(error) }
        }
    }

    private static func query(
        _ query: AnyQuery, in world: MetaWorld, through machine: SimulatedNode
    ) async throws -> CatalogAnswer? {
        try await world.ask(machine) { process -> CatalogAnswer? in
            do throws(ClusterError) {
                return try await process.client.query(
                    query, in: Self.group, freshness: .linearizable,
                    deadline: process.environment.now + .seconds(15))
            } catch {
                Issue.record(error)
                return nil
            }
        } ?? nil
    }

    /// Returns the chunk's lifecycle, or `nil` if it has no row.
    private static func lifecycle(
        of key: ChunkKey, in world: MetaWorld, through machine: SimulatedNode
    ) async throws -> ChunkLifecycle? {
        let answer = try await Self.query(
            AnyQuery(ChunkStatesQuery([key])), in: world, through: machine)
        guard let states = answer?.found(by: ChunkStatesQuery.self),
            case .present(let row) = states.first
        else {
            return nil
        }
        return row.lifecycle
    }

    private static func wait(
        until holds: (ChunkLifecycle?) -> Bool, of key: ChunkKey, in world: MetaWorld,
        through machine: SimulatedNode
    ) async throws {
        for _ in 0..<200 {
            if holds(try await Self.lifecycle(of: key, in: world, through: machine)) { return }
            try await world.simulator.loop.sleep(for: .milliseconds(100))
        }
        throw MetaWorld.Tired(what: "the chunk's next stage")
    }

    /// Stores an object of one chunk and overwrites it. Returns the unreferenced chunk's key.
    private static func makeGarbage(
        in world: MetaWorld, through machine: SimulatedNode
    ) async throws -> ChunkKey {
        try await Self.makeChunk(in: world, through: machine, isOverwritten: true)
    }

    private static func makeChunk(
        in world: MetaWorld, through machine: SimulatedNode, isOverwritten: Bool = false
    ) async throws -> ChunkKey {
        let bucket = try Self.bucket()
        _ = try await Self.submit(
            AnyCommand(
                CreateBucket(
                    name: bucket, owner: try #require(OwnerID("root")), wrappedKey: [1])),
            in: world, through: machine)
        let answer = try await Self.query(
            AnyQuery(BucketQuery(bucket)), in: world, through: machine)
        guard let made = answer?.found(by: BucketQuery.self) else {
            throw MetaWorld.Tired(what: "the bucket")
        }
        let reference = ChunkReference(name: Self.chunk, plainLength: 100, sealedLength: 116)
        for manifest in [Manifest.chunks([reference]), .chunks([])].prefix(isOverwritten ? 2 : 1) {
            let put = PutObject(
                bucket: bucket, key: try #require(ObjectKey("a")),
                size: manifest == .chunks([]) ? 0 : 100,
                etag: try #require(ObjectETag("t")),
                content: ObjectContent(
                    manifest, placedBy: LayoutVersion(1), sealedFor: made.version,
                    oldestSealed: machine.environment.wallClock))
            let result = try await Self.submit(AnyCommand(put), in: world, through: machine)
            guard case .stored = result?.read(as: PutObject.Outcome.self) else {
                throw MetaWorld.Tired(what: "the object")
            }
        }
        return ChunkKey(slot: bucket.slot, name: Self.chunk)
    }

    private static func leader(in world: MetaWorld) async throws -> SimulatedNode {
        for _ in 0..<200 {
            for machine in world.machines {
                let statuses = try await world.ask(machine) { await $0.meta.groupStatuses() }
                if (statuses ?? []).contains(where: {
                    $0.group == Self.group && $0.status.role == .leader
                }) {
                    return machine
                }
            }
            try await world.simulator.loop.sleep(for: .milliseconds(50))
        }
        throw MetaWorld.Tired(what: "a leader")
    }

    // MARK: Scenarios

    @Test(.full, arguments: Tier.sample(1...3 as ClosedRange<UInt64>))
    func `the leader marks, waits and authorizes, and the homes confirm`(seed: UInt64) throws {
        let world = try MetaWorld(seed: seed, sweep: Self.settings)
        try world.run {
            let machine = world.machines[0]
            let key = try await Self.makeGarbage(in: world, through: machine)
            let garbage = world.simulator.now
            try await Self.wait(
                until: { if case .markedForDeletion = $0 { true } else { false } }, of: key,
                in: world,
                through: machine)
            #expect(world.simulator.now - garbage >= .seconds(2))
            try await Self.wait(
                until: { if case .authorized = $0 { true } else { false } }, of: key, in: world,
                through: machine)
            #expect(world.simulator.now - garbage >= .milliseconds(3_900))
            for machine in world.machines {
                let node = world.nodes[machine.index]
                let list = DeletionsQuery(node: node, after: nil, limit: 10, isDiskFull: false)
                let told = try await Self.query(
                    AnyQuery(list), in: world, through: machine)
                expectEqual(
                    told,
                    .found(
                        AnyAnswer(DeletionPage(chunks: Page([key])), to: DeletionsQuery.self)))
                let confirm = ConfirmDeletions(node: node, chunks: [key])
                try await expectEqual(
                    Self.propose(AnyCommand(confirm), in: world, through: machine),
                    .success(CommandResult(ChunkOutcome.chunks([.done]))))
            }
            try await Self.wait(
                until: { if case .deleted = $0 { true } else { false } }, of: key, in: world,
                through: machine)
        }
    }

    @Test(arguments: Tier.sample(1...3 as ClosedRange<UInt64>))
    func `a new leader continues the sweep`(seed: UInt64) throws {
        let world = try MetaWorld(seed: seed, sweep: Self.settings)
        try world.run {
            let key = try await Self.makeGarbage(in: world, through: world.machines[0])
            let leader = try await Self.leader(in: world)
            let other = try #require(world.machines.first { $0 !== leader })
            try await Self.wait(
                until: { if case .markedForDeletion = $0 { true } else { false } }, of: key,
                in: world,
                through: other)
            leader.crash()
            try await Self.wait(
                until: { if case .authorized = $0 { true } else { false } }, of: key, in: world,
                through: other)
            world.restart(leader)
            try await world.allJoin()
        }
    }

    @Test func `a full store shortens the grace period`() throws {
        var settings = Self.settings
        settings.grace = .seconds(3_600)
        settings.graceWhenFull = .seconds(2)
        let world = try MetaWorld(sweep: settings)
        try world.run {
            let machine = world.machines[0]
            let key = try await Self.makeGarbage(in: world, through: machine)
            try await world.simulator.loop.sleep(for: .seconds(5))
            guard
                case .unreferenced = try await Self.lifecycle(of: key, in: world, through: machine)
            else {
                Issue.record("marked too early")
                return
            }
            let list = DeletionsQuery(
                node: world.nodes[0], after: nil, limit: 10, isDiskFull: true)
            _ = try await Self.query(AnyQuery(list), in: world, through: machine)
            try await Self.wait(
                until: { if case .authorized = $0 { true } else { false } }, of: key, in: world,
                through: machine)
        }
    }

    /// Corrupts a reference count by proposing directly on the leader, which no call could.
    private static func miscount(
        _ key: ChunkKey, by delta: Int64, in world: MetaWorld
    ) async throws {
        for _ in 0..<20 {
            let leader = try await Self.leader(in: world)
            let answer = try await world.ask(leader) { process -> ProposeResponse? in
                let asOf = await process.meta.groupStatuses().first { $0.group == Self.group }?
                    .status.applied
                let correct = CorrectReferences(
                    asOf: asOf ?? .zero,
                    chunks: [.init(key: key, delta: delta, sealedLength: 116)])
                let command = CatalogCommand(correct)
                return await process.meta.propose(
                    ProposeRequest(group: Self.group, encoded: [command.encoded]))
            }
            if (answer ?? nil)?.results == [CommandResult(ChunkOutcome.chunks([.done]))] { return }
        }
        throw MetaWorld.Tired(what: "a wrong count")
    }

    @Test(arguments: [3, -1] as [Int64])
    func `a recount corrects a wrong count in time to save the chunk`(delta: Int64) throws {
        var settings = Self.settings
        settings.recountPeriod = .seconds(1)
        let world = try MetaWorld(sweep: settings)
        try world.run {
            let machine = world.machines[0]
            let key = try await Self.makeChunk(in: world, through: machine)
            try await Self.miscount(key, by: delta, in: world)
            try await Self.wait(
                until: { $0 == .referenced(1) }, of: key, in: world, through: machine)
            // Wait out the grace period: the wrong count no longer has any effect.
            try await world.simulator.loop.sleep(for: .seconds(6))
            try await expectEqual(
                Self.lifecycle(of: key, in: world, through: machine), .referenced(1))
            var corrected: UInt64 = 0
            for machine in world.machines {
                corrected += world.process(machine)?.meta.dutyReports.recount.corrected.value ?? 0
            }
            expectEqual(corrected, 1)
        }
    }

    @Test func `a recount completes though every term is shorter than it and its period`() throws {
        var settings = Self.settings
        (settings.recountPeriod, settings.recountPause) = (.seconds(13), .seconds(12))
        let world = try MetaWorld(sweep: settings)
        try world.run {
            try await world.waitAsync("a recount", for: .seconds(90)) {
                world.simulator.network.isolate(try await Self.leader(in: world))
                try await world.simulator.loop.sleep(for: .seconds(4))
                world.simulator.network.heal()
                try await world.simulator.loop.sleep(for: .seconds(1))
                return world.machines.contains {
                    world.process($0)?.meta.dutyReports.recount.recounts.value ?? 0 > 0
                }
            }
        }
    }

    @Test func `long recounts take at most a quarter of the time`() throws {
        var settings = Self.settings
        (settings.recountPeriod, settings.recountPause) = (.seconds(1), .seconds(2))
        let world = try MetaWorld(nodes: 1, sweep: settings)
        try world.run {
            try await world.simulator.loop.sleep(for: .seconds(17))
            let reports = try #require(world.process(world.machines[0])).meta.dutyReports
            expectEqual(Int(reports.recount.recounts.value), 2 * (MetaWorld.groups.count - 1))
        }
    }

    @Test func `a node can neither order deletions nor confirm them for another`()
        throws
    {
        let world = try MetaWorld(sweep: Self.settings)
        try world.run {
            let key = ChunkKey(slot: try Self.bucket().slot, name: Self.chunk)
            let other = world.nodes[1]
            let foreign: [AnyCommand] = [
                AnyCommand(MarkChunksForDeletion(chunks: [key])),
                AnyCommand(MarkChunksForDeletion(holder: other, chunks: [key])),
                AnyCommand(
                    AuthorizeDeletions(grace: .zero, chunks: [.init(key: key, homes: [other])])),
                AnyCommand(ConfirmDeletions(node: other, chunks: [key])),
                AnyCommand(ForgetChunks([key])),
                AnyCommand(
                    CorrectReferences(
                        asOf: LogIndex(1), chunks: [.init(key: key, delta: -1, sealedLength: 1)])),
            ]
            for operation in foreign {
                // Try every machine, since one of them is the leader.
                for machine in world.machines where machine.index != 1 {
                    let answer = try await Self.propose(
                        operation, in: world, through: machine, within: .seconds(1))
                    guard case .failure = answer else {
                        Issue.record("\(operation) was answered with \(String(describing: answer))")
                        continue
                    }
                }
            }
            try await expectNil(Self.lifecycle(of: key, in: world, through: world.machines[0]))
        }
    }
}
