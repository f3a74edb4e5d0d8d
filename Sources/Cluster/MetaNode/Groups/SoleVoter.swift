import Consensus
import Primitives
import Synchronization

/// Gives other threads the read index of a group whose only voter is this node.
///
/// A read index is the commit index of a leader that has confirmed its leadership after the read
/// began (Raft thesis §6.4). A sole voter is its own quorum, so it would confirm at once, and
/// asking Raft's loop would only cost two thread switches.
///
/// The invariant is that nobody learns of a commit, a vote or a new voter before this value shows
/// it. So a turn publishes it before it sends or applies anything. For example, a learner may serve
/// entry 8 before this node has applied it. But it has heard of that commit only after 8 was
/// published here, so a later read on this node waits for 8 too.
final class SoleVoter: Sendable {
    /// 0 stands for `nil`.
    private let index = Atomic<UInt64>(0)

    /// The commit index, or `nil` if a read must ask Raft.
    var commit: LogIndex? {
        let index = self.index.load(ordering: .sequentiallyConsistent)
        return index == 0 ? nil : LogIndex(index)
    }

    func publish(_ driver: GroupDriver, on node: NodeID) {
        let (members, commit) = (driver.replica.members, driver.replica.commit)
        // Before it has committed in its own term, a leader doesn't know what earlier ones have.
        guard driver.replica.role == .leader, !driver.isHalted, !members.isJoint,
            members.voters.count == 1, members.voters.first == node,
            driver.replica.anchor(at: commit)?.term == driver.replica.term
        else { return self.withdraw() }
        self.index.store(commit.rawValue, ordering: .sequentiallyConsistent)
    }

    func withdraw() { self.index.store(0, ordering: .sequentiallyConsistent) }
}
