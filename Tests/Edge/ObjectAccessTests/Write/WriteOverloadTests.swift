import ChunkProtocol
import IORuntime
import ObjectAccess
import Primitives
import Telemetry
import Testing

struct WriteOverloadTests {
    private static let body = someBytes(2_000)

    /// Makes all stores refuse 100 writes, which uses up the budget.
    private static func exhaust(_ world: AccessWorld) async {
        for node in FakeCluster.nodes { world.cluster.behaviors[node] = .overloaded }
        for _ in 0..<100 {
            await #expect(throws: OverloadError(.stores)) { try await world.put("k", Self.body) }
        }
        world.cluster.behaviors = [:]
    }

    @Test func `stores that are all slow get few extra copies`() throws {
        let world = try AccessWorld()
        world.run {
            for _ in 0..<20 { _ = try await world.put("k", Self.body) }
            for node in FakeCluster.nodes { world.cluster.behaviors[node] = .slow(.seconds(2)) }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<200 {
                    group.addTask { _ = try await world.put("k\(number)", Self.body) }
                }
                try await group.waitForAll()
            }
            #expect(world.access.counters.stores.handoffWrites.value <= 20)
        }
    }

    @Test func `stores that all refuse are reported as overloaded, and get few retries`() throws {
        let world = try AccessWorld()
        world.run {
            await Self.exhaust(world)
            #expect(world.access.counters.stores.handoffWrites.value <= HedgeBudget.maxSaved + 5)
            #expect(world.cluster.commits.isEmpty)
        }
    }

    @Test(arguments: [StoreBehavior.unreachable, .overloaded, .slow(.seconds(30))], [1, 2])
    func `broken stores are replaced even when the budget is used up`(
        behavior: StoreBehavior, count: Int
    ) throws {
        let world = try AccessWorld()
        world.run {
            await Self.exhaust(world)
            for node in FakeCluster.nodes.prefix(count) { world.cluster.behaviors[node] = behavior }
            let begun = world.loop.now
            for _ in 0..<40 { _ = try await world.put("k", Self.body) }
            #expect(world.loop.now - begun < .seconds(4))
            #expect(world.cluster.holdersAtCommit.joined().allSatisfy { $0 >= 3 })
        }
    }
}
