import Primitives

/// The most bytes of entries that are sent before it is known where a follower's log ends.
private let maxProbeBytes = 16 << 10

/// Log replication (thesis §3.5, §10.2).
extension RaftReplica {
    // MARK: Leader

    mutating func propose(_ payloads: [[UInt8]], requestID: UInt64) {
        if let refusal = self.refusal(of: payloads) {
            self.complete(proposal: requestID, .refused(refusal))
            return
        }
        self.complete(
            proposal: requestID, .appended(term: self.term, first: self.log.last.index.next))
        for payload in payloads {
            self.leadership.batch.sizeBytes += payload.count
            self.log.append([
                Entry(after: self.log.last, term: self.term, kind: .command, payload: payload)
            ])
        }
    }

    private func refusal(of payloads: [[UInt8]]) -> RaftRefusal? {
        guard self.role == .leader else { return .notLeader(hint: self.leader) }
        if let transferTarget = self.leadership.transferTarget {
            return .transferringLeadership(to: transferTarget)
        }
        if self.isLeavingJoint { return .changing }
        let limit = self.settings.maxEntryBytes
        guard payloads.allSatisfy({ $0.count <= limit }) else {
            return .tooLarge(limitBytes: limit)
        }
        if RarePath.proposalOverloaded.isForced { return .overloaded }
        let waiting = self.log.sizeBytes(after: self.applied, through: self.log.last.index)
        let new = payloads.reduce(0) { $0 + $1.count + 32 }
        return waiting + new > self.settings.maxUnappliedBytes ? .overloaded : nil
    }

    /// Sends every follower the appends that are due and that its window allows. If none carries a
    /// commit index that is due, a heartbeat does, which needs no response of its own.
    mutating func sendAppends() {
        for peer in self.peers {
            while let append = self.nextAppend(to: peer) { self.send(append, to: peer) }
            if let progress = self.leadership.progress[peer], progress.isCommitDue,
                progress.match >= progress.dueCommit
            {
                self.sendHeartbeat(to: peer, isUrgent: false)
            }
        }
    }

    private mutating func send(_ append: Append, to peer: NodeID) {
        var append = append
        // A probe is repeated after every heartbeat. If it took 4 s to cross a slow network, twenty
        // copies would follow it. So a large one goes without its entries.
        if self.leadership.progress[peer]?.state == .probe,
            append.entries.reduce(0, { $0 + $1.sizeBytes }) > maxProbeBytes
        {
            append = Append(
                previous: append.previous, entries: [], commit: append.commit,
                isFlush: append.isFlush)
        }
        self.send(.append(append), to: peer)
        self.leadership.progress[peer]?.sent(append)
    }

    /// Returns the next append for `peer`, if there is something to send and the window allows it.
    /// If the entries are not in memory, requests a load or a snapshot instead.
    private mutating func nextAppend(to peer: NodeID) -> Append? {
        guard let progress = self.leadership.progress[peer], !progress.isPaused else { return nil }
        let isMissingEntries = progress.next <= self.log.last.index && !progress.window.isFull
        // A heartbeat can't commit what a distant follower has yet to acknowledge.
        let hasUpdate =
            isMissingEntries && !self.waitsForFlush(peer, progress)
            || progress.isCommitDue && progress.match < progress.dueCommit
        guard progress.state == .probe || progress.needsProbe || hasUpdate else { return nil }

        if progress.next <= self.log.truncated.index {
            self.leadership.progress[peer]?.becomeSnapshot()
            self.needsSnapshot(peer)
            return nil
        }
        let limit = RarePath.singleEntryAppend.isForced ? 1 : self.settings.maxAppendBytes
        guard let previous = self.log.anchorInMemory(before: progress.next) else {
            self.leadership.progress[peer]?.loading = progress.next
            self.load(
                LoadRequest(
                    peer: peer, from: progress.next, through: self.log.before.index,
                    limitBytes: limit))
            return nil
        }
        let entries =
            isMissingEntries
            ? self.log.entries(
                from: progress.next, through: self.log.last.index, limitBytes: limit)
            : []
        return Append(
            previous: previous, entries: entries, commit: self.commit,
            isFlush: progress.isCommitDue || progress.state == .probe)
    }

    /// Handles entries that were loaded from storage for a lagging follower.
    mutating func loaded(_ response: LoadedEntries) {
        let peer = response.peer
        guard self.role == .leader, let progress = self.leadership.progress[peer],
            progress.loading == response.from
        else { return }
        self.leadership.progress[peer]?.loading = nil
        // The follower has since accepted or rejected an earlier append.
        guard progress.next == response.from else { return }

        switch response.outcome {
        case .truncated:
            self.leadership.progress[peer]?.becomeSnapshot()
            self.needsSnapshot(peer)
        case .entries(let previous, let entries) where !entries.isEmpty:
            guard previous.index.next == response.from, entries.follow(previous),
                entries.count <= self.log.before.index.rawValue - previous.index.rawValue
            else {
                self.report(.damagedStorage(after: previous.position))
                self.leadership.progress[peer]?.waitForHeartbeat()
                return
            }
            self.send(
                Append(previous: previous, entries: entries, commit: self.commit), to: peer)
        case .entries, .failed:
            self.leadership.progress[peer]?.waitForHeartbeat()
        }
    }

    mutating func appendAccepted(_ response: AppendAccepted, by peer: NodeID) {
        guard self.role == .leader, response.match <= self.log.last.index else { return }
        self.leadership.progress[peer]?.isRecentlyActive = true
        guard self.leadership.progress[peer]?.accepted(through: response.match) == true else {
            return
        }
        self.leaveSnapshotWhenPossible(peer)
        self.advanceCommit()
        if self.leadership.transferTarget == peer { self.sendTimeoutNowIfReady() }
    }

    mutating func appendRejected(_ response: AppendRejected, by peer: NodeID) {
        guard self.role == .leader else { return }
        self.leadership.progress[peer]?.isRecentlyActive = true
        if response.hasLostEntries {
            self.leadership.progress[peer]?.lost(after: response.hint.index)
        }
        // Also skip entries of the leader's own log: those with a later term than the hint can't be
        // in the follower's log.
        var resume = response.hint.index
        if resume > self.log.before.index {
            resume = self.log.position(atMost: resume, termAtMost: response.hint.term).index
        }
        self.leadership.progress[peer]?.rejected(after: response.previous, resumingAfter: resume)
    }

    mutating func peerUnreachable(_ peer: NodeID) {
        guard self.role == .leader else { return }
        self.confirmReads(without: peer)
        if self.leadership.batch.fastFollowers.contains(peer) { self.forgetFastFollowers() }
        guard self.leadership.progress[peer]?.state == .replicate else { return }
        self.leadership.progress[peer]?.waitForHeartbeat()
    }

    /// Commits the entries that are durable on a quorum. The leader counts only its own persisted
    /// entries, and the last one must be from its own term (Raft paper §5.4.2, figure 8).
    mutating func advanceCommit() {
        var reached = self.quorum.reached { node in
            node == self.node
                ? self.log.persisted : self.leadership.progress[node]?.match ?? .zero
        }
        if PlantedBug.commitWithoutQuorum.isPlanted { reached = max(reached, self.log.persisted) }
        guard reached > self.commit,
            self.log.anchor(at: reached)?.term == self.term || PlantedBug.commitOldTerm.isPlanted
        else { return }
        self.commit = reached
        self.chooseFastFollowers()
    }

    mutating func sendHeartbeats() {
        for peer in self.peers { self.sendHeartbeat(to: peer) }
    }

    /// Sends a heartbeat.
    ///
    /// - Parameter isUrgent: Whether to request an immediate response. By default it does if a read
    ///   or a missing entry depends on it.
    mutating func sendHeartbeat(to peer: NodeID, isUrgent: Bool? = nil) {
        guard let progress = self.leadership.progress[peer] else { return }
        // Cap it at the match index, after which the follower's entries may differ.
        let commit = min(progress.match, self.commit)
        let position = self.leadership.reads.position
        let heartbeat = Heartbeat(
            commit: commit, chain: self.log.anchor(at: commit)?.chain, readPosition: position,
            isUrgent: isUrgent
                ?? (progress.confirmedRead < position || progress.state != .replicate
                    || progress.match < self.log.last.index))
        self.leadership.progress[peer]?.sentCommit = max(progress.sentCommit, commit)
        self.send(.heartbeat(heartbeat), to: peer)
    }

    mutating func handleHeartbeatResponse(_ response: HeartbeatResponse, by peer: NodeID) {
        guard self.role == .leader, response.readPosition <= self.leadership.reads.position else {
            return
        }
        let wasProbeDue = self.leadership.progress[peer]?.isProbeDue == true
        self.leadership.progress[peer]?.handleHeartbeatResponse(
            readPosition: response.readPosition, last: self.log.last.index)
        self.updateTransfer(mayTakeOver: response.mayTakeOver, of: peer)
        if wasProbeDue { self.probeAfterSnapshot(peer) }
        self.confirmReads()
    }

    // MARK: Follower

    /// Follows `leader`, unless this replica leads the same term. Returns whether it did.
    mutating func follow(_ leader: NodeID) -> Bool {
        switch self.role {
        case .leader:
            self.report(.secondLeader(leader, term: self.term))
            return false
        case .preCandidate, .candidate:
            self.becomeFollower(in: self.term, of: leader)
        case .follower:
            self.leader = leader
            self.electionTimer.fastTimeoutsLeft = 0
            self.electionTimer.skippedTimeouts = 0
            // Keep the current timeout: this runs for every message, and drawing one takes time.
            if self.electionTimer.timeoutTicks < self.settings.electionTicks {
                self.resetElectionTimer()
            }
            self.electionTimer.elapsedTicks = 0
        }
        return true
    }

    mutating func follow(_ heartbeat: Heartbeat, from leader: NodeID) {
        guard self.follow(leader) else { return }
        let own = self.log.anchor(at: heartbeat.commit)
        // A restored log can have entries again that this leader has replaced. The survey doesn't
        // reveal that if their replacements were committed only afterwards.
        let isInDoubt = heartbeat.commit > self.commit && own?.term != self.term
        if heartbeat.commit > self.log.last.index {
            self.rejectForLostEntries(after: heartbeat.commit, from: leader)
        } else if isInDoubt, own?.chain != heartbeat.chain {
            if heartbeat.chain != nil {
                self.rejectForLostEntries(after: heartbeat.commit, from: leader)
            }
        } else if let chain = heartbeat.chain, let own, own.chain != chain {
            // The leader knows that this replica has the entry, so a mismatch means that one of the
            // logs is corrupt.
            self.report(
                .diverged(at: own.position, peer: leader, ours: own.chain, theirs: chain))
            return
        } else {
            self.commit = max(self.commit, heartbeat.commit)
            self.flushedCommit = self.commit
        }
        self.send(
            .heartbeatResponse(
                HeartbeatResponse(
                    readPosition: heartbeat.readPosition, mayTakeOver: self.mayTakeOver)),
            to: leader, canWait: !heartbeat.isUrgent)
    }

    mutating func follow(_ append: Append, from leader: NodeID) {
        guard self.follow(leader), self.agreesWithCommitted(append, from: leader) else { return }
        defer { if append.isFlush { self.flushedCommit = self.commit } }
        let previous = append.previous
        guard previous.index >= self.commit else {
            // The message is stale. Committed entries match everywhere, so this response is also
            // true for the leader's log.
            self.sendAfterPersist(
                .appendAccepted(AppendAccepted(match: self.commit)), to: leader)
            return
        }
        let backlog = self.log.sizeBytes(after: self.applied, through: self.commit)
        // Unapplied entries stay in memory, so a follower that applies too slowly drops the append.
        // The leader treats that like a lost message, and sends the entries again.
        if backlog > self.settings.maxUnappliedBytes || RarePath.appendDropped.isForced { return }

        guard previous.index <= self.log.last.index,
            let own = self.log.anchor(at: previous.index), own.term == previous.term
        else {
            self.reject(append, from: leader)
            return
        }
        guard own.chain == previous.chain else {
            self.report(
                .diverged(
                    at: own.position, peer: leader, ours: own.chain, theirs: previous.chain))
            return
        }
        guard self.merge(append.entries, after: previous, from: leader) else { return }
        self.commit = max(self.commit, min(append.commit, append.last))
        self.sendAfterPersist(.appendAccepted(AppendAccepted(match: append.last)), to: leader)
    }

    /// Reports an append that contradicts the committed entries. Raft rules that out, unless voters
    /// have forgotten a commit. The append would pass for a stale one, and the leader would count
    /// this replica for entries that it doesn't have.
    private mutating func agreesWithCommitted(_ append: Append, from leader: NodeID) -> Bool {
        guard append.previous.index <= self.commit else { return true }
        let theirs = append.entries.last { $0.index <= self.commit }?.anchor ?? append.previous
        guard let own = self.log.anchor(at: theirs.index) ?? self.log.anchor(at: self.commit),
            own.contradicts(theirs)
        else { return true }
        self.report(
            .diverged(at: own.position, peer: leader, ours: own.chain, theirs: theirs.chain))
        return false
    }

    private mutating func reject(_ append: Append, from leader: NodeID) {
        let hint = self.log.position(
            atMost: append.previous.index, termAtMost: append.previous.term)
        self.send(
            .appendRejected(
                AppendRejected(
                    previous: append.previous.index, hint: hint,
                    hasLostEntries: self.mayHaveLostEntries)),
            to: leader)
    }

    /// Appends the missing entries, dropping any that conflict. Entries that already match are
    /// kept, so that a delayed message can't truncate later ones. Returns `false` if the entries
    /// reveal corruption.
    private mutating func merge(
        _ entries: [Entry], after previous: LogAnchor, from leader: NodeID
    ) -> Bool {
        var anchor = previous
        var known = 0
        while known < entries.count, let own = self.log.entry(at: entries[known].index),
            own.term == entries[known].term
        {
            guard own.chain == entries[known].chain else {
                self.report(
                    .diverged(
                        at: own.position, peer: leader, ours: own.chain,
                        theirs: entries[known].chain))
                return false
            }
            anchor = own.anchor
            known += 1
        }
        let new = entries[known...]
        guard new.follow(anchor), (new.last?.term ?? self.term) <= self.term else {
            self.report(.malformedEntries(from: leader, after: anchor.position))
            return false
        }
        guard let first = new.first else { return true }
        guard first.index > self.commit else {
            self.report(
                .commitContradicted(at: first.position, by: leader, commit: self.commit))
            return false
        }
        if first.index <= self.log.last.index { self.log.removeSuffix(from: first.index) }
        self.log.append(new)
        return true
    }
}

extension Collection where Element == Entry {
    /// Returns whether the entries follow `anchor` without gaps and have the right chain hashes.
    fileprivate func follow(_ anchor: LogAnchor) -> Bool {
        var anchor = anchor
        for entry in self {
            guard entry.follows(anchor) else { return false }
            anchor = entry.anchor
        }
        return true
    }
}
