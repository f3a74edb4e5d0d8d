import Primitives

/// One replica of one Raft group, as a value: elections with PreVote and CheckQuorum, pipelined
/// replication, batched ReadIndex, asynchronous storage writes (Ongaro, "Consensus: Bridging Theory
/// and Practice", 2014, called *the thesis* in these files). The design follows etcd's raft.
///
/// It does no I/O and has no clock. The caller passes in what happened with `step(_:)`, and gets
/// what it must do from `drain()`. One `drain` may serve many `step`s, so a busier replica batches
/// more. The same inputs from the same state give the same effects: the only randomness is a seeded
/// generator inside.
///
/// **What the caller does with `Effects`**, in the order of the fields:
///
/// 1. Sends `heartbeats` and `messages` at once. They may be lost, repeated and reordered. Keeping
///    the order between two replicas saves work.
/// 2. Queues `write`. Writes of a group become durable in the order of their tokens. Many writes,
///    also of different groups, may share one sync. Entries replace everything stored from the
///    first one's index on. An empty write still waits for the ones before it.
/// 3. When a write is durable: sends its messages, then steps `.persisted(token)`. Tokens may be
///    skipped: the last one of a batch also counts for all before it. A write that fails is never
///    retried and never reported: the process ends (Rebello et al., "Can Applications Recover from
///    fsync Failures?", ATC '20).
/// 4. Answers each of `loads` once with `.loaded`, at any later time.
/// 5. Applies the entries of `apply` in order, one batch after the other. Steps
///    `.applied(through:)` after any number of them. The entries need not be durable in the state
///    machine by then, but `.truncated` must name only durable ones.
/// 6. Delivers `proposals`, `reads` and `roleChange`. Offers a state to the followers in
///    `snapshotsNeeded`, and fetches the one in `snapshotOffered`. Stops the group if there are
///    `faults`.
///
/// **What the caller must ensure**:
///
/// - Ticks come at an even pace.
/// - Messages come from the replica that they name, and are of the same group.
/// - After a crash, the caller makes the replica again from what the last durable write left. It
///   has checked that the log is consecutive and has the right chain hashes. The applied index is
///   durable together with its effects.
/// - If entries are lost, the caller makes the replica from those that are left, and from the
///   position where the log ended (`HardState.remembered`).
/// - A replica whose storage was lost never returns under its old identity, because it could vote
///   twice.
/// - The caller steps nothing between taking a `drain` and queueing its `write`.
package struct RaftReplica: Sendable {
    let configuration: RaftConfiguration
    /// The configuration in force: that of the last configuration entry applied.
    package internal(set) var members: Configuration
    private(set) var quorum: Quorum
    /// The other members, in order. Messages to several members are sent in this order.
    private(set) var peers: [NodeID]

    package internal(set) var term: Term
    var vote: NodeID?
    package internal(set) var role: RaftRole = .follower
    /// The leader of the current term, if this replica knows it.
    package internal(set) var leader: NodeID?

    var log: RaftLog
    /// Where the log ended before its storage lost entries. Nil once the log reaches as far again.
    package internal(set) var remembered: LogPosition?
    /// False after `loseState`. The replica then hands out nothing to be applied, and doesn't lead.
    package internal(set) var hasState = true
    /// The highest index that is known to be committed.
    package internal(set) var commit: LogIndex
    /// The highest index that was reported as applied.
    package internal(set) var applied: LogIndex
    /// The highest index that was handed out to be applied.
    var handedToApply: LogIndex

    var electionTimer = ElectionTimer()
    var candidacy = Candidacy.eager
    var generator: SeededGenerator

    /// The answers to the current pre-vote or vote.
    var ballot: [NodeID: Bool] = [:]
    /// The write that makes a candidate's own vote durable; the vote counts from then on.
    var ownVoteWrite: UInt64?
    /// Empty unless leading.
    var leadership = Leadership()

    private var pending = Effects()
    private var pendingAfterPersist: [Outgoing] = []
    /// The hard state, as the last write contains it.
    private var written: HardState
    private var drainedRole: RoleChange

    /// Makes a replica from what its storage has: `.initial` and `.empty` at its very first start.
    ///
    /// - Parameter applied: the durable applied index of the state machine.
    package init(
        configuration: RaftConfiguration, hardState: HardState, log: RestoredLog, applied: LogIndex
    ) {
        configuration.check()
        self.configuration = configuration
        self.members = configuration.members
        self.quorum = configuration.members.quorum
        self.peers = configuration.members.members.filter { $0 != configuration.node }
        self.term = hardState.term
        self.vote = hardState.vote
        self.log = RaftLog(restored: log)
        self.remembered = hardState.remembered
        self.commit = max(hardState.commit, applied)
        self.applied = applied
        self.handedToApply = applied
        self.generator = SeededGenerator(seed: configuration.seed)
        self.written = hardState
        self.drainedRole = RoleChange(role: .follower, term: hardState.term, leader: nil)

        invariant(
            log.before.index <= applied && self.commit <= self.log.last.index,
            "the storage holds every entry that is not applied, and all that are committed")
        invariant(self.term >= self.log.last.term, "no entry is of a later term than the replica")
        _ = self.log.takeConfigurations(through: applied)
        self.endRecoveryWhenWhole()
        self.resetElectionTimer()
    }

    package var node: NodeID { self.configuration.node }

    /// Handles one input.
    package mutating func step(_ input: RaftInput) {
        switch input {
        case .tick: self.tick()
        case .beat: self.beat()
        case .candidacy(let candidacy): self.setCandidacy(candidacy)
        case .message(let message): self.receive(message)
        case .propose(let payloads, let ticket): self.propose(payloads, ticket: ticket)
        case .readIndex(let ticket): self.requestRead(ticket: ticket)
        case .persisted(let token): self.persisted(token)
        case .applied(let index): self.applied(through: index)
        case .loaded(let answer): self.loaded(answer)
        case .truncated(let anchor): self.truncated(through: anchor)
        case .changeConfiguration(let voters, let learners, let ticket):
            self.changeConfiguration(toVoters: voters, learners: learners, ticket: ticket)
        case .forgetLeader(let node): self.forgetLeader(node)
        case .unreachable(let node): self.peerUnreachable(node)
        case .transferLeadership(let node): self.transferLeadership(to: node)
        case .campaign: self.campaignWhenAsked()
        case .offerSnapshot(let offer, let node): self.offer(offer, to: node)
        }
    }

    /// Returns what the caller must do, since the last call.
    package mutating func drain() -> Effects {
        if self.role == .leader {
            self.startReadRound()
            self.sendAppends()
        }
        self.handOutWrite()
        self.handOutCommitted()

        let now = RoleChange(role: self.role, term: self.term, leader: self.leader)
        if now != self.drainedRole {
            self.pending.roleChange = now
            self.drainedRole = now
        }
        var effects = Effects()
        swap(&effects, &self.pending)
        return effects
    }

    // MARK: Messages

    /// Compares a message's term with the replica's own, and then handles the message (thesis §3.3,
    /// and §9.6 for the exceptions of PreVote). The sender may be unknown here, because other
    /// replicas may have applied more of the log.
    private mutating func receive(_ message: RaftMessage) {
        guard message.from != self.node else { return }
        if message.term > self.term {
            guard self.adoptTerm(of: message) else { return }
        } else if message.term < self.term {
            guard self.outlives(message) else { return }
        }
        self.dispatch(message)
    }

    /// Whether to handle a message of a later term. Adopts the term, unless the message only asks
    /// for a pre-vote.
    private mutating func adoptTerm(of message: RaftMessage) -> Bool {
        switch message.body {
        case .preVoteRequest:
            break
        case .voteRequest(let request):
            // A replica that has a leader ignores vote requests (thesis §4.2.3).
            if self.hearsLeader, !request.isHandover { return false }
            self.becomeFollower(in: message.term, of: nil)
        case .append, .heartbeat, .snapshotOffer:
            self.becomeFollower(in: message.term, of: message.from)
        case .preVoteAnswer, .voteAnswer, .appendAccepted, .appendRefused, .heartbeatAnswer,
            .timeoutNow, .newerTerm:
            self.becomeFollower(in: message.term, of: nil)
        }
        return true
    }

    /// Whether to handle a message of an earlier term. Tells a sender that acts in the old term
    /// about the newer one. With PreVote, a replica with a later term has no other way to tell it.
    private mutating func outlives(_ message: RaftMessage) -> Bool {
        switch message.body {
        case .preVoteRequest, .preVoteAnswer:
            return true
        case .append, .heartbeat, .voteRequest, .snapshotOffer:
            self.send(.newerTerm, to: message.from)
            return false
        case .voteAnswer, .appendAccepted, .appendRefused, .heartbeatAnswer, .timeoutNow,
            .newerTerm:
            return false
        }
    }

    private mutating func dispatch(_ message: RaftMessage) {
        let from = message.from
        switch message.body {
        case .preVoteRequest(let request): self.answerPreVote(request, of: message)
        case .preVoteAnswer(let answer): self.preVoteAnswered(answer, by: from)
        case .voteRequest(let request): self.answerVote(request, from: from)
        case .voteAnswer(let answer): self.voteAnswered(answer, by: from)
        case .append(let append): self.follow(append, from: from)
        case .appendAccepted(let answer): self.appendAccepted(answer, by: from)
        case .appendRefused(let answer): self.appendRefused(answer, by: from)
        case .heartbeat(let heartbeat): self.follow(heartbeat, from: from)
        case .heartbeatAnswer(let answer): self.heartbeatAnswered(answer, by: from)
        case .timeoutNow: self.takeOver(from: from)
        case .newerTerm: break
        case .snapshotOffer(let offer): self.follow(offer, from: from)
        }
    }

    /// Sets the configuration. `enter` does what follows from the change.
    mutating func setMembers(_ members: Configuration) {
        self.members = members
        self.quorum = members.quorum
        self.peers = members.members.filter { $0 != self.node }
    }

    // MARK: Effects

    func message(_ body: RaftMessage.Body) -> RaftMessage {
        RaftMessage(term: self.term, from: self.node, body: body)
    }

    /// Sends a message that stays true after a crash. For all others, see `sendAfterPersist`.
    mutating func send(_ body: RaftMessage.Body, to peer: NodeID, canWait: Bool = false) {
        let outgoing = Outgoing(to: peer, message: self.message(body), canWait: canWait)
        if outgoing.message.isHeartbeat {
            self.pending.heartbeats.append(outgoing)
        } else {
            self.pending.messages.append(outgoing)
        }
    }

    /// Sends a message on which others rely, once the current term, vote and log are durable.
    mutating func sendAfterPersist(_ body: RaftMessage.Body, to peer: NodeID) {
        self.pendingAfterPersist.append(Outgoing(to: peer, message: self.message(body)))
    }

    mutating func answer(proposal ticket: UInt64, _ outcome: ProposalAnswer.Outcome) {
        self.pending.proposals.append(ProposalAnswer(ticket: ticket, outcome: outcome))
    }

    mutating func answer(read ticket: UInt64, _ outcome: ReadAnswer.Outcome) {
        self.pending.reads.append(ReadAnswer(ticket: ticket, outcome: outcome))
    }

    mutating func load(_ request: LoadRequest) { self.pending.loads.append(request) }

    mutating func needsSnapshot(_ peer: NodeID) {
        if !self.pending.snapshotsNeeded.contains(peer) {
            self.pending.snapshotsNeeded.append(peer)
        }
    }

    /// Reports an offer. A newer one replaces an older one.
    mutating func take(_ offer: SnapshotOffer, from leader: NodeID) {
        self.pending.snapshotOffered = OfferedSnapshot(offer: offer, from: leader)
    }

    mutating func error(_ error: ReplicaError) { self.pending.faults.append(error) }

    // MARK: The storage and the state machine

    private mutating func handOutWrite() {
        let mustWriteState =
            self.written.term != self.term || self.written.vote != self.vote
            || self.written.remembered != self.remembered
        let isEmpty = !mustWriteState && !self.log.hasUnwritten
        if isEmpty, !self.log.hasWritesUnderWay {
            self.pending.messages += self.pendingAfterPersist
            self.pendingAfterPersist.removeAll()
            return
        }
        if isEmpty, self.pendingAfterPersist.isEmpty { return }

        var hardState: HardState?
        if !isEmpty {
            // The commit index is written with other changes. Alone it isn't worth a write.
            let now = HardState(
                term: self.term, vote: self.vote, commit: self.commit, remembered: self.remembered)
            if now != self.written { hardState = now }
            self.written = now
        }
        let (entries, number) = self.log.handOut()
        self.pending.write = LogWrite(
            entries: entries, hardState: hardState, messages: self.pendingAfterPersist,
            token: WriteToken(number: number))
        self.pendingAfterPersist.removeAll()
    }

    private mutating func persisted(_ token: WriteToken) {
        self.log.persisted(write: token.number)
        self.endRecoveryWhenWhole()
        if let own = self.ownVoteWrite, own <= token.number {
            self.ownVoteWrite = nil
            if self.role == .candidate { self.count(true, from: self.node) }
        }
        if self.role == .leader { self.commitWhatAQuorumHolds() }
        self.trimLog()
    }

    /// Hands out entries that are committed *and* durable here. If they were only committed, the
    /// state machine could be ahead of its log after a crash.
    private mutating func handOutCommitted() {
        let end = min(self.commit, self.log.persisted)
        guard self.handedToApply < end, self.hasState else { return }
        let applying = self.log.sizeBytes(after: self.applied, through: self.handedToApply)
        let room = self.configuration.maximumApplyingBytes - applying
        guard room > 0 else { return }
        let entries = self.log.entries(
            from: self.handedToApply.next, through: end, limitBytes: room)
        self.pending.apply = entries
        self.handedToApply = entries.last?.index ?? self.handedToApply
    }

    private mutating func applied(through index: LogIndex) {
        invariant(index <= self.handedToApply, "only what was handed out is applied")
        self.applied = max(self.applied, index)
        for configuration in self.log.takeConfigurations(through: index) {
            self.enter(configuration)
        }
        self.leaveJointWhenPossible()
        self.trimLog()
    }

    private mutating func trimLog() {
        self.log.trim(
            through: min(self.applied, self.log.persisted),
            limitBytes: self.configuration.maximumCachedBytes)
    }
}
