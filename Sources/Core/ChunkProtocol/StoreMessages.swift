// ChunkProtocol defines how chunks are written to and read from store nodes, without any I/O. This
// file has the messages that a store serves. `ChunkWrite` and `ChunkRead` are the client's state
// machines for replicated writes and hedged reads. `SealedLayout` divides a chunk into encrypted
// frames, and `SegmentFormat` specifies how a store keeps them on disk.

import Primitives
import Wire

/// The kinds of calls that a store serves. The values must never change.
package enum StoreCallKind {
    package static let putChunk: UInt16 = 0x0201
    package static let readChunk: UInt16 = 0x0202
    package static let status: UInt16 = 0x0204
    package static let copyChunk: UInt16 = 0x0205
    /// Returns a `ScrubStatus`. The head `[1]` starts a scrub first.
    package static let scrub: UInt16 = 0x0206
}

/// A request to store a chunk, whose encrypted frames follow as the call's body. The store verifies
/// each checksum before writing, and responds once the chunk is durable.
package struct PutChunkRequest: WireMessage, Equatable {
    package let name: ChunkName
    /// The slot of the chunk's bucket, which the store records in order to find the chunk's group.
    package let slot: Slot
    package let frames: [SealedFrame]

    package init(name: ChunkName, slot: Slot, frames: [SealedFrame]) {
        self.name = name
        self.slot = slot
        self.frames = frames
    }

    /// The length of the body.
    package var sealedBytes: Int { self.frames.sealedBytes }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        self.name.encode(into: &writer)
        writer.write(self.slot.rawValue)
        writer.writeArray(self.frames) { $1.encode(into: &$0) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.name = try ChunkName(from: &reader)
        self.slot = Slot(rawValue: try reader.read())
        self.frames = try reader.readArray(
            field: "frames", limit: SegmentFormat.maxFrames
        ) { reader throws(FormatError) in try SealedFrame(from: &reader) }
        guard !self.frames.isEmpty else { throw .invalid(field: "frames", offset: 19) }
    }
}

/// The response to a `PutChunkRequest`.
package enum PutChunkResponse: WireMessage, Equatable {
    /// The chunk is durable.
    case stored
    /// A frame was corrupted in transit.
    case checksumMismatch(frame: UInt16)
    /// The store's disk has no free space beyond its reserve.
    case full
    /// The store has reached its limit on concurrent writes. Try another.
    case overloaded
    /// The disk failed, with the given error message.
    case device(String)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .stored: writer.write(UInt8(1))
        case .checksumMismatch(let frame):
            writer.write(UInt8(2))
            writer.write(frame)
        case .full: writer.write(UInt8(3))
        case .overloaded: writer.write(UInt8(4))
        case .device(let reason):
            writer.write(UInt8(5))
            writer.writeString(reason)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .stored
        case 2: self = .checksumMismatch(frame: try reader.read())
        case 3: self = .full
        case 4: self = .overloaded
        case 5: self = .device(try reader.readString(field: "reason", limit: 4096))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

/// A request for a range of a chunk's frames.
package struct ReadChunkRequest: WireMessage, Equatable {
    package let name: ChunkName
    package let firstFrame: UInt16
    package let frameCount: UInt16

    package init(name: ChunkName, frames: Range<Int>) {
        self.name = name
        self.firstFrame = UInt16(frames.lowerBound)
        self.frameCount = UInt16(frames.count)
    }

    package var frames: Range<Int> {
        Int(self.firstFrame)..<Int(self.firstFrame) + Int(self.frameCount)
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        self.name.encode(into: &writer)
        writer.write(self.firstFrame)
        writer.write(self.frameCount)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.name = try ChunkName(from: &reader)
        self.firstFrame = try reader.read()
        self.frameCount = try reader.read()
        guard self.frames.upperBound <= SegmentFormat.maxFrames else {
            throw .tooLarge(
                field: "frames", size: self.frames.upperBound, limit: SegmentFormat.maxFrames)
        }
    }
}

/// The response to a `ReadChunkRequest`. With `.found`, the encrypted frames follow as its body.
package enum ReadChunkResponse: WireMessage, Equatable {
    /// The encrypted size of the whole chunk and of each requested frame. A frame that failed its
    /// checksum has length 0 and is omitted from the body.
    case found(chunkSealedBytes: UInt32, frameLengths: [UInt32])
    case missing
    case device(String)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .found(let sealedBytes, let frameLengths):
            writer.write(UInt8(1))
            writer.write(sealedBytes)
            writer.writeArray(frameLengths) { $0.write($1) }
        case .missing: writer.write(UInt8(2))
        case .device(let reason):
            writer.write(UInt8(3))
            writer.writeString(reason)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            let sealedBytes: UInt32 = try reader.read()
            let lengths = try reader.readArray(
                field: "frame lengths", limit: SegmentFormat.maxFrames
            ) { reader throws(FormatError) -> UInt32 in
                let length: UInt32 = try reader.read()
                guard length == 0 || SealedFrame.lengths.contains(length) else {
                    throw .invalid(field: "frame length", offset: reader.offset - 4)
                }
                return length
            }
            self = .found(chunkSealedBytes: sealedBytes, frameLengths: lengths)
        case 2: self = .missing
        case 3: self = .device(try reader.readString(field: "reason", limit: 4096))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

/// A request for a whole chunk as stored, from which another store creates its copy.
package struct CopyChunkRequest: WireMessage, Equatable {
    package let name: ChunkName

    package init(name: ChunkName) { self.name = name }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        self.name.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.name = try ChunkName(from: &reader)
    }
}

/// The response to a `CopyChunkRequest`.
package enum CopyChunkResponse: WireMessage, Equatable {
    /// All frames as written, and the ascending indexes of those that are now corrupt. The body
    /// contains the others, concatenated.
    case found(frames: [SealedFrame], bad: [UInt16])
    case missing
    case device(String)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .found(let frames, let bad):
            writer.write(UInt8(1))
            writer.writeArray(frames) { $1.encode(into: &$0) }
            writer.writeArray(bad) { $0.write($1) }
        case .missing: writer.write(UInt8(2))
        case .device(let reason):
            writer.write(UInt8(3))
            writer.writeString(reason)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            self = .found(
                frames: try reader.readArray(
                    field: "frames", limit: SegmentFormat.maxFrames
                ) { reader throws(FormatError) in try SealedFrame(from: &reader) },
                bad: try reader.readArray(
                    field: "bad frames", limit: SegmentFormat.maxFrames
                ) { reader throws(FormatError) -> UInt16 in try reader.read() })
        case 2: self = .missing
        case 3: self = .device(try reader.readString(field: "reason", limit: 4096))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

/// A store's usage and capacity.
package struct StoreStatus: WireMessage, Equatable {
    package var chunks: UInt64
    package var sealedBytes: UInt64
    package var segments: UInt32
    package var freeBytes: UInt64
    /// The total size of the disk, including space used by others.
    package var diskBytes: UInt64

    package init(
        chunks: UInt64, sealedBytes: UInt64, segments: UInt32, freeBytes: UInt64, diskBytes: UInt64
    ) {
        self.chunks = chunks
        self.sealedBytes = sealedBytes
        self.segments = segments
        self.freeBytes = freeBytes
        self.diskBytes = diskBytes
    }

    private static let formatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.chunks)
        writer.write(self.sealedBytes)
        writer.write(self.segments)
        writer.write(self.freeBytes)
        writer.write(self.diskBytes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.chunks = try reader.read()
        self.sealedBytes = try reader.read()
        self.segments = try reader.read()
        self.freeBytes = try reader.read()
        self.diskBytes = try reader.read()
    }
}

extension ChunkName {
    fileprivate func encode(into writer: inout ByteWriter) {
        writer.write(self.high)
        writer.write(self.low)
    }

    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        self.init(high: try reader.read(), low: try reader.read())
    }
}

extension PutChunkResponse: CustomStringConvertible {
    package var description: String {
        switch self {
        case .stored: "stored"
        case .checksumMismatch(let frame): "checksum mismatch in frame \(frame)"
        case .full: "the store's disk is full"
        case .overloaded: "the store is overloaded"
        case .device(let reason): reason
        }
    }
}
