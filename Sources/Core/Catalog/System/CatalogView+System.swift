import OrderedStorage
import Placement
import Primitives
import Wire

/// The rows of the system group, and the version, master keys and backup hold of every group.
extension CatalogView {
    /// Returns the cluster's version as this group has stored it. Commands may write its formats.
    public func clusterVersion() throws(StoreError) -> ClusterVersion {
        // A data group has no row for release 0.3.0's version, and runs no command below that.
        if let version = try self.get(Tables.groupVersion.key) { return version }
        return try VersionTable.stored(in: self)?.current ?? .release03
    }

    public func masterKeys() throws(StoreError) -> MasterKeys {
        try self.get(Tables.masterKeys.key) ?? MasterKeys()
    }

    func acmeState() throws(StoreError) -> ACMEState {
        try self.get(Tables.acme.key) ?? ACMEState()
    }

    /// Returns the last hold, which may have expired.
    public func backupHold() throws(StoreError) -> BackupHold? {
        try self.get(Tables.backupHold.key)
    }

    public func layout() throws(StoreError) -> Layout? { try self.get(Tables.layout.key) }

    public func groupTable() throws(StoreError) -> GroupTable? {
        try self.get(Tables.groupTable.key)
    }

    public func node(_ id: NodeID) throws(StoreError) -> NodeRecord? {
        try self.get(Tables.nodes[id])
    }

    /// Returns all nodes in ID order.
    public func nodes() throws(StoreError) -> [NodeRecord] { try self.values(Tables.nodes.all) }

    /// Returns the number of changes to node records, or 0 before bootstrap.
    func nodesVersion() throws(StoreError) -> UInt64 {
        try self.get(Tables.nodesVersion.key)?.value ?? 0
    }

    func maxNodeID() throws(StoreError) -> NodeID {
        NodeID(UInt32(truncatingIfNeeded: try self.get(Tables.maxNodeID.key)?.value ?? 0))
    }

    func restore() throws(StoreError) -> Restore? { try self.get(Tables.restore.key) }
}
