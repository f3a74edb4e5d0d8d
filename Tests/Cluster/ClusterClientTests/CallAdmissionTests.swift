import Catalog
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import SimulatedRuntime
import Synchronization
import Testing

@Suite struct CallAdmissionTests {
    private static let busy = [FakeCluster.Fate](repeating: .answers(.busy), count: 1_000)

    private static func world(_ fates: [FakeCluster.Fate]) throws -> PlayedWorld {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        for node in FakeCluster.nodes {
            world.client.clock.heard(
                from: node, wall: world.environment.wallClock, roundTrip: .zero,
                at: world.environment.now)
        }
        world.cluster.state.withLock { ($0.calls, $0.deadlines) = ([], []) }
        world.cluster.bend(GroupID(1), fates)
        return world
    }

    private static func submit(
        in world: PlayedWorld, isAbandoned: Bool = false
    ) throws -> (value: Result<CommandResult, ClusterError>, took: Duration) {
        let context = TenantContext(.user("ada"), isAbandoned: { isAbandoned })
        let (command, end) = (try PlayedWorld.create("photos"), world.environment.now + .seconds(2))
        return try world.run { client, _ in
            await context.run { await client.tried(command, deadline: end) }
        }
    }

    @Test func `busy ends as overload, after few attempts whose deadlines never grow`() throws {
        let world = try Self.world(Self.busy)
        #expect(try Self.submit(in: world).value == .failure(.overloaded(.commands)))
        let deadlines = world.cluster.state.withLock { $0.deadlines }
        let latest = world.environment.wallClock + .milliseconds(260)
        #expect((4...16).contains(deadlines.count))
        #expect(deadlines.allSatisfy { $0.map { $0 <= latest } ?? false })
    }

    @Test func `a command whose client has gone isn't repeated`() throws {
        let world = try Self.world(Self.busy)
        _ = try Self.submit(in: world, isAbandoned: true)
        #expect(world.cluster.calls.count == 1)
    }

    @Test func `a command that may have run keeps its identity after busy`() throws {
        let world = try Self.world([
            .failsAfterRunning(.connectionLost(mayHaveRun: true)), .answers(.busy),
        ])
        #expect(try Self.submit(in: world).value == .success(bucketCreated))
        #expect(Set(world.cluster.calls.compactMap { $0.command?.identity?.sequence }).count == 1)
    }

    @Test func `a command that may have run never ends as overload`() throws {
        let world = try Self.world(
            [.failsAfterRunning(.connectionLost(mayHaveRun: true))] + Self.busy)
        let result = try Self.submit(in: world).value
        if case .failure(.outcomeUnknown) = result { return }
        Issue.record("unexpected result: \(result)")
    }

    @Test func `one tenant can't fill the command window`() throws {
        let world = try Self.world(Array(repeating: .isSilent, count: 1_100))
        let (client, command) = (world.client, try PlayedWorld.create("later"))
        let deadline = world.environment.now + .seconds(30)
        for _ in 0..<1_100 {
            world.loop.spawn(for: TenantContext(.user("eve"))) {
                _ = await client.tried(command, deadline: deadline)
            }
        }
        _ = world.simulator.run(for: .milliseconds(100), until: { false })
        world.cluster.bend(GroupID(1), [])
        let (result, took) = try Self.submit(in: world)
        #expect(result == .success(bucketCreated))
        #expect(took < .milliseconds(100))
    }

    @Test(arguments: [
        Tenant.system, .anonymous(of: "ada", link: "1", cacheNode: nil, address: "::1"),
    ])
    func `a call carries its tenant`(tenant: Tenant) throws {
        let request = TenantContext.$current.withValue(TenantContext(tenant)) {
            ReadIndexRequest(group: GroupID(1)).peerRequest
        }
        #expect(try ReadIndexRequest.read(request).tenant == tenant)
    }
}
