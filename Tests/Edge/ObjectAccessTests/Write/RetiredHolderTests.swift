import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Placement
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// Tests uploads during which nodes 1 and 2 are drained, or fail.
@Suite struct RetiredHolderTests {
    private static let body = someBytes(1_000_000)
    private static let drained = [NodeID(1), NodeID(2)]

    /// The group learns of it before the edge.
    private static func drain(in cluster: FakeCluster) throws {
        let nodes = cluster.layout.nodes.map {
            Self.drained.contains($0.id) ? $0.with(.draining) : $0
        }
        cluster.layout = try LayoutBuilder.rebuild(from: cluster.layout, nodes: nodes)
        try Self.updateRule(in: cluster)
    }

    private static func updateRule(in cluster: FakeCluster) throws {
        let rule = HolderRule(cluster.layout, nodes: [])
        let follow = AnyCommand(FollowLayout(layout: rule.layout, holderRule: rule))
        try cluster.group.apply([CatalogCommand(operation: follow)])
    }

    @Test func `chunks on drained stores get new copies before they are acknowledged`() throws {
        let world = try AccessWorld()
        world.run {
            let source = InterruptedSource(Self.body, at: Self.body.count) {
                try Self.drain(in: world.cluster)
            }
            _ = try await world.put("a", source)
            expectEqual(world.cluster.commits.count, 2)
            for node in FakeCluster.nodes.dropLast() { world.cluster.behaviors[node] = .empty }
            try await expectEqual(world.get("a"), Self.body)
        }
    }

    @Test func `an upload waits until its group has learned that a drain was cancelled`() throws {
        let world = try AccessWorld()
        world.run {
            let cluster = world.cluster
            let nodes = cluster.layout.nodes
            try Self.drain(in: cluster)
            cluster.layout = try LayoutBuilder.rebuild(from: cluster.layout, nodes: nodes)
            try await world.client.refreshTables(by: world.loop.now + .seconds(1))
            // A commit names its layout only if all chunks are on their homes.
            cluster.behaviors[NodeID(3)] = .unreachable
            world.loop.spawn {
                do {
                    try await world.loop.sleep(for: .seconds(7))
                    try Self.updateRule(in: cluster)
                } catch { Issue.record(error) }
            }
            _ = try await world.put("a", Self.body)
            expectEqual(cluster.commits.count, 2)
            try await expectEqual(world.get("a"), Self.body)
        }
    }

    @Test func `an upload whose chunks are gone fails with a retryable error`() throws {
        let world = try AccessWorld()
        world.run {
            let source = InterruptedSource(Self.body, at: Self.body.count) {
                try Self.drain(in: world.cluster)
                for node in FakeCluster.nodes { world.cluster.behaviors[node] = .empty }
            }
            var failure: AccessError?
            do { _ = try await world.put("a", source) } catch { failure = error as? AccessError }
            expectEqual(failure, .unavailable("the stores with a part of this upload are gone"))
        }
    }

    /// Puts the body. The event happens ten seconds after most of its chunks were stored.
    private static func putSlowly(
        in world: AccessWorld, _ event: @escaping @Sendable () async throws -> Void
    ) async throws {
        let source = InterruptedSource(Self.body, at: Self.body.count) {
            try await world.loop.sleep(for: .seconds(10))
            try await event()
        }
        _ = try await world.put("a", source)
    }

    @Test func `chunks on wiped stores get new copies before they are acknowledged`() throws {
        let world = try AccessWorld()
        world.run {
            try await Self.putSlowly(in: world) { world.cluster.wipe(Self.drained) }
            expectEqual(world.cluster.holdersAtCommit.joined().min(), 3)
            try await expectEqual(world.get("a"), Self.body)
        }
    }

    @Test func `a store that is wiped while other chunks get new copies is noticed`() throws {
        let world = try AccessWorld()
        world.run {
            let cluster = world.cluster
            try await Self.putSlowly(in: world) {
                let counts = cluster.copies.map { ($0.value.count, $0.key) }.sorted { $0 < $1 }
                let (first, last) = (try #require(counts.first), try #require(counts.last))
                #expect(first.0 < last.0)
                cluster.wipe([first.1])
                world.loop.spawn {
                    do {
                        while cluster.frameReads.allSatisfy(\.isEmpty) {
                            try await world.loop.sleep(for: .microseconds(100))
                        }
                    } catch { Issue.record(error) }
                    cluster.wipe([last.1])
                    for node in FakeCluster.nodes {
                        cluster.behaviors[node] = .throttled(bytesPerSecond: 25_000)
                    }
                }
            }
            #expect(cluster.holdersAtCommit.joined().allSatisfy { $0 >= 3 })
            #expect(cluster.frameReads.contains { !$0.isEmpty })
            try await expectEqual(world.get("a"), Self.body)
        }
    }

    @Test(arguments: [NodeState.active, .silent])
    func `an unreachable holder counts until it has lost its share`(state: NodeState) throws {
        let world = try AccessWorld()
        world.run {
            let cluster = world.cluster
            try await Self.putSlowly(in: world) {
                for node in Self.drained { cluster.behaviors[node] = .unreachable }
                let nodes = cluster.layout.nodes.map {
                    Self.drained.contains($0.id) ? $0.with(state) : $0
                }
                cluster.layout = try LayoutBuilder.rebuild(from: cluster.layout, nodes: nodes)
                try await world.client.refreshTables(by: world.loop.now + .seconds(1))
            }
            let hasCopied = cluster.frameReads.contains { !$0.isEmpty }
            expectEqual(hasCopied, state == .silent)
        }
    }

    @Test func `an upload fails if all its stores were wiped`() throws {
        let world = try AccessWorld()
        world.run {
            var failure: AccessError?
            do {
                try await Self.putSlowly(in: world) { world.cluster.wipe(FakeCluster.nodes) }
            } catch { failure = error as? AccessError }
            expectEqual(failure, .unavailable("the stores with a part of this upload are gone"))
            expectEqual(world.cluster.commits.count, 0)
        }
    }
}

/// An in-memory body that runs a closure partway through.
final class InterruptedSource: BodySource {
    private let source: BytesSource
    private var position = 0
    private let place: Int
    private var interrupt: (() async throws -> Void)?

    init(_ bytes: [UInt8], at place: Int, _ interrupt: @escaping () async throws -> Void) {
        self.source = BytesSource(bytes)
        self.place = place
        self.interrupt = interrupt
    }

    func next(upTo limit: Int) async throws -> [UInt8] {
        let bytes = try await self.source.next(upTo: limit)
        self.position += bytes.count
        if self.position >= self.place, let interrupt = self.interrupt {
            self.interrupt = nil
            do { try await interrupt() } catch { throw BodyError.connection("\(error)") }
        }
        return bytes
    }
}
