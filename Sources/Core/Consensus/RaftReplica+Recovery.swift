import Primitives

/// Recovery from lost log entries.
///
/// A replica is *recovering* if its storage lost entries but kept its term, its vote and the
/// position where the log ended, the *recovery target* (Alagappan et al., "Protocol-Aware Recovery
/// for Consensus-Based Storage", FAST '18). As in that paper, a lost entry is one that the replica
/// had and may have acknowledged.
///
/// Elections compare only the last positions of logs, so a replica can vote correctly without its
/// entries. A recovering replica:
///
/// - doesn't campaign or lead, because it could not send the missing entries;
/// - grants votes and pre-votes only to replicas whose logs reach its recovery target;
/// - accepts and acknowledges appends normally;
/// - has recovered once its durable log reaches the recovery target.
///
/// **Why no committed entry is lost.** Compare the replica with an *intact* one that lost nothing.
/// The proof of Leader Completeness (Raft thesis §3.6.3) requires that a voter had the committed
/// entry when it voted, and voted for a log at least as up-to-date as its own. It doesn't require
/// the voter to keep the entry. So the intact replica's votes are safe, and the recovering replica
/// grants only votes that the intact one would have granted:
///
/// 1. *Before it accepts new entries*, the intact replica's log ends at the recovery target, which
///    storage persists in the same write as the entries.
/// 2. *While it accepts entries from a leader*, the intact replica accepts the same ones; appends
///    that the recovering replica rejects count as lost messages. If the new entries conflict with
///    nothing, the intact log still ends at the target. If they conflict, both logs end with them.
///    They then either have a later term than all lost entries, so the end of the log is the
///    greater position, or they don't, and the recovering replica still demands the target, which
///    is stricter than the intact one. `minCandidatePosition` is the greater of the two positions.
/// 3. *When the durable log reaches the target*, the two replicas are the same. If the last terms
///    are equal, one leader created both ends, and there is only one log for that term (§3.5), so
///    the recovering replica has every entry that the intact one had. If the last term is later,
///    that term's first entry conflicted with everything that the intact replica had after it.
///
/// Earlier votes are in the hard state; a replica that lost its hard state must not rejoin (§3.8).
/// A leader of the same term may rely on entries that this replica acknowledged and lost. Such a
/// commit has one copy fewer than it appears to, as with any corruption, but no candidate without
/// the entry gets this replica's vote. The leader learns of the loss from the next rejected append
/// or heartbeat, and resends the entries.
///
/// **If a majority is recovering**, a leader is elected as soon as a candidate reaches the targets
/// of a majority. If none does, possibly acknowledged entries are missing from all running
/// replicas. They must never be dropped automatically, so the group waits for the other replicas or
/// an operator.
extension RaftReplica {
    /// Whether the log is missing entries that this replica once had.
    public var isRecovering: Bool { self.recoveryTarget != nil }

    /// Whether a leader may rely on entries that the log no longer has.
    var mayHaveLostEntries: Bool {
        self.isRecovering || self.log.last.position < self.survey.committed
    }

    var committedPosition: LogPosition { self.log.anchor(at: self.commit)?.position ?? .zero }

    /// The position that a candidate's log must reach to get this replica's vote.
    var minCandidatePosition: LogPosition {
        let own = max(self.log.last.position, self.recoveryTarget ?? .zero)
        return max(own, self.survey.committed, self.survey.ends.values.max() ?? .zero)
    }

    mutating func endRecoveryIfComplete() {
        guard let recoveryTarget = self.recoveryTarget,
            let held = self.log.anchor(at: self.log.persisted), held.position >= recoveryTarget
        else { return }
        self.recoveryTarget = nil
    }

    /// Tells the leader that this replica has lost entries on which it relies. If storage didn't
    /// know that, it was restored from a snapshot, and the recovery starts now.
    mutating func rejectForLostEntries(after commit: LogIndex, from leader: NodeID) {
        if !self.isRecovering { self.recoveryTarget = LogPosition(term: self.term, index: commit) }
        self.send(
            .appendRejected(
                AppendRejected(
                    previous: commit, hint: self.committedPosition, hasLostEntries: true)),
            to: leader)
    }
}
