import Catalog
import Placement
import Primitives

/// Decides what follows from the absence of stores. The leader of group 0 runs it.
package struct OutagePlan: Sendable {
    /// Since when each store has been absent without an excuse.
    private var absentSince: [NodeID: Instant] = [:]

    package init() {}

    /// Returns the stores that have been absent for `timeout`, and whose chunks should move.
    ///
    /// Time doesn't count during a pause, or while a whole zone of several stores is absent: its
    /// chunks would fill the other zones. So its stores may also return one after another.
    package mutating func overdue(
        among records: [NodeRecord], absent: Set<NodeID>, for timeout: Duration, at now: Instant,
        date: Timestamp
    ) -> Set<NodeID> {
        let stores = records.filter { $0.roles.contains(.store) && $0.descriptor.state == .active }
        var since: [NodeID: Instant] = [:]
        for zone in Dictionary(grouping: stores, by: \.descriptor.zone).values
        where zone.count == 1 || zone.contains(where: { !absent.contains($0.id) }) {
            for store in zone where absent.contains(store.id) && store.pause(at: date) == nil {
                since[store.id] = self.absentSince[store.id] ?? now
            }
        }
        self.absentSince = since
        return Set(since.filter { now - $0.value >= timeout }.keys)
    }

    /// Returns the stores for which writes should stop waiting. There are some only if a single
    /// zone is left, and it can hold all copies.
    package static func downStores(of layout: Layout, absent: Set<NodeID>) -> Set<NodeID> {
        let stores = layout.nodes.filter { $0.state == .active }
        let up = stores.map(\.id).filter { !absent.contains($0) }
        let zones = layout.zones(of: up)
        guard zones.count == 1, up.count >= layout.replicaCount else { return [] }
        return Set(stores.filter { !zones.contains($0.zone) }.map(\.id))
    }
}
