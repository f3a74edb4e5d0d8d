import Primitives

/// Linearizable reads without log entries or clocks (ReadIndex, thesis §6.4). The read index is the
/// commit index of a leader that confirmed its leadership after the read began.
///
/// Rounds are numbered, and every heartbeat carries the latest number. The leader tallies the
/// numbers that followers echo in the same way as match indexes. A number is never reused: a retry
/// with the same number would accept confirmations of the first attempt and return a stale index
/// (etcd #20418).
///
/// The first round after a periodic heartbeat asks all peers, and later ones only the quorum that
/// responded first. If one of those falls silent, the next periodic heartbeat asks the others.
extension RaftReplica {
    mutating func requestRead(requestID: UInt64, on follower: NodeID?) {
        guard self.role == .leader else {
            self.complete(read: requestID, .refused(.notLeader(hint: self.leader)))
            return
        }
        guard self.leadership.reads.waiting < self.settings.maxWaitingReads,
            !RarePath.readOverloaded.isForced
        else {
            self.complete(read: requestID, .refused(.overloaded))
            return
        }
        self.leadership.reads.queued.append(requestID)
        if let follower, !PlantedBug.readWithoutFlush.isPlanted {
            self.leadership.reads.followers.append(follower)
        }
    }

    /// Starts a round for the queued reads. They wait until the leader has committed an entry of
    /// its term, because until then it doesn't know what earlier leaders committed (etcd #7331).
    mutating func startReadRound() {
        guard !self.leadership.reads.queued.isEmpty,
            self.leadership.reads.rounds.count < self.settings.maxReadRounds,
            self.log.anchor(at: self.commit)?.term == self.term
        else { return }
        self.leadership.reads.position += 1
        let round = WaitingReads.Round(
            position: self.leadership.reads.position, index: self.commit,
            requestIDs: self.leadership.reads.queued)
        self.leadership.reads.rounds.append(round)
        self.leadership.reads.queued.removeAll()
        for peer in exchange(&self.leadership.reads.followers, with: []) {
            self.leadership.progress[peer]?.flush(through: round.index, commit: round.index)
        }
        let fastest = self.leadership.reads.fastest
        // The configuration may have changed since they responded.
        for peer in self.formsQuorum(with: fastest) && !fastest.isEmpty ? fastest : self.peers {
            self.sendHeartbeat(to: peer)
        }
        self.confirmReads()
    }

    /// Asks all peers to confirm the pending rounds, if these depend on a peer that is unreachable.
    mutating func confirmReads(without peer: NodeID) {
        guard self.leadership.reads.fastest.contains(peer) else { return }
        self.leadership.reads.fastest = []
        if !self.leadership.reads.rounds.isEmpty { self.sendHeartbeats() }
    }

    /// Completes the rounds that a quorum has confirmed.
    mutating func confirmReads() {
        guard !self.leadership.reads.rounds.isEmpty else { return }
        let confirmed = self.quorum.reached { node in
            node == self.node
                ? self.leadership.reads.position
                : self.leadership.progress[node]?.confirmedRead ?? 0
        }
        let done = self.leadership.reads.rounds.prefix {
            $0.position <= confirmed || PlantedBug.readWithoutQuorum.isPlanted
        }
        for round in done {
            for requestID in round.requestIDs {
                self.complete(read: requestID, .ready(round.index))
            }
        }
        guard let last = done.last else { return }
        self.leadership.reads.rounds.removeFirst(done.count)
        self.leadership.reads.fastest = self.peers.filter {
            self.leadership.progress[$0]?.confirmedRead ?? 0 >= last.position
        }
    }
}
