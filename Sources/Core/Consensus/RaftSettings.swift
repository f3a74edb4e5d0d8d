import Primitives

/// The settings of one replica. The caller defines the length of a tick.
public struct RaftSettings: Sendable {
    public var node: NodeID
    /// The group's configuration at the applied index that the replica starts from. Later
    /// configurations come from the log.
    public var members: Configuration
    /// The seed for randomized election timeouts. It must differ between the replicas of a group.
    public var seed: UInt64

    /// The heartbeat interval.
    public var heartbeatTicks = 5
    /// The minimum election timeout; the maximum is twice as long. A leader steps down after this
    /// long without contact with a quorum.
    public var electionTicks = 50
    /// The maximum delay of the first campaign after `RaftInput.forgetLeader`.
    public var fastElectionTicks = 3

    /// How many ticks an entry or a commit waits for a flush at most. With 0, nothing is batched.
    public var batchTicks = 2
    /// The number and the size of entries at which a batch is flushed.
    public var batchEntries: UInt64 = 32
    public var batchBytes = 256 << 10

    /// The maximum size of the entries in one append. A single entry may exceed it.
    public var maxAppendBytes = 1 << 20
    /// The maximum number of appends in flight to one follower.
    public var maxInflightAppends = 256
    public var maxInflightBytes = 8 << 20
    /// The maximum payload size of a proposed entry.
    public var maxEntryBytes = 1 << 20
    /// The maximum size of unapplied entries. A leader refuses proposals beyond it, so that the log
    /// stops growing without a quorum. A follower drops appends while more than this is committed
    /// but not applied.
    public var maxUnappliedBytes = 64 << 20
    /// The maximum size of the entries emitted for applying but not yet reported as applied. The
    /// last entry may exceed it.
    public var maxApplyingBytes = 4 << 20
    /// The maximum size of the entries in memory. Applied entries are cached for followers that lag
    /// slightly.
    public var maxCachedBytes = 16 << 20
    /// The maximum number of pending read index requests.
    public var maxWaitingReads = 65_536
    /// The maximum number of concurrent heartbeat rounds for reads. Further reads share the next
    /// round.
    public var maxReadRounds = 16

    public init(node: NodeID, members: Configuration, seed: UInt64) {
        self.node = node
        self.members = members
        self.seed = seed
    }

    /// Creates settings for a group with a fixed set of voters and no learners.
    public init(node: NodeID, voters: [NodeID], seed: UInt64) {
        self.init(node: node, members: Configuration(voters: voters), seed: seed)
    }

    func check() {
        invariant(
            self.members.isWellFormed || self.members == .unknown,
            "the configuration must be well-formed")
        invariant(self.heartbeatTicks >= 1, "the heartbeat interval must be at least one tick")
        invariant(
            self.electionTicks > self.heartbeatTicks,
            "the election timeout must exceed the heartbeat interval")
        invariant(
            (1...self.electionTicks).contains(self.fastElectionTicks),
            "the fast election timeout must not exceed the election timeout")
        invariant(
            (1...Entry.maxPayloadBytes).contains(self.maxEntryBytes),
            "the entry size limit must fit the entry format")
        invariant(
            self.maxUnappliedBytes >= 2 * self.maxEntryBytes,
            "the limit on unapplied bytes must allow two entries")
        let bounds = [
            self.maxAppendBytes, self.maxInflightAppends, self.maxInflightBytes,
            self.maxUnappliedBytes, self.maxApplyingBytes, self.maxCachedBytes,
            self.maxWaitingReads, self.maxReadRounds,
        ]
        invariant(bounds.allSatisfy { $0 > 0 }, "all limits must be positive")
    }
}
