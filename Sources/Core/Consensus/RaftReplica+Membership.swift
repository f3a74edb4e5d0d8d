import Primitives
import Wire

/// Changes of the configuration, by joint consensus (thesis §4.3). A configuration is in force on a
/// replica once it has *applied* the entry, as in etcd's raft. In the thesis it is in force once
/// the entry is appended.
///
/// These rules make the later moment safe:
///
/// 1. There is one change at a time. A leader accepts none while its log contains a configuration
///    that it has not applied, or before it has applied the first entry of its term.
/// 2. A leader proposes the entry that ends a joint configuration only after it has applied the
///    joint one. So that entry travels with a commit index at or after the joint entry, and this
///    index is persisted in the same write. A replica that has the later configuration thus knows
///    that the joint one is committed.
/// 3. A replica doesn't stand for election while it knows of a committed configuration that it has
///    not applied. So by rule 2, a candidate that counts only the votes of the old configuration
///    lacks the entry of the new one. A majority of the old voters have that entry, and don't vote
///    for the candidate.
///
/// This costs availability. A candidate may have to apply entries first (etcd #12359). There is
/// also a danger: a replica that is not in the new configuration, and has applied the end of the
/// joint one, no longer stands for election. Replicas that have not applied it still need its vote.
/// If its log continued after that entry, it would refuse them permanently. So there is another
/// rule:
///
/// 4. A leader that has proposed the entry that ends a joint configuration accepts no proposals
///    until it has applied it. One round trip later it accepts them again, or another replica
///    leads.
///
/// A replica that was removed can't disturb the group: replicas that hear from a leader don't
/// answer its pre-vote requests (PreVote, §9.6).
extension RaftReplica {
    /// All voters except this replica, in order.
    var otherVoters: [NodeID] { self.quorum.members.filter { $0 != self.node } }

    /// Whether this replica may stand for election. It must be a voter, have every entry that it
    /// ever acknowledged, and have a state machine that can be trusted. It must also have applied
    /// the newest configuration that it knows to be committed (rule 3).
    var mayStand: Bool {
        guard self.quorum.contains(self.node), !self.isRecovering, self.hasState else {
            return false
        }
        guard let next = self.log.configurations.first else { return true }
        return next.index > self.commit
    }

    /// Whether the log contains the entry that ends the joint configuration, and it is not applied
    /// yet (rule 4).
    var isLeavingJoint: Bool { self.members.isJoint && !self.log.configurations.isEmpty }

    mutating func changeConfiguration(
        toVoters voters: [NodeID], learners: [NodeID], ticket: UInt64
    ) {
        guard self.role == .leader else {
            self.answer(proposal: ticket, .refused(.notLeader(hint: self.leader)))
            return
        }
        if let successor = self.leadership.successor {
            self.answer(proposal: ticket, .refused(.handingOver(to: successor)))
            return
        }
        guard !self.members.isJoint, self.log.configurations.isEmpty,
            self.applied >= self.leadership.firstIndex
        else {
            self.answer(proposal: ticket, .refused(.changing))
            return
        }
        let next = self.members.step(toVoters: voters, learners: learners)
        guard next.isWellFormed else {
            self.answer(proposal: ticket, .refused(.malformedConfiguration))
            return
        }
        self.answer(
            proposal: ticket, .appended(term: self.term, first: self.log.last.index.next))
        self.append(next)
    }

    private mutating func append(_ configuration: Configuration) {
        self.log.append([
            Entry(
                after: self.log.last, term: self.term, kind: .configuration,
                payload: configuration.encoded)
        ])
    }

    /// Ends a joint configuration. Every leader does so, even if another one began the change,
    /// because the client that asked for it may be gone.
    mutating func leaveJointWhenPossible() {
        guard self.role == .leader, self.members.isJoint, self.log.configurations.isEmpty,
            self.applied >= self.leadership.firstIndex
        else { return }
        self.append(self.members.withoutOutgoing)
    }

    /// Puts a configuration in force, because its entry was applied.
    mutating func enter(_ configuration: Configuration) {
        // Tells the leaving members that the change is committed: they get no messages after this.
        if self.role == .leader { self.sendAppends() }
        self.setMembers(configuration)
        switch self.role {
        case .follower:
            break
        case .preCandidate, .candidate:
            // The votes so far were counted by the old configuration.
            self.becomeFollower(in: self.term, of: nil)
        case .leader:
            self.enterAsLeader()
        }
    }

    private mutating func enterAsLeader() {
        guard self.quorum.contains(self.node) else {
            // This leader was removed, or is a learner now. The change is committed, so it steps
            // down (§4.2.2).
            self.becomeFollower(in: self.term, of: nil)
            return
        }
        let known = self.leadership.progress
        self.leadership.progress = [:]
        for peer in self.peers {
            var newcomer = self.newProgress(next: self.log.last.index.next)
            // A new member has a whole interval to answer before CheckQuorum counts it as silent.
            newcomer.isRecentlyActive = true
            self.leadership.progress[peer] = known[peer] ?? newcomer
        }
        if let handover = self.leadership.handover, !self.members.voters.contains(handover.node) {
            self.leadership.handover = nil
        }
        // The new voters may already have reached what the old ones had not.
        self.commitWhatAQuorumHolds()
        self.confirmReads()
    }
}
