import Primitives
import Wire

/// Membership changes by joint consensus (thesis §4.3). As in etcd's raft, a configuration takes
/// effect when its entry is *applied*; in the thesis it does when the entry is appended.
///
/// These rules make the delay safe:
///
/// 1. One change at a time. A leader accepts no change while its log has an unapplied
///    configuration, or before it has applied the first entry of its term.
/// 2. A leader proposes to leave a joint configuration only after applying it. The final entry
///    therefore travels with a commit index at or after the joint entry, and both are persisted in
///    the same write. So a replica that has the final configuration knows that the joint one is
///    committed.
/// 3. A replica doesn't campaign while it knows of a committed but unapplied configuration. By rule
///    2, a candidate that counts only the old voters therefore lacks the final entry. A majority of
///    the old voters have that entry, and deny it their vote.
///
/// This costs availability, since a candidate may have to apply entries first (etcd #12359). It
/// also risks a deadlock: a removed replica that has applied the final entry no longer campaigns,
/// but replicas that have not applied it still need its vote. If its log extended past that entry,
/// it would reject them permanently. Hence a fourth rule:
///
/// 4. After proposing to leave a joint configuration, a leader accepts no proposals until it has
///    applied that entry. This lasts one round trip, or until another replica leads.
///
/// A removed replica can't disrupt the group, because replicas with an active leader ignore its
/// pre-vote requests (§9.6).
extension RaftReplica {
    /// All voters except this replica, sorted.
    var otherVoters: [NodeID] { self.quorum.members.filter { $0 != self.node } }

    /// Whether this replica may campaign. It must be a voter, still have every entry that it
    /// acknowledged, have a valid state machine, and have applied the latest configuration that it
    /// knows to be committed (rule 3).
    ///
    /// A disk that was restored from a snapshot looks intact, but has forgotten entries. So the
    /// replica also waits for the other voters to report their logs (`StartupSurvey`), and its own
    /// log must be one that it would vote for.
    var canCampaign: Bool {
        guard self.quorum.contains(self.node), !self.isRecovering, self.hasState,
            !self.awaitsSurvey, self.log.last.position >= self.minCandidatePosition
        else { return false }
        guard let next = self.log.configurations.first else { return true }
        return next.index > self.commit
    }

    /// Whether the entry that leaves the joint configuration is appended but not yet applied (rule
    /// 4).
    var isLeavingJoint: Bool { self.members.isJoint && !self.log.configurations.isEmpty }

    mutating func changeConfiguration(
        toVoters voters: [NodeID], learners: [NodeID], requestID: UInt64
    ) {
        guard self.role == .leader else {
            self.complete(proposal: requestID, .refused(.notLeader(hint: self.leader)))
            return
        }
        if let transferTarget = self.leadership.transferTarget {
            self.complete(
                proposal: requestID, .refused(.transferringLeadership(to: transferTarget)))
            return
        }
        // Rule 1. `log.configurations` lists only unapplied configurations, and `firstIndex` is the
        // first entry of this leader's term.
        guard !self.members.isJoint, self.log.configurations.isEmpty,
            self.applied >= self.leadership.firstIndex
        else {
            self.complete(proposal: requestID, .refused(.changing))
            return
        }
        let next = self.members.step(toVoters: voters, learners: learners)
        guard next.isWellFormed else {
            self.complete(proposal: requestID, .refused(.malformedConfiguration))
            return
        }
        self.complete(
            proposal: requestID, .appended(term: self.term, first: self.log.last.index.next))
        self.append(next)
    }

    private mutating func append(_ configuration: Configuration) {
        self.log.append([
            Entry(
                after: self.log.last, term: self.term, kind: .configuration,
                payload: configuration.encoded)
        ])
    }

    /// Leaves a joint configuration. Any leader does this, even if another started the change,
    /// because the client that requested it may be gone.
    mutating func leaveJointWhenPossible() {
        guard self.role == .leader, self.members.isJoint, self.log.configurations.isEmpty,
            self.applied >= self.leadership.firstIndex
        else { return }
        self.append(self.members.withoutOutgoing)
    }

    /// Switches to a configuration whose entry was applied.
    mutating func enter(_ configuration: Configuration) {
        // Tell the removed members that the change is committed; they get no further messages.
        if self.role == .leader {
            self.flush()
            self.sendAppends()
        }
        self.setMembers(configuration)
        switch self.role {
        case .follower:
            break
        case .preCandidate, .candidate:
            // The votes so far were counted under the old configuration.
            self.becomeFollower(in: self.term, of: nil)
        case .leader:
            self.enterAsLeader()
        }
    }

    private mutating func enterAsLeader() {
        guard self.quorum.contains(self.node) else {
            // This leader was removed or demoted. The change is committed, so it steps down
            // (§4.2.2).
            self.becomeFollower(in: self.term, of: nil)
            return
        }
        self.forgetFastFollowers()
        let known = self.leadership.progress
        self.leadership.progress = [:]
        for peer in self.peers {
            var newcomer = self.newProgress(next: self.log.last.index.next)
            // Give a new member a full interval before CheckQuorum counts it as inactive.
            newcomer.isRecentlyActive = true
            self.leadership.progress[peer] = known[peer] ?? newcomer
        }
        if let transfer = self.leadership.transfer, !self.members.voters.contains(transfer.node) {
            self.leadership.transfer = nil
        }
        // The new voters may already form a quorum where the old ones did not.
        self.advanceCommit()
        self.confirmReads()
    }
}
