import Catalog
import Primitives

/// One pass over a store's pending copies. It always continues in the group whose next chunks have
/// the fewest copies.
package struct RepairPass {
    /// When the pass restarts, because more urgent chunks may have appeared.
    package let end: Instant
    /// The nodes that did not answer. They are skipped for the rest of the pass, so that they don't
    /// delay other repairs.
    package var silent: Set<NodeID> = []
    /// The unfinished groups and their cursors.
    private var cursors: [(group: GroupID, after: PendingCopyCursor?)]

    package init(over groups: [GroupID], until end: Instant) {
        self.end = end
        self.cursors = groups.map { ($0, nil) }
    }

    /// The next page to fetch, or `nil` if the pass is complete.
    package var next: (group: GroupID, after: PendingCopyCursor?)? {
        self.cursors.min {
            ($0.after?.copyCount ?? 0, $0.group) < ($1.after?.copyCount ?? 0, $1.group)
        }
    }

    /// Advances a group's cursor. `nil` finishes the group, after its last page or an error.
    package mutating func passed(_ group: GroupID, through place: PendingCopyCursor?) {
        self.cursors.removeAll { $0.group == group }
        if let place { self.cursors.append((group, place)) }
    }
}
