import Primitives

/// Who proposes a command. `CallTable` enforces it for commands that arrive over the network.
///
/// The restrictions limit the damage that a compromised node can do. Only a leader decides when
/// chunks may be deleted, and a store reports only on its own copies. Only the operator changes
/// nodes, the layout, slot ownership and keys. Otherwise a removed node could rejoin, a bad layout
/// could hide data or copy it to the wrong nodes, and a planted key would give access long after
/// the node's removal.
public enum CommandProposer: Equatable, Sendable {
    /// An edge, or anybody else who is trusted with users' data.
    case edge
    /// Only the group's leader. It refuses such a command from any other node.
    case leader
    /// Any meta node, because another group's leader proposes the command. Meta nodes are already
    /// trusted with everything that this group stores.
    case metaNode
    /// The holder of the cluster's certificate authority, using a process without a role.
    case `operator`
    /// Only this node, on its own behalf. The command needs its own entry in `CallTable`.
    case node(NodeID)

    /// The node ID of the operator's processes. It is the maximum; real nodes are numbered from the
    /// bottom.
    public static let operatorNode = NodeID(.max)
}
