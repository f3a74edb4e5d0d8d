import Consensus
import Primitives

/// Holds a `RaftReplica` so that it can't be copied.
///
/// To call a method on a property of a class, Swift first copies the value, which for a replica
/// means dozens of reference counts. A noncopyable value is borrowed in place.
struct LocalReplica: ~Copyable {
    private var raft: RaftReplica
    /// Whether the replica has changed since it was last drained.
    private(set) var mayHaveEffects = true
    private(set) var commitTimer = CommitTimer()

    init(_ raft: RaftReplica) { self.raft = raft }

    mutating func step(_ input: RaftInput) {
        self.mayHaveEffects = true
        self.raft.step(input)
    }

    mutating func drain() -> Effects {
        self.mayHaveEffects = false
        return self.raft.drain()
    }

    mutating func startSurvey(of voters: [NodeID]) {
        self.mayHaveEffects = true
        self.raft.startSurvey(of: voters)
    }

    mutating func loseState() {
        self.mayHaveEffects = true
        self.raft.loseState()
    }

    /// Continues with the replica that was created from a snapshot.
    mutating func replace(with next: RaftReplica) {
        let survey = self.raft.survey
        self = LocalReplica(next)
        self.raft.survey = survey
    }

    /// Returns `true` once for an entry that the fast followers are late to acknowledge.
    mutating func isCommitOverdue(at now: Instant) -> Bool {
        let last = self.raft.hasFastFollowers ? self.raft.lastIndex : nil
        return self.commitTimer.observe(commit: self.raft.commit, last: last, at: now)
    }

    var role: RaftRole { self.raft.role }
    var term: Term { self.raft.term }
    var commit: LogIndex { self.raft.commit }
    var leader: NodeID? { self.raft.leader }
    var members: Configuration { self.raft.members }
    var status: RaftStatus { self.raft.status }
    var isIdle: Bool { self.raft.isIdle }
    var isRecovering: Bool { self.raft.isRecovering }
    var ticksUntilDue: Int { self.raft.ticksUntilDue }
    var nextPosition: LogPosition? { self.raft.nextPosition }
    var hasUncommittedEntries: Bool { self.raft.lastIndex > self.raft.commit }
    var unappliedEntries: [Entry] { self.raft.unappliedEntries }
    var unappliedSize: (count: Int, bytes: Int) { self.raft.unappliedSize }
    var heldByAll: LogIndex { self.raft.heldByAll }

    func anchor(at index: LogIndex) -> LogAnchor? { self.raft.anchor(at: index) }
    func chain(at index: LogIndex) -> UInt64? { self.raft.chain(at: index) }

    func restart(installing anchor: LogAnchor) -> SnapshotRestart? {
        self.raft.restart(installing: anchor)
    }
}
