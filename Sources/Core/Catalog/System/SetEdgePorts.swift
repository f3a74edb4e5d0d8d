import OrderedStorage
import Primitives
import Wire

/// The ports on which an edge serves clients.
package struct EdgePorts: Equatable, Sendable {
    package let http: UInt16
    /// The HTTPS port, or `nil` if the edge has no certificate.
    package let https: UInt16?

    package init(http: UInt16, https: UInt16?) {
        self.http = http
        self.https = https
    }
}

/// Records an edge's ports in its `NodeRecord`. Only that edge may propose it, because the other
/// edges trust web pages from these ports.
package struct SetEdgePorts: Command {
    package static let rules = CommandRules(
        tag: 208, scope: .systemGroup, proposer: nil, isIdempotent: true)

    package let node: NodeID
    package let ports: EdgePorts

    package init(_ ports: EdgePorts, of node: NodeID) {
        self.node = node
        self.ports = ports
    }

    package enum Outcome: UInt8, CommandOutcome {
        case edgePortsSet = 210
        /// The node is unknown or removed, or doesn't have the edge role.
        case noSuchEdge = 211
    }

    package var proposer: CommandProposer { .node(self.node) }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var record = try entry.view.node(self.node), record.roles.contains(.edge),
            !record.isRemoved
        else { return .noSuchEdge }
        guard record.edgePorts != self.ports else { return .edgePortsSet }
        record.edgePorts = self.ports
        entry.put(CatalogFamilies.rows, CatalogKeys.node(self.node), record.row)
        try entry.system.countNodesChange()
        return .edgePortsSet
    }
}

extension EdgePorts: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.http)
        writer.writeOptional(self.https) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            http: try reader.read(),
            https: try reader.readOptional { (reader) throws(FormatError) in try reader.read() })
    }
}

extension SetEdgePorts: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.node.rawValue)
        writer.write(self.ports)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let node = NodeID(try reader.read())
        self.init(try EdgePorts(from: &reader), of: node)
    }
}
