import Consensus
import Primitives

/// A step of a group's leader towards the voters that the group should have.
enum MembershipStep: Equatable {
    case change(voters: [NodeID], learners: [NodeID])
    /// The leader itself should leave. A voter that stays takes over first.
    case handOver(to: NodeID)
}

/// Plans the steps from a group's members to the voters in group 0's table. New nodes are learners
/// first (Raft thesis §4.2.1). Once all of them have caught up, one joint change adds them and
/// removes the others, so that no voter is missing in between.
enum MembershipPlan {
    /// How many committed entries a learner may lack when it is promoted. It gets them within a
    /// heartbeat or two.
    static let lagEntries: UInt64 = 256

    /// Nil when there is nothing to do, or something to wait for.
    static func step(towards wish: [NodeID], from status: RaftStatus) -> MembershipStep? {
        let members = status.members
        guard status.role == .leader, !wish.isEmpty, !members.isJoint, !status.isChanging else {
            return nil
        }
        let wish = wish.sorted()
        let newcomers = wish.filter { !members.voters.contains($0) }
        guard members.learners == newcomers else {
            return .change(voters: members.voters, learners: newcomers)
        }
        guard wish != members.voters, newcomers.allSatisfy({ Self.hasCaughtUp($0, status) }) else {
            return nil
        }
        if wish.contains(status.node) { return .change(voters: wish, learners: []) }
        // A node can lead only if it votes already.
        let heirs = wish.filter { node in
            members.voters.contains(node) && Self.hasCaughtUp(node, status)
                && status.peers.contains { $0.node == node && $0.mayTakeOver }
        }
        if let heir = heirs.first { return .handOver(to: heir) }
        // All voters should leave, so the new nodes are added first.
        guard members.voters.allSatisfy({ !wish.contains($0) }) else { return nil }
        return .change(voters: wish + [status.node], learners: [])
    }

    private static func hasCaughtUp(_ node: NodeID, _ status: RaftStatus) -> Bool {
        if node == status.node { return true }
        return status.peers.contains { peer in
            peer.node == node && peer.state == .replicate
                && peer.match.rawValue + Self.lagEntries >= status.commit.rawValue
        }
    }
}
