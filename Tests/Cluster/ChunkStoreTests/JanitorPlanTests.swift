import Catalog
import Primitives
import StoreNode
import Testing

struct JanitorPlanTests {
    private static let holders = [NodeID(1), NodeID(2), NodeID(3)]
    private static let since = ChunkLife.Unreferenced(
        index: LogIndex(1), time: Timestamp(milliseconds: 1))

    private func finding(
        _ state: ChunkState, on node: UInt32, age: Duration = .seconds(1_000), down: [UInt32] = []
    ) -> JanitorPlan.Finding {
        JanitorPlan.finding(
            state, on: NodeID(node), age: age, orphanGrace: .seconds(100),
            isLive: { !down.contains($0.rawValue) })
    }

    private func present(
        _ life: ChunkLife, holders: [NodeID] = Self.holders, repair: ChunkRepair? = nil
    ) -> ChunkState {
        .present(ChunkRow(life: life, sealedLength: 116, holders: holders, repair: repair))
    }

    /// The chunk's life, and what is made of a copy that its row names and of another.
    private typealias Case = (ChunkLife, JanitorPlan.Finding, JanitorPlan.Finding)

    private static let cases: [Case] = [
        (.referenced(1), .inOrder, .unnamed),
        (.unreferenced(since), .inOrder, .unnamed),
        (.condemned(since), .inOrder, .unnamed),
        (.authorised([NodeID(1)]), .inOrder, .unnamed),
        (.authorised([NodeID(2)]), .unnamed, .unnamed),
        (.deleted(at: Timestamp(milliseconds: 1)), .unnamed, .unnamed),
    ]

    @Test(arguments: Self.cases)
    func `what a store makes of its copy depends on the chunk's life and on whom its row names`(
        life: ChunkLife, named: JanitorPlan.Finding, other: JanitorPlan.Finding
    ) {
        #expect(self.finding(self.present(life), on: 1) == named)
        #expect(self.finding(self.present(life), on: 9) == other)
    }

    @Test func `who owes a copy, or is to delete one, has heard of it already`() {
        var repair = ChunkRepair(since: Timestamp(milliseconds: 1))
        repair.owing = [NodeID(8)]
        repair.leaving = [NodeID(9)]
        let row = self.present(.referenced(1), repair: repair)
        #expect(self.finding(row, on: 8) == .inOrder)
        #expect(self.finding(row, on: 9) == .inOrder)
    }

    @Test func `a copy that no row names stays while a named one cannot be reached`() {
        #expect(self.finding(self.present(.referenced(1)), on: 9, down: [2]) == .surplus)
        #expect(self.finding(self.present(.referenced(1)), on: 9, age: .seconds(1)) == .inOrder)
    }

    @Test func `a copy of a chunk that has no other is told of at once`() {
        let row = self.present(.referenced(1), holders: [])
        #expect(self.finding(row, on: 9, age: .zero) == .unnamed)
    }

    @Test func `a chunk without a row is told of only when it is too old for an upload`() {
        #expect(self.finding(.absent, on: 1, age: .seconds(99)) == .inOrder)
        #expect(self.finding(.absent, on: 1, age: .seconds(100)) == .unnamed)
        // A clock that was set back since the chunk was stored.
        #expect(self.finding(.absent, on: 1, age: .seconds(-5)) == .inOrder)
    }

    @Test func `of a chunk that another group decides on, nothing is made`() {
        #expect(self.finding(.slotNotOwned, on: 1) == .elsewhere)
    }
}
