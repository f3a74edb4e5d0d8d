internal import OrderedStorage
internal import Primitives
internal import Wire

/// The group table, and what group 0 counts.
struct SystemRows {
    let entry: OpenEntry

    /// Counts a change of the nodes' records, so that nodes know when to ask for them.
    func countNodesChange() throws(StoreError) {
        let version = try self.entry.view.nodesVersion() + 1
        self.entry.put(CatalogFamilies.rows, CatalogKeys.nodesVersion, Counter(version).row)
    }

    func setGreatestNode(_ id: NodeID) {
        self.entry.put(
            CatalogFamilies.rows, CatalogKeys.greatestNode, Counter(UInt64(id.rawValue)).row)
    }

    /// Writes a group table whose moves have changed, under the next version.
    func setMoves(in table: GroupTable) {
        var next = table
        next.version &+= 1
        self.entry.put(CatalogFamilies.rows, CatalogKeys.groupTable, next.row)
    }
}
