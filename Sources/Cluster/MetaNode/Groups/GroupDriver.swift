import Catalog
import Consensus
import IORuntime
import OrderedStorage
import Primitives

/// One group on this node: its replica, its state, and the callers that wait. Confined to the actor
/// that made it.
final class GroupDriver {
    let group: GroupID
    /// The state that entries are applied to. An installed snapshot replaces it while the group is
    /// halted.
    var state: GroupState
    var replica: RaftReplica
    /// The log's rows, as of the last write that was queued.
    var standing: RaftLogTables.Standing
    var waiters = GroupWaiters()

    /// Committed entries not yet handed to the pool.
    var toApply: [Entry] = []
    var isApplying = false
    var applied: LogIndex
    var flushing: StateFlushing
    /// The copy of the state for other replicas.
    var copying = StateCopying()
    /// No snapshot is fetched before this time, because the last fetch failed.
    var snapshotResumes: Instant?
    /// The sizes of the log's entries.
    var logSizes = LogSizes()
    /// Requests to the log's storage that are not answered yet.
    var loadsUnderWay = 0
    /// The group takes in only the ends of operations that it had begun, so that its state, or the
    /// group itself, can be exchanged. Set and cleared by `MetaNode.halt` and `resume`.
    var isHalted = false
    /// Resumed with true once no operation of the group is under way, and with false when the node
    /// stops.
    var waitsForQuiet: UnsafeContinuation<Bool, Never>?
    var membership = MembershipWatch()
    /// Whether the replica's log lacked entries that it had, at the last look.
    var wasRecovering: Bool
    /// How this replica compares with the others.
    var audit = ReplicaAudit()
    /// A majority contradicts this replica's state: it neither leads nor answers.
    var isFenced = false
    /// A majority contradicts this replica's log: it sends nothing, and starts again without a log.
    var isLogWrong = false
    /// The time of the last entry that this node proposed.
    var lastEntryTime = Timestamp(milliseconds: 0)
    /// The last entry that every voter's log holds, as reported by the leader.
    var heldByAll = LogIndex.zero

    init(
        group: GroupID, state: GroupState, replica: RaftReplica,
        standing: RaftLogTables.Standing, applied: LogIndex, now: Instant
    ) {
        self.group = group
        self.state = state
        self.replica = replica
        self.standing = standing
        self.applied = applied
        self.wasRecovering = replica.isRecovering
        self.flushing = StateFlushing(lastApplied: now)
        state.feed.begin(at: applied)
    }

    /// A group as its rows and its state remember it.
    convenience init(
        _ opened: OpenedMeta.Group, _ settings: MetaSettings, _ environment: any Environment
    ) {
        self.init(
            group: opened.state.group, state: opened.state,
            replica: Self.makeReplica(
                of: opened.state, opened.standing.hardState, opened.log, opened.applied,
                opened.members, settings, environment),
            standing: opened.standing, applied: opened.applied, now: environment.now)
        self.logSizes = opened.logSizes
        if opened.standing.isStateRefused { self.replica.loseState() }
        self.beginAudit(digest: opened.digest)
    }

    /// The state was restored, or came with a snapshot.
    func beginAudit(digest: UInt64) {
        let chain = self.replica.chain(at: self.applied)
        self.audit.begin(
            at: self.applied, chain.map { ReplicaDigest(state: digest, log: $0) })
    }

    /// A replica that goes on from what its rows and its state remember.
    static func makeReplica(
        of state: GroupState, _ hardState: HardState, _ log: RestoredLog, _ applied: LogIndex,
        _ members: Configuration, _ settings: MetaSettings, _ environment: any Environment
    ) -> RaftReplica {
        let configuration = settings.raftConfiguration(
            of: state.group, members: members, randomness: environment.randomBytes(8))
        return RaftReplica(
            configuration: configuration, hardState: hardState, log: log, applied: applied)
    }

    /// The last entry that all voters hold, as far as this leader knows.
    var heldByAllVoters: LogIndex {
        let status = self.replica.status
        guard status.role == .leader else { return .zero }
        return status.peers.map(\.match).min() ?? status.persisted
    }

    /// The voter to which this leader hands over: of those that can take over and are fit, the one
    /// with the longest log.
    func heir(where isFit: (RaftStatus.Peer) -> Bool = { _ in true }) -> NodeID? {
        self.replica.status.peers.filter { $0.mayTakeOver && isFit($0) }
            .max { ($0.match, $1.node) < ($1.match, $0.node) }?.node
    }

    /// Whether no operation of the group is under way.
    var isQuiet: Bool {
        !self.isApplying && self.toApply.isEmpty && !self.copying.isHoldingUp
            && !self.flushing.isUnderWay && self.loadsUnderWay == 0 && self.replica.isQuiet
    }

    /// Ends every wait. The group takes no further turn.
    func giveUpAll() {
        self.waiters.giveUpAll()
        self.waitsForQuiet.take()?.resume(returning: false)
    }
}

/// When a group's state is made durable, so that its log can be truncated.
struct StateFlushing {
    /// When an entry was last applied.
    var lastApplied: Instant
    /// Bytes of batches written to the state since it was last made durable.
    var unflushedBytes = 0
    var isUnderWay = false
    /// The state is not made durable before this time, because the disk had no room for it.
    private var resumes: Instant?

    init(lastApplied: Instant) { self.lastApplied = lastApplied }

    func isIdle(by log: MetaLogSettings, at now: Instant) -> Bool {
        now - self.lastApplied >= log.idleTime
    }

    func isDue(by log: MetaLogSettings, _ space: DiskSpace, at now: Instant) -> Bool {
        !self.isUnderWay && self.resumes.map { $0 <= now } ?? true
            && (self.unflushedBytes >= log.flushBytes
                || self.unflushedBytes >= log.idleFlushBytes
                    && (self.isIdle(by: log, at: now) || space != .ample))
    }

    /// Returns the bytes that this flush makes durable.
    mutating func begin() -> Int {
        defer { self.unflushedBytes = 0 }
        self.isUnderWay = true
        return self.unflushedBytes
    }

    /// The disk had no room for `bytes`.
    mutating func postpone(_ bytes: Int, until time: Instant) {
        self.isUnderWay = false
        self.unflushedBytes += bytes
        self.resumes = time
    }
}

/// The progress of a copy of a group's state, which this node makes for other replicas.
struct StateCopying {
    /// A copy is to be made as soon as no entry is being applied.
    var isWanted = false
    /// The state is being copied. No entry is applied until the copy is complete.
    var isHoldingUp = false
    /// The state is being copied, or the copy's files are being read. No other copy is begun.
    var isUnderWay = false
    /// Entries after this one stay in the log, because a copy that this node makes or holds ends
    /// with it.
    var pin: LogIndex?

    /// - Parameter applied: the last entry in the copy.
    mutating func begin(at applied: LogIndex) {
        self.isWanted = false
        self.isHoldingUp = true
        self.isUnderWay = true
        // From now on, so that the log continues from the copy if more is made durable meanwhile.
        self.pin = applied
    }

    mutating func failed() {
        self.isUnderWay = false
        self.pin = nil
    }

    /// The copy that this node held is gone. A newer one may be under way, and keeps its pin.
    mutating func dropped() { if !self.isUnderWay { self.pin = nil } }
}

/// A group's members and leader, as far as one look at them needs to know of earlier ones.
struct MembershipWatch {
    /// The members at the last look.
    var known: Configuration?
    /// This leader, which is to leave the group, asks no voter to take over before this time.
    var stepResumes: Instant?
    /// Since when there was no leader, in a group in which this node should not vote.
    var unledSince: Instant?
    /// This node is asking the group's voters whether it may remove its replica.
    var isLeaving = false
    /// Since when the preferred leader, another node, could take over from this one.
    var preferredLeaderFitSince: Instant?
}

/// The outcome of applying a run of entries, from the pool.
struct AppliedRun: Sendable {
    struct Outcome: Sendable {
        let index: LogIndex
        let term: Term
        let results: [CommandResult]
        let digest: ReplicaDigest
    }
    var outcomes: [Outcome] = []
    var through: LogIndex
    var batchBytes = 0
    var sessionHits = 0
    var error: StoreError?
}

extension GroupState {
    /// Applies committed entries in order, each with its effects and its index in one batch, to a
    /// store without a log of its own: after a crash the Raft log is replayed from the last index
    /// that survived. Blocking.
    func apply(_ entries: [Entry], after applied: LogIndex) -> AppliedRun {
        var run = AppliedRun(through: applied)
        var invalidated: [(index: LogIndex, invalidations: [Invalidation])] = []
        invalidated.reserveCapacity(entries.count)
        self.feed.begin(at: applied)
        defer { self.feed.take(invalidated) }
        for entry in entries {
            invariant(entry.index == run.through.next, "entries are applied without a gap")
            do throws(StoreError) {
                let result =
                    switch entry.kind {
                    case .noop, .command:
                        try self.catalog.apply(
                            payload: entry.payload, at: entry.index, term: entry.term,
                            reading: self.store)
                    case .configuration:
                        try self.catalog.applyConfiguration(
                            entry.payload, at: entry.index, term: entry.term,
                            reading: self.store)
                    }
                try self.store.write(result.batch, .unlogged)
                self.watch.note(result.batch)
                run.batchBytes += result.batch.sizeBytes
                run.sessionHits += result.sessionHits
                run.outcomes.append(
                    .init(
                        index: entry.index, term: entry.term, results: result.results,
                        digest: ReplicaDigest(state: result.position.digest, log: entry.chain)))
                invalidated.append((entry.index, result.invalidations))
            } catch {
                run.error = error
                return run
            }
            run.through = entry.index
        }
        return run
    }
}
