import Catalog
import Primitives
import Wire

extension CacheHeader {
    /// Marks a response whose body is a `ContentLease`. No stored object can set it.
    package static let lease = "Holdfast-Lease"
    /// The description of a `ChunkName` that the cache node has, so that a lease needn't bring it.
    /// With `*`, no lease brings a chunk, because another is about to.
    package static let have = "Holdfast-Have"
    /// Marks the response to a share link that doesn't exist.
    package static let wrongLink = "Holdfast-Wrong-Link"
    /// Marks a refusal after which the cache node sends its client to an edge.
    package static let needsEdge = "Holdfast-Needs-Edge"
}

/// These take a POST. The first two respond with 410 if the edge doesn't know the lease, and with
/// 403 if access has ended.
extension CachePath {
    /// Takes a `FramesRequest`, and returns `SealedFrames`.
    package static let frames = "/_/frames"
    /// Takes a `ChunksRequest`, and returns a `ChunkRun`.
    package static let chunks = "/_/chunks"
    /// Takes a `FeedRequest`, and returns a `FeedResponse` within a second.
    package static let feed = "/_/feed"
    /// Takes no body, and returns `VerificationKeys`.
    package static let keys = "/_/keys"
}

/// What a cache node needs to check signed URLs.
@Wire package struct VerificationKeys: WireMessage, Equatable {
    /// All keys that existed when the request arrived, as `URLKey.anonymized`.
    @Limit(CatalogLimits.urlKeys) package let keys: [URLKey]
    /// The cluster's time.
    package let time: Timestamp
}

/// Asks for sealed frames of one chunk of a lease.
@Wire package struct FramesRequest: WireMessage, Equatable {
    package let lease: LeaseToken
    /// The offset of the chunk in the file.
    package let position: UInt64
    private let first: UInt16
    private let count: UInt16

    package init(_ frames: Range<Int>, at position: UInt64, of lease: LeaseToken) {
        self.lease = lease
        self.position = position
        self.first = UInt16(clamping: frames.lowerBound)
        self.count = UInt16(clamping: frames.count)
    }

    package var frames: Range<Int> { Int(self.first)..<Int(self.first) + Int(self.count) }
}

/// Asks for the chunks of a lease from an offset in the file onwards.
@Wire package struct ChunksRequest: WireMessage, Equatable {
    @Label("at") package let position: UInt64
    @Label("of") package let lease: LeaseToken
}

/// A position in the feed of dropped leases that one edge keeps for one cache node.
@Wire package struct FeedPosition: WireMessage, Equatable {
    /// A random number that identifies the feed. Every edge, and every restart, has another.
    package var epoch: UInt64 = 0
    /// The number of drops so far.
    package var sequence: UInt64 = 0
}

/// A long poll for dropped leases, which also reports how leases were used.
@Wire package struct FeedRequest: WireMessage, Equatable {
    /// Requests of one client that reused a lease, for the audit log.
    @Wire package struct Hit: WireMessage, Equatable {
        package let lease: LeaseToken
        @Limit(64) package let address: String
        package let count: UInt32
    }

    /// The maximum length of `active` and of `hits`.
    package static let maxCount = 8_192

    /// The position of the last response that the cache node has applied.
    package var position: FeedPosition
    /// The leases with transfers in progress.
    @Limit(Self.maxCount) package var active: [LeaseToken] = []
    @Limit(Self.maxCount) package var hits: [Hit] = []
}

/// What has become of a cache node's leases since its last poll.
@Wire package struct FeedResponse: WireMessage, Equatable {
    /// How far the feed is known to be complete for one group.
    @Wire package struct Confirmation: WireMessage, Equatable {
        package let group: GroupID
        /// The feed reflects all changes that were acknowledged before this time, which counts from
        /// the poll's arrival at the edge. It may be negative.
        package var offset: Duration { .nanoseconds(self.offsetNanoseconds) }
        private let offsetNanoseconds: Int64

        package init(group: GroupID, offset: Duration) {
            self.group = group
            self.offsetNanoseconds = offset.wholeNanoseconds
        }
    }

    package var position: FeedPosition
    /// Counts the epoch's responses to this node. If it falls, the edge has resumed from a memory
    /// snapshot, and will never drop the leases that it issued after that was taken.
    package var number: UInt64 = 0
    /// Whether drops are missing, because the request had another epoch or is too far behind. Only
    /// leases that were issued at `position` or later remain reusable.
    package var hasGap = false
    /// The leases that must not be reused. Their transfers continue.
    @Limit(Int.max) package var dropped: [LeaseID] = []
    /// The active leases whose access has ended. Their transfers must stop.
    @Limit(FeedRequest.maxCount) package var revoked: [LeaseID] = []
    /// The active leases that this edge doesn't know. Their requests must be presented again.
    @Limit(FeedRequest.maxCount) package var unknown: [LeaseID] = []
    @Limit(CatalogLimits.groups) package var confirmations: [Confirmation] = []
}
