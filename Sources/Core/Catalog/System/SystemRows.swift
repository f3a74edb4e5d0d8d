import OrderedStorage
import Primitives

/// Updates group 0's group table and counters.
struct SystemRows {
    let entry: OpenEntry

    /// Writes node records and increments their version, so that nodes know to refetch them.
    func setNodes(_ records: [NodeRecord]) throws(StoreError) {
        for record in records { self.entry.put(Tables.nodes[record.id], record) }
        let version = try self.entry.view.nodesVersion() + 1
        self.entry.put(Tables.nodesVersion.key, StoredCount(version))
    }

    func setMaxNodeID(_ id: NodeID) {
        self.entry.put(Tables.maxNodeID.key, StoredCount(UInt64(id.rawValue)))
    }

    /// Writes a group table with changed moves, and increments its version.
    func setMoves(in table: GroupTable) {
        var next = table
        next.version &+= 1
        self.entry.put(Tables.groupTable.key, next)
    }
}
