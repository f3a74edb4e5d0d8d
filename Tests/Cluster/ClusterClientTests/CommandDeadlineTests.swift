import Catalog
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import SimulatedRuntime
import Synchronization
import Testing

/// Commands that arrive late, or that their caller no longer wants.
@Suite struct CommandDeadlineTests {
    private static let group = GroupID(1)

    private static func warmWorld() throws -> PlayedWorld {
        let world = try PlayedWorld()
        try world.start()
        #expect(try world.createBucket("warm").value == .success(bucketCreated))
        return world
    }

    @Test func `a deadline is in cluster time, grows when refused, and then is omitted`() throws {
        let world = try Self.warmWorld()
        let time = world.environment.wallClock + .seconds(3_600)
        for node in FakeCluster.nodes {
            world.client.clock.heard(
                from: node, wall: time, roundTrip: .zero, at: world.environment.now)
        }
        world.cluster.state.withLock { $0.deadlines = [] }
        world.cluster.bend(Self.group, [.answers(.timedOut), .answers(.timedOut)])

        #expect(try world.createBucket().value == .success(bucketCreated))
        let quarters = world.cluster.state.withLock { $0.deadlines }.map { deadline in
            deadline.map { Int((($0 - time) / .milliseconds(250)).rounded()) }
        }
        #expect(quarters == [1, 8, nil])
    }

    @Test(arguments: [false, true])
    func `a dropped command has an unknown outcome if an attempt may have run`(
        mayHaveRun: Bool
    ) throws {
        let world = try Self.warmWorld()
        world.cluster.bend(Self.group, [.fails(.connectionLost(mayHaveRun: mayHaveRun))])
        let (command, checks) = (try PlayedWorld.create("photos"), Counter())
        let deadline = world.environment.now + .seconds(5)

        let error = try world.run { client, _ -> ClusterError? in
            do throws(ClusterError) {
                _ = try await client.submit(command, deadline: deadline) {
                    () throws(ClusterError) in
                    if checks.next() > 1 { throw .unavailable("gone") }
                }
                return nil
            } catch { return error }
        }.value
        #expect(error == (mayHaveRun ? .outcomeUnknown("gone") : .unavailable("gone")))
    }

    private final class Counter: Sendable {
        private let count = Atomic(0)
        func next() -> Int { self.count.add(1, ordering: .relaxed).newValue }
    }
}
