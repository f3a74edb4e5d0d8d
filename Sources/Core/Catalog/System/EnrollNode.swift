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
    @Limit(NodeRecord.bootIDBytes) public private(set) var bootID: String?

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
            // Nodes on one machine fail together.
            let neighbor = try entry.view.nodes().first {
                offer.cacheSite == nil && $0.isPeer && $0.bootID != nil && $0.bootID == self.bootID
            }
            let zone = neighbor?.descriptor.zone ?? NodeDescriptor.ownZone(of: self.node)
            let record = NodeRecord(
                descriptor: NodeDescriptor(id: self.node, zone: offer.zone ?? zone),
                address: self.address, roles: offer.roles, cacheSite: offer.cacheSite,
                bootID: self.bootID)
            try entry.system.setNodes([record])
        }
        entry.put(key, Enrollment.enrolled(key: self.key))
        return .nodeEnrolled
    }
}
