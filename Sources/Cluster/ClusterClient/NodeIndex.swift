import Catalog
import Primitives

/// What requests need to know of the node records, so that none of them scans all records.
struct NodeIndex: Sendable {
    let records: [NodeID: NodeRecord]
    let removed: Set<NodeID>
    let inDownZones: Set<NodeID>
    /// The cache nodes that weren't removed.
    let cacheNodes: [NodeRecord]

    init(_ records: [NodeRecord]) {
        self.records = Dictionary(records.map { ($0.id, $0) }) { first, _ in first }
        self.removed = Set(records.filter(\.isRemoved).map(\.id))
        self.inDownZones = Set(records.filter(\.isZoneDown).map(\.id))
        self.cacheNodes = records.filter { $0.cacheSite != nil && !$0.isRemoved }
    }
}
