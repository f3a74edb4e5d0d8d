import Catalog
import ClusterClient
import IORuntime
import PeerTransport
import Placement
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry
import TestSupport
import Testing
import Wire

@Suite struct ClusterClientTests {
    private static let data = GroupID(1)
    private static let lost = CallError.connectionLost(mayHaveRun: true)

    private func isCreate(_ operation: AnyCommand) -> Bool {
        operation.command is CreateBucket
    }

    private func isOpening(_ operation: AnyCommand) -> Bool {
        operation.command is OpenCommandStream
    }

    @Test func `starting obtains the layout and the group table`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(world.client.isStarted)
        #expect(world.client.layout?.version.rawValue == 1)
        #expect(world.client.dataGroups == [GroupID(1), GroupID(2)])
    }

    @Test func `tables are refreshed with one query per period`() throws {
        let world = try PlayedWorld()
        try world.start()
        let before = world.client.counters.queries.value
        world.simulator.spawn("wait", on: world.loop) { [loop = world.loop] in
            do { try await loop.sleep(for: .seconds(16)) } catch { Issue.record(error) }
        }
        #expect(world.simulator.run(for: .seconds(20)).ending == .finished)
        #expect(world.client.counters.queries.value - before == 3)
    }

    @Test func `a start waits for a cluster that begins later`() throws {
        let world = try PlayedWorld(bootstrapped: false)
        world.simulator.spawn("start", on: world.loop) { [client = world.client] in
            do throws(ClusterError) { try await client.start() } catch {
                Issue.record("it tries until it has them: \(error)")
            }
        }
        #expect(world.simulator.run(for: .seconds(30)).ending == .timeLimit)
        #expect(!world.client.isStarted)
        #expect(world.cluster.calls.count < 2_000, "attempts are spread")
        try world.cluster.bootstrap()
        _ = world.simulator.run(for: .seconds(1), until: { world.client.isStarted })
        #expect(world.client.isStarted)
    }

    @Test func `starting finds a leader that joined while this process was down`() throws {
        let world = try PlayedWorld(knowing: [NodeID(2), NodeID(3)])
        try world.start()
        #expect(world.client.isStarted)
        #expect(world.client.nodes.map(\.id) == FakeCluster.nodes)
    }

    @Test func `a start that is cancelled ends`() throws {
        let world = try PlayedWorld(bootstrapped: false)
        let failure = Mutex<ClusterError?>(nil)
        let task = world.simulator.spawn("start", on: world.loop) { [client = world.client] in
            do throws(ClusterError) { try await client.start() } catch {
                failure.withLock { $0 = error }
            }
        }
        _ = world.simulator.run(for: .seconds(2))
        task.cancel()
        #expect(world.simulator.run(for: .seconds(1)).ending == .finished)
        #expect(failure.withLock { $0 } == .unavailable("stopped while starting"))
    }

    @Test func `a leader hint is followed at once`() throws {
        let world = try PlayedWorld()
        try world.start()
        world.cluster.state.withLock { $0.leaders[Self.data] = NodeID(3) }
        let (result, took) = try world.createBucket()
        #expect(result == .success(bucketCreated))
        #expect(world.cluster.calls.map(\.node) == [NodeID(1), NodeID(3), NodeID(3)])
        #expect(took < .milliseconds(5), "without a pause")
    }

    @Test func `circular leader hints cause a backoff`() throws {
        let world = try PlayedWorld()
        try world.start()
        world.cluster.state.withLock { state in
            state.leaders[Self.data] = nil
            state.hints[Self.data] = NodeID(2)
        }
        let (result, took) = try world.createBucket(within: .seconds(2))
        #expect(result == .failure(.unavailable("no answer from group 1")))
        #expect(took <= .seconds(2))
        #expect(world.cluster.calls.count < 800)
    }

    @Test func `a retry after a lost connection has the same identity and is applied once`() throws
    {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.state.withLock { $0.calls = [] }
        world.cluster.bend(
            Self.data, [.failsAfterRunning(Self.lost), .fails(.unreachable(NodeID(2)))])
        #expect(try world.createBucket().value == .success(bucketCreated))
        let attempts = world.cluster.attempts(self.isCreate)
        // Two failed attempts, one redirect and the successful one.
        #expect(attempts.count == 4)
        #expect(Set(attempts.map(\.command?.identity?.sequence)).count == 1)
        #expect(try world.createBucket("later").value == .success(bucketCreated))
        let sequences = world.cluster.attempts(self.isCreate).compactMap {
            $0.command?.identity?.sequence
        }
        #expect(sequences[4] == sequences[0] + 1)
    }

    @Test func `a command that two leaders were lost with is not sent a third time`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.state.withLock { $0.calls = [] }
        world.cluster.bend(Self.data, [.fails(Self.lost), .fails(Self.lost)])
        #expect(
            try world.createBucket().value
                == .failure(.outcomeUnknown("two leaders were lost while they held the command")))
        #expect(world.cluster.attempts(self.isCreate).count == 2)
    }

    /// Node 1 is lost, and node 2 then forwards to it, or to node 3.
    @Test(arguments: [NodeID(1), NodeID(3)])
    func `a loss that a forwarder reports counts only if it is another leader's`(next: NodeID)
        throws
    {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.state.withLock { $0.unreachableByPing = [NodeID(1), NodeID(3)] }
        let hint = FakeCluster.Fate.answers(.notLeader(hint: next))
        let unknown = CallError.refused(code: MetaCallRefusal.outcomeUnknown, message: "lost")
        let suspectThird: [FakeCluster.Fate] = [
            .answers(.notLeader(hint: NodeID(3))), .fails(.unreachable(NodeID(3))),
        ]
        world.cluster.bend(Self.data, [.fails(Self.lost)] + suspectThird + [hint, .fails(unknown)])
        let givenUp = ClusterError.outcomeUnknown(
            "two leaders were lost while they held the command")
        let result = try world.createBucket().value
        #expect(result == (next == NodeID(1) ? .success(bucketCreated) : .failure(givenUp)))
        #expect(world.client.counters.forwarded.value > 0)
    }

    @Test func `commands that a lost leader held are resent one at a time`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.state.withLock { $0.calls = [] }
        world.cluster.bend(Self.data, [.fails(Self.lost), .fails(Self.lost), .isSilent])
        let creations = try ["photos", "later"].map(PlayedWorld.create)
        let deadline = world.environment.now + .seconds(10)
        let results = try world.run { client, _ in
            async let first = client.tried(creations[0], deadline: deadline)
            async let second = client.tried(creations[1], deadline: deadline)
            return await [first, second]
        }.value
        #expect(results == [.success(bucketCreated), .success(bucketCreated)])
        let resent = world.cluster.attempts(self.isCreate).dropFirst(2).map(\.command?.identity)
        #expect(zip(resent, resent.dropFirst()).count { $0 != $1 } == 1)
        #expect(resent.first == resent.dropFirst().first, "the other waits for the slow one")
    }

    @Test func `resending many commands adds no pause for each`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.bend(Self.data, Array(repeating: .fails(Self.lost), count: 200))
        let creations = try (0..<200).map { _ in try PlayedWorld.create("photos") }
        let deadline = world.environment.now + .seconds(10)
        let (answered, took) = try world.run { client, _ in
            await withTaskGroup { group in
                for create in creations {
                    group.addTask { await client.tried(create, deadline: deadline) }
                }
                return await group.reduce(0) { $0 + ((try? $1.get()) == nil ? 0 : 1) }
            }
        }
        #expect(answered == 200)
        #expect(took < .seconds(1))
    }

    // MARK: Errors at the deadline

    @Test(arguments: [
        CallError.unreachable(NodeID(1)), .overloaded, .shuttingDown,
        .deadlineExceeded(mayHaveRun: false), .connectionLost(mayHaveRun: false),
        .refused(code: 0x0001, message: "no such role"),
        .refused(code: MetaCallRefusal.unknownKind, message: "unknown"),
    ])
    func `a command that certainly did not run throws unavailable`(error: CallError) throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.bend(Self.data, Array(repeating: .fails(error), count: 1_000))
        let (result, took) = try world.createBucket(within: .seconds(3))
        #expect(result == .failure(.unavailable("no answer from group 1")))
        #expect(took <= .seconds(3))
        #expect(world.client.counters.outcomesUnknown.value == 0)
    }

    @Test(arguments: [
        CallError.deadlineExceeded(mayHaveRun: true), .connectionLost(mayHaveRun: true),
        .malformed(.truncated(offset: 0)),
        .refused(code: MetaCallRefusal.outcomeUnknown, message: "gave up"),
    ])
    func `an outcome stays unknown if any attempt may have run`(
        error: CallError
    ) throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        let certain = FakeCluster.Fate.fails(.unreachable(NodeID(1)))
        world.cluster.bend(
            Self.data, [certain, .fails(error)] + Array(repeating: certain, count: 1_000))
        let (result, took) = try world.createBucket(within: .seconds(3))
        #expect(result == .failure(.outcomeUnknown("no answer from group 1")))
        #expect(took <= .seconds(3))
        #expect(world.client.counters.outcomesUnknown.value == 1)
    }

    @Test func `a malformed answer leaves the outcome unknown`() throws {
        for bytes in [
            [], [9, 9],
            LeaderResponse.answer(AppliedCommands(at: LogIndex(1), results: [])).encoded,
        ] {
            let world = try PlayedWorld()
            try world.start()
            #expect(try world.createBucket("warm").value == .success(bucketCreated))
            world.cluster.bend(Self.data, [.answersBytes(bytes)])
            guard case .failure(.outcomeUnknown) = try world.createBucket().value else {
                Issue.record("\(bytes) says nothing of the command")
                continue
            }
        }
    }

    @Test func `a refused command is known not to have run`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        let refusals: [GroupRefusal] = [
            .overloaded, .noSuchGroup, .timedOut, .notLeader(hint: nil),
            .notLeader(hint: NodeID(77)),
        ]
        for refusal in refusals {
            world.cluster.bend(
                Self.data, Array(repeating: .answers(refusal), count: 1_000))
            #expect(
                try world.createBucket(within: .seconds(1)).value
                    == .failure(.unavailable("no answer from group 1")))
            world.cluster.bend(Self.data, [.answers(refusal)])
            #expect(try world.createBucket("b-\(refusals.count)").value.isDecided)
        }
    }

    @Test func `a silent node costs one attempt, and the caller's deadline holds`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.bend(Self.data, [.isSilent])
        let (result, took) = try world.createBucket(within: .seconds(5))
        #expect(result == .success(bucketCreated))
        let attempt = ClusterClientSettings(metaNodes: []).attemptTimeout
        #expect(took >= attempt && took < attempt * 2)
        world.cluster.bend(Self.data, Array(repeating: .isSilent, count: 10))
        let (late, tookLate) = try world.createBucket("late", within: .milliseconds(500))
        #expect(late == .failure(.outcomeUnknown("no answer from group 1")))
        #expect(tookLate <= .milliseconds(501))
    }

    @Test func `no call is made after the deadline`() throws {
        let world = try PlayedWorld()
        try world.start()
        let (result, _) = try world.createBucket(within: .zero)
        #expect(result == .failure(.unavailable("no answer from group 1")))
        #expect(world.cluster.calls.isEmpty)
    }

    @Test func `a cancelled command ends at once`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.bend(Self.data, [.isSilent])
        let outcome = Mutex<Result<CommandResult, ClusterError>?>(nil)
        let operation = try PlayedWorld.create("photos")
        let task = world.simulator.spawn("test", on: world.loop) {
            [client = world.client, environment = world.environment] in
            let result = await client.tried(
                operation, deadline: environment.now + .seconds(60))
            outcome.withLock { $0 = result }
        }
        _ = world.simulator.run(for: .milliseconds(100))
        task.cancel()
        _ = world.simulator.run(for: .milliseconds(1))
        #expect(
            outcome.withLock { $0 } == .failure(.outcomeUnknown("the request was cancelled")))
    }

    // MARK: Command streams

    @Test func `concurrent first commands open one command stream`() throws {
        let world = try PlayedWorld()
        try world.start()
        let operations = try (0..<20).map { try PlayedWorld.create("bucket-\($0)") }
        let results = try world.run { [environment = world.environment] client, _ in
            await withTaskGroup(of: Result<CommandResult, ClusterError>.self) { group in
                for operation in operations {
                    group.addTask {
                        await client.tried(operation, deadline: environment.now + .seconds(5))
                    }
                }
                return await group.reduce(into: []) { $0.append($1) }
            }
        }.value
        #expect(results == Array(repeating: .success(bucketCreated), count: 20))
        #expect(world.cluster.attempts(self.isOpening).count == 1)
        let sequences = world.cluster.attempts(self.isCreate).compactMap {
            $0.command?.identity?.sequence
        }
        #expect(Set(sequences).count == 20)
    }

    @Test func `the next command retries a stream that failed to open`() throws {
        let world = try PlayedWorld()
        try world.start()
        world.cluster.bend(Self.data, Array(repeating: .fails(Self.lost), count: 1_000))
        #expect(
            try world.createBucket(within: .seconds(1)).value
                == .failure(.unavailable("two leaders were lost while they held the command")),
            "the command itself never left, though the opening may have run")
        world.cluster.bend(Self.data, [])
        #expect(try world.createBucket().value == .success(bucketCreated))
    }

    @Test func `a lost command stream is reopened if no attempt is in doubt`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.pass(.seconds(4_000))
        #expect(try world.createBucket().value == .success(bucketCreated))
        #expect(world.cluster.attempts(self.isOpening).count == 2)
        let sequences = world.cluster.attempts(self.isCreate).compactMap {
            $0.command?.identity?.sequence
        }
        #expect(sequences.count == 3 && sequences[2] > sequences[1])
    }

    @Test func `a lost command stream after a doubtful attempt leaves the outcome unknown`()
        throws
    {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.pass(.seconds(4_000))
        world.cluster.bend(Self.data, [.fails(Self.lost)])
        guard case .failure(.outcomeUnknown) = try world.createBucket().value else {
            Issue.record("expected an unknown outcome")
            return
        }
        #expect(try world.createBucket("next").value == .success(bucketCreated))
    }

    @Test(.ci, arguments: 0..<20 as Range<UInt64>)
    func `commands are applied at most once while command streams are lost and reopened`(
        seed: UInt64
    ) throws {
        let world = try PlayedWorld(seed: seed)
        try world.start()
        let operations = try (0..<60).map { try PlayedWorld.create("bucket-\($0)") }
        let results = try world.run { [environment = world.environment] client, cluster in
            await withTaskGroup(of: (Int, Result<CommandResult, ClusterError>).self) { group in
                for (number, operation) in operations.enumerated() {
                    if number % 15 == 14 { cluster.pass(.seconds(4_000)) }
                    if number % 7 == 3 { cluster.bend(Self.data, [.failsAfterRunning(Self.lost)]) }
                    group.addTask {
                        let deadline = environment.now + .seconds(20)
                        return (number, await client.tried(operation, deadline: deadline))
                    }
                    do { try await environment.loops[0].sleep(for: .milliseconds(1)) } catch {}
                }
                return await group.reduce(into: []) { $0.append($1) }
            }
        }.value
        // Each name is created by one command, so any other answer means a mixed-up result or a
        // duplicate.
        for (number, result) in results {
            switch result {
            case .success(bucketCreated), .failure(.outcomeUnknown): break
            case .failure(.unavailable):
                // The losses hit the opening of its stream, so it must not have been applied.
                #expect(try world.createBucket("bucket-\(number)").value == .success(bucketCreated))
            default: Issue.record("\(result)")
            }
        }
        let numbered = world.cluster.attempts(self.isCreate).compactMap(\.command)
        let byNumber = Dictionary(grouping: numbered) { $0.identity?.sequence ?? 0 }
        for (_, commands) in byNumber {
            #expect(
                Set(commands.map { "\($0.operation)" }).count == 1, "a number is of one command")
        }
    }

    // MARK: Tables

    @Test func `a slot that moved is found with a fresh table`() throws {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        world.cluster.moveSlots()
        #expect(try world.createBucket().value == .success(bucketCreated))
        #expect(world.client.group(owning: Slot(rawValue: 0)) == GroupID(2))
        #expect(world.client.counters.staleSlots.value == 1)
    }

    @Test func `a query and a bucket's key are found after their slot moved`() throws {
        let world = try PlayedWorld()
        try world.start()
        world.cluster.moveSlots()
        let name = try #require(BucketName("photos"))
        let isAbsent = try world.run { [environment = world.environment] client, _ in
            do throws(ClusterError) {
                return try await client.bucketWithKey(
                    name, deadline: environment.now + .seconds(2)) == nil
            } catch { return false }
        }.value
        #expect(isAbsent)
        #expect(world.client.group(owning: name.slot) == GroupID(2))
    }

    @Test func `a moving slot is waited for until the deadline`() throws {
        let world = try PlayedWorld()
        try world.start()
        world.cluster.releaseSlots()
        let (result, took) = try world.createBucket(within: .seconds(2))
        #expect(result == .failure(.unavailable("no answer before the deadline")))
        #expect(took <= .seconds(2))
    }

    @Test func `an unavailable table does not block past the deadline`() throws {
        let world = try PlayedWorld()
        try world.start()
        world.cluster.moveSlots()
        world.cluster.bend(.system, Array(repeating: .isSilent, count: 1_000))
        let (result, took) = try world.createBucket(within: .seconds(1))
        #expect(result == .failure(.unavailable("no answer from group 0")))
        #expect(took <= .milliseconds(1_001))
    }

    @Test func `a node counts as gone until it reconnects`() throws {
        let client = try PlayedWorld().client
        #expect(client.isLive(NodeID(2)))
        client.peerChanged(.lost(NodeID(2)))
        #expect(client.isLive(NodeID(2)))
        client.peerChanged(.gone(NodeID(2)))
        #expect(!client.isLive(NodeID(2)) && client.isLive(NodeID(3)))
        client.peerChanged(.up(NodeID(2)))
        #expect(client.isLive(NodeID(2)))
    }

    @Test func `two runs from one state at one time share no chunk name, stream or nonce`() throws {
        var (names, numbers) = (Set<ChunkName>(), Set<UInt64?>())
        for seed: UInt64 in [1, 2] {
            let world = try PlayedWorld(seed: seed)
            names.formUnion([world.client.makeChunkName(), world.client.makeChunkName()])
            try world.start()
            for name in ["warm", "later"] { _ = try world.createBucket(name) }
            for identity in world.cluster.attempts(self.isCreate).map(\.command?.identity) {
                numbers.formUnion([identity?.stream.rawValue, identity?.nonce])
            }
        }
        #expect(names.count == 4)
        #expect(numbers.count == 6)
    }
}

extension Result<CommandResult, ClusterError> {
    /// Whether the group returned a result.
    fileprivate var isDecided: Bool {
        if case .success = self { true } else { false }
    }
}
