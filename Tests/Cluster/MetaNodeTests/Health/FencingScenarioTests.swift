import Catalog
import ClusterClient
import Consensus
import Health
import IORuntime
import MetaNode
import PeerTransport
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing
import Wire

/// Fencing, triggered by injected heartbeat digests.
struct FencingScenarioTests {
    private static let group = GroupID(1)

    private static func create(
        _ numbers: Range<Int>, in world: MetaWorld, through machine: SimulatedNode
    ) async throws {
        let names = (0...).lazy.compactMap { BucketName("bucket-\($0)") }
            .filter { $0.slot.rawValue < 8192 }
        let owner = try #require(OwnerID("root"))
        for name in names.dropFirst(numbers.lowerBound).prefix(numbers.count) {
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

    private static func status(of meta: MetaNode) async -> RaftStatus? {
        await meta.groupStatuses().first { $0.group == Self.group }?.status
    }

    /// A follower that has applied everything.
    private static func follower(in world: MetaWorld) async throws -> SimulatedNode {
        for machine in world.machines {
            let status = try await world.ask(machine) { await Self.status(of: $0.meta) } ?? nil
            if let status, status.role == .follower { return machine }
        }
        return try #require(nil)
    }

    /// The last entry, once it is applied.
    private static func anchor(
        on machine: SimulatedNode, in world: MetaWorld
    ) async throws -> LogAnchor {
        while true {
            let status = try await world.ask(machine) { await Self.status(of: $0.meta) } ?? nil
            if let status, status.applied == status.last.index { return status.last }
            try await world.simulator.loop.sleep(for: .milliseconds(5))
        }
    }

    /// Makes all peers report a different digest.
    private static func contradict(
        _ process: MetaWorld.Process, by others: [NodeID], at index: LogIndex,
        _ digest: ReplicaDigest
    ) {
        let reported = StateClaim(group: Self.group, applied: index, digest: digest)
        let envelope = RaftEnvelope(items: [], digests: [reported]).encoded
        for other in others {
            process.meta.receive(envelope, kind: MetaCallKind.raftHeartbeats, from: other)
        }
    }

    @Test func `a large row is not decoded on an event loop`() throws {
        let world = try MetaWorld(seed: 41, nodes: 3)
        try world.run {
            try await Self.create(0..<2, in: world, through: world.machines[0])
            let all = (0..<100).compactMap { BucketName("bucket-\($0)") }
            let names = Array(all.filter { $0.slot.rawValue < 8192 }.prefix(2))
            let origins = [String(repeating: "a", count: 5_000)]
            let change = ConfigureBucket(
                names[1], .crossOrigin([CrossOriginRule(origins: origins, methods: ["GET"])]))
            let answered = try await world.ask(world.machines[0]) { process -> [Bool] in
                _ = try? await process.client.submit(
                    AnyCommand(change), deadline: process.environment.now + .seconds(15))
                try? await process.meta.loop.sleep(for: .seconds(2))
                return names.map { name in
                    let query = AnyQuery(BucketQuery(name))
                    return (0..<20).contains { _ in
                        process.meta.answerFromMemory(query, in: Self.group) != nil
                    }
                }
            }
            expectEqual(answered, [true, false])
        }
    }

    @Test(.ci) func `a fenced replica serves no reads`() throws {
        let world = try MetaWorld(seed: 41, nodes: 3)
        try world.run {
            try await Self.create(1..<4, in: world, through: world.machines[0])
            let wrong = try await Self.follower(in: world)
            let others = world.nodes.filter { $0 != world.nodes[wrong.index] }
            let end = try await Self.anchor(on: wrong, in: world)
            let own = world.nodes[wrong.index]
            let name = try #require(BucketName("bucket-0"))
            // Otherwise a heartbeat with the real digests could lift the fence too early.
            world.simulator.network.isolate(wrong)
            let heard = try await world.ask(wrong) { process -> [Bool] in
                let meta = process.meta
                func follow() async -> FollowResponse? {
                    do throws(CallError) {
                        return try await process.client.follow(
                            Self.group, after: .zero, at: own, on: meta.loop,
                            deadline: process.environment.now + .seconds(5))
                    } catch { return nil }
                }
                // A row may occasionally miss the cache.
                let answeredBefore = (0..<20).contains { _ in
                    meta.answerFromMemory(AnyQuery(BucketQuery(name)), in: Self.group) != nil
                }
                let query = AnyQuery(BucketQuery(name))
                let readBefore = await meta.answerFromDisk(query, in: Self.group, on: meta.loop)
                var followedBefore = false
                if case .invalidations = await follow() { followedBefore = true }
                Self.contradict(
                    process, by: others, at: end.index, ReplicaDigest(state: 1, log: end.chain))
                for _ in 0..<100 where meta.counters.fences.value == 0 {
                    try? await meta.loop.sleep(for: .milliseconds(1))
                }
                let followed = await follow()
                let readAfter = await meta.answerFromDisk(query, in: Self.group, on: meta.loop)
                return [
                    readBefore != nil, readAfter == nil,
                    answeredBefore, followedBefore, meta.counters.fences.value == 1,
                    followed == .refused(.notLeader(hint: nil)),
                    meta.answerFromMemory(AnyQuery(BucketQuery(name)), in: Self.group) == nil,
                ]
            }
            expectEqual(heard, [Bool](repeating: true, count: 7))
            // The peers' real digests lift the fence.
            world.simulator.network.heal()
            let meta = try #require(world.process(wrong)?.meta)
            try await world.waitAsync("it answers again") {
                try await world.ask(wrong) { _ in
                    await meta.replicaReports().allSatisfy { !$0.isFenced }
                } ?? false
            }
        }
    }

    @Test func `a follower accepts a read index only from its own history, and unless fenced`()
        throws
    {
        let world = try MetaWorld(seed: 41, nodes: 3)
        try world.run {
            try await Self.create(1..<4, in: world, through: world.machines[0])
            let follower = try await Self.follower(in: world)
            let others = world.nodes.filter { $0 != world.nodes[follower.index] }
            let meta = try #require(world.process(follower)?.meta)
            try await world.wait("its history is confirmed") {
                meta.followerIndex(of: Self.group) != nil
            }
            let end = try await Self.anchor(on: follower, in: world)
            // As during a pause, no message arrives that could make it doubt its history.
            world.simulator.network.isolate(follower)
            let accepted = try await world.ask(follower) { process -> [Bool] in
                func accepts(chain: UInt64) async -> Bool {
                    await meta.awaitFollower(
                        of: Self.group, reaching: ReadPoint(index: end.index, chain: chain),
                        atMost: .milliseconds(1), on: meta.loop)
                }
                let ofRestoredLog = await accepts(chain: end.chain ^ 1)
                let ofOwnLog = await accepts(chain: end.chain)
                Self.contradict(
                    process, by: others, at: end.index, ReplicaDigest(state: 1, log: end.chain))
                for _ in 0..<100 where meta.counters.fences.value == 0 {
                    try? await meta.loop.sleep(for: .milliseconds(1))
                }
                return [ofRestoredLog, ofOwnLog, await accepts(chain: end.chain)]
            }
            expectEqual(accepted, [false, true, false])
            world.simulator.network.heal()
        }
    }

    @Test func `fencing does not disturb a pending halt`() throws {
        let world = try MetaWorld(seed: 42, nodes: 3)
        try world.run {
            try await Self.create(1..<4, in: world, through: world.machines[0])
            let wrong = try await Self.follower(in: world)
            let others = world.nodes.filter { $0 != world.nodes[wrong.index] }
            let end = try await Self.anchor(on: wrong, in: world)
            async let created: Void = Self.create(4..<16, in: world, through: world.machines[0])
            let outcome = try await world.ask(wrong) { process -> [Bool] in
                let loop = process.environment.loops[0]
                do {
                    // A write is in flight, so the group is not quiescent yet.
                    while let status = await Self.status(of: process.meta),
                        status.last.index == status.persisted
                    { try await loop.sleep(for: .microseconds(20)) }
                    async let removed: Void = process.meta.removeGroup(Self.group)
                    try await loop.sleep(for: .nanoseconds(1))
                    Self.contradict(
                        process, by: others, at: end.index,
                        ReplicaDigest(state: 1, log: end.chain))
                    await removed
                    let isGone = await Self.status(of: process.meta) == nil
                    let isFenced = process.meta.counters.fences.value == 1
                    try await process.meta.addGroup(Self.group)
                    return [isFenced, isGone]
                } catch { return [] }
            }
            expectEqual(outcome, [true, true])
            try await created
            let meta = try #require(world.process(wrong)?.meta)
            try await world.wait("it is whole again") { meta.counters.logsRecovered.value == 1 }
        }
    }

    @Test func `a replica whose log a majority contradicts is rebuilt and recovers`() throws {
        let world = try MetaWorld(seed: 43, nodes: 3)
        try world.run {
            try await Self.create(1..<8, in: world, through: world.machines[0])
            let wrong = try await Self.follower(in: world)
            let others = world.nodes.filter { $0 != world.nodes[wrong.index] }
            let end = try await Self.anchor(on: wrong, in: world)
            let process = try #require(world.process(wrong))
            let meta = process.meta
            let before = try await world.ask(wrong) { await Self.status(of: $0.meta) } ?? nil
            Self.contradict(
                process, by: others, at: end.index, ReplicaDigest(state: 1, log: ~end.chain))
            try await world.wait("it is whole again", for: .seconds(20)) {
                meta.counters.logsRecovered.value == 1
            }
            let after = try await world.ask(wrong) { await Self.status(of: $0.meta) } ?? nil
            let (former, now) = (try #require(before), try #require(after))
            #expect(now.term >= former.term)
            #expect(now.last.position >= former.last.position)
            #expect(await meta.replicaReports().allSatisfy { !$0.isFenced })
            try await Self.create(8..<10, in: world, through: wrong)
        }
    }
}
