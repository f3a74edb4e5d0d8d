package import Primitives
internal import Wire

/// Who may propose a command. Most commands are open to every node.
///
/// The rest are restricted to limit the damage that a compromised node can do. Only a leader
/// decides when chunks may be deleted, and a store reports only on its own copies. Only the
/// operator changes nodes, the layout, slot ownership and keys. Otherwise a removed node could
/// rejoin, a bad layout could hide data or copy it to the wrong nodes, and a planted key would give
/// access long after the node's removal.
package enum CommandProposer: Equatable, Sendable {
    case anyNode
    /// Only the group's leader. It refuses such a command from any other node.
    case leader
    /// Any meta node, because another group's leader proposes the command. Meta nodes are already
    /// trusted with everything that this group stores.
    case metaNode
    /// The holder of the cluster's certificate authority, using a process without a role.
    case `operator`
    /// Only this node, on its own behalf.
    case node(NodeID)

    /// The node ID of the operator's processes. It is the maximum; real nodes are numbered from the
    /// bottom.
    package static let operatorNode = NodeID(.max)

    /// Returns whether `peer` may submit the command over the network.
    package func allows(_ peer: NodeID, metaNodes: @autoclosure () -> [NodeID]) -> Bool {
        switch self {
        case .anyNode: true
        case .leader: false
        case .metaNode: metaNodes().contains(peer)
        case .operator: peer == Self.operatorNode
        case .node(let node): node == peer
        }
    }
}

extension CatalogCommand {
    /// Returns who may propose an encoded command, decoding it only if that depends on its fields.
    ///
    /// - Throws: `FormatError` if this release can't decode the command, which no node may then
    ///   propose.
    package static func proposer(ofEncoded bytes: [UInt8]) throws(FormatError) -> CommandProposer {
        guard let type = CommandTable.type(of: Self.tag(ofEncoded: bytes)) else {
            throw .invalid(field: "operation", offset: 0)
        }
        if let proposer = type.rules.proposer { return proposer }
        return try CatalogCommand(decoding: bytes).operation.proposer
    }

    /// Returns the command's tag, which follows the format version and the optional identity. If
    /// the input is too short, returns the unused tag 0.
    private static func tag(ofEncoded bytes: [UInt8]) -> UInt8 {
        guard bytes.count > 2 else { return 0 }
        let place = bytes[1] == 0 ? 2 : 2 + CommandIdentity.encodedBytes
        return place < bytes.count ? bytes[place] : 0
    }
}

extension CommandIdentity {
    fileprivate static let encodedBytes = 24
}
