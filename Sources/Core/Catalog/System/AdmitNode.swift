import OrderedStorage
import Placement
import Primitives
import Wire

/// Adds a node with all roles under a new ID, unless its key has one. The meta node that proposes
/// the command has verified that the node knows the cluster secret.
@Wire public struct AdmitNode: Command {
    public static let rules = CommandRules(
        tag: 157, scope: .systemGroup, proposer: .metaNode, isIdempotent: true)

    /// The SHA-256 of the node's public key.
    public let key: TokenHash
    @Limit(CatalogLimits.addressBytes) public let address: String
    /// The node's zone, or `nil` for that of its machine.
    @Limit(NodeDescriptor.zoneLimitBytes) public private(set) var zone: String?
    @Limit(NodeRecord.bootIDBytes) public private(set) var bootID: String?

    @Wire public enum Outcome: CommandOutcome {
        @Tag(153) case nodeAdmitted(NodeRecord)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let peers = try entry.view.nodes().filter { $0.isPeer }
        let enrollment = Enrollment.enrolled(key: self.key)
        for peer in peers {
            let recorded = try entry.view.get(Tables.enrollments[peer.id])
            if recorded == enrollment { return .nodeAdmitted(peer) }
        }
        let node = NodeID(try entry.view.maxNodeID().rawValue &+ 1)
        let neighbor = peers.first { $0.bootID != nil && $0.bootID == self.bootID }
        let zone = self.zone ?? neighbor?.descriptor.zone ?? NodeDescriptor.ownZone(of: node)
        let record = NodeRecord(
            descriptor: NodeDescriptor(id: node, zone: zone), address: self.address, roles: .all,
            bootID: self.bootID)
        entry.system.setMaxNodeID(node)
        try entry.system.setNodes([record])
        entry.put(Tables.enrollments[node], enrollment)
        return .nodeAdmitted(record)
    }
}
