import CachePolicy
import Catalog
import Consensus
import IORuntime
import Primitives
import Telemetry

/// The configuration of a node's meta role.
package struct MetaSettings: Sendable {
    package var node: NodeID
    /// The directory that contains `raft/` and `state/`.
    package var directory: String
    /// The groups with which the cluster was created. The group table has the current ones.
    package var groups: [GroupID]
    /// The founding voters of those groups. A node that joined later learns the current voters from
    /// the logs.
    package var voters: [NodeID]
    /// Each group's preferred leader, to spread the load. Identical on all nodes.
    package var preferredLeaders: [GroupID: NodeID]
    /// The initial state of a new cluster, which the groups' first leaders propose.
    package var bootstrap: Bootstrap?
    /// The version of a new cluster.
    package var bootstrapVersion = ClusterVersion.oldestServed
    /// What creates the first user and the buckets of a new cluster. A command without a slot goes
    /// to every data group.
    package var initialCommands: [AnyCommand] = []
    /// Whether the previous process ended with a disk failure. States are then read in full.
    package var isAfterDiskFailure = false

    /// The length of a Raft tick.
    package var tickPeriod: Duration = .milliseconds(20)
    /// The number of ticks between heartbeats: a fifth of the shortest election timeout.
    package var heartbeatTicks = 10
    /// How long a preferred leader waits after startup before it campaigns.
    package var firstElectionDelay: Duration = .milliseconds(300)
    /// How long a preferred leader must have kept up before leadership returns to it.
    package var handBackDelay: Duration = .seconds(10)
    /// How long a voter may be unreachable before a spare node replaces it. Longer than a reboot.
    package var voterTimeout: Duration = .seconds(300)
    /// How long an unwanted replica may be without a leader before it asks to leave its group.
    package var formerReplicaGrace: Duration = .seconds(60)
    /// The maximum number of commands per entry.
    package var commandsPerEntry = 1024
    /// The maximum size of an entry's commands, unless it holds only one proposal.
    package var entryBytes = 256 << 10
    /// The size at which a synced write of the log takes no further entries.
    package var logBatchBytes = 1 << 20
    package var log = MetaLogSettings()
    package var sweep = SweepSettings()
    package var slotMoves = SlotMoveSettings()
    package var placement = PlacementSettings()
    /// How often a leader checks for master key rotation work.
    package var masterKeyPeriod: Duration = .seconds(2)
    package var disk = DiskSpaceSettings()
    /// The memory for search indexes, which take about 110 bytes per name.
    package var searchIndexBytes = 256 << 20

    /// The exit status after a failed write to the log or a state.
    package static let logFailureStatus: Int32 = 70
    /// The exit status after the disk filled up. Nothing acknowledged is lost, and the process may
    /// be restarted.
    package static let diskFullStatus: Int32 = 72
    /// The exit status for damaged metadata.
    package static let damagedStatus: Int32 = 71
    /// The exit status when committed histories conflict. The node must not be restarted.
    package static let rolledBackStatus: Int32 = 73

    package init(
        node: NodeID, directory: String, groups: [GroupID], voters: [NodeID],
        preferredLeaders: [GroupID: NodeID] = [:], bootstrap: Bootstrap? = nil
    ) {
        self.node = node
        self.directory = directory
        self.groups = groups
        self.voters = voters
        self.preferredLeaders = preferredLeaders
        self.bootstrap = bootstrap
    }

    /// The Raft configuration of a group whose log has none yet. A group that is added later logs
    /// its founders before it is used, so a replica without a state never assumes them.
    func firstConfiguration(of group: GroupID) -> Configuration {
        self.voters.contains(self.node) && self.groups.contains(group)
            ? Configuration(voters: self.voters) : .unknown
    }

    func raftSettings(
        of group: GroupID, members: Configuration, randomness: [UInt8]
    ) -> RaftSettings {
        let seed = randomness.reduce(UInt64(group.rawValue)) { $0 << 8 ^ $0 >> 56 ^ UInt64($1) }
        var configuration = RaftSettings(
            node: self.node, members: members, seed: seed)
        configuration.heartbeatTicks = self.heartbeatTicks
        // Group 0 is seldom written, and its followers act on their own state.
        if group == .system { configuration.batchTicks = 0 }
        // A follower notices a low disk only between batches.
        configuration.batchBytes = min(configuration.batchBytes, Int(self.disk.lowSpaceBytes / 32))
        configuration.maxCachedBytes = self.log.cachedBytes
        configuration.maxEntryBytes = CatalogLimits.entryBytes
        return configuration
    }
}

/// The retention of the Raft logs, on disk and in memory.
package struct MetaLogSettings: Sendable, Equatable {
    /// The bytes applied to a state between flushes, which bounds the replay after a crash.
    package var flushBytes = 8 << 20
    /// The number of entries kept although they are flushed and all voters hold them.
    package var entriesKept: UInt64 = 16
    /// A log keeps this many entries or `bytesKeptForSlow`, whichever is less, for slow or absent
    /// voters. A voter that lags further gets a snapshot.
    package var entriesKeptForSlow: UInt64 = 100_000
    package var bytesKeptForSlow: UInt64 = 64 << 20
    package var snapshots = SnapshotSettings()
    /// The time without new entries after which a group is idle.
    package var idleTime: Duration = .seconds(2)
    /// The unflushed bytes at which an idle group's state is flushed.
    package var idleFlushBytes = 256 << 10
    /// The truncated bytes at which an idle node reclaims disk space.
    package var reclaimBytes = 1 << 20
    /// The bytes of applied entries that each log keeps in memory for lagging followers.
    package var cachedBytes = 16 << 20
    /// While a leader has uncommitted entries, it waits for this many proposals to start another.
    package var minBatch = 16
    /// A leader evaluates no more commands while its log has this many unapplied entries or bytes.
    package var overlayEntries = 256
    package var overlayBytes = 16 << 20
    /// The memory for the `RowCache`s of all groups together.
    package var rowCacheBytes = 8 << 20
    /// The number of invalidated names that each group keeps for edges.
    package var invalidationsKept = InvalidationRing.capacity

    package init() {}
}

/// The meta role's metrics.
package struct MetaCounters: Sendable {
    package struct Batches: Sendable {
        package let heartbeats: Counter
        package let messages: Counter
        package let applied: Counter

        init(_ registry: MetricsRegistry) {
            self.heartbeats = registry.counter(
                "holdfast_meta_heartbeat_batches_total", help: "Batches of heartbeats sent.")
            self.messages = registry.counter(
                "holdfast_meta_message_batches_total", help: "Batches of other Raft messages sent.")
            self.applied = registry.counter(
                "holdfast_meta_apply_batches_total", help: "Batches of entries applied.")
        }
    }

    package let commandsProposed: Counter
    package let entriesProposed: Counter
    package let entriesApplied: Counter
    package let logSyncs: Counter
    package let electionsWon: Counter
    package let truncations: Counter
    package let snapshots: SnapshotCounters
    package let memberChanges: Counter
    package let batches: Batches
    package let clockHandovers: Counter
    package let divergences: Counter
    package let fences: Counter
    package let queries: Counter
    package let queriesFromCache: Counter
    package let readIndexes: Counter
    package let secretsRewrapped: Counter
    package let duplicateCommands: Counter
    package let refusedFull: Counter
    package let damagedReplicas: Counter
    package let logsRecovering: Gauge
    package let logsRecovered: Counter
    package let ballastsReleased: Counter
    package let ballastsMade: Counter
    package let diskFreeBytes: Gauge
    /// The raw value of `DiskSpace`.
    package let diskSpace: Gauge

    package init(_ registry: MetricsRegistry) {
        self.commandsProposed = registry.counter(
            "holdfast_meta_commands_proposed_total", help: "Commands proposed to Raft.")
        self.entriesProposed = registry.counter(
            "holdfast_meta_entries_proposed_total", help: "Log entries proposed.")
        self.entriesApplied = registry.counter(
            "holdfast_meta_entries_applied_total", help: "Committed entries applied.")
        self.logSyncs = registry.counter(
            "holdfast_meta_log_syncs_total", help: "Synced writes to the Raft log.")
        self.electionsWon = registry.counter(
            "holdfast_meta_elections_won_total", help: "Elections won by this node.")
        self.memberChanges = registry.counter(
            "holdfast_meta_member_changes_total", help: "Membership changes started.")
        self.truncations = registry.counter(
            "holdfast_meta_truncations_total", help: "Raft log truncations.")
        self.snapshots = SnapshotCounters(registry)
        self.batches = Batches(registry)
        self.divergences = registry.counter(
            "holdfast_replica_divergences_total",
            help: "Remote replicas whose state or log differed from this node's.")
        self.fences = registry.counter(
            "holdfast_replicas_fenced_total",
            help: "Local replicas fenced because they differed from the majority.")
        self.clockHandovers = registry.counter(
            "holdfast_clock_leadership_transfers_total",
            help: "Leadership transfers started because of this node's clock skew.")
        self.queries = registry.counter(
            "holdfast_meta_queries_total", help: "Queries answered.")
        self.queriesFromCache = registry.counter(
            "holdfast_meta_queries_from_cache_total", help: "Queries answered from memory.")
        self.readIndexes = registry.counter(
            "holdfast_meta_read_indexes_total", help: "Linearizable reads started.")
        self.secretsRewrapped = registry.counter(
            "holdfast_meta_secrets_rewrapped_total",
            help: "Secrets rewrapped with a newer master key.")
        self.duplicateCommands = registry.counter(
            "holdfast_meta_duplicate_commands_total",
            help: "Retried commands that had already been applied.")
        self.refusedFull = registry.counter(
            "holdfast_meta_refused_full_total", help: "Proposals refused because a disk was full.")
        self.damagedReplicas = registry.counter(
            "holdfast_meta_damaged_replicas_total", help: "Replicas found damaged at startup.")
        self.logsRecovering = registry.gauge(
            "holdfast_logs_recovering", help: "Replicas that are recovering lost log entries.")
        self.logsRecovered = registry.counter(
            "holdfast_logs_recovered_total", help: "Raft logs that recovered their lost entries.")
        self.ballastsReleased = registry.counter(
            "holdfast_meta_ballasts_released_total",
            help: "Times the ballast file was deleted because the disk was nearly full.")
        self.ballastsMade = registry.counter(
            "holdfast_meta_ballasts_created_total", help: "Times the ballast file was recreated.")
        self.diskFreeBytes = registry.gauge(
            "holdfast_meta_disk_free_bytes", help: "Free space on the metadata disk.")
        self.diskSpace = registry.gauge(
            "holdfast_meta_disk_state",
            help: "1: normal; 2: low, writes are refused; 3: full, nothing is appended to the log.")
    }
}
