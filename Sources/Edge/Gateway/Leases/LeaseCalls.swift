import Primitives
import Wire

extension CacheHeader {
    /// Marks a response whose body is a `ContentLease`. No stored object can set it.
    package static let lease = "Holdfast-Lease"
    /// The description of a `ChunkName` that the cache node has, so that a lease needn't bring it.
    package static let have = "Holdfast-Have"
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
}

/// Asks for sealed frames of one chunk of a lease.
package struct FramesRequest: Equatable, Sendable, WireMessage {
    package let lease: LeaseToken
    /// The offset of the chunk in the file.
    package let position: UInt64
    package let frames: Range<Int>

    package init(_ frames: Range<Int>, at position: UInt64, of lease: LeaseToken) {
        self.lease = lease
        self.position = position
        self.frames = frames
    }

    package func encode(into writer: inout ByteWriter) {
        self.lease.encode(into: &writer)
        writer.write(self.position)
        writer.write(UInt16(clamping: self.frames.lowerBound))
        writer.write(UInt16(clamping: self.frames.count))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.lease = try LeaseToken(from: &reader)
        self.position = try reader.read()
        let first = Int(try reader.read(UInt16.self))
        self.frames = first..<first + Int(try reader.read(UInt16.self))
    }
}

/// Asks for the chunks of a lease from an offset in the file onwards.
package struct ChunksRequest: Equatable, Sendable, WireMessage {
    package let lease: LeaseToken
    package let position: UInt64

    package init(at position: UInt64, of lease: LeaseToken) {
        self.lease = lease
        self.position = position
    }

    package func encode(into writer: inout ByteWriter) {
        self.lease.encode(into: &writer)
        writer.write(self.position)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.lease = try LeaseToken(from: &reader)
        self.position = try reader.read()
    }
}

/// A position in the feed of dropped leases that one edge keeps for one cache node.
package struct FeedPosition: Equatable, Sendable, WireMessage {
    /// A random number that identifies the feed. Every edge, and every restart, has another.
    package var epoch: UInt64
    /// The number of drops so far.
    package var sequence: UInt64

    package init(epoch: UInt64 = 0, sequence: UInt64 = 0) {
        self.epoch = epoch
        self.sequence = sequence
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.epoch)
        writer.write(self.sequence)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.epoch = try reader.read()
        self.sequence = try reader.read()
    }
}

/// A long poll for dropped leases, which also reports how leases were used.
package struct FeedRequest: Equatable, Sendable, WireMessage {
    /// Requests of one client that reused a lease, for the audit log.
    package struct Hit: Equatable, Sendable {
        package let lease: LeaseToken
        package let address: String
        package let count: UInt32

        package init(lease: LeaseToken, address: String, count: UInt32) {
            self.lease = lease
            self.address = address
            self.count = count
        }
    }

    /// The maximum length of `active` and of `hits`.
    package static let maxCount = 8_192

    /// The position of the last response that the cache node has applied.
    package var position: FeedPosition
    /// The leases with transfers in progress.
    package var active: [LeaseToken]
    package var hits: [Hit]

    package init(position: FeedPosition, active: [LeaseToken] = [], hits: [Hit] = []) {
        self.position = position
        self.active = active
        self.hits = hits
    }

    package func encode(into writer: inout ByteWriter) {
        self.position.encode(into: &writer)
        writer.writeArray(self.active) { $1.encode(into: &$0) }
        writer.writeArray(self.hits) { writer, hit in
            hit.lease.encode(into: &writer)
            writer.writeString(hit.address)
            writer.write(hit.count)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.position = try FeedPosition(from: &reader)
        self.active = try reader.readArray(limit: Self.maxCount, LeaseToken.init(from:))
        self.hits = try reader.readArray(limit: Self.maxCount) { (reader) throws(FormatError) in
            Hit(
                lease: try LeaseToken(from: &reader), address: try reader.readString(limit: 64),
                count: try reader.read())
        }
    }
}

/// What has become of a cache node's leases since its last poll.
package struct FeedResponse: Equatable, Sendable, WireMessage {
    /// How far the feed is known to be complete for one group.
    package struct Confirmation: Equatable, Sendable {
        package let group: GroupID
        /// The feed reflects all changes that were acknowledged before this time, which counts from
        /// the poll's arrival at the edge. It may be negative.
        package let offset: Duration

        package init(group: GroupID, offset: Duration) {
            self.group = group
            self.offset = offset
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
    package var dropped: [LeaseID] = []
    /// The active leases whose access has ended. Their transfers must stop.
    package var revoked: [LeaseID] = []
    /// The active leases that this edge doesn't know. Their requests must be presented again.
    package var unknown: [LeaseID] = []
    package var confirmations: [Confirmation] = []

    package init(position: FeedPosition) { self.position = position }

    package func encode(into writer: inout ByteWriter) {
        self.position.encode(into: &writer)
        writer.write(self.number)
        writer.write(self.hasGap)
        for leases in [self.dropped, self.revoked, self.unknown] {
            writer.writeArray(leases) { $1.encode(into: &$0) }
        }
        writer.writeArray(self.confirmations) { writer, confirmation in
            writer.write(confirmation.group.rawValue)
            writer.write(span: confirmation.offset)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.position = try FeedPosition(from: &reader)
        self.number = try reader.read()
        self.hasGap = try reader.readBool()
        self.dropped = try reader.readArray(LeaseID.init(from:))
        self.revoked = try reader.readArray(LeaseID.init(from:))
        self.unknown = try reader.readArray(LeaseID.init(from:))
        self.confirmations = try reader.readArray { (reader) throws(FormatError) in
            Confirmation(group: GroupID(try reader.read()), offset: try reader.readSpan())
        }
    }
}
