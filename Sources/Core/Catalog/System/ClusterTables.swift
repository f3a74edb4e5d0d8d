import Placement
import Primitives
import Wire

/// The versions of group 0's tables that a node already has.
@Wire public struct TableVersions: WireMessage, Equatable {
    public var layout: LayoutVersion = LayoutVersion.none
    public var groupTable: UInt64 = 0
    /// The number of changes to node records.
    public var nodes: UInt64 = 0
    /// `VersionTable.revision`.
    public var versions: UInt64 = 0
}

/// A consistent snapshot of the tables that every node caches. A table is `nil` if the requester's
/// copy is current, so an answer without changes takes a few bytes.
@Wire public struct ClusterTables: WireMessage, Equatable {
    @Wire public struct Nodes: WireMessage, Equatable {
        public let version: UInt64
        /// The nodes in ID order.
        @Limit(CatalogLimits.nodes) public let records: [NodeRecord]
    }

    public private(set) var layout: Layout?
    public private(set) var groupTable: GroupTable?
    public private(set) var nodes: Nodes?
    /// The last backup, or `nil` if there has been none. It is small, and in every answer.
    public private(set) var backup: BackupStatus?
    /// The version table, which is also `nil` if group 0 has none.
    public private(set) var versions: VersionTable?
    /// Whether a restore has started and not finished.
    public private(set) var isRestoring = false
    /// `ACMEState.revision`, by which edges notice a new certificate.
    public private(set) var acmeRevision: UInt64 = 0
    /// The IDs of the master keys, for meta nodes without a replica of group 0.
    public private(set) var masterKeys: MasterKeys?
}
