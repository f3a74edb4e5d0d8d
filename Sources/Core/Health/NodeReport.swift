import Primitives
import Wire

/// What a node says about itself, to its peers and as JSON at `/status`.
@Wire package struct NodeReport: WireMessage, Codable, Equatable {
    private static let maxCount = 4_096
    private static let maxTextBytes = 256

    package var node: UInt32
    @Limit(Self.maxTextBytes) package var version: String
    /// Whether the node has joined the cluster since it started.
    package var ready: Bool
    /// The links to the peers that the node has dialed.
    @Limit(Self.maxCount) package var links: [PeerLink] = []
    @Limit(Self.maxCount) package var groups: [Replica] = []
    package var store: Store?
    /// The state of the metadata disk, or `nil` without the meta role.
    package var disk: Disk?
    /// The state of the master keys, or `nil` without the meta role.
    package var masterKeys: MasterKeys?
    /// How far the clock is ahead of the voters' median, or `nil` if too few clocks are known.
    package var clockOffsetMilliseconds: Int64?
    @Limit(Self.maxCount) package var certificates: [Certificate] = []
    /// Whether the node's last attempt at a scheduled backup failed.
    package var isBackupFailing = false
    /// Whether this meta node lacks a master key that the cluster uses.
    package var lacksMasterKey = false
    /// Whether the store has lost its chunks, and the groups haven't counted them as missing yet.
    package var hasLostChunks = false
    /// A description of each peer of which two processes are running.
    @Limit(Self.maxCount, Self.maxTextBytes) package var clones: [String] = []
    /// The tenants that have used this edge the most. Stores are not told.
    @Limit(Self.maxCount) package var tenants: [TenantUsage] = []

    @Wire package struct PeerLink: WireMessage, Codable, Equatable {
        @Wire package enum State: String, WireMessage, CaseIterable, Codable {
            @Tag(1) case up
            /// Heartbeats stall repeatedly. Only links between meta nodes carry them.
            @Tag(2) case lossy
            /// The connection was lost or could not be established, and is being redialed.
            @Tag(3) case down
        }

        package let node: UInt32
        package let state: State
    }

    /// The node's replica of a Raft group.
    @Wire package struct Replica: WireMessage, Codable, Equatable {
        package let group: UInt32
        package var term: UInt64 = 0
        /// The leader that this replica knows, which may be its own node.
        package var leader: UInt32?
        @Limit(NodeReport.maxCount) package var voters: [UInt32] = []
        /// Whether the group's voters are being changed.
        package var isReconfiguring = false
        package var applied: UInt64 = 0
        package var commit: UInt64 = 0
        /// Whether the log has lost entries that it has yet to get back from a leader.
        package var isRecovering = false
        /// Whether the state contradicts the majority's.
        package var isFenced = false
        /// How far the date seems to be ahead of the group's history, or behind if negative.
        package var clockErrorSeconds: Int64 = 0
        /// The nodes whose state differs from this one's.
        @Limit(NodeReport.maxCount) package var differsFrom: [UInt32] = []
        /// The group's pending copies, once this replica has counted them as its leader.
        package var repairs: Repairs?
    }

    /// The copies that stores have yet to create.
    @Wire package struct Repairs: WireMessage, Codable, Equatable {
        /// Whether some chunks haven't been checked yet, so that the counts are lower bounds.
        package var isCounting = false
        package var copiesPending: UInt64 = 0
        package var bytesPending: UInt64 = 0
        package var chunksWithOneCopy: UInt64 = 0
        package var chunksWithoutCopy: UInt64 = 0
        /// The time to create them at the recent rate, or `nil` if that is unknown.
        package var secondsLeft: UInt64?

        /// Adds another group's counts. Groups repair in parallel, so the slowest sets the time.
        mutating func add(_ other: Repairs) {
            self.isCounting = self.isCounting || other.isCounting
            self.copiesPending &+= other.copiesPending
            self.bytesPending &+= other.bytesPending
            self.chunksWithOneCopy &+= other.chunksWithOneCopy
            self.chunksWithoutCopy &+= other.chunksWithoutCopy
            self.secondsLeft = [self.secondsLeft, other.secondsLeft].compactMap { $0 }.max()
        }
    }

    @Wire package struct Store: WireMessage, Codable, Equatable {
        package var chunks: UInt64 = 0
        package var usedBytes: UInt64 = 0
        /// The free space that chunks may use, which excludes the reserve.
        package var usableBytes: UInt64 = 0
        /// The size of the disk, including space used by others.
        package var capacityBytes: UInt64 = 0
        /// Whether a chunk of the largest size would be refused.
        package var isFull = false
        /// The corrupt chunks that the running and the last scrub have found.
        package var badChunks: UInt64 = 0
    }

    @Wire package struct Disk: WireMessage, Codable, Equatable {
        /// Whether the node refuses commands that need space.
        package let isFull: Bool
        /// The space to free before it accepts them again.
        package let missingBytes: UInt64
    }

    /// The IDs of master keys, which reveal nothing about the keys.
    @Wire package struct MasterKeys: WireMessage, Codable, Equatable {
        /// The keys in the node's memory, oldest first.
        @Limit(NodeReport.maxCount, NodeReport.maxTextBytes) package var held: [String] = []
        /// The key that wraps new secrets, or `nil` before the cluster is initialized.
        @Limit(NodeReport.maxTextBytes) package var active: String?
        /// The keys that were replaced, but may still be needed.
        @Limit(NodeReport.maxCount, NodeReport.maxTextBytes) package var former: [String] = []
        /// The keys that are no longer needed.
        @Limit(NodeReport.maxCount, NodeReport.maxTextBytes) package var retired: [String] = []
        /// The keys that open the last backup.
        @Limit(NodeReport.maxCount, NodeReport.maxTextBytes)
        package var openingBackup: [String] = []
        /// The secrets in the node's replicas that are still wrapped by older keys.
        package var secretsWaiting: UInt64 = 0

        private var isWellFormed: Bool {
            [self.held, [self.active ?? ""], self.former, self.retired, self.openingBackup]
                .joined().allSatisfy(NodeReport.isPrintable)
        }
    }

    @Wire package struct Certificate: WireMessage, Codable, Equatable {
        /// One of `node`, `https`, `intermediate` and `root`.
        @Limit(NodeReport.maxTextBytes) package let name: String
        /// The time until it expires by the node's clock, which is 0 afterwards.
        package let secondsLeft: UInt64
        package let lifetimeSeconds: UInt64

        private var isWellFormed: Bool { NodeReport.isPrintable(self.name) }
    }

    /// Returns the node's replica of a group, if it has one.
    package func replica(of group: UInt32) -> Replica? { self.groups.first { $0.group == group } }

    /// Reduces text that a peer has chosen to what a report may contain.
    package static func text(_ text: String) -> String {
        let bytes = text.utf8.filter { (0x20..<0x7f).contains($0) }
        return String(decoding: bytes.prefix(Self.maxTextBytes), as: UTF8.self)
    }

    /// Returns whether text is safe to show on a terminal.
    private static func isPrintable(_ text: String) -> Bool {
        text.utf8.allSatisfy { (0x20..<0x7f).contains($0) }
    }

    private var isWellFormed: Bool { ([self.version] + self.clones).allSatisfy(Self.isPrintable) }
}
