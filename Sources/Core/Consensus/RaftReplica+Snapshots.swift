import Primitives

/// What a new replica starts from after a snapshot was installed.
package struct SnapshotRestart: Hashable, Sendable {
    package let hardState: HardState
    package let log: RestoredLog
    package let applied: LogIndex
}

/// The beginning of the log: what the storage has deleted, and followers that need entries from
/// before it.
extension RaftReplica {
    /// Whether a state at `anchor` is ahead of the log here.
    package func needsSnapshot(at anchor: LogAnchor) -> Bool {
        anchor.index > self.commit && self.log.anchor(at: anchor.index) != anchor
    }

    /// What a new replica starts from if a snapshot of the state machine at `anchor` is installed.
    /// Nil if the log here already reaches as far. The caller then drops the snapshot.
    ///
    /// The caller must first wait until every write is reported, and every entry that was handed
    /// out is applied. After this call it steps nothing more. It records the hard state, the log's
    /// beginning and the snapshot's place in one synced write. Then it replaces the state machine
    /// and makes a new replica. Each of these steps can be repeated after a crash. The leader
    /// notices at its next heartbeat.
    package func restart(installing anchor: LogAnchor) -> SnapshotRestart? {
        guard self.needsSnapshot(at: anchor) else { return nil }
        invariant(
            !self.log.hasUnwritten && !self.log.hasWritesUnderWay
                && self.applied == self.handedToApply,
            "a snapshot is installed when nothing else is under way")
        // If the log has entries after the anchor's index, they are of another history: this log
        // lacks the anchor.
        let term = max(self.term, anchor.term)
        return SnapshotRestart(
            hardState: HardState(
                term: term, vote: term == self.term ? self.vote : nil, commit: anchor.index,
                remembered: self.remembered),
            log: RestoredLog(truncated: anchor, before: anchor, entries: []),
            applied: anchor.index)
    }

    /// Whether every write is reported, and everything that is committed and durable is applied.
    package var isQuiet: Bool {
        !self.log.hasUnwritten && !self.log.hasWritesUnderWay
            && self.applied == self.handedToApply
            && (self.handedToApply >= min(self.commit, self.log.persisted) || !self.hasState)
    }

    /// Must be called when the state machine here can't be trusted any more. The log is still good,
    /// so the replica continues to accept entries, acknowledge them and vote. But it applies
    /// nothing, and neither leads nor stands for election. A new replica takes its place after a
    /// snapshot is installed.
    package mutating func loseState() {
        self.hasState = false
        switch self.role {
        case .follower: break
        case .preCandidate, .candidate, .leader: self.becomeFollower(in: self.term, of: nil)
        }
    }

    /// Records that the storage has deleted the entries through `anchor`.
    mutating func truncated(through anchor: LogAnchor) {
        invariant(
            anchor.index <= min(self.applied, self.log.persisted),
            "only what is applied and durable is truncated")
        self.log.truncate(through: anchor)
    }

    /// Finds out whether a follower that waits for a snapshot has one now. Must be called when it
    /// answers a heartbeat. Sends an empty append at the log's beginning. A follower that got a
    /// later state, from any source, accepts it, and replication continues from there.
    mutating func probeAfterSnapshot(_ peer: NodeID) {
        guard self.leadership.progress[peer]?.state == .snapshot else { return }
        self.needsSnapshot(peer)
        let probe = Append(previous: self.log.truncated, entries: [], commit: self.commit)
        self.send(.append(probe), to: peer)
    }

    /// Offers a follower a state that it can fetch. Does nothing if the state ends before the log
    /// begins, because that would not help the follower.
    mutating func offer(_ offer: SnapshotOffer, to peer: NodeID) {
        guard self.role == .leader, self.leadership.progress[peer]?.state == .snapshot,
            offer.anchor.index >= self.log.truncated.index
        else { return }
        self.send(.snapshotOffer(offer), to: peer)
    }

    /// Takes the leader's offer of a state. Ignores it if the log has caught up meanwhile.
    mutating func follow(_ offer: SnapshotOffer, from leader: NodeID) {
        guard self.follow(leader), self.needsSnapshot(at: offer.anchor) else { return }
        self.take(offer, from: leader)
    }

    mutating func leaveSnapshotWhenPossible(_ peer: NodeID) {
        guard let progress = self.leadership.progress[peer], progress.state == .snapshot,
            progress.match >= self.log.truncated.index
        else { return }
        self.leadership.progress[peer]?.becomeReplicate()
    }
}
