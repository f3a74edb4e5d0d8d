package import Primitives
internal import Wire

/// Who may propose a command. Every node of the cluster may propose most commands.
///
/// The others could do damage if a stolen node proposed them. Only a leader decides when chunks may
/// be deleted, and a store reports only on its own copies. Only the operator changes the nodes, the
/// layout, the owners of slots and the keys. So a removed node stays removed. A wrong layout would
/// hide data or copy it to the wrong nodes, and a key that a stolen node made would open data long
/// after the node was removed.
package enum CommandProposer: Equatable, Sendable {
    case anyNode
    /// The group's leader alone. It refuses such a command in a call of any node.
    case leader
    /// Any meta node, because the leader of another group proposes the command. Meta nodes may hold
    /// everything that this group holds anyway.
    case metaNode
    /// The user who holds the cluster's authority, through a process without a role.
    case `operator`
    /// This node, for itself.
    case node(NodeID)

    /// The node ID that the operator's processes use. It is the greatest one, and other nodes are
    /// numbered from the lowest.
    package static let operatorNode = NodeID(.max)

    /// Whether `peer` may send the command in a call.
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
    /// Who may propose an encoded command. The command is decoded only if this depends on its
    /// fields.
    ///
    /// - Throws: if this release does not know the command. No node may propose such a command.
    package static func proposer(ofEncoded bytes: [UInt8]) throws(FormatError) -> CommandProposer {
        guard let type = CommandTable.type(of: Self.tag(ofEncoded: bytes)) else {
            throw .invalid(field: "operation", offset: 0)
        }
        if let proposer = type.rules.proposer { return proposer }
        return try CatalogCommand(decoding: bytes).operation.proposer
    }

    /// The tag of the operation. It follows the version of the format and the identity, if there is
    /// one. 0, which no command has, if the bytes are too short.
    private static func tag(ofEncoded bytes: [UInt8]) -> UInt8 {
        guard bytes.count > 2 else { return 0 }
        let place = bytes[1] == 0 ? 2 : 2 + CommandIdentity.encodedBytes
        return place < bytes.count ? bytes[place] : 0
    }
}

extension CommandIdentity {
    fileprivate static let encodedBytes = 24
}
