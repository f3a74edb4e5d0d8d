import Primitives

/// The state from which a new replica starts after a snapshot is installed.
public struct SnapshotRestart: Hashable, Sendable {
    public let hardState: HardState
    public let log: RestoredLog
    public let applied: LogIndex
}

/// Log compaction and snapshot installation (thesis §5).
extension RaftReplica {
    /// Returns whether a snapshot at `anchor` is ahead of the local log.
    ///
    /// An *anchor* identifies a log entry by its index, term and chain hash. If the log has that
    /// very entry, the replica can reach the snapshot's state by applying its own entries.
    public func needsSnapshot(at anchor: LogAnchor) -> Bool {
        anchor.index > self.commit && self.log.anchor(at: anchor.index) != anchor
    }

    /// Prepares to install a snapshot of the state machine at `anchor`.
    ///
    /// The caller must first wait until every write is reported and every emitted entry is applied,
    /// and must not step this replica afterwards. It then persists the hard state, the start of the
    /// log and the snapshot's location in one synced write, replaces the state machine, and creates
    /// a new replica. Each step can be repeated after a crash. The leader notices at its next
    /// heartbeat.
    ///
    /// The vote is kept unless the snapshot raises the term. A replica that forgot its vote could
    /// vote twice in one term.
    ///
    /// - Returns: The new replica's initial state, or `nil` if the log has caught up and the
    ///   snapshot should be discarded.
    public func restart(installing anchor: LogAnchor) -> SnapshotRestart? {
        guard self.needsSnapshot(at: anchor) else { return nil }
        invariant(
            !self.log.hasUnwritten && !self.log.hasWritesInFlight
                && self.applied == self.applying,
            "a snapshot may only be installed with no write or apply in flight")
        // The log lacks the anchor, so any entries after its index belong to another history.
        let term = max(self.term, anchor.term)
        return SnapshotRestart(
            hardState: HardState(
                term: term, vote: term == self.term ? self.vote : nil, commit: anchor.index,
                recoveryTarget: self.recoveryTarget),
            log: RestoredLog(truncated: anchor, before: anchor, entries: []),
            applied: anchor.index)
    }

    /// Whether every write is reported and every entry that is due is applied.
    public var isIdle: Bool {
        !self.log.hasUnwritten && !self.log.hasWritesInFlight
            && self.applied == self.applying
            && (self.applying >= self.lastApplicable || !self.hasState)
    }

    /// Marks the local state machine as untrustworthy.
    ///
    /// The log is still valid, so the replica keeps accepting entries and voting, but it stops
    /// applying, leading and campaigning. A new replica replaces it once a snapshot is installed.
    public mutating func loseState() {
        self.hasState = false
        switch self.role {
        case .follower: break
        case .preCandidate, .candidate, .leader: self.becomeFollower(in: self.term, of: nil)
        }
    }

    /// Records that storage has deleted the entries through `anchor`.
    mutating func truncated(through anchor: LogAnchor) {
        invariant(
            anchor.index <= min(self.applied, self.log.persisted),
            "only applied and durable entries may be truncated")
        self.log.truncate(through: anchor)
    }

    /// Checks whether a follower that needs a snapshot has one now, on its heartbeat response. It
    /// sends an empty append at the start of the log. A follower with a recent enough snapshot,
    /// from any source, accepts it, and replication resumes.
    mutating func probeAfterSnapshot(_ peer: NodeID) {
        guard self.leadership.progress[peer]?.state == .snapshot else { return }
        self.needsSnapshot(peer)
        let probe = Append(previous: self.log.truncated, entries: [], commit: self.commit)
        self.send(.append(probe), to: peer)
    }

    /// Offers a snapshot to a follower, unless it ends before the log begins and so would not help.
    mutating func offer(_ offer: SnapshotOffer, to peer: NodeID) {
        guard self.role == .leader, self.leadership.progress[peer]?.state == .snapshot,
            offer.anchor.index >= self.log.truncated.index
        else { return }
        self.send(.snapshotOffer(offer), to: peer)
    }

    /// Handles the leader's snapshot offer. Ignores it if the log has since caught up.
    mutating func follow(_ offer: SnapshotOffer, from leader: NodeID) {
        guard self.follow(leader), self.needsSnapshot(at: offer.anchor) else { return }
        self.report(offer, from: leader)
    }

    /// Resumes replication to a follower that was waiting for a snapshot, if the log can continue.
    ///
    /// That is so once the follower has acknowledged the last truncated entry or a later one, since
    /// the leader still has everything after it.
    mutating func leaveSnapshotWhenPossible(_ peer: NodeID) {
        guard let progress = self.leadership.progress[peer], progress.state == .snapshot,
            progress.match >= self.log.truncated.index
        else { return }
        self.leadership.progress[peer]?.becomeReplicate()
    }
}
