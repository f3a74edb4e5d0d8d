import Catalog
import CatalogSupport
import ClusterClient
import IORuntime
import OrderedStorage
import PeerTransport
import Placement
import Primitives
import SimulatedRuntime
import Synchronization
import Testing
import Wire

/// Fake meta nodes: real catalogs whose responses a test can manipulate.
final class FakeCluster: Peers {
    /// The scripted outcome of one call.
    enum Fate: Sendable {
        case normal
        /// The call fails without running.
        case fails(CallError)
        /// The call runs, but its answer is lost.
        case failsAfterRunning(CallError)
        case answers(GroupRefusal)
        case answersBytes([UInt8])
        /// The call times out.
        case isSilent
    }

    struct Call: Sendable, Equatable {
        let node: NodeID
        let group: GroupID?
        let command: CatalogCommand?
    }

    struct State: Sendable {
        var calls: [Call] = []
        /// The deadline of each proposal.
        var deadlines: [Timestamp?] = []
        var leaders: [GroupID: NodeID] = [:]
        /// The hints that followers give. By default they name the leader.
        var hints: [GroupID: NodeID] = [:]
        var indices: [GroupID: LogIndex] = [:]
        /// The scripted outcomes of the next commands and queries.
        var fates: [GroupID: [Fate]] = [:]
        /// The nodes that stay suspects, so that calls to them are forwarded.
        var unreachableByPing: Set<NodeID> = []
        var time = Timestamp(milliseconds: 1_000_000)
    }

    static let nodes = [NodeID(1), NodeID(2), NodeID(3)]
    static let groups = [GroupID(0), GroupID(1), GroupID(2)]

    /// The slots of the tests' buckets. Adopting all 65,536 would take a second.
    static let slots: [SlotRange] = {
        let names =
            ["photos", "warm", "later", "late", "next", "b-5"] + (0..<60).map { "bucket-\($0)" }
        return Set(names.map { Slot(hashing: $0.utf8) }).sorted()
            .map { SlotRange(first: $0, last: $0) }
    }()

    let state = Mutex(State())
    private let stores: [GroupID: MemoryStore]
    private let environment: any Environment

    init(_ environment: any Environment) {
        self.environment = environment
        self.stores = Dictionary(
            uniqueKeysWithValues: Self.groups.map {
                ($0, MemoryStore(families: CatalogFamilies.all))
            })
        self.state.withLock { state in
            for group in Self.groups { state.leaders[group] = NodeID(1) }
        }
    }

    static func table(version: UInt64, owner: GroupID) -> GroupTable {
        GroupTable(
            version: version,
            groups: Self.groups.map { GroupDescriptor(id: $0, voters: Self.nodes) },
            slots: [SlotAssignment(slots: .all, group: owner)])
    }

    /// Bootstraps the cluster, with all slots in group 1.
    func bootstrap() throws {
        let descriptors = Self.nodes.map { NodeDescriptor(id: $0, zone: "z\($0)") }
        let bootstrap = Bootstrap(
            cluster: try #require(ClusterID(bytes: Array(0..<16))),
            firstAccessKey: AccessKey(
                id: try #require(AccessKeyID("AKID")), owner: try #require(OwnerID("root")),
                state: .active, wrappedSecret: [1]),
            urlKey: URLKey(
                id: "1", algorithm: .ed25519, publicKey: [3], wrappedPrivateKey: [4]),
            nodes: descriptors.map { NodeRecord(descriptor: $0, address: "a:1", roles: .all) },
            layout: try LayoutBuilder.build(
                version: LayoutVersion(1), nodes: descriptors, partitionBits: 4),
            groupTable: Self.table(version: 1, owner: GroupID(1)))
        self.apply(AnyCommand(bootstrap), in: .system)
        for slots in Self.slots {
            self.apply(AnyCommand(AdoptSlots(slots: slots, epoch: Epoch(1))), in: GroupID(1))
        }
    }

    func releaseSlots() {
        for slots in Self.slots {
            self.apply(AnyCommand(ReleaseSlots(slots: slots, epoch: Epoch(2))), in: GroupID(1))
        }
    }

    /// Moves all slots from group 1 to group 2, and updates group 0.
    func moveSlots() {
        self.releaseSlots()
        for slots in Self.slots {
            self.apply(AnyCommand(ClearImport(slots: slots, epoch: Epoch(2))), in: GroupID(2))
            self.apply(
                AnyCommand(AdoptSlots(slots: slots, epoch: Epoch(2), versionFloor: 1_000)),
                in: GroupID(2))
        }
        self.apply(
            AnyCommand(
                SetGroupTable(
                    expected: 1, table: Self.table(version: 2, owner: GroupID(2)))),
            in: .system)
    }

    @discardableResult
    func apply(_ operation: AnyCommand, in group: GroupID) -> [CommandResult] {
        let command = CatalogCommand(operation: operation)
        return self.apply([command.encoded], in: group).results
    }

    func pass(_ span: Duration) { self.state.withLock { $0.time = $0.time + span } }

    private func apply(
        _ commands: [[UInt8]], in group: GroupID
    ) -> (index: LogIndex, results: [CommandResult]) {
        self.state.withLock { state in
            let index = state.indices[group, default: .zero].next
            state.indices[group] = index
            guard let store = self.stores[group] else { return (index, []) }
            do {
                let applied = try Catalog(group: group).execute(
                    commands.map { CatalogCommand(reading: $0[...]) }, at: index, clock: state.time,
                    reading: store)
                try store.write(applied.batch, .unlogged)
                return (index, applied.results)
            } catch {
                brokenInvariant("a store of memory does not fail: \(error)")
            }
        }
    }

    var calls: [Call] { self.state.withLock { $0.calls } }

    /// Returns the calls that carried this operation.
    func attempts(_ isWanted: (AnyCommand) -> Bool) -> [Call] {
        self.calls.filter { $0.command.map { isWanted($0.operation) } ?? false }
    }

    func bend(_ group: GroupID, _ fates: [Fate]) {
        self.state.withLock { $0.fates[group] = fates }
    }

    // MARK: Peers

    func send(_ node: NodeID, kind: UInt16, _ message: [UInt8], lane: Lane) {}
    func sendUrgent(_ node: NodeID, kind: UInt16, _ message: [UInt8]) {}

    func call(
        _ node: NodeID, _ request: PeerRequest, lane: Lane, deadline: Instant
    ) async throws(CallError) -> PeerResponse {
        if request.kind == MetaCallKind.forward, let call = try? ForwardedCall(unwrapping: request)
        {
            return try await self.call(call.node, call.request, lane: lane, deadline: deadline)
        }
        if self.state.withLock({ $0.unreachableByPing.contains(node) }),
            request.kind == MetaCallKind.clock
        {
            throw .unreachable(node)
        }
        let (group, command) = Self.read(request)
        let fate = self.state.withLock { state -> Fate in
            state.calls.append(Call(node: node, group: group, command: command))
            if let proposal = command.flatMap({ _ in try? ProposeRequest.read(request).call }) {
                state.deadlines.append(proposal.deadline)
            }
            guard let group, state.fates[group]?.isEmpty == false else { return .normal }
            return state.fates[group]?.removeFirst() ?? .normal
        }
        do { try await self.environment.loops[0].sleep(for: .milliseconds(1)) } catch {
            throw .cancelled(mayHaveRun: true)
        }
        switch fate {
        case .normal: return self.answer(request, at: node)
        case .fails(let error): throw error
        case .failsAfterRunning(let error):
            _ = self.answer(request, at: node)
            throw error
        case .answers(let refusal):
            return PeerResponse(head: ProposeResponse.refused(refusal).encoded)
        case .answersBytes(let bytes):
            _ = self.answer(request, at: node)
            return PeerResponse(head: bytes)
        case .isSilent:
            do {
                try await self.environment.loops[0].sleep(for: deadline - self.environment.now)
            } catch { throw .cancelled(mayHaveRun: true) }
            throw .deadlineExceeded(mayHaveRun: true)
        }
    }

    private static func read(_ request: PeerRequest) -> (GroupID?, CatalogCommand?) {
        do throws(FormatError) {
            switch request.kind {
            case MetaCallKind.propose:
                let propose = try ProposeRequest.read(request).call
                return (propose.group, propose.commands.first?.command)
            case MetaCallKind.query: return (try QueryRequest.read(request).call.group, nil)
            case MetaCallKind.bucketKey:
                return (try BucketKeyRequest.read(request).call.group, nil)
            default: return (nil, nil)
            }
        } catch { brokenInvariant("a client sends what can be read: \(error)") }
    }

    private func answer(_ request: PeerRequest, at node: NodeID) -> PeerResponse {
        guard let group = Self.read(request).0, let store = self.stores[group] else {
            return PeerResponse()
        }
        let refusal = self.state.withLock { state -> GroupRefusal? in
            guard let leader = state.leaders[group], leader == node else {
                return .notLeader(hint: state.hints[group] ?? state.leaders[group])
            }
            return nil
        }
        do {
            switch request.kind {
            case MetaCallKind.propose:
                if let refusal {
                    return PeerResponse(head: ProposeResponse.refused(refusal).encoded)
                }
                let propose = try ProposeRequest.read(request).call
                let (index, results) = self.apply(propose.commands.map(\.bytes), in: group)
                return PeerResponse(
                    head: LeaderResponse.answer(AppliedCommands(at: index, results: results))
                        .encoded)
            case MetaCallKind.query:
                let query = try QueryRequest.read(request).call
                if let refusal, query.freshness != .local {
                    return PeerResponse(head: QueryRequest.Response.refused(refusal).encoded)
                }
                let answer = try CatalogView(store.snapshot()).answer(query.query)
                return PeerResponse(
                    fitting: LeaderResponse.answer(QueryAnswer(answer, applied: LogIndex(1)))
                        .encoded)
            default:
                if let refusal {
                    return PeerResponse(head: BucketKeyRequest.Response.refused(refusal).encoded)
                }
                let wanted = try BucketKeyRequest.read(request).call
                let key = [UInt8](repeating: 9, count: 32)
                let found = try CatalogView(store.snapshot()).answer(
                    AnyQuery(BucketQuery(wanted.bucket)))
                let answer: BucketKeyRequest.Response =
                    if case .slotNotOwned = found {
                        .refused(.slotNotOwned)
                    } else if let bucket = found.found(by: BucketQuery.self) {
                        .answer(.found(bucket.withoutKey, key: key))
                    } else {
                        .answer(.noSuchBucket)
                    }
                return PeerResponse(head: answer.encoded)
            }
        } catch { brokenInvariant("a store of memory does not fail: \(error)") }
    }
}

/// One client and a fake cluster in a simulation.
final class PlayedWorld {
    let simulator: Simulator
    let cluster: FakeCluster
    let client: ClusterClient
    let loop: SimulatedLoop
    let environment: SimulatedEnvironment

    init(
        seed: UInt64 = 1, bootstrapped: Bool = true, knowing nodes: [NodeID] = FakeCluster.nodes
    ) throws {
        self.simulator = Simulator(seed: seed)
        let environment = self.simulator.makeNode("edge", host: "10.0.0.9").environment
        self.environment = environment
        self.loop = environment.simulatedLoops[0]
        self.cluster = FakeCluster(environment)
        if bootstrapped { try self.cluster.bootstrap() }
        var settings = ClusterClientSettings(metaNodes: nodes)
        settings.commandsPerCall = 1
        self.client = ClusterClient(
            settings, node: NodeID(9),
            environment: environment, loop: self.loop, peers: self.cluster)
    }

    deinit { self.simulator.discard() }

    /// Runs `work` on the client's loop and returns how long it took.
    @discardableResult
    func run<Value: Sendable>(
        for span: Duration = .seconds(120),
        _ work: @escaping @Sendable (ClusterClient, FakeCluster) async -> Value
    ) throws -> (value: Value, took: Duration) {
        let outcome = Mutex<Value?>(nil)
        let (client, cluster) = (self.client, self.cluster)
        let start = self.simulator.now
        self.simulator.spawn("test", on: self.loop) {
            let value = await work(client, cluster)
            outcome.withLock { $0 = value }
        }
        let ending = self.simulator.run(for: span, until: { outcome.withLock { $0 != nil } })
        #expect(ending.ending == .finished)
        return (try #require(outcome.withLock { $0 }), self.simulator.now - start)
    }

    /// Starts the client and clears the recorded calls.
    func start() throws {
        let failure = try self.run { client, _ -> ClusterError? in
            do throws(ClusterError) {
                try await client.start()
                return nil
            } catch { return error }
        }.value
        #expect(failure == nil)
        self.cluster.state.withLock { $0.calls = [] }
    }

    func createBucket(
        _ name: String = "photos", within span: Duration = .seconds(5)
    ) throws -> (value: Result<CommandResult, ClusterError>, took: Duration) {
        let operation = try Self.create(name)
        let environment = self.environment
        return try self.run { client, _ in
            await client.tried(operation, deadline: environment.now + span)
        }
    }

    static func create(_ name: String) throws -> AnyCommand {
        AnyCommand(
            CreateBucket(
                name: try #require(BucketName(name)), owner: try #require(OwnerID("root")),
                wrappedKey: [1, 2]))
    }
}

extension ClusterClient {
    func tried(
        _ operation: AnyCommand, deadline: Instant
    ) async -> Result<CommandResult, ClusterError> {
        do throws(ClusterError) {
            return .success(try await self.submit(operation, deadline: deadline))
        } catch { return .failure(error) }
    }
}

/// The result of the command that most of these tests submit.
let bucketCreated = CommandResult(CreateBucket.Outcome.bucketCreated)
