import Catalog
import IORuntime
import OrderedStorage
import Primitives
import Synchronization

/// A node's search indexes, which several threads use at once, each for another drive.
///
/// A search changes its drive's index, so the searches of one drive take turns. Nothing else is
/// locked while one runs: a scan of Ada's million names doesn't delay a search in Ben's drive.
final class SearchIndexes: Sendable {
    /// The exclusive right to search a drive.
    struct Turn: Sendable {
        fileprivate let drive: BucketName
        fileprivate let budget: FairBudget
        fileprivate let permit: FairBudget.Permit

        var isAwaited: Bool { self.budget.hasWaiters }
    }

    private let cache: Mutex<SearchCache>
    /// The drives that are being searched, with the number of searches that run or wait.
    private let queues = Mutex<[BucketName: (budget: FairBudget, count: Int)]>([:])

    init(capacityBytes: Int) { self.cache = Mutex(SearchCache(capacityBytes: capacityBytes)) }

    /// Waits until no other search has the drive. Returns `nil` at the deadline.
    func turn(at drive: BucketName, on loop: any EventLoop, by deadline: Instant) async -> Turn? {
        let budget = self.queues.withLock { (queues) -> FairBudget in
            let queue = queues[drive] ?? (budget: FairBudget(capacity: 1), count: 0)
            queues[drive] = (budget: queue.budget, count: queue.count + 1)
            return queue.budget
        }
        guard let permit = await budget.take(1, on: loop, by: deadline) else {
            self.leave(drive)
            return nil
        }
        return Turn(drive: drive, budget: budget, permit: permit)
    }

    func end(_ turn: Turn, charging rows: Int) {
        turn.budget.release(turn.permit, charging: rows)
        self.leave(turn.drive)
    }

    /// Answers a search. Blocking.
    ///
    /// - Parameter view: A snapshot that was taken during the caller's turn, so that it isn't older
    ///   than the index.
    func answer(
        _ query: SearchQuery, from view: CatalogView, isOverdue: @escaping () -> Bool
    ) throws(StoreError) -> CatalogAnswer {
        var loan = self.cache.withLock { $0.lend(query.drive) }
        defer { self.takeBack(loan) }
        return try view.answer(query, using: &loan, isOverdue: isOverdue)
    }

    private func takeBack(_ loan: SearchCache.Loan) { self.cache.withLock { $0.takeBack(loan) } }

    private func leave(_ drive: BucketName) {
        self.queues.withLock { queues in
            queues[drive]?.count -= 1
            if queues[drive]?.count == 0 { queues[drive] = nil }
        }
    }
}
