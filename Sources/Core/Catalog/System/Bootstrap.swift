import OrderedStorage
import Placement
import Primitives
import Wire

/// Creates a cluster from the state prepared by `holdfast init`. It is group 0's first command.
package struct Bootstrap: Command {
    package static let rules = CommandRules(
        tag: 32, scope: .systemGroup, proposer: .leader, isIdempotent: true)

    package let cluster: ClusterID
    package let firstAccessKey: AccessKey
    package let linkKey: LinkKey
    package let nodes: [NodeRecord]
    package let layout: Layout
    package let groupTable: GroupTable

    package init(
        cluster: ClusterID, firstAccessKey: AccessKey, linkKey: LinkKey, nodes: [NodeRecord],
        layout: Layout, groupTable: GroupTable
    ) {
        self.cluster = cluster
        self.firstAccessKey = firstAccessKey
        self.linkKey = linkKey
        self.nodes = nodes
        self.layout = layout
        self.groupTable = groupTable
    }

    package enum Outcome: CommandOutcome {
        case bootstrapped
        /// The cluster already exists, with this ID. Nothing changed.
        case alreadyBootstrapped(ClusterID)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let rows = CatalogFamilies.rows
        if let present = try entry.view.cluster() { return .alreadyBootstrapped(present.id) }
        let cluster = Cluster(
            id: self.cluster, created: entry.now, firstAccessKey: self.firstAccessKey)
        entry.put(rows, CatalogKeys.cluster, cluster.row)
        entry.put(rows, CatalogKeys.layout, self.layout.row)
        entry.put(rows, CatalogKeys.groupTable, self.groupTable.row)
        entry.put(rows, CatalogKeys.linkKey(self.linkKey.id), self.linkKey.row)
        for node in self.nodes { entry.put(rows, CatalogKeys.node(node.id), node.row) }
        entry.system.setMaxNodeID(self.nodes.map(\.id).max() ?? NodeID(0))
        try entry.system.countNodesChange()
        // The key that wrapped the initial secrets becomes the wrapping key.
        if let key = WrappedSecret.masterKey(of: self.linkKey.wrappedPrivateKey) {
            entry.secrets.setMasterKeys(MasterKeys(wrapping: key))
        }
        try entry.secrets.count(self.linkKey.wrappedPrivateKey, isAdded: true)
        try entry.secrets.count(self.firstAccessKey.wrappedSecret, isAdded: true)
        return .bootstrapped
    }
}

extension Bootstrap: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeRaw(self.cluster.bytes)
        writer.write(self.firstAccessKey)
        writer.write(self.linkKey)
        writer.writeMessages(self.nodes)
        writer.write(self.layout)
        writer.write(self.groupTable)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            cluster: try ClusterID(from: &reader), firstAccessKey: try AccessKey(from: &reader),
            linkKey: try LinkKey(from: &reader),
            nodes: try reader.readMessages(field: "nodes", limit: CatalogLimits.nodes),
            layout: try Layout(from: &reader), groupTable: try GroupTable(from: &reader))
    }
}

extension ClusterID {
    init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let cluster = Self(bytes: Array(try reader.readRaw(16))) else {
            throw .invalid(field: "cluster", offset: at)
        }
        self = cluster
    }
}

extension Bootstrap.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .bootstrapped: writer.write(UInt8(64))
        case .alreadyBootstrapped(let cluster): writer.write(tag: 65) { $0.writeRaw(cluster.bytes) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 64: self = .bootstrapped
        case 65: self = .alreadyBootstrapped(try ClusterID(from: &reader))
        default: throw reader.unknownOutcome
        }
    }
}
