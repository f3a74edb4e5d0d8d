import Catalog
import Synchronization

/// Counts how often a state has gained or lost slots since it was opened.
///
/// Comparing the owned slots at two times would miss a restore between them, which takes the slots
/// and gives the same ones back with other rows.
final class SlotChanges: Sendable {
    private let changes = Atomic<UInt64>(0)

    var count: UInt64 { self.changes.load(ordering: .sequentiallyConsistent) }

    /// Notes an entry's invalidations. Call it after the entry's rows are visible.
    func note(_ invalidations: [Invalidation]) {
        for case .slots in invalidations { self.changes.add(1, ordering: .sequentiallyConsistent) }
    }
}
