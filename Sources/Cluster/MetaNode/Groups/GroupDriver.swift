import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives

/// This node's part of one group: its Raft replica, its state and its waiting callers. Confined to
/// the `MetaNode` actor.
final class GroupDriver {
    let group: GroupID
    /// The state machine. A snapshot replaces it while the group is halted.
    var state: GroupState
    var replica: LocalReplica
    /// The log's metadata as of the last queued write.
    var metadata: RaftLogTables.Metadata
    let evaluator = Evaluator()
    var waiters = GroupWaiters()

    /// Committed entries not yet handed to the pool.
    var toApply: [Entry] = []
    /// When the pool was handed the entries that it is applying, or `nil` if there are none.
    var applyingSince: Instant?
    var isApplying: Bool { self.applyingSince != nil }
    var applied: LogIndex
    var flushing: StateFlushing
    /// The progress of creating a snapshot.
    var copying = StateCopying()
    /// The earliest time to fetch a snapshot again after a failure.
    var snapshotResumes: Instant?
    var logSizes = LogSizes()
    /// The number of outstanding log reads.
    var loadsInFlight = 0
    /// Whether the group accepts only completions of operations in progress, so that its state can
    /// be replaced or removed. See `MetaNode.halt` and `resume`.
    var isHalted = false
    /// Resumed with `true` once the group is quiescent, or `false` if the node stops.
    var waitsForQuiet: UnsafeContinuation<Bool, Never>?
    var membership = MembershipWatch()
    /// Whether the log was recovering lost entries at the last check.
    var wasRecovering: Bool
    /// The comparison of this replica with the others.
    var agreement = ReplicaAgreement()
    /// Whether the state differs from the majority's. A fenced replica neither leads nor serves
    /// reads.
    var isFenced = false
    var rows = RowHealth()
    /// Whether the log differs from the majority's. The replica then sends nothing, and is set
    /// aside and rebuilt.
    var hasLogDiverged = false
    var logClock = LogClock()
    /// The last entry that every voter's log holds, as reported by the leader.
    var heldByAll = LogIndex.zero
    /// What sync clients have done during this replica's term as leader.
    var syncNotes: SyncNoteTables?

    init(
        group: GroupID, state: GroupState, replica: RaftReplica,
        metadata: RaftLogTables.Metadata, applied: LogIndex, now: Instant
    ) {
        self.group = group
        self.state = state
        self.replica = LocalReplica(replica)
        self.metadata = metadata
        self.applied = applied
        self.wasRecovering = replica.isRecovering
        self.flushing = StateFlushing(lastApplied: now)
        state.feed.begin(at: applied)
    }

    /// Creates a driver for a replica restored from disk.
    convenience init(
        _ opened: OpenedMeta.Group, _ settings: MetaSettings, _ environment: any Environment
    ) {
        self.init(
            group: opened.state.group, state: opened.state,
            replica: Self.makeReplica(
                of: opened.state, opened.metadata.hardState, opened.log, opened.applied,
                opened.members, settings, environment),
            metadata: opened.metadata, applied: opened.applied, now: environment.now)
        self.logSizes = opened.logSizes
        self.replica.step(.started)
        if opened.metadata.isStateRejected { self.replica.loseState() }
        self.beginComparison(digest: opened.position.digest)
        self.logClock.observe(opened.position.time, at: environment.now)
    }

    /// Restarts the comparison with other replicas after a restore or a snapshot.
    func beginComparison(digest: UInt64) {
        let chain = self.replica.chain(at: self.applied)
        self.agreement.begin(
            at: self.applied, chain.map { ReplicaDigest(state: digest, log: $0) })
    }

    /// Creates a Raft replica from its persistent state.
    static func makeReplica(
        of state: GroupState, _ hardState: HardState, _ log: RestoredLog, _ applied: LogIndex,
        _ members: Configuration, _ settings: MetaSettings, _ environment: any Environment
    ) -> RaftReplica {
        let configuration = settings.raftSettings(
            of: state.group, members: members, randomness: environment.randomBytes(8))
        return RaftReplica(
            settings: configuration, hardState: hardState, log: log, applied: applied)
    }

    /// Returns the eligible voter with the longest log, as the target of a leadership transfer.
    func successor(where isFit: (RaftStatus.Peer) -> Bool = { _ in true }) -> NodeID? {
        self.replica.status.peers.filter { $0.mayTakeOver && isFit($0) }
            .max { ($0.match, $1.node) < ($1.match, $0.node) }?.node
    }

    /// The voters, without those from which this replica, as their leader, hasn't heard lately.
    var activeVoters: [NodeID] {
        let silent = self.replica.status.peers.filter { !$0.isRecentlyActive }.map(\.node)
        return self.replica.members.voters.filter { !silent.contains($0) }
    }

    /// Whether no operation is in progress.
    var isQuiet: Bool {
        !self.isApplying && self.toApply.isEmpty && !self.copying.isBlockingApply
            && !self.flushing.isInProgress && self.loadsInFlight == 0 && self.replica.isIdle
            && self.evaluator.runningSince == nil
    }

    /// Whether it has applied entries that `metadata` doesn't call committed. The metadata of a
    /// halted group may already be that of its next log.
    var hasUnrecordedCommit: Bool {
        !self.isHalted && self.applied > self.metadata.hardState.commit
    }

    /// Fails all waiting callers, and releases the pinned views.
    func giveUpAll() {
        self.evaluator.refuseAll(.notLeader(hint: nil))
        self.waiters.giveUpAll()
        self.state.soleVoter.withdraw()
        self.rows.pins = ReplicaPins()
        self.waitsForQuiet.take()?.resume(returning: false)
    }
}

/// Decides when to flush a group's state, which allows its log to be truncated.
struct StateFlushing {
    /// When an entry was last applied.
    var lastApplied: Instant
    /// The bytes written to the state since the last flush.
    var unflushedBytes = 0
    var isInProgress = false
    /// The earliest time to retry after a full disk.
    private var resumes: Instant?

    init(lastApplied: Instant) { self.lastApplied = lastApplied }

    func isIdle(by log: MetaLogSettings, at now: Instant) -> Bool {
        now - self.lastApplied >= log.idleTime
    }

    func isDue(by log: MetaLogSettings, _ space: DiskSpace, at now: Instant) -> Bool {
        !self.isInProgress && self.resumes.map { $0 <= now } ?? true
            && (self.unflushedBytes >= log.flushBytes
                || self.unflushedBytes >= log.idleFlushBytes
                    && (self.isIdle(by: log, at: now) || space != .ample))
    }

    /// Starts a flush and returns the bytes that it covers.
    mutating func begin() -> Int {
        defer { self.unflushedBytes = 0 }
        self.isInProgress = true
        return self.unflushedBytes
    }

    /// Records that flushing `bytes` failed because the disk was full.
    mutating func postpone(_ bytes: Int, until time: Instant) {
        self.isInProgress = false
        self.unflushedBytes += bytes
        self.resumes = time
    }
}

/// The progress of a snapshot that this node creates for other replicas.
struct StateCopying {
    /// Whether to start a snapshot as soon as no entry is being applied.
    var isWanted = false
    /// Whether the checkpoint is being taken, during which no entry is applied.
    var isBlockingApply = false
    /// Whether the checkpoint is being taken or checksummed. No other one starts meanwhile.
    var isInProgress = false
    /// The last entry of the current snapshot. Later entries must not be truncated.
    var pin: LogIndex?

    /// - Parameter applied: The snapshot's last entry.
    mutating func begin(at applied: LogIndex) {
        self.isWanted = false
        self.isBlockingApply = true
        self.isInProgress = true
        // Pin now, since a flush during the checkpoint could truncate the log.
        self.pin = applied
    }

    mutating func failed() {
        self.isInProgress = false
        self.pin = nil
    }

    /// Records that the held snapshot was dropped. A newer one in progress keeps its pin.
    mutating func dropped() { if !self.isInProgress { self.pin = nil } }
}

/// What the periodic check of a group's membership and leadership remembers.
struct MembershipWatch {
    /// The members at the last check.
    var known: Configuration?
    /// The earliest time at which a leaving leader retries its leadership transfer.
    var stepResumes: Instant?
    /// Since when a group in which this node should not vote has had no leader.
    var leaderlessSince: Instant?
    /// Whether this node is asking the voters for permission to remove its replica.
    var isLeaving = false
    /// Since when the preferred leader has been ready to take over from this node.
    var preferredLeaderFitSince: Instant?
    /// When this node was elected, or `nil` unless it leads.
    var leadingSince: Instant?
    /// Whether a `HistoryCheck` has passed since the replica started or got a new leader.
    var isHistoryConfirmed = false
    var isCheckingHistory = false
    /// The first entry of the latest term that this process has applied.
    var termStart: LogIndex?
}

/// The result of applying consecutive entries in the blocking pool.
struct AppliedRun: Sendable {
    struct Outcome: Sendable {
        let index: LogIndex
        let term: Term
        let digest: ReplicaDigest
    }
    var outcomes: [Outcome] = []
    /// The views that `PinView` entries have asked for.
    var pins: [(index: LogIndex, view: any OrderedSnapshot)] = []
    var through: LogIndex
    /// The log time of the last entry, or `nil` if none was applied.
    var time: Timestamp?
    var batchBytes = 0
    var error: StoreError?
}

extension GroupState {
    /// Applies committed entries in order. Each entry's writes and its index form one batch. The
    /// store has no write-ahead log; after a crash, the Raft log is replayed instead. Blocking.
    func apply(_ entries: [Entry], after applied: LogIndex, pinsViews: Bool = true) -> AppliedRun {
        var run = AppliedRun(through: applied)
        var invalidated: [(index: LogIndex, invalidations: [Invalidation])] = []
        invalidated.reserveCapacity(entries.count)
        self.feed.begin(at: applied)
        defer {
            self.follower.applied(run.outcomes)
            self.feed.take(invalidated)
            self.evaluations.remove(through: run.through)
        }
        for entry in entries {
            invariant(entry.index == run.through.next, "entries are applied without a gap")
            do throws(StoreError) {
                let result = try self.catalog.apply(
                    entry, from: self.evaluations[entry.index], reading: self.cachedRows)
                try self.store.write(result.batch, .unlogged)
                self.watch.note(result.batch)
                self.slotChanges.note(result.invalidations)
                if pinsViews, result.pinsView {
                    run.pins.append((entry.index, self.store.snapshot()))
                }
                run.batchBytes += result.batch.sizeBytes
                run.outcomes.append(
                    .init(
                        index: entry.index, term: entry.term,
                        digest: ReplicaDigest(state: result.position.digest, log: entry.chain)))
                run.time = result.position.time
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

extension Catalog {
    /// Applies a Raft entry of any kind. `reader` is the state after the previous entry.
    package func apply(
        _ entry: Entry, from evaluation: Evaluation? = nil, reading reader: any OrderedReader
    ) throws(StoreError) -> Applied {
        switch entry.kind {
        case .noop, .command:
            try self.apply(
                payload: entry.payload, from: evaluation, at: entry.index, term: entry.term,
                reading: reader)
        case .configuration:
            try self.applyConfiguration(
                entry.payload, at: entry.index, term: entry.term, reading: reader)
        }
    }
}
