import OrderedStorage
import Primitives
import Wire

/// Group 0's record of the cluster's version, and of the newest version that each node supports.
@Wire public struct VersionTable: WireMessage, Equatable {
    /// The number of changes to the table.
    public private(set) var revision: UInt64 = 0
    public internal(set) var current: ClusterVersion = .first
    @Limit(CatalogLimits.nodes) var nodes: [NodeID: ClusterVersion] = [:]

    /// Creates the table of a cluster that has no row for it.
    public init() {}

    /// Returns the newest version that a node supports. Unless it has said otherwise, that is the
    /// current one.
    public func newest(of node: NodeID) -> ClusterVersion { self.nodes[node] ?? self.current }

    static func stored(in view: CatalogView) throws(StoreError) -> Self? {
        try view.get(Tables.versionTable.key)
    }

    /// Writes the table as its next revision.
    mutating func write(to entry: OpenEntry) {
        self.revision += 1
        entry.put(Tables.versionTable.key, self)
    }
}
