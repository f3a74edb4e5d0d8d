import Catalog
import Placement
import Primitives

/// Decides what follows when a container comes back with another volume, or on another machine.
package enum ReplacementPlan {
    /// Maps each replaced node to the one that has taken its address.
    ///
    /// An address belongs to the newest node that runs, or else to the newest. So a volume that
    /// comes back replaces its own successor. A running node is never replaced.
    package static func successors(among records: [NodeRecord], running: Set<NodeID>)
        -> [NodeID: NodeID]
    {
        let members = records.filter { $0.roles == .all && !$0.isRemoved }
        var successors: [NodeID: NodeID] = [:]
        for rivals in Dictionary(grouping: members, by: \.address).values {
            let nodes = rivals.map(\.id)
            let owner = running.intersection(nodes).max() ?? nodes.max()
            for node in nodes where node != owner && !running.contains(node) {
                successors[node] = owner
            }
        }
        return successors
    }

    /// Returns the zone for a new node, or `nil` to leave it to `AdmitNode`.
    ///
    /// Unless it asks for a named zone, it inherits one: from the members on its machine, or else
    /// from the member whose address it takes. Otherwise `holdfast node set-zone` would last only
    /// until a pod's volume is replaced.
    ///
    /// - Parameter wanted: The node's `--zone`, or the zone of its named machine.
    package static func zone(
        wanted: String?, at address: String, bootID: String?, among records: [NodeRecord]
    ) -> String? {
        if let wanted, wanted != NodeRecord.zone(ofMachine: bootID) { return wanted }
        let members = records.filter(\.isPeer).sorted { $0.id > $1.id }
        let neighbors = members.filter { $0.bootID != nil && $0.bootID == bootID }
        let source =
            (neighbors.isEmpty ? members : neighbors).first { $0.address == address }
            ?? neighbors.first
        guard let descriptor = source?.descriptor, descriptor.hasNamedZone else { return wanted }
        return descriptor.zone
    }

    /// Moves nodes to the zones of their named machines. A zone that the operator has named stays.
    package static func zoneUpdates(for records: [NodeRecord]) -> [NodeID: NodeUpdate] {
        var updates: [NodeID: NodeUpdate] = [:]
        for record in records where record.isPeer && !record.descriptor.hasNamedZone {
            if let zone = NodeRecord.zone(ofMachine: record.bootID), zone != record.descriptor.zone
            {
                updates[record.id] = .zone(zone)
            }
        }
        return updates
    }
}
