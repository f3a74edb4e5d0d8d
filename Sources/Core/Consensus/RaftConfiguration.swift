import Primitives

/// The settings of one replica. The caller decides how long a tick is.
package struct RaftConfiguration: Sendable {
    package var node: NodeID
    /// The group's configuration at the applied index with which the replica starts. Later ones
    /// come from the log.
    package var members: Configuration
    /// Decides the replica's election timeouts. Replicas of a group must have different seeds.
    package var seed: UInt64

    /// A leader sends a heartbeat this often.
    package var heartbeatTicks = 5
    /// A follower waits between one and two times this long for its leader. A leader that has not
    /// heard from a quorum for this long steps down.
    package var electionTicks = 50
    /// The first election after `forgetLeader` waits between 1 and this many ticks.
    package var hurriedElectionTicks = 3

    /// Bounds the entries of one append; one entry always fits.
    package var maximumAppendBytes = 1 << 20
    /// Bounds the appends on their way to one follower.
    package var maximumInflightAppends = 256
    package var maximumInflightBytes = 8 << 20
    /// Bounds the payload of one proposed entry.
    package var maximumEntryBytes = 1 << 20
    /// Bounds the entries that are not applied yet. A leader refuses proposals above this, so that
    /// the log of a group without a quorum doesn't grow. A follower drops appends while more than
    /// this is committed and not applied.
    package var maximumUnappliedBytes = 64 << 20
    /// Bounds the entries that were handed out to be applied and are not yet reported as applied.
    /// The last one may exceed the bound.
    package var maximumApplyingBytes = 4 << 20
    /// Bounds the entries in memory. Applied ones are kept for followers that lag a little.
    package var maximumCachedBytes = 16 << 20
    /// Bounds the reads that wait for their index.
    package var maximumWaitingReads = 65_536
    /// Bounds the rounds of heartbeats that confirm reads at the same time. Later reads share the
    /// next one.
    package var maximumReadRounds = 16

    package init(node: NodeID, members: Configuration, seed: UInt64) {
        self.node = node
        self.members = members
        self.seed = seed
    }

    /// The settings of a replica in a group without learners, whose voters are not changing.
    package init(node: NodeID, voters: [NodeID], seed: UInt64) {
        self.init(node: node, members: Configuration(voters: voters), seed: seed)
    }

    func check() {
        invariant(
            self.members.isWellFormed || self.members == .unknown,
            "a configuration in force has voters")
        invariant(self.heartbeatTicks >= 1, "heartbeats take at least a tick")
        invariant(
            self.electionTicks > self.heartbeatTicks, "an election waits for more than a heartbeat")
        invariant(
            (1...self.electionTicks).contains(self.hurriedElectionTicks),
            "a hurried election is earlier than others")
        invariant(
            (1...Entry.maximumPayloadBytes).contains(self.maximumEntryBytes),
            "the format bounds entries")
        invariant(
            self.maximumUnappliedBytes >= 2 * self.maximumEntryBytes,
            "an entry fits when nothing else waits")
        let bounds = [
            self.maximumAppendBytes, self.maximumInflightAppends, self.maximumInflightBytes,
            self.maximumUnappliedBytes, self.maximumApplyingBytes, self.maximumCachedBytes,
            self.maximumWaitingReads, self.maximumReadRounds,
        ]
        invariant(bounds.allSatisfy { $0 > 0 }, "bounds are above zero")
    }
}
