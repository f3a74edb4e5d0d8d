import OrderedStorage
import Primitives
import Wire

/// The ports on which an edge serves clients.
@Wire public struct EdgePorts: WireMessage, Equatable {
    public let http: UInt16
    /// The HTTPS port, or `nil` if the edge has no certificate.
    public let https: UInt16?
}

/// Records an edge's ports in its `NodeRecord`. Only that edge may propose it, because the other
/// edges trust web pages from these ports.
@Wire public struct SetEdgePorts: Command {
    public static let rules = CommandRules(
        tag: 208, scope: .systemGroup, proposer: nil, isIdempotent: true)

    @Label("_") public let ports: EdgePorts
    @Label("of") public let node: NodeID

    public enum Outcome: UInt8, CommandOutcome {
        case edgePortsSet = 210
        /// The node is unknown or removed, or doesn't have the edge role.
        case noSuchEdge = 211
    }

    public var proposer: CommandProposer { .node(self.node) }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var record = try entry.view.node(self.node), record.roles.contains(.edge),
            !record.isRemoved
        else { return .noSuchEdge }
        guard record.edgePorts != self.ports else { return .edgePortsSet }
        record.edgePorts = self.ports
        try entry.system.setNodes([record])
        return .edgePortsSet
    }
}
