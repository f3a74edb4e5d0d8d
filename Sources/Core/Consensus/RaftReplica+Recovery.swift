import Primitives

/// A replica is *recovering* if its storage lost entries of its log, but still has its term, its
/// vote and the position where the log ended (Alagappan et al., "Protocol-Aware Recovery for
/// Consensus-Based Storage", FAST '18). As in that paper, a lost entry is one that the replica had,
/// and may have acknowledged.
///
/// Elections compare logs only by their last position. So a replica can judge others correctly
/// without having its entries. A recovering replica uses the position that it remembers:
///
/// - It doesn't stand for election or lead, because it could not send the entries that it lacks.
/// - It grants votes and pre-votes only to replicas that have at least what it had itself.
/// - It accepts and acknowledges appends, and has what it acknowledges.
/// - It has recovered when its durable log ends at or after the remembered position.
///
/// **Why no committed entry is lost.** Compare the replica with one that lost nothing, the *whole*
/// replica. The proof of leader completeness (Raft thesis §3.6.3) requires two things of a voter:
/// it had a committed entry when it voted, and it voted for a log at least as up to date as its
/// own. It doesn't require that the voter still has the entry later. So the whole replica's votes
/// are safe. The recovering replica gives only votes that the whole replica would have given, too:
///
/// 1. *Before it accepts new entries*, the whole replica's log ends at the remembered position. The
///    storage keeps this position in the same write as the entries themselves.
/// 2. *While it accepts entries from a leader*, the whole replica accepts the same ones. Those that
///    the recovering replica refuses count as lost messages. If the new entries contradict nothing,
///    the whole replica's log still ends at the remembered position. If they contradict something,
///    both logs end with them. Then there are two cases. If they are of a later term than all
///    remembered entries, the end of the log is the greater position. If not, the recovering
///    replica still requires the remembered position, which is more than the whole replica would.
///    `longestHeld` is the greater of the two positions.
/// 3. *When the durable log reaches the remembered position*, the two replicas are the same. If the
///    last terms are equal, one leader made both ends, and its log is the only one of that term
///    (§3.5). So the recovering replica has every entry that the whole replica had up to there. If
///    the last term is later, the first entry of that term contradicted everything that the whole
///    replica had after it.
///
/// Earlier votes are in the hard state. A replica that lost its hard state must not return (§3.8).
/// A leader of the same term may rely on entries that this replica acknowledged and lost. Then a
/// commit has one copy fewer than it seems, as with any damage, but no candidate without the entry
/// gets this replica's vote. The leader learns of the loss from the first append that is refused,
/// or the first heartbeat, and sends the entries again.
///
/// **When a majority is recovering**, a leader is elected as soon as a candidate has what a
/// majority remembers. If there is none, entries that may have been acknowledged are missing on all
/// running replicas. No rule may give them up, so the group waits for the other replicas or for an
/// operator.
extension RaftReplica {
    /// Whether the log lacks entries that this replica had.
    package var isRecovering: Bool { self.remembered != nil }

    /// The end of the log or the remembered position, whichever is greater. A candidate's log must
    /// reach it to get this replica's vote.
    var longestHeld: LogPosition {
        max(self.log.last.position, self.remembered ?? .zero)
    }

    mutating func endRecoveryWhenWhole() {
        guard let remembered = self.remembered,
            let held = self.log.anchor(at: self.log.persisted), held.position >= remembered
        else { return }
        self.remembered = nil
    }

    /// Tells a leader that this replica has lost entries on which the leader relies.
    mutating func refuseForLoss(behind commit: LogIndex, from leader: NodeID) {
        self.send(
            .appendRefused(
                AppendRefused(
                    previous: commit, hint: self.log.last.position, hasLostEntries: true)),
            to: leader)
    }
}
