import Consensus
import Primitives

/// One step towards a group's desired voters.
enum MembershipStep: Equatable {
    case change(voters: [NodeID], learners: [NodeID])
    /// The leader must leave, so a remaining voter takes over first.
    case handOver(to: NodeID)
}

/// Plans the steps from a group's members to the voters in the group table. New nodes join as
/// learners (Raft thesis §4.2.1). Once all have caught up, one joint change promotes them and
/// removes the old voters, so the group is never short of voters.
enum MembershipPlan {
    /// The maximum lag at which a learner is promoted. It catches up in a heartbeat or two.
    static let lagEntries: UInt64 = 256

    /// Returns the next step, or `nil` if the leader is done or must wait.
    static func step(towards desired: [NodeID], from status: RaftStatus) -> MembershipStep? {
        let members = status.members
        guard status.role == .leader, !desired.isEmpty, !members.isJoint, !status.isChanging else {
            return nil
        }
        let desired = desired.sorted()
        let newcomers = desired.filter { !members.voters.contains($0) }
        guard members.learners == newcomers else {
            return .change(voters: members.voters, learners: newcomers)
        }
        guard desired != members.voters, newcomers.allSatisfy({ Self.hasCaughtUp($0, status) })
        else {
            return nil
        }
        if desired.contains(status.node) { return .change(voters: desired, learners: []) }
        // Only a current voter can take over.
        let successors = desired.filter { node in
            members.voters.contains(node) && Self.hasCaughtUp(node, status)
                && status.peers.contains { $0.node == node && $0.mayTakeOver }
        }
        if let successor = successors.first { return .handOver(to: successor) }
        // If all voters must leave, promote the new nodes first.
        guard members.voters.allSatisfy({ !desired.contains($0) }) else { return nil }
        // This leader stays for one more step, because a learner can't take over. The next step
        // hands over to one of the new voters.
        return .change(voters: desired + [status.node], learners: [])
    }

    private static func hasCaughtUp(_ node: NodeID, _ status: RaftStatus) -> Bool {
        if node == status.node { return true }
        return status.peers.contains { peer in
            peer.node == node && peer.state == .replicate
                && peer.match.rawValue + Self.lagEntries >= status.commit.rawValue
        }
    }
}
