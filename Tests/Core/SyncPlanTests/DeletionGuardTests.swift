import Primitives
import SyncPlan
import Testing

struct DeletionGuardTests {
    private let start = Instant(nanoseconds: 0)

    @Test(arguments: [
        (1_000, 9_000, false), (1_001, 9_000, true), (50, 100, false), (51, 100, true),
        (9, 9, false), (10, 10, true),
    ])
    func `more than 1,000 items or half of the folder are held`(items: Int, of: Int, isHeld: Bool) {
        var deletions = DeletionGuard()
        deletions.review(waiting: items, total: of, at: self.start)
        #expect(deletions.isHolding == isHeld)
    }

    @Test(arguments: [(600, true), (601, false)])
    func `deletions add up for ten minutes`(seconds: Int, isHeld: Bool) {
        var deletions = DeletionGuard()
        deletions.didApprove(1_000, at: self.start)
        deletions.review(waiting: 1, total: 9_000, at: self.start + .seconds(seconds))
        #expect(deletions.isHolding == isHeld)
    }

    @Test func `a hold lasts until no deletion is waiting`() {
        var deletions = DeletionGuard()
        let holds = [1_001, 1, 0].map { waiting in
            deletions.review(waiting: waiting, total: 9_000, at: self.start)
            return deletions.isHolding
        }
        #expect(holds == [true, true, false])
    }
}
