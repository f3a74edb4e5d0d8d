import OrderedStorage
import Primitives
import Wire

/// Records the newest cluster version that a node supports. Only that node may propose it.
///
/// The log orders it with `RaiseClusterVersion`: a node that goes back to an older release either
/// blocks the upgrade or is refused.
@Wire public struct SetNodeVersion: Command {
    public static let rules = CommandRules(
        tag: 240, scope: .systemGroup, proposer: nil, isIdempotent: true)

    @Label("_") public let newest: ClusterVersion
    @Label("of") public let node: NodeID

    public enum Outcome: UInt8, CommandOutcome {
        case nodeVersionSet = 240
        /// The cluster's version is later, or the node is unknown, removed or a cache node.
        case nodeVersionRefused = 241
    }

    public var proposer: CommandProposer { .node(self.node) }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var table = try VersionTable.stored(in: entry.view) ?? VersionTable()
        let peers = Set(try entry.view.nodes().filter(\.isPeer).map(\.id))
        guard self.newest >= table.current, peers.contains(self.node) else {
            return .nodeVersionRefused
        }
        table.nodes = table.nodes.filter { peers.contains($0.key) }
        table.nodes[self.node] = self.newest
        table.write(to: entry)
        return .nodeVersionSet
    }
}
