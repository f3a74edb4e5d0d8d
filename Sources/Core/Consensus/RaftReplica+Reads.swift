import Primitives

/// Linearizable reads without log entries (ReadIndex, thesis §6.4). The read index is the commit
/// index of a leader that still led after the read began. This needs no clock.
///
/// Rounds are numbered, and every heartbeat carries the highest number. The leader counts the
/// numbers that followers answered in the same way as match indexes. Each number is used once. If a
/// retry used the same number, it would accept confirmations of the first try, and answer with an
/// index that is too old (etcd #20418).
extension RaftReplica {
    mutating func requestRead(ticket: UInt64) {
        guard self.role == .leader else {
            self.answer(read: ticket, .refused(.notLeader(hint: self.leader)))
            return
        }
        guard self.leadership.reads.waiting < self.configuration.maximumWaitingReads else {
            self.answer(read: ticket, .refused(.overloaded))
            return
        }
        self.leadership.reads.newcomers.append(ticket)
    }

    /// Starts a round for the reads that came since the last one. They wait until the leader has
    /// committed an entry of its term. Before that, it doesn't know how far earlier leaders had
    /// committed (etcd #7331).
    mutating func startReadRound() {
        guard !self.leadership.reads.newcomers.isEmpty,
            self.leadership.reads.rounds.count < self.configuration.maximumReadRounds,
            self.log.anchor(at: self.commit)?.term == self.term
        else { return }
        self.leadership.reads.position += 1
        let round = WaitingReads.Round(
            position: self.leadership.reads.position, index: self.commit,
            tickets: self.leadership.reads.newcomers)
        self.leadership.reads.rounds.append(round)
        self.leadership.reads.newcomers.removeAll()
        self.sendHeartbeats()
        self.confirmReads()
    }

    /// Answers the rounds that a quorum has confirmed.
    mutating func confirmReads() {
        guard !self.leadership.reads.rounds.isEmpty else { return }
        let confirmed = self.quorum.reached { node in
            node == self.node
                ? self.leadership.reads.position
                : self.leadership.progress[node]?.confirmedRead ?? 0
        }
        let done = self.leadership.reads.rounds.prefix { $0.position <= confirmed }
        for round in done {
            for ticket in round.tickets { self.answer(read: ticket, .ready(round.index)) }
        }
        self.leadership.reads.rounds.removeFirst(done.count)
    }
}
