import Placement
import Primitives
import Wire

/// The versions of group 0's tables that a node already has.
@Wire package struct TableVersions: WireMessage, Equatable {
    package var layout: LayoutVersion = LayoutVersion.none
    package var groupTable: UInt64 = 0
    /// The number of changes to node records.
    package var nodes: UInt64 = 0
}

/// A consistent snapshot of the tables that every node caches. A table is `nil` if the requester's
/// copy is current, so an answer without changes takes a few bytes.
@Wire package struct ClusterTables: WireMessage, Equatable {
    @Wire package struct Nodes: WireMessage, Equatable {
        package let version: UInt64
        /// The nodes in ID order.
        @Limit(CatalogLimits.nodes) package let records: [NodeRecord]
    }

    package private(set) var layout: Layout?
    package private(set) var groupTable: GroupTable?
    package private(set) var nodes: Nodes?
    /// The last backup, or `nil` if there has been none. It is small, and in every answer.
    package private(set) var backup: BackupStatus?
    /// The version table, or `nil` if group 0 has none. It is also in every answer.
    package private(set) var versions: VersionTable?
}
