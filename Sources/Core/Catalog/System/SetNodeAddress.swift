import OrderedStorage
import Primitives
import Wire

/// Records the address at which the other nodes dial a node. Only that node may propose it.
package struct SetNodeAddress: Command {
    package static let rules = CommandRules(
        tag: 150, scope: .systemGroup, proposer: nil, isIdempotent: true)

    package let node: NodeID
    /// The address, as `host:port` or `[IPv6]:port`.
    package let address: String

    package init(_ address: String, of node: NodeID) {
        self.node = node
        self.address = address
    }

    package enum Outcome: UInt8, CommandOutcome {
        case nodeAddressSet = 150
        /// The node is unknown, removed or a cache node, or the address is malformed.
        case nodeAddressRefused = 151
    }

    package var proposer: CommandProposer { .node(self.node) }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard self.isWellFormed, var record = try entry.view.node(self.node), record.isPeer else {
            return .nodeAddressRefused
        }
        guard record.address != self.address else { return .nodeAddressSet }
        record.address = self.address
        entry.put(CatalogFamilies.rows, CatalogKeys.node(self.node), record.row)
        try entry.system.countNodesChange()
        return .nodeAddressSet
    }

    /// The host appears in URLs and response headers, so its characters are restricted.
    private var isWellFormed: Bool {
        let parts = self.address.splitBytes(separator: ":")
        return parts.count >= 2 && parts.last.flatMap { UInt16($0) } != nil
            && self.address.utf8.count <= CatalogLimits.addressBytes
            && self.address.utf8.allSatisfy(
                "abcdefghijklmnopqrstuvwxyz0123456789-.:[]".utf8.contains)
    }
}

extension SetNodeAddress: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.node.rawValue)
        writer.writeString(self.address)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let node = NodeID(try reader.read())
        self.init(
            try reader.readString(field: "address", limit: CatalogLimits.addressBytes), of: node)
    }
}
