import Primitives
import Wire

/// What a node says about itself, to its peers and as JSON at `/status`.
@Wire public struct NodeReport: WireMessage, Codable, Equatable {
    private static let maxCount = 4_096
    private static let maxTextBytes = 256

    public var node: UInt32
    @Limit(Self.maxTextBytes) public var version: String
    /// Whether the node has joined the cluster since it started.
    public var ready: Bool
    /// The links to the peers that the node has dialed.
    @Limit(Self.maxCount) public var links: [PeerLink] = []
    @Limit(Self.maxCount) public var groups: [Replica] = []
    public var store: Store?
    /// The state of the metadata disk, or `nil` without the meta role.
    public var disk: Disk?
    /// How full a disk may be before a check warns. At 100, only a full one is reported.
    public var spaceWarningPercent: UInt8 = 85
    /// The whole cluster's growth, once this meta node has observed it for an hour.
    public var growth: Growth?
    /// The state of the master keys, or `nil` without the meta role.
    public var masterKeys: MasterKeys?
    /// How far the clock is ahead of the voters' median, or `nil` if too few clocks are known.
    public var clockOffsetMilliseconds: Int64?
    @Limit(Self.maxCount) public var certificates: [Certificate] = []
    /// Whether the node's last attempt at a scheduled backup failed.
    public var isBackupFailing = false
    /// Whether this meta node lacks a master key that the cluster uses.
    public var lacksMasterKey = false
    /// Whether the store has lost its chunks, and the groups haven't counted them as missing yet.
    public var hasLostChunks = false
    /// A description of each peer of which two processes are running.
    @Limit(Self.maxCount, Self.maxTextBytes) public var clones: [String] = []
    /// The tenants that have used this edge the most. Stores are not told.
    @Limit(Self.maxCount) public var tenants: [TenantUsage] = []
    /// Whether the HTTPS certificate is from an authority other than the cluster's.
    public var hasInstalledCertificate = false
    /// The ID of the last key in `master.keys`, or `nil` without the meta role.
    @Limit(Self.maxTextBytes) public var newestMasterKey: String?
    /// Why the cluster or a cache node can't order a certificate, as far as this edge knows.
    @Limit(Self.maxCount, 1_024) public var acmeProblems: [String]?
    /// Why this meta node's last probe of the identity provider failed.
    @Limit(Self.maxTextBytes) public var signOnProblem: String?
    /// Why an oversized group can't be split, if this node leads group 0.
    @Limit(Self.maxTextBytes) public var splitProblem: String?
    /// The event loop that one step has recently occupied for a second.
    @Limit(Self.maxTextBytes) public var stalledLoop: String?
    /// The progress of its long operations.
    public var activity: NodeActivity?

    @Wire public struct PeerLink: WireMessage, Codable, Equatable {
        @Wire public enum State: String, WireMessage, CaseIterable, Codable {
            @Tag(1) case up
            /// Heartbeats stall repeatedly. Only links between meta nodes carry them.
            @Tag(2) case lossy
            /// The connection was lost or could not be established, and is being redialed.
            @Tag(3) case down
        }

        public let node: UInt32
        public let state: State
    }

    /// The node's replica of a Raft group.
    @Wire public struct Replica: WireMessage, Codable, Equatable {
        public let group: UInt32
        public var term: UInt64 = 0
        /// The leader that this replica knows, which may be its own node.
        public var leader: UInt32?
        @Limit(NodeReport.maxCount) public var voters: [UInt32] = []
        /// Whether the group's voters are being changed.
        public var isReconfiguring = false
        public var applied: UInt64 = 0
        public var commit: UInt64 = 0
        /// Whether the log has lost entries that it has yet to get back from a leader.
        public var isRecovering = false
        /// Whether the state contradicts the majority's.
        public var isFenced = false
        /// How far the date seems to be ahead of the group's history, or behind if negative.
        public var clockErrorSeconds: Int64 = 0
        /// The nodes whose state differs from this one's.
        @Limit(NodeReport.maxCount) public var differsFrom: [UInt32] = []
        /// The group's pending copies, once this replica has counted them as its leader.
        public var repairs: Repairs?
        /// The group's unsent mail, if this replica leads.
        public var outbox: Outbox?
        /// The undelivered events of the group's buckets, if this replica leads.
        public var events: Outbox?
        /// What is wrong with the rows, as a phrase. It is sent only if all nodes know the field.
        @Limit(NodeReport.maxTextBytes) public var damage: String?

        private var isWellFormed: Bool { NodeReport.isPrintable(self.damage ?? "") }
    }

    @Wire public struct Outbox: WireMessage, Codable, Equatable {
        public var length: UInt64 = 0
        /// How long the oldest message has been due.
        public var oldestSeconds: UInt64 = 0
        /// The messages that were given up recently.
        public var dropped: UInt64 = 0
        /// Why the last attempt failed, while a message waits for a retry or some were given up.
        @Limit(NodeReport.maxTextBytes) public var lastError: String? = nil

        private var isWellFormed: Bool { NodeReport.isPrintable(self.lastError ?? "") }
    }

    /// The copies that stores have yet to create.
    @Wire public struct Repairs: WireMessage, Codable, Equatable {
        /// Whether some chunks haven't been checked yet, so that the counts are lower bounds.
        public var isCounting = false
        public var copiesPending: UInt64 = 0
        public var bytesPending: UInt64 = 0
        public var chunksWithOneCopy: UInt64 = 0
        public var chunksWithoutCopy: UInt64 = 0
        /// A lower bound of the chunks with several copies, all in the same of several zones.
        public var chunksInOneZone: UInt64 = 0
        /// At least one node from each zone that has such chunks.
        @Limit(NodeReport.maxCount) public var holdersInOneZone: [UInt32] = []
        /// The recent rate of repair, or `nil` if nothing was repaired.
        public var bytesPerSecond: UInt64?
        /// The progress of erasure coding; see `RepairCount`.
        public var chunksConverting: UInt64 = 0
        public var chunksCoded: UInt64 = 0
        public var bytesCoded: UInt64 = 0
        public var codedDiskBytes: UInt64 = 0
        /// The version of the layout by which one group has counted.
        public var layout: UInt64?
        /// The new chunks that may not be on their homes.
        public var chunksUnplaced: UInt64?
        /// A lower bound of the pending copies whose chunks have three others, such as those that
        /// were written while a home was down.
        public var copiesMoving: UInt64?

        /// The disk space that three copies of the coded chunks would take in addition.
        public var bytesSaved: UInt64 {
            max(self.bytesCoded &* 3, self.codedDiskBytes) - self.codedDiskBytes
        }

        /// The time to create the copies at that rate, or `nil` until they are counted.
        public var secondsLeft: UInt64? {
            self.isCounting ? nil : self.bytesPerSecond.map { self.bytesPending / max(1, $0) }
        }

        /// Adds another group's counts. The groups share the stores, so their rates add up too.
        mutating func add(_ other: Repairs) {
            self.isCounting = self.isCounting || other.isCounting
            self.copiesPending &+= other.copiesPending
            self.bytesPending &+= other.bytesPending
            self.chunksInOneZone &+= other.chunksInOneZone
            self.holdersInOneZone += other.holdersInOneZone
            self.chunksWithOneCopy &+= other.chunksWithOneCopy
            self.chunksWithoutCopy &+= other.chunksWithoutCopy
            self.chunksConverting &+= other.chunksConverting
            self.chunksCoded &+= other.chunksCoded
            self.bytesCoded &+= other.bytesCoded
            self.codedDiskBytes &+= other.codedDiskBytes
            if let count = other.chunksUnplaced {
                self.chunksUnplaced = (self.chunksUnplaced ?? 0) &+ count
            }
            if let count = other.copiesMoving {
                self.copiesMoving = (self.copiesMoving ?? 0) &+ count
            }
            if let rate = other.bytesPerSecond {
                self.bytesPerSecond = (self.bytesPerSecond ?? 0) &+ rate
            }
        }
    }

    @Wire public struct Store: WireMessage, Codable, Equatable {
        public var chunks: UInt64 = 0
        public var usedBytes: UInt64 = 0
        /// The free space that chunks may use, which excludes the reserve.
        public var usableBytes: UInt64 = 0
        /// The size of the disk, including space used by others.
        public var capacityBytes: UInt64 = 0
        /// Whether a chunk of the largest size would be refused.
        public var isFull = false
        /// The corrupt chunks that the running and the last scrub have found.
        public var badChunks: UInt64 = 0
        /// All disks, including those that are offline.
        @Limit(NodeReport.maxCount) public var disks: [ChunkDisk] = []
        /// Whether it has yet to check, after a start or a loss, that it has all of its chunks.
        public var isCheckingHoldings = false
    }

    /// One of a store's disks. The sizes are the last ones known.
    @Wire public struct ChunkDisk: WireMessage, Codable, Equatable {
        @Wire public enum State: String, WireMessage, CaseIterable, Codable {
            @Tag(1) case online
            /// It serves reads while its chunks move to the other disks.
            @Tag(2) case draining
            /// Its index is being opened or rebuilt.
            @Tag(3) case opening
            @Tag(4) case offline
        }

        @Limit(NodeReport.maxTextBytes) public var path: String
        public var state: State = .online
        /// Why it is offline, or drains without having been told to.
        @Limit(NodeReport.maxTextBytes) public var cause: String?
        /// If it is offline, the chunks that haven't been reported as lost yet.
        public var chunks: UInt64 = 0
        public var usedBytes: UInt64 = 0
        public var usableBytes: UInt64 = 0
        public var capacityBytes: UInt64 = 0
        @Limit(NodeReport.maxTextBytes) public var id: String = ""

        private var isWellFormed: Bool {
            [self.path, self.id, self.cause ?? ""].allSatisfy(NodeReport.isPrintable)
        }
    }

    @Wire public struct Disk: WireMessage, Codable, Equatable {
        /// Whether the node refuses commands that need space.
        public let isFull: Bool
        /// The space to free before it accepts them again.
        public let missingBytes: UInt64
        public var freeBytes: UInt64 = 0
        public var capacityBytes: UInt64 = 0
        /// How long the log's write in flight has taken, or a slow one of the last 10 seconds.
        public var writeSeconds: UInt64 = 0
    }

    @Wire public struct Growth: WireMessage, Codable, Equatable {
        public let bytesPerDay: Int64
        public let observedSeconds: UInt64
    }

    /// The IDs of master keys, which reveal nothing about the keys.
    @Wire public struct MasterKeys: WireMessage, Codable, Equatable {
        /// The keys in the node's memory, oldest first.
        @Limit(NodeReport.maxCount, NodeReport.maxTextBytes) public var held: [String] = []
        /// The key that wraps new secrets, or `nil` before the cluster is initialized.
        @Limit(NodeReport.maxTextBytes) public var active: String?
        /// The keys that were replaced, but may still be needed.
        @Limit(NodeReport.maxCount, NodeReport.maxTextBytes) public var former: [String] = []
        /// The keys that are no longer needed.
        @Limit(NodeReport.maxCount, NodeReport.maxTextBytes) public var retired: [String] = []
        /// The keys that open the last backup.
        @Limit(NodeReport.maxCount, NodeReport.maxTextBytes)
        public var openingBackup: [String] = []
        /// The secrets in the node's replicas that are still wrapped by older keys.
        public var secretsWaiting: UInt64 = 0

        private var isWellFormed: Bool {
            [self.held, [self.active ?? ""], self.former, self.retired, self.openingBackup]
                .joined().allSatisfy(NodeReport.isPrintable)
        }
    }

    @Wire public struct Certificate: WireMessage, Codable, Equatable {
        /// One of `node`, `https`, `acme`, `intermediate` and `root`.
        @Limit(NodeReport.maxTextBytes) public let name: String
        /// The time until it expires by the node's clock, which is 0 afterwards.
        public let secondsLeft: UInt64
        public let lifetimeSeconds: UInt64

        private var isWellFormed: Bool { NodeReport.isPrintable(self.name) }
    }

    /// Returns the node's replica of a group, if it has one.
    public func replica(of group: UInt32) -> Replica? { self.groups.first { $0.group == group } }

    /// Reduces text that a peer has chosen to what a report may contain.
    public static func text(_ text: String) -> String {
        Self.printable(text).prefix(bytes: Self.maxTextBytes)
    }

    /// Removes whatever isn't safe to show on a terminal.
    public static func printable(_ text: String) -> String {
        String(repairing: text.utf8.filter { (0x20..<0x7f).contains($0) })
    }

    /// Returns whether text is safe to show on a terminal.
    static func isPrintable(_ text: String) -> Bool {
        text.utf8.allSatisfy { (0x20..<0x7f).contains($0) }
    }

    private var isWellFormed: Bool {
        ([self.version, self.newestMasterKey ?? "", self.signOnProblem ?? ""] + self.clones)
            .allSatisfy(Self.isPrintable)
            && self.acmeProblems?.allSatisfy(Self.isPrintable) != false
            && Self.isPrintable(self.splitProblem ?? "") && Self.isPrintable(self.stalledLoop ?? "")
    }
}
