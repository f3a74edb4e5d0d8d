import Primitives

/// The on-disk format of a segment, an append-only file of records.
///
/// Records start on 4 KiB boundaries, and the padding between them is undefined. Integers are
/// little-endian. Every header ends with a checksum that also covers the record's location, so that
/// a misdirected write is detected.
///
/// A **chunk** record is a header followed directly by the encrypted frames. A frame may be
/// compressed before encryption, so its length varies in 17...65,552. The per-frame checksums let a
/// store scrub without any key.
///
///      offset  size  field
///           0     4  magic "HFch"
///           4     2  version, 1
///           6     2  frame count n, 1...256
///           8     8  chunk name: high
///          16     8  chunk name: low
///          24     4  total encrypted size of the frames
///          28     2  slot of the chunk's bucket
///          30     2  zero
///          32     8  time stored: milliseconds since 1970, by the store's clock
///          40   8*n  per frame: CRC-32C of its encrypted bytes (4), their length (4)
///     40 + 8n     4  CRC-32C of the segment number (8), record offset (8) and header
///     44 + 8n        the encrypted frames
///
/// A **tombstone** record lists chunks whose deletion was authorized through the Raft log. It voids
/// all earlier records of these chunks, in this segment and in those with lower numbers.
///
///       offset  size  field
///            0     4  magic "HFtb"
///            4     2  version, 1
///            6     2  chunk count n, 1...200
///            8     8  time deleted: milliseconds since 1970, by the store's clock
///           16  18*n  per chunk: name (16), slot (2)
///     16 + 18n     4  CRC-32C of the segment number (8), record offset (8) and header
///
/// A segment's file name is its number as 16 hexadecimal digits, followed by `.segment`.
public enum SegmentFormat {
    /// The maximum size of a segment.
    public static let segmentBytes: UInt64 = 256 << 20
    /// The alignment of records, in bytes.
    public static let alignment = 4096
    public static let version: UInt16 = 1
    public static let chunkMagic: UInt32 = 0x6863_4648
    public static let tombstoneMagic: UInt32 = 0x6274_4648
    public static let maxFrames = 256
    /// The maximum number of tombstones per record, chosen so that the record fits in one block.
    public static let maxTombstones = 200

    private static let fixedChunkBytes = 40
    private static let fixedTombstoneBytes = 16
    private static let tombstoneBytes = 18

    /// The header of a record.
    public enum Header: Equatable, Sendable {
        case chunk(Record)
        case tombstones(Tombstones)

        /// The size of the record, including padding.
        public var recordBytes: Int {
            switch self {
            case .chunk(let record): record.recordBytes
            case .tombstones: SegmentFormat.alignment
            }
        }
    }

    /// The header of a chunk record.
    public struct Record: Equatable, Sendable {
        public let name: ChunkName
        /// The slot of the chunk's bucket, which determines the group that counts its references.
        public let slot: Slot
        /// The time the chunk was stored, by the store's wall clock.
        public let storedAt: Timestamp
        public let frames: [SealedFrame]
        public let sealedBytes: Int

        public init(chunk name: ChunkName, slot: Slot, storedAt: Timestamp, frames: [SealedFrame]) {
            self.name = name
            self.slot = slot
            self.storedAt = storedAt
            self.frames = frames
            self.sealedBytes = frames.sealedBytes
        }

        public var headerBytes: Int {
            SegmentFormat.headerBytes(frameCount: self.frames.count)
        }
        /// The size of the record, including padding.
        public var recordBytes: Int {
            SegmentFormat.recordBytes(
                frameCount: self.frames.count, sealedBytes: self.sealedBytes)
        }
    }

    /// A record of 1...`maxTombstones` deletions.
    @Memberwise public struct Tombstones: Equatable, Sendable {
        @Memberwise public struct Chunk: Equatable, Sendable {
            public let name: ChunkName
            public let slot: Slot
        }

        public let deletedAt: Timestamp
        public let chunks: [Chunk]
    }

    /// Rounds `offset` up to a multiple of `alignment`.
    public static func alignedUp(_ offset: UInt64) -> UInt64 {
        let alignment = UInt64(Self.alignment)
        return (offset + alignment - 1) / alignment * alignment
    }

    /// Returns the size of a chunk record's header.
    public static func headerBytes(frameCount: Int) -> Int {
        Self.fixedChunkBytes + 8 * frameCount + 4
    }

    /// Returns the size of a chunk record, including padding.
    public static func recordBytes(frameCount: Int, sealedBytes: Int) -> Int {
        Int(Self.alignedUp(UInt64(Self.headerBytes(frameCount: frameCount) + sealedBytes)))
    }

    /// The maximum size of a header of either kind.
    public static let maxHeaderBytes = max(
        Self.headerBytes(frameCount: Self.maxFrames),
        Self.fixedTombstoneBytes + Self.tombstoneBytes * Self.maxTombstones + 4)
}

// MARK: - Writing

extension SegmentFormat {
    /// Encodes the header of a chunk record that will be written at `offset` in `segment`.
    public static func header(of record: Record, segment: UInt64, offset: UInt64) -> [UInt8] {
        var writer = ByteWriter(capacity: record.headerBytes)
        writer.write(Self.chunkMagic)
        writer.write(Self.version)
        writer.write(UInt16(record.frames.count))
        writer.write(record.name.high)
        writer.write(record.name.low)
        writer.write(UInt32(record.sealedBytes))
        writer.write(record.slot.rawValue)
        writer.write(UInt16(0))
        writer.write(record.storedAt.milliseconds)
        for frame in record.frames { frame.encode(into: &writer) }
        writer.write(Self.checksum(of: writer.bytes[...], segment: segment, offset: offset))
        return writer.bytes
    }

    /// Encodes a padded tombstone record that will be written at `offset` in `segment`.
    public static func record(
        of tombstones: Tombstones, segment: UInt64, offset: UInt64
    ) -> [UInt8] {
        invariant(
            (1...Self.maxTombstones).contains(tombstones.chunks.count),
            "invalid number of tombstones in a record: \(tombstones.chunks.count)")
        var writer = ByteWriter(capacity: Self.alignment)
        writer.write(Self.tombstoneMagic)
        writer.write(Self.version)
        writer.write(UInt16(tombstones.chunks.count))
        writer.write(tombstones.deletedAt.milliseconds)
        for chunk in tombstones.chunks {
            writer.write(chunk.name.high)
            writer.write(chunk.name.low)
            writer.write(chunk.slot.rawValue)
        }
        writer.write(Self.checksum(of: writer.bytes[...], segment: segment, offset: offset))
        writer.writeRaw([UInt8](repeating: 0, count: Self.alignment - writer.bytes.count))
        return writer.bytes
    }
}

// MARK: - Reading

extension SegmentFormat {
    /// Decodes the header at the start of `bytes`, which were read at `offset` in `segment`.
    ///
    /// - Throws: `FormatError.truncated` if `bytes` ends within the header, or another
    ///   `FormatError` if the header is corrupt or was written for a different location.
    public static func readHeader(
        _ bytes: ArraySlice<UInt8>, segment: UInt64, offset: UInt64
    ) throws(FormatError) -> Header {
        var reader = ByteReader(bytes)
        let magic = try reader.read(UInt32.self)
        guard magic == Self.chunkMagic || magic == Self.tombstoneMagic else {
            throw .invalid(field: "magic", offset: 0)
        }
        let version = try reader.read(UInt16.self)
        guard version == Self.version else { throw .unknownVersion(Int(version)) }
        let header: Header =
            magic == Self.chunkMagic
            ? .chunk(try Self.readRecord(&reader)) : .tombstones(try Self.readTombstones(&reader))
        let covered = bytes[bytes.startIndex..<bytes.startIndex + reader.offset]
        let computed = Self.checksum(of: covered, segment: segment, offset: offset)
        let recorded: UInt32 = try reader.read()
        guard recorded == computed else {
            throw .checksumMismatch(recorded: recorded, computed: computed)
        }
        return header
    }

    private static func readRecord(_ reader: inout ByteReader) throws(FormatError) -> Record {
        let count = try Self.readCount(&reader, maxCount: Self.maxFrames)
        let name = ChunkName(high: try reader.read(), low: try reader.read())
        let sealedBytes = Int(try reader.read(UInt32.self))
        let slot = Slot(rawValue: try reader.read())
        guard try reader.read(UInt16.self) == 0 else { throw .invalid(field: "zero", offset: 30) }
        let storedAt = Timestamp(milliseconds: try reader.read())
        var frames: [SealedFrame] = []
        frames.reserveCapacity(count)
        for _ in 0..<count { frames.append(try SealedFrame(from: &reader)) }
        guard frames.sealedBytes == sealedBytes else {
            throw .invalid(field: "sealed bytes", offset: 24)
        }
        return Record(chunk: name, slot: slot, storedAt: storedAt, frames: frames)
    }

    private static func readTombstones(
        _ reader: inout ByteReader
    ) throws(FormatError) -> Tombstones {
        let count = try Self.readCount(&reader, maxCount: Self.maxTombstones)
        let deletedAt = Timestamp(milliseconds: try reader.read())
        var chunks: [Tombstones.Chunk] = []
        chunks.reserveCapacity(count)
        for _ in 0..<count {
            chunks.append(
                Tombstones.Chunk(
                    name: ChunkName(high: try reader.read(), low: try reader.read()),
                    slot: Slot(rawValue: try reader.read())))
        }
        return Tombstones(deletedAt: deletedAt, chunks: chunks)
    }

    private static func readCount(
        _ reader: inout ByteReader, maxCount: Int
    ) throws(FormatError) -> Int {
        let count = Int(try reader.read(UInt16.self))
        guard count > 0 else { throw .invalid(field: "count", offset: 6) }
        guard count <= maxCount else {
            throw .tooLarge(field: "count", size: count, limit: maxCount)
        }
        return count
    }

    private static func checksum(
        of header: ArraySlice<UInt8>, segment: UInt64, offset: UInt64
    ) -> UInt32 {
        var place = ByteWriter(capacity: 16)
        place.write(segment)
        place.write(offset)
        return CRC32C.of(header, after: CRC32C.of(place.bytes))
    }
}
