import Primitives
import Wire

/// The key under which release 0.1.0 has indexed a chunk's plaintext within a bucket. It is a MAC
/// of the plaintext's SHA-256 under a key derived from the bucket's key, so it reveals nothing
/// without that key, and buckets never share a MAC.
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

/// Describes which of a command's chunks are reused.
@Wire public struct Deduplication: WireMessage, Equatable {
    /// Always empty. It holds a place in the encoding, which the previous release has too.
    @Limit(0) public private(set) var reserved: [UInt8] = []
    /// The positions of reused chunks, in ascending order. If one is no longer live when the
    /// command is applied, the command is refused with `.chunkMarkedForDeletion`.
    @Limit(CatalogLimits.chunksPerRow) public var shared: [UInt16] = []

    public static let none = Deduplication()

    /// Returns whether all positions are distinct, ascending and below `count`.
    func fits(chunkCount count: Int) -> Bool {
        zip(self.shared, self.shared.dropFirst()).allSatisfy { $0 < $1 }
            && self.shared.last.map { Int($0) < count } ?? true
    }
}

extension ChunkFingerprint: WireMessage {
    public func encode(into writer: inout ByteWriter) { writer.writeRaw(self.bytes) }

    public func measure(into tally: inout WireTally) {
        tally.add(bytes: Self.sizeBytes)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self.bytes = Array(try reader.readRaw(Self.sizeBytes))
    }
}
