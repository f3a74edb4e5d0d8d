import OrderedStorage
import Primitives
import Wire

/// Group 0's record of the cluster's version, and of the newest version that each node supports.
package struct VersionTable: Equatable, Sendable {
    /// The number of changes to the table.
    package private(set) var revision: UInt64 = 0
    package internal(set) var current = ClusterVersion.first
    var nodes: [NodeID: ClusterVersion] = [:]

    static let key = [CatalogKeys.Kind.versionTable.rawValue]

    /// Creates the table of a cluster that has no row for it.
    package init() {}

    /// Returns the newest version that a node supports. Unless it has said otherwise, that is the
    /// current one.
    package func newest(of node: NodeID) -> ClusterVersion { self.nodes[node] ?? self.current }

    static func stored(in view: CatalogView) throws(StoreError) -> Self? {
        try view.row(CatalogFamilies.rows, Self.key, as: Self.self)
    }

    /// Writes the table as its next revision.
    mutating func write(to entry: OpenEntry) {
        self.revision += 1
        entry.put(CatalogFamilies.rows, Self.key, self.row)
    }
}

extension VersionTable: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.revision)
        writer.write(self.current)
        writer.writeArray(self.nodes.sorted { $0.key < $1.key }) {
            $0.write($1.key.rawValue)
            $0.write($1.value)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.revision = try reader.read()
        self.current = try ClusterVersion(from: &reader)
        let at = reader.offset
        let nodes = try reader.readArray(field: "nodes", limit: CatalogLimits.nodes) {
            (reader) throws(FormatError) in
            (NodeID(try reader.read()), try ClusterVersion(from: &reader))
        }
        guard zip(nodes, nodes.dropFirst()).allSatisfy({ $0.0 < $1.0 }) else {
            throw .invalid(field: "nodes", offset: at)
        }
        self.nodes = Dictionary(uniqueKeysWithValues: nodes)
    }
}
