import Placement
import Primitives
import Wire

/// The versions of group 0's tables that a node already has.
package struct TableVersions: Equatable, Sendable {
    package var layout: LayoutVersion
    package var groupTable: UInt64
    /// The number of changes to node records.
    package var nodes: UInt64

    package init(layout: LayoutVersion = .none, groupTable: UInt64 = 0, nodes: UInt64 = 0) {
        self.layout = layout
        self.groupTable = groupTable
        self.nodes = nodes
    }
}

/// A consistent snapshot of the tables that every node caches. A table is `nil` if the requester's
/// copy is current, so an answer without changes takes a few bytes.
package struct ClusterTables: Equatable, Sendable {
    package struct Nodes: Equatable, Sendable {
        package let version: UInt64
        /// The nodes in ID order.
        package let records: [NodeRecord]

        package init(version: UInt64, records: [NodeRecord]) {
            self.version = version
            self.records = records
        }
    }

    package let layout: Layout?
    package let groupTable: GroupTable?
    package let nodes: Nodes?
    /// The last backup, or `nil` if there has been none. It is small, and in every answer.
    package let backup: BackupStatus?
    /// The version table, or `nil` if group 0 has none. It is also in every answer.
    package let versions: VersionTable?

    package init(
        layout: Layout? = nil, groupTable: GroupTable? = nil, nodes: Nodes? = nil,
        backup: BackupStatus? = nil, versions: VersionTable? = nil
    ) {
        self.versions = versions
        self.backup = backup
        self.layout = layout
        self.groupTable = groupTable
        self.nodes = nodes
    }
}

extension TableVersions: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.layout.rawValue)
        writer.write(self.groupTable)
        writer.write(self.nodes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            layout: LayoutVersion(try reader.read()), groupTable: try reader.read(),
            nodes: try reader.read())
    }
}

extension ClusterTables: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.writeOptionalMessage(self.layout)
        writer.writeOptionalMessage(self.groupTable)
        writer.writeOptionalMessage(self.nodes)
        writer.writeOptionalMessage(self.backup)
        writer.writeOptionalMessage(self.versions)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init(
            layout: try reader.readOptionalMessage(),
            groupTable: try reader.readOptionalMessage(),
            nodes: try reader.readOptionalMessage(), backup: try reader.readOptionalMessage(),
            versions: try reader.readOptionalMessage())
    }
}

extension ClusterTables.Nodes: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.version)
        writer.writeMessages(self.records)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            version: try reader.read(),
            records: try reader.readMessages(field: "nodes", limit: CatalogLimits.nodes))
    }
}
