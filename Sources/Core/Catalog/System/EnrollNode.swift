import OrderedStorage
import Placement
import Primitives
import Wire

/// Records the key of a node, once. For a new node, that uses up its join token and creates its
/// record. A node that was created with a certificate has a record already, and the meta node that
/// proposes the command has verified that certificate.
@Wire public struct EnrollNode: Command {
    public static let rules = CommandRules(
        tag: 155, scope: .systemGroup, proposer: .metaNode, isIdempotent: true)

    public let node: NodeID
    /// The SHA-256 of the node's public key.
    public let key: TokenHash
    /// The SHA-256 of the join token's secret, for a new node.
    public let secret: TokenHash?
    /// The peer address of a new node.
    @Limit(CatalogLimits.addressBytes) public let address: String

    public enum Outcome: UInt8, CommandOutcome {
        case nodeEnrolled = 155
        /// The token is wrong, expired or used, or the node is removed or has another key.
        case enrollmentRefused = 156
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = Tables.enrollments[self.node]
        let record = try entry.view.node(self.node)
        let enrollment = try entry.view.get(key)
        guard record?.isRemoved != true,
            enrollment?.admits(key: self.key, secret: self.secret, at: entry.now) ?? (record != nil)
        else { return .enrollmentRefused }
        if case .invited(let offer) = enrollment {
            let neighbors = try entry.view.nodes().filter {
                offer.cacheSite == nil && $0.cacheSite == nil
            }
            let record = NodeRecord(
                descriptor: NodeDescriptor(
                    id: self.node, zone: offer.zone ?? self.zone(among: neighbors)),
                address: self.address, roles: offer.roles, cacheSite: offer.cacheSite)
            entry.put(Tables.nodes[self.node], record)
            try entry.system.countNodesChange()
        }
        entry.put(key, Enrollment.enrolled(key: self.key))
        return .nodeEnrolled
    }

    /// Returns the zone with the fewest active nodes, breaking ties by name. If every node has its
    /// own zone, so does the new one.
    private func zone(among nodes: [NodeRecord]) -> String {
        let own = NodeDescriptor.ownZone(of: self.node)
        if nodes.allSatisfy({ $0.descriptor.zone == NodeDescriptor.ownZone(of: $0.id) }) {
            return own
        }
        let counts = Dictionary(grouping: nodes, by: \.descriptor.zone)
            .mapValues { $0.count { $0.descriptor.state == .active } }
        return counts.min { ($0.value, $0.key) < ($1.value, $1.key) }?.key ?? own
    }
}
