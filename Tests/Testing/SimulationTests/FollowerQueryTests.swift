import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing

/// Records the queries that each node answers for `ben`.
private final class Answers: Sendable {
    private let queries = Mutex<[(machine: Int, query: AnyQuery)]>([])

    init(_ testbed: Testbed) throws {
        for index in testbed.cluster.machines.indices {
            try #require(try testbed.node(index).meta).costs.observe { work, tenant, _ in
                guard case .query(let query) = work, tenant.name == "ben" else { return }
                self.queries.withLock { $0.append((index, query)) }
            }
        }
    }

    func count(at machine: SimulatedNode, where matches: (any Query) -> Bool = { _ in true }) -> Int
    {
        self.queries.withLock { $0 }.count {
            $0.machine == machine.index && matches($0.query.query)
        }
    }
}

/// Three nodes with one object, which `ben` asks for.
private struct ThreeReplicas {
    let testbed: Testbed
    let group: GroupID
    let (leader, follower): (SimulatedNode, SimulatedNode)
    let lookup: ObjectQuery
    private let answers: Answers

    static func run(
        release: ClusterVersion = .supported.upperBound,
        _ scenario: @escaping @Sendable (Self) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.release) = (3, release)
        try Testbed(settings).run { try await scenario(Self($0)) }
    }

    private init(_ testbed: Testbed) async throws {
        self.testbed = testbed
        self.group = try #require(
            try testbed.node(0).cluster.group(owning: testbed.client.bucket.slot))
        self.leader = try await testbed.leader()
        let systemLeader = await testbed.cluster.leader(of: .system)
        self.follower = try #require(
            testbed.others(than: self.leader).first { $0 !== systemLeader })
        self.lookup = ObjectQuery(try key("a"), in: testbed.client.bucket, withManifest: false)
        self.answers = try Answers(testbed)
        try await self.put(size: 1)
        try await self.wait(.seconds(1))
    }

    /// How many queries the follower and the leader have answered.
    var counts: [Int] { [self.follower, self.leader].map { self.answers.count(at: $0) } }

    func readIndexes() throws -> UInt64 {
        try self.testbed.node(self.follower.index).cluster.counters.readIndexes.value
    }

    func wait(_ span: Duration) async throws {
        try await self.testbed.simulator.loop.sleep(for: span)
    }

    func put(size: Int) async throws {
        let name = try key("a")
        try await self.testbed.retry { await $0.put(name, bytes(size), through: self.leader) }
    }

    /// Runs a query at the follower's edge, or at another.
    func query<Q: Query>(_ query: Q, at machine: SimulatedNode? = nil) async throws -> Q.Answer? {
        let machine = machine ?? self.follower
        let client = try self.testbed.node(machine.index).cluster
        let result = await self.testbed.cluster.run(on: machine) { () -> Result<Q.Answer?, _> in
            await TenantContext(.user("ben")).run { () -> Result<Q.Answer?, ClusterError> in
                do throws(ClusterError) {
                    let result = try await client.query(
                        query, in: self.group, freshness: .linearizable,
                        deadline: client.loop.now + .seconds(20))
                    return .success(result.found)
                } catch { return .failure(error) }
            }
        }
        return try #require(result).get()
    }

    func size() async throws -> UInt64? { try await self.query(self.lookup)?.head.size }

    /// Asks again while the follower's edge has yet to find a leader.
    func sizeOnceAvailable() async throws -> UInt64? {
        while true {
            do { return try await self.size() } catch ClusterError.unavailable { continue }
        }
    }

    /// Returns a query that can't be answered from memory.
    func scan(parts: Int = 1) -> BatchQuery {
        BatchQuery(Array(repeating: BatchQuery.Part(self.lookup), count: parts))
    }
}

/// Which node answers a client's query, and what that costs in calls.
@Suite(.short) struct FollowerQueryTests {
    @Test func `a follower answers queries itself, and concurrent ones share a read index`() throws
    {
        try ThreeReplicas.run { world in
            let before = try world.readIndexes()
            expectEqual(try await world.size(), 1)
            expectEqual(try await world.query(world.scan())?.count, 1)
            expectEqual(try world.readIndexes() - before, 2)

            try await withThrowingDiscardingTaskGroup { group in
                for _ in 0..<40 { group.addTask { expectEqual(try await world.size(), 1) } }
            }
            expectTrue(try world.readIndexes() - before <= 4)
            expectEqual(world.counts, [42, 0])
        }
    }

    @Test(arguments: [(5, [6, 0]), (2_000, [0, 6])])
    func `a follower that lags misses no acknowledged write`(lagMilliseconds: Int, counts: [Int])
        throws
    {
        try ThreeReplicas.run { world in
            let before = try world.readIndexes()
            world.follower.durations.lanes[.metadata] = .milliseconds(lagMilliseconds)
            for size in 2...7 {
                try await world.put(size: size)
                expectEqual(try await world.size(), UInt64(size))
            }
            expectEqual(world.counts, counts)
            // Only one query waits in vain, and the others go straight to the leader.
            expectEqual(try world.readIndexes() - before, UInt64(max(counts[0], 1)))
        }
    }

    @Test(.ci) func `a follower whose disk hangs is bypassed until it has recovered`() throws {
        try ThreeReplicas.run { world in
            let before = try world.readIndexes()
            world.follower.durations.lanes[.scan] = .seconds(2)
            for _ in 0..<3 { expectEqual(try await world.query(world.scan())?.count, 1) }
            expectEqual(world.counts, [0, 3])
            expectEqual(try world.readIndexes() - before, 1)

            world.follower.durations.lanes[.scan] = nil
            try await world.wait(.seconds(4))
            expectEqual(try await world.query(world.scan())?.count, 1)
            // The read that was left behind has ended too.
            expectEqual(world.counts, [2, 3])
        }
    }

    @Test func `a query doesn't wait for another's round trip to a distant leader`() throws {
        try ThreeReplicas.run { world in
            world.testbed.simulator.network.conditions.delay =
                .milliseconds(20)...(.milliseconds(20))
            expectEqual(try await world.size(), 1)
            async let first = world.size()
            try await world.wait(.milliseconds(5))
            expectEqual(try await world.size(), 1)
            let size = try await first
            expectEqual(size, 1)
            expectEqual(world.counts, [2, 1])
        }
    }

    @Test(.full) func `a follower that has missed a restore doesn't answer from the lost history`()
        throws
    {
        try ThreeReplicas.run { world in
            let others = world.testbed.others(than: world.follower)
            let snapshots = others.map { $0.snapshotDisk() }
            for size in 2...30 { try await world.put(size: size) }
            expectEqual(try await world.size(), 30)
            world.follower.pause()
            for (machine, snapshot) in zip(others, snapshots) { machine.restoreDisk(snapshot) }
            for machine in others { world.testbed.cluster.restart(machine) }
            try await world.put(size: 100)

            // The follower gets the query before any message from a leader.
            async let first = world.sizeOnceAvailable()
            try await world.wait(.milliseconds(1))
            world.follower.resume()
            let size = try await first
            expectEqual(size, 100)
            for _ in 0..<20 { expectEqual(try await world.sizeOnceAvailable(), 100) }
        }
    }

    @Test func `only the leader answers until the upgrade is confirmed`() throws {
        try ThreeReplicas.run(release: .release03) { world in
            expectEqual(try await world.size(), 1)
            expectEqual(world.counts, [0, 1])
        }
    }

    @Test(.ci) func `a follower doesn't answer for a slot that has moved away`() throws {
        try ThreeReplicas.run { world in
            expectEqual(try await world.size(), 1)
            try await world.testbed.moveBucket()
            try await world.put(size: 2)
            let before = world.counts
            let error = await #expect(throws: ClusterError.self) { try await world.size() }
            expectTrue("\(error as Any)".contains("does not own the slot"), "\(error as Any)")
            expectEqual(zip(world.counts, before).map { $0 - $1 }, [1, 0])
        }
    }

    @Test func `a query beyond a limit is refused alike at the leader and at a follower`() throws {
        try ThreeReplicas.run { world in
            let query = world.scan(parts: BatchQuery.maxQueries + 1)
            for machine in [world.leader, world.follower] {
                let error = await #expect(throws: ClusterError.self) {
                    try await world.query(query, at: machine)
                }
                if case .exceedsLimit? = error { continue }
                Issue.record("\(machine.name): \(error as Any)")
            }
            expectEqual(world.counts, [0, 0])
        }
    }

    @Test func `every edge answers for its clients, but one node has searches and snapshots`()
        throws
    {
        try APIClient.run { _, ben in
            try await ben.create("ben/d/a")
            let (id, machines) = (try await ben.id("ben/d"), ben.testbed.cluster.machines)
            try await ben.wait(.seconds(1))
            let answers = try Answers(ben.testbed)
            func nodes(where matches: (any Query) -> Bool) -> Int {
                machines.count { answers.count(at: $0, where: matches) > 0 }
            }
            for client in ben.atEveryEdge {
                for target in ["tree/\(id)", "tree/\(id)?snapshot=0", "search?q=a"] {
                    try await client.get(target)
                }
            }
            expectEqual(nodes { ($0 as? TreeQuery).map { $0.snapshot == nil } ?? false }, 3)
            expectEqual(nodes { ($0 as? TreeQuery)?.snapshot != nil }, 1)
            expectEqual(nodes { $0 is SearchQuery }, 1)
        }
    }

    @Test func `a node sends itself no call for keys, or for the notes on a sync client`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        try Testbed(settings).run { testbed in
            let (client, bucket) = (try testbed.node(0).cluster, testbed.client.bucket)
            let id = try #require(AccessKeyID(testbed.cluster.credentials.accessKey))
            let scope = SigV4Scope(day: "20270101", region: "us-east-1")
            let before = testbed.sum(of: "holdfast_peer_calls_total")
            for _ in 0..<20 {
                let reply = await testbed.client.withAccess(on: testbed[0]) { _, _, end in
                    let found = try await client.bucketWithKey(bucket, deadline: end)
                    expectEqual(found?.key.count, 32)
                    let signing = try await client.signingKey(of: id, scope: scope, deadline: end)
                    expectEqual(signing?.0.id, id)
                    let check = try await client.checkSigV2(
                        of: id, over: [1], signature: bytes(20), deadline: end)
                    expectEqual(check, .invalid)
                    let request = SyncNotesRequest(reading: [.root], in: bucket, of: 1)
                    return try await client.syncNotes(request, deadline: end).items.count
                }
                expectEqual(reply, .success(1))
            }
            // Background work makes a few calls meanwhile.
            expectTrue(testbed.sum(of: "holdfast_peer_calls_total") - before < 10)
        }
    }
}
