import Catalog
import CatalogSupport
import MetaNode
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

/// The commands that a leader derives from its group's queues.
@Suite struct SweepPlanTests {
    private static let slot = Slot(rawValue: 5)
    private static let start = Timestamp(milliseconds: 1_000_000)
    private static let homes = [NodeID(1), NodeID(2), NodeID(3)]

    private static func key(_ counter: UInt64) -> ChunkKey {
        ChunkKey(slot: Self.slot, name: ChunkName(high: 1, low: counter))
    }

    /// A group that has applied these operations, an entry each, a second apart.
    private static func view(_ operations: [AnyCommand]) throws -> CatalogView {
        let catalog = Catalog(group: GroupID(1))
        let store = MemoryStore(families: CatalogFamilies.all)
        let adopt = AnyCommand(
            AdoptSlots(slots: SlotRange(first: Self.slot, last: Self.slot), epoch: Epoch(1)))
        for (place, operation) in ([adopt] + operations).enumerated() {
            let applied = try catalog.execute(
                [CatalogCommand(operation: operation)], at: LogIndex(UInt64(place) + 1),
                clock: Self.start + .seconds(Int64(place)), reading: store)
            try store.write(applied.batch, .unlogged)
        }
        return CatalogView(store)
    }

    private func steps(
        _ view: CatalogView, at clock: Duration, downtime: Duration? = nil, removed: [NodeID] = []
    ) throws -> [SweepStep] {
        let date = Self.start + clock
        let restarted = downtime.map { ClockReading(date: date, term: Term(2), uptime: clock - $0) }
        let criteria = SweepCriteria(
            clock: restarted ?? ClockReading(steady: date), grace: .seconds(100),
            uploadTimeout: .seconds(100),
            limit: 10, manifestLimit: 10, removed: removed)
        return SweepPlan.steps(
            for: try SweepPage(of: view, criteria), grace: criteria.grace,
            homes: { _ in Self.homes })
    }

    private static let orphan = AnyCommand(
        MarkChunksForDeletion(holder: NodeID(4), chunks: [Self.key(1)]))
    private static let authorize = AnyCommand(
        AuthorizeDeletions(
            grace: .seconds(100), chunks: [.init(key: Self.key(1), homes: Self.homes)]))

    /// Log time stands still without writes, so the leader's clock decides what is due.
    @Test func `a grace period ends even in a group without writes`() throws {
        let view = try Self.view([Self.orphan])
        try expectEqual(self.steps(view, at: .seconds(100)), [])
        let steps = try self.steps(view, at: .seconds(101))
        expectEqual(steps.map(\.kind), [.authorize])
        expectEqual(steps.map(\.operation), [Self.authorize])
    }

    @Test func `downtime does not count towards a grace period`() throws {
        let view = try Self.view([Self.orphan])
        try expectEqual(self.steps(view, at: .seconds(1_099), downtime: .seconds(1_000)), [])
        try expectEqual(self.steps(view, at: .seconds(1_100), downtime: .seconds(1_000)).count, 1)
    }

    @Test(.ci) func `deletions are confirmed on behalf of a removed node`() throws {
        let soon = AnyCommand(
            AuthorizeDeletions(grace: .zero, chunks: [.init(key: Self.key(1), homes: Self.homes)]))
        let view = try Self.view([Self.orphan, soon])
        try expectEqual(self.steps(view, at: .seconds(300)), [])
        let steps = try self.steps(view, at: .seconds(300), removed: [NodeID(2), NodeID(9)])
        expectEqual(
            steps.map(\.operation),
            [
                AnyCommand(ConfirmDeletions(node: NodeID(2), chunks: [Self.key(1)]))
            ])
    }

    @Test func `tombstones are purged after a day`() throws {
        let soon = AnyCommand(
            AuthorizeDeletions(grace: .zero, chunks: [.init(key: Self.key(1), homes: [NodeID(4)])]))
        let confirm = AnyCommand(ConfirmDeletions(node: NodeID(4), chunks: [Self.key(1)]))
        let view = try Self.view([Self.orphan, soon, confirm])
        try expectEqual(self.steps(view, at: .seconds(86_402)), [])
        let steps = try self.steps(view, at: .seconds(86_403))
        expectEqual(steps.map(\.kind), [.forget])
        expectEqual(steps.map(\.operation), [AnyCommand(ForgetChunks([Self.key(1)]))])
    }
}
