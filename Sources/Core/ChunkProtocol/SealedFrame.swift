import Primitives
import Wire

/// The length and checksum of an encrypted frame. Stores have no keys, so they verify frames by
/// checksum.
///
/// Lengths vary because a frame may be compressed before it is encrypted.
@Memberwise public struct SealedFrame: Equatable, Sendable {
    /// The encrypted length, including the authentication tag.
    public let sealedBytes: UInt32
    /// The CRC-32C of the encrypted bytes, computed once, on the node that encrypts them.
    public let checksum: UInt32

    /// The valid lengths: from one byte to a full frame, plus the tag.
    public static let lengths: ClosedRange<UInt32> =
        UInt32(
            SealedLayout.tagBytes + 1)...UInt32(
            SealedLayout.frameBytes + SealedLayout.tagBytes)

    public init(_ sealed: UnsafeRawBufferPointer) {
        self.init(sealedBytes: UInt32(sealed.count), checksum: CRC32C.of(sealed))
    }

    public func encode(into writer: inout ByteWriter) {
        writer.write(self.checksum)
        writer.write(self.sealedBytes)
    }

    public func measure(into tally: inout WireTally) {
        tally.add(bytes: 8)
        tally.require(self.sealedBytes, limit: Self.lengths)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self.checksum = try reader.read()
        self.sealedBytes = try reader.read()
        guard Self.lengths.contains(self.sealedBytes) else {
            throw .invalid(field: "frame length", offset: reader.offset - 4)
        }
    }
}

extension Array<SealedFrame> {
    /// The total encrypted length.
    public var sealedBytes: Int { self.reduce(0) { $0 + Int($1.sealedBytes) } }

    /// The checksum of the whole encrypted chunk, from its frames' checksums and lengths.
    public var checksum: UInt32 {
        let hash = self.reduce(UInt64(0)) { (hash: UInt64, frame: SealedFrame) in
            StableHash.mix(hash ^ (UInt64(frame.sealedBytes) << 32 | UInt64(frame.checksum)))
        }
        return UInt32(hash >> 32)
    }

    /// Splits an encrypted chunk into its frames. If it is too short, so are the last frames.
    public func pieces(of sealed: [UInt8]) -> [ArraySlice<UInt8>] {
        var rest = sealed[...]
        return self.map { frame in
            defer { rest = rest.dropFirst(Int(frame.sealedBytes)) }
            return rest.prefix(Int(frame.sealedBytes))
        }
    }

    /// Returns the byte range of consecutive frames within the encrypted chunk.
    public func sealedRange(ofFrames run: Range<Int>) -> Range<Int> {
        let start = self[..<run.lowerBound].reduce(0) { $0 + Int($1.sealedBytes) }
        return start..<self[run].reduce(start) { $0 + Int($1.sealedBytes) }
    }
}
