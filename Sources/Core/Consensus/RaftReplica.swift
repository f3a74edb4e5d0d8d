// Consensus implements Raft as a deterministic state machine, without I/O, clocks or threads. Start
// with `RaftReplica`: the caller feeds it a `RaftInput` and performs the resulting `Effects`. Its
// extensions each cover one part of the protocol: elections, replication, batching, reads,
// membership changes, snapshots and recovery from lost entries. The scripts in
// `Tests/Core/ConsensusTests/Scripts` show it at work, message by message.

import Primitives

/// One replica of a Raft group, as a state machine without I/O or a clock.
///
/// It implements elections with PreVote and CheckQuorum, pipelined replication, batched ReadIndex
/// and asynchronous storage writes (Ongaro, "Consensus: Bridging Theory and Practice", 2014, called
/// *the thesis* here). The design follows etcd's raft.
///
/// Feed it inputs with `step(_:)` and collect the resulting work with `drain()`. One `drain` may
/// cover many `step`s, so a busier replica batches more. It is deterministic: its only randomness
/// is a seeded generator.
///
/// **Handling `Effects`**, in the order of the fields:
///
/// 1. Send `heartbeats` and `messages` immediately. They may be lost, duplicated or reordered,
///    though keeping their order is more efficient.
/// 2. Queue `write`. A group's writes must become durable in token order. Many writes, even of
///    different groups, may share one sync. An empty write still waits for earlier ones.
/// 3. Once a write is durable, send its messages and step `.persisted(token)`. The last token of a
///    batch covers all earlier ones. Never retry or report a failed write: exit the process
///    (Rebello et al., "Can Applications Recover from fsync Failures?", ATC '20).
/// 4. Complete each of `loads` exactly once with `.loaded`, at any later time.
/// 5. Apply the entries of `apply` in order, and step `.applied(through:)` after any number of
///    them. They need not be durable in the state machine yet, but `.truncated` must name only
///    durable ones.
/// 6. Deliver `proposals`, `reads` and `roleChange`. Offer a snapshot to the followers in
///    `snapshotsNeeded`, and fetch the one in `snapshotOffered`. Stop the group if there are
///    `errors`.
///
/// **The caller must ensure that**:
///
/// - Ticks arrive at a steady rate.
/// - Messages come from the replica that they name, and belong to this group.
/// - A `LogSummary` doesn't reach a new process if its predecessor got later appends or vote
///   requests from the same sender. Sending them over one connection ensures this.
/// - After a crash, the replica is recreated from the last durable write, with a log that was
///   verified to be consecutive and to have the right chain hashes. The applied index is persisted
///   atomically with its effects.
/// - If entries were lost, the replica is recreated from the remaining ones and the position where
///   the log ended (`HardState.recoveryTarget`).
/// - A replica that lost its storage never rejoins under its old ID, because it could vote twice.
/// - No input is stepped between a `drain` and queueing its `write`.
public struct RaftReplica: Sendable {
    let settings: RaftSettings
    /// The current configuration, from the last applied configuration entry.
    public internal(set) var members: Configuration
    private(set) var quorum: Quorum
    /// The other members, sorted. Broadcasts go out in this order.
    private(set) var peers: [NodeID]

    public internal(set) var term: Term
    var vote: NodeID?
    public internal(set) var role: RaftRole = .follower
    /// The leader of the current term, if known.
    public internal(set) var leader: NodeID?

    var log: RaftLog
    /// The position where the log ended before storage lost entries, or `nil` once it has
    /// recovered.
    public internal(set) var recoveryTarget: LogPosition?
    /// Whether the state machine is valid. After `loseState()`, the replica neither applies entries
    /// nor leads.
    public internal(set) var hasState = true
    /// The highest index known to be committed.
    public internal(set) var commit: LogIndex
    /// The highest index reported as applied.
    public internal(set) var applied: LogIndex
    /// The highest index emitted in `Effects.apply`.
    var applying: LogIndex
    /// The commit index when a leader last flushed this replica.
    var flushedCommit = LogIndex.zero

    var electionTimer = ElectionTimer()
    var candidacy = Candidacy.eager
    /// The caller passes it on to the replica that replaces this one after a snapshot.
    public var survey = StartupSurvey()
    var generator: SeededGenerator

    var ballot = Ballot()
    /// Empty unless this replica is the leader.
    var leadership = LeaderState()

    private var pending = Effects()
    private var pendingAfterPersist: [Outgoing] = []
    /// The hard state as of the last write.
    private var written: HardState
    private var drainedRole: RoleChange

    /// Creates a replica from its persisted state. On first start, pass `.initial` and `.empty`.
    ///
    /// - Parameter applied: The state machine's durable applied index.
    public init(
        settings: RaftSettings, hardState: HardState, log: RestoredLog, applied: LogIndex
    ) {
        settings.check()
        self.settings = settings
        self.members = settings.members
        self.quorum = settings.members.quorum
        self.peers = settings.members.members.filter { $0 != settings.node }
        self.term = hardState.term
        self.vote = hardState.vote
        self.log = RaftLog(restored: log)
        self.recoveryTarget = hardState.recoveryTarget
        self.commit = max(hardState.commit, applied)
        self.applied = applied
        self.applying = applied
        self.generator = SeededGenerator(seed: settings.seed)
        self.written = hardState
        self.drainedRole = RoleChange(role: .follower, term: hardState.term, leader: nil)

        invariant(
            log.before.index <= applied && self.commit <= self.log.last.index,
            "the restored log must contain all unapplied and all committed entries")
        invariant(self.term >= self.log.last.term, "no entry's term may exceed the current term")
        _ = self.log.takeConfigurations(through: applied)
        self.endRecoveryIfComplete()
        self.resetElectionTimer()
    }

    public var node: NodeID { self.settings.node }

    /// Handles one input.
    public mutating func step(_ input: RaftInput) {
        switch input {
        case .started: self.startSurvey()
        case .tick: self.tick()
        case .heartbeatDue: self.heartbeatDue()
        case .candidacy(let candidacy): self.setCandidacy(candidacy)
        case .diskHung: self.stepDownIfOutpaced()
        case .message(let message): self.receive(message)
        case .propose(let payloads, let requestID): self.propose(payloads, requestID: requestID)
        case .readIndex(let requestID, let follower):
            self.requestRead(requestID: requestID, on: follower)
        case .commitOverdue: self.forgetFastFollowers()
        case .persisted(let token): self.persisted(token)
        case .applied(let index): self.applied(through: index)
        case .loaded(let response): self.loaded(response)
        case .truncated(let anchor): self.truncated(through: anchor)
        case .changeConfiguration(let voters, let learners, let requestID):
            self.changeConfiguration(toVoters: voters, learners: learners, requestID: requestID)
        case .forgetLeader(let node): self.forgetLeader(node)
        case .unreachable(let node): self.peerUnreachable(node)
        case .transferLeadership(let node): self.transferLeadership(to: node)
        case .campaign: self.campaignOnRequest()
        case .offerSnapshot(let offer, let node): self.offer(offer, to: node)
        }
    }

    /// Returns and clears the effects accumulated since the last call.
    public mutating func drain() -> Effects {
        if self.role == .leader {
            self.startReadRound()
            self.flushIfDue()
            self.sendAppends()
        }
        self.emitWrite()
        self.emitCommitted()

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

    /// Applies the term rules to a message, then dispatches it (thesis §3.3; §9.6 for the PreVote
    /// exceptions). The sender may be unknown here, because other replicas may have applied a newer
    /// configuration.
    private mutating func receive(_ message: RaftMessage) {
        guard message.from != self.node, self.surveyAdmits(message) else { return }
        if message.term > self.term {
            guard self.adoptTerm(of: message) else { return }
        } else if message.term < self.term {
            guard self.acceptsOlderTerm(message) else { return }
        }
        self.dispatch(message)
    }

    /// Adopts a message's newer term, unless it is a pre-vote request. Returns whether to handle
    /// the message.
    private mutating func adoptTerm(of message: RaftMessage) -> Bool {
        switch message.body {
        case .preVoteRequest:
            break
        case .voteRequest(let request):
            // A replica with an active leader ignores vote requests (thesis §4.2.3).
            if self.hasActiveLeader, !request.isTransfer { return false }
            self.becomeFollower(in: message.term, of: nil)
        case .append, .heartbeat, .snapshotOffer:
            self.becomeFollower(in: message.term, of: message.from)
        case .preVoteResponse, .voteResponse, .appendAccepted, .appendRejected, .heartbeatResponse,
            .timeoutNow, .newerTerm, .logSummary:
            self.becomeFollower(in: message.term, of: nil)
        }
        return true
    }

    /// Returns whether to handle a message from an older term. Senders of stale requests are told
    /// the current term, since with PreVote they have no other way to learn it.
    private mutating func acceptsOlderTerm(_ message: RaftMessage) -> Bool {
        switch message.body {
        case .preVoteRequest, .preVoteResponse, .logSummary:
            return true
        case .append, .heartbeat, .voteRequest, .snapshotOffer:
            self.send(.newerTerm, to: message.from)
            return false
        case .voteResponse, .appendAccepted, .appendRejected, .heartbeatResponse, .timeoutNow,
            .newerTerm:
            return false
        }
    }

    private mutating func dispatch(_ message: RaftMessage) {
        let from = message.from
        switch message.body {
        case .preVoteRequest(let request): self.handlePreVoteRequest(request, of: message)
        case .preVoteResponse(let response): self.handlePreVoteResponse(response, by: from)
        case .voteRequest(let request): self.handleVoteRequest(request, from: from)
        case .voteResponse(let response): self.handleVoteResponse(response, by: from)
        case .append(let append): self.follow(append, from: from)
        case .appendAccepted(let response): self.appendAccepted(response, by: from)
        case .appendRejected(let response): self.appendRejected(response, by: from)
        case .heartbeat(let heartbeat): self.follow(heartbeat, from: from)
        case .heartbeatResponse(let response): self.handleHeartbeatResponse(response, by: from)
        case .timeoutNow: self.handleTimeoutNow(from: from)
        case .newerTerm: break
        case .logSummary(let summary): self.handle(summary, of: message)
        case .snapshotOffer(let offer): self.follow(offer, from: from)
        }
    }

    /// Sets the configuration. `enter(_:)` also handles the consequences of the change.
    mutating func setMembers(_ members: Configuration) {
        self.members = members
        self.quorum = members.quorum
        self.peers = members.members.filter { $0 != self.node }
    }

    // MARK: Effects

    func message(_ body: RaftMessage.Body) -> RaftMessage {
        RaftMessage(term: self.term, from: self.node, body: body)
    }

    /// Sends a message that remains true after a crash. Use `sendAfterPersist` for all others.
    mutating func send(_ body: RaftMessage.Body, to peer: NodeID, canWait: Bool = false) {
        let outgoing = Outgoing(to: peer, message: self.message(body), canWait: canWait)
        if outgoing.message.isHeartbeat {
            self.pending.heartbeats.append(outgoing)
        } else {
            self.pending.messages.append(outgoing)
        }
    }

    /// Sends a message once the current term, vote and log are durable.
    mutating func sendAfterPersist(_ body: RaftMessage.Body, to peer: NodeID) {
        self.pendingAfterPersist.append(Outgoing(to: peer, message: self.message(body)))
    }

    mutating func complete(proposal requestID: UInt64, _ outcome: ProposalResult.Outcome) {
        self.pending.proposals.append(ProposalResult(requestID: requestID, outcome: outcome))
    }

    mutating func complete(read requestID: UInt64, _ outcome: ReadIndexResult.Outcome) {
        self.pending.reads.append(ReadIndexResult(requestID: requestID, outcome: outcome))
    }

    mutating func load(_ request: LoadRequest) { self.pending.loads.append(request) }

    mutating func needsSnapshot(_ peer: NodeID) {
        if !self.pending.snapshotsNeeded.contains(peer) {
            self.pending.snapshotsNeeded.append(peer)
        }
    }

    /// Reports a snapshot offer, replacing any earlier one.
    mutating func report(_ offer: SnapshotOffer, from leader: NodeID) {
        self.pending.snapshotOffered = OfferedSnapshot(offer: offer, from: leader)
    }

    mutating func report(_ error: ReplicaError) { self.pending.errors.append(error) }

    // MARK: The storage and the state machine

    private mutating func emitWrite() {
        // A replica that forgot this commit in a power cut would need the former voters again.
        let hasCommittedChange = self.log.configurations.contains {
            $0.index > self.written.commit && $0.index <= self.commit
        }
        let mustWriteState =
            self.written.term != self.term || self.written.vote != self.vote
            || self.written.recoveryTarget != self.recoveryTarget || hasCommittedChange
        let isEmpty = !mustWriteState && !self.log.hasUnwritten
        // If all state is durable, messages that wait for that can go at once. If a write is still
        // in flight, they go with an empty write, which completes after it.
        if isEmpty, !self.log.hasWritesInFlight {
            self.pending.messages += self.pendingAfterPersist
            self.pendingAfterPersist.removeAll()
            return
        }
        if isEmpty, self.pendingAfterPersist.isEmpty { return }

        var hardState: HardState?
        if !isEmpty {
            // Otherwise the commit index isn't worth a write of its own.
            let now = HardState(
                term: self.term, vote: self.vote, commit: self.commit,
                recoveryTarget: self.recoveryTarget)
            if now != self.written { hardState = now }
            self.written = now
        }
        let (entries, number) = self.log.takeUnwritten()
        self.pending.write = LogWrite(
            entries: entries, hardState: hardState, messages: self.pendingAfterPersist,
            token: WriteToken(number: number))
        self.pendingAfterPersist.removeAll()
    }

    private mutating func persisted(_ token: WriteToken) {
        self.log.persisted(write: token.number)
        self.endRecoveryIfComplete()
        // A candidate's own vote counts only once it is durable. Otherwise it could win, crash, and
        // vote for another candidate in the same term.
        if let own = self.ballot.ownVoteWrite, own <= token.number {
            self.ballot.ownVoteWrite = nil
            if self.role == .candidate { self.count(true, from: self.node) }
        }
        if self.role == .leader { self.advanceCommit() }
        self.trimLog()
    }

    private mutating func emitCommitted() {
        let end = self.lastApplicable
        guard self.applying < end, self.hasState else { return }
        let applyingBytes = self.log.sizeBytes(after: self.applied, through: self.applying)
        let budgetBytes = self.settings.maxApplyingBytes - applyingBytes
        guard budgetBytes > 0 else { return }
        let entries = self.log.entries(
            from: self.applying.next, through: end, limitBytes: budgetBytes)
        self.pending.apply = entries
        self.applying = entries.last?.index ?? self.applying
    }

    private mutating func applied(through index: LogIndex) {
        invariant(index <= self.applying, "only emitted entries may be reported as applied")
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
            limitBytes: self.settings.maxCachedBytes)
    }

    // MARK: Status

    /// Returns the anchor at `index`, or `nil` if that entry is not in memory.
    public func anchor(at index: LogIndex) -> LogAnchor? { self.log.anchor(at: index) }

    /// Returns the chain hash at `index`, or `nil` if that entry is not in memory.
    public func chain(at index: LogIndex) -> UInt64? { self.log.anchor(at: index)?.chain }

    /// The position that the next proposed entry would get, or `nil` unless this replica leads.
    public var nextPosition: LogPosition? {
        self.role == .leader ? LogPosition(term: self.term, index: self.log.last.index.next) : nil
    }

    public var lastIndex: LogIndex { self.log.last.index }

    /// The last entry that all members hold. Zero unless this replica leads.
    public var heldByAll: LogIndex {
        guard self.role == .leader else { return .zero }
        return self.leadership.progress.values.lazy.map(\.match).min() ?? self.log.persisted
    }

    /// The entries after the applied index, whether or not they are committed.
    public var unappliedEntries: [Entry] { self.log.entries(after: self.applied) }

    /// The number and the size of `unappliedEntries`.
    public var unappliedSize: (count: Int, bytes: Int) {
        let last = self.log.last.index
        return (
            Int(last.rawValue - self.applied.rawValue),
            self.log.sizeBytes(after: self.applied, through: last)
        )
    }

    public var status: RaftStatus {
        RaftStatus(
            node: self.node, members: self.members, role: self.role, term: self.term,
            vote: self.vote,
            leader: self.leader, truncated: self.log.truncated.index, applied: self.applied,
            commit: self.commit, persisted: self.log.persisted, last: self.log.last,
            recoveryTarget: self.recoveryTarget,
            unappliedBytes: self.unappliedSize.bytes,
            isChanging: !self.log.configurations.isEmpty,
            transferTarget: self.leadership.transferTarget,
            peers: self.peers.compactMap { node in
                self.leadership.progress[node].map {
                    RaftStatus.Peer(
                        node: node, state: $0.state, match: $0.match, next: $0.next,
                        isRecentlyActive: $0.isRecentlyActive || $0.wasActiveBefore,
                        mayTakeOver: $0.mayTakeOver
                            && ($0.isRecentlyActive || $0.wasActiveBefore))
                }
            })
    }
}
