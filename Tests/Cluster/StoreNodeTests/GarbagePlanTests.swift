import Catalog
import Placement
import Primitives
import StoreNode
import Testing

struct GarbagePlanTests {
    private static let holders = [NodeID(1), NodeID(2), NodeID(3)]
    private static let since = ChunkLifecycle.Unreferenced(
        index: LogIndex(1), time: Timestamp(milliseconds: 1))

    private func finding(
        _ state: ChunkState, on node: UInt32, age: Duration = .seconds(1_000), down: [UInt32] = []
    ) -> GarbagePlan.Finding {
        GarbagePlan.finding(
            state, on: NodeID(node), age: age, orphanGrace: .seconds(100),
            isLive: { !down.contains($0.rawValue) })
    }

    private func present(
        _ lifecycle: ChunkLifecycle, holders: [NodeID] = Self.holders, repair: ChunkRepair? = nil
    ) -> ChunkState {
        .present(
            ChunkRow(lifecycle: lifecycle, sealedLength: 116, holders: holders, repair: repair))
    }

    /// A chunk's lifecycle, and the findings for a listed and an unlisted copy.
    private typealias Case = (ChunkLifecycle, GarbagePlan.Finding, GarbagePlan.Finding)

    private static let cases: [Case] = [
        (.referenced(1), .expected, .orphaned),
        (.unreferenced(since), .expected, .orphaned),
        (.markedForDeletion(since), .expected, .orphaned),
        (.authorized([NodeID(1)]), .expected, .orphaned),
        (.authorized([NodeID(2)]), .orphaned, .orphaned),
        (.deleted(at: Timestamp(milliseconds: 1)), .orphaned, .orphaned),
    ]

    @Test(arguments: Self.cases)
    func `a finding depends on the chunk's lifecycle and on which nodes its row lists`(
        lifecycle: ChunkLifecycle, named: GarbagePlan.Finding, other: GarbagePlan.Finding
    ) {
        #expect(self.finding(self.present(lifecycle), on: 1) == named)
        #expect(self.finding(self.present(lifecycle), on: 9) == other)
    }

    @Test func `a pending copy or deletion is not orphaned`() {
        var repair = ChunkRepair(since: Timestamp(milliseconds: 1))
        repair.pendingCopies = [NodeID(8)]
        repair.pendingDeletions = [NodeID(9)]
        let row = self.present(.referenced(1), repair: repair)
        #expect(self.finding(row, on: 8) == .expected)
        #expect(self.finding(row, on: 9) == .expected)
    }

    @Test func `an unlisted copy is kept while a holder is unreachable`() {
        #expect(self.finding(self.present(.referenced(1)), on: 9, down: [2]) == .surplus)
        #expect(self.finding(self.present(.referenced(1)), on: 9, age: .seconds(1)) == .expected)
    }

    @Test func `a copy of a live chunk is deleted only after its holders have confirmed theirs`() {
        func deletion(holders: Int, pending: [UInt32]) -> GarbagePlan.Deletion {
            var repair = ChunkRepair(since: Timestamp(milliseconds: 1))
            repair.pendingCopies = pending.map { NodeID($0) }
            repair.pendingDeletions = [NodeID(9)]
            let state = self.present(
                .referenced(1), holders: Array(Self.holders.prefix(holders)), repair: repair)
            return GarbagePlan.deletion(state, fragment: nil, on: NodeID(9))
        }
        let all = Self.holders.map { RecordLocation(node: $0) }
        #expect(deletion(holders: 3, pending: []) == .after(all))
        #expect(deletion(holders: 3, pending: [4]) == .after(all))
        #expect(deletion(holders: 2, pending: [3]) == .postpone)
        #expect(deletion(holders: 0, pending: [1, 2, 3]) == .postpone)
        #expect(deletion(holders: 0, pending: [1, 2, 9]) == .keep)
    }

    @Test func `a fragment that has moved frees its space while another waits for some`() {
        let ids = ErasureCode.threePlusTwo.fragments
        func waits(_ fragment: FragmentID?, held: Int) -> Bool {
            var row = ChunkRow(lifecycle: .referenced(1), sealedLength: 116, holders: [])
            row.coding = ChunkCoding(
                code: .threePlusTwo, phase: .coded,
                digests: ids.map { _ in FragmentDigest(high: 1, low: 1) })
            for id in ids.prefix(held) { row[id].holders = [NodeID(UInt32(id.index + 1))] }
            var repair = ChunkRepair(since: Timestamp(milliseconds: 1))
            repair.pendingCopies = [NodeID(8)]
            row[ids[4]].repair = repair
            return GarbagePlan.deletion(.present(row), fragment: fragment, on: NodeID(9))
                == .postpone
        }
        #expect(!waits(ids[0], held: 4) && !waits(nil, held: 5))
        #expect(waits(ids[4], held: 4) && waits(nil, held: 4) && waits(ids[0], held: 3))
    }

    @Test func `a fragment of a chunk that has its copies back needs no grace period`() {
        let finding = GarbagePlan.finding(
            self.present(.referenced(1)), fragment: ErasureCode.threePlusTwo.fragments[0],
            on: NodeID(9), age: .zero, orphanGrace: .seconds(100), isLive: { _ in true })
        #expect(finding == .orphaned)
    }

    @Test func `an unlisted last copy is reported at once`() {
        let row = self.present(.referenced(1), holders: [])
        #expect(self.finding(row, on: 9, age: .zero) == .orphaned)
    }

    @Test func `a chunk without a row is orphaned only after the grace period`() {
        #expect(self.finding(.absent, on: 1, age: .seconds(99)) == .expected)
        #expect(self.finding(.absent, on: 1, age: .seconds(100)) == .orphaned)
        // A clock that was set back since the chunk was stored.
        #expect(self.finding(.absent, on: 1, age: .seconds(-5)) == .expected)
    }

    @Test func `a chunk whose slot has moved is skipped`() {
        #expect(self.finding(.slotNotOwned, on: 1) == .elsewhere)
    }
}
