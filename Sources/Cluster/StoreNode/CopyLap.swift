import Catalog
import Primitives

/// A walk over the copies that a store owes to its groups, page by page: always in that group where the
/// chunks that come next have the fewest copies left.
package struct CopyLap {
    /// Then it begins anew, for there may be chunks by now of which fewer copies are left.
    package let end: Instant
    /// Nodes that did not answer. They are not asked again, so that what they alone have does not hold
    /// up everything else.
    package var silent: Set<NodeID> = []
    /// The groups that may have more, and behind which place.
    private var places: [(group: GroupID, after: OwedPlace?)]

    package init(over groups: [GroupID], until end: Instant) {
        self.end = end
        self.places = groups.map { ($0, nil) }
    }

    /// Where it goes on; nil at its end.
    package var next: (group: GroupID, after: OwedPlace?)? {
        self.places.min {
            ($0.after?.copyCount ?? 0, $0.group) < ($1.after?.copyCount ?? 0, $1.group)
        }
    }

    /// A page of a group was gone through; nil: it was the last, or there is none to be had.
    package mutating func passed(_ group: GroupID, through place: OwedPlace?) {
        self.places.removeAll { $0.group == group }
        if let place { self.places.append((group, place)) }
    }
}
