import Primitives
import Wire

/// Identifies a chunk's plaintext within a bucket. It is a MAC of the plaintext's SHA-256 under a
/// key derived from the bucket's key, so it reveals nothing without that key, and buckets never
/// share a MAC.
public struct ChunkFingerprint: Hashable, Comparable, Sendable {
    public static let sizeBytes = 32
    public let bytes: [UInt8]

    /// Returns `nil` unless there are exactly 32 bytes.
    public init?(bytes: [UInt8]) {
        guard bytes.count == Self.sizeBytes else { return nil }
        self.bytes = bytes
    }

    public static func < (a: Self, b: Self) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
}

/// Describes which of a command's chunks are indexed for deduplication, and which are reused.
@Wire public struct Deduplication: WireMessage, Equatable {
    /// A new chunk that is stored with its MAC, by which edges of release 0.1.0 found it.
    @Wire public struct Entry: WireMessage, Equatable {
        /// The chunk's position in the command's list of chunks.
        public let position: UInt16
        public let mac: ChunkFingerprint
    }

    /// The chunks to index, in ascending order of position. Only commands of release 0.1.0 have
    /// any, and those may still be in a log.
    @Limit(CatalogLimits.chunksPerRow) public var entries: [Entry] = []
    /// The positions of reused chunks, in ascending order. If one is no longer live when the
    /// command is applied, the command is refused with `.chunkMarkedForDeletion`.
    @Limit(CatalogLimits.chunksPerRow) public var shared: [UInt16] = []

    public static let none = Deduplication()

    /// Returns whether all positions are distinct, ascending and below `count`.
    func fits(chunkCount count: Int) -> Bool {
        let places = self.entries.map(\.position)
        return Self.isAscending(places, below: count) && Self.isAscending(self.shared, below: count)
            && Set(places).isDisjoint(with: self.shared)
    }

    private static func isAscending(_ places: [UInt16], below count: Int) -> Bool {
        zip(places, places.dropFirst()).allSatisfy { $0 < $1 }
            && places.last.map { Int($0) < count } ?? true
    }
}

extension ChunkFingerprint: WireMessage {
    public func encode(into writer: inout ByteWriter) { writer.writeRaw(self.bytes) }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self.bytes = Array(try reader.readRaw(Self.sizeBytes))
    }
}
