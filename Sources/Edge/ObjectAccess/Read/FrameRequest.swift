import CachePolicy
import Catalog
import ChunkProtocol
import Cryptography
import Primitives
import Wire

/// Consecutive frames of a chunk, and the key that decrypts them.
package struct FrameRequest: Sendable {
    package let chunk: ChunkReference
    /// The offset of the chunk in its object.
    package let position: UInt64
    package let frames: Range<Int>
    let layout: SealedLayout
    /// The chunk's own key, not the bucket's.
    let key: SymmetricKey
    /// The chunks that a sequential read wants next.
    var following: ArraySlice<ChunkReference> = []
    /// Whether the caller wants the encrypted frames too. If not, they may be overwritten.
    var needsSealed = true

    /// Returns `nil` if `frames` is empty or the chunk lacks one of them.
    package init?(
        _ frames: Range<Int>, of chunk: ChunkReference, at position: UInt64 = 0, key: SymmetricKey
    ) {
        guard let layout = SealedLayout(plainBytes: Int(chunk.plainLength)), !frames.isEmpty,
            frames.lowerBound >= 0, frames.upperBound <= layout.frameCount
        else { return nil }
        self.chunk = chunk
        self.position = position
        self.frames = frames
        self.layout = layout
        self.key = key
    }

    /// Decrypts and authenticates the frames.
    ///
    /// - Throws: `.unreadable` unless `sealed` is exactly what was stored.
    package func verify(_ sealed: SealedFrames) throws -> VerifiedFrames {
        var assembly = FrameAssembly(self)
        if let bad = assembly.take(self.frames, lengths: sealed.lengths, body: sealed.body).first {
            throw AccessError.unreadable("\(bad.error)")
        }
        return assembly.finish()
    }

    /// Reads each frame to where its plaintext belongs, and decrypts it while it is still in the
    /// processor's cache. Returns `nil` unless all are read and authentic.
    func decryptInPlace(_ cached: CachedFrames) -> [UInt8]? {
        let codec = FrameCodec(chunkKey: self.key)
        let size = self.plainBytes
        // A frame's tag lies in the next frame's place, and the last one's beyond the end.
        let capacity = size + FrameCodec.tagBytes
        let plain = [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
            let output = UnsafeMutableRawBufferPointer(buffer)
            var offset = 0
            for (number, frame) in zip(self.frames, cached.frames) {
                let length = Int(frame.sealedBytes)
                let end = count + self.layout.plainRange(ofFrame: number).count
                guard count + length <= capacity else { return }
                let sealed = UnsafeMutableRawBufferPointer(rebasing: output[count..<count + length])
                guard cached.read(sealed, offset),
                    codec.open(
                        UnsafeRawBufferPointer(sealed), number: number,
                        isLast: number == self.layout.frameCount - 1,
                        into: UnsafeMutableRawBufferPointer(rebasing: output[count..<end]))
                else { return }
                (count, offset) = (end, offset + length)
            }
        }
        return plain.count == size ? plain : nil
    }

    /// Returns whether a response is one buffer with all frames, none of them compressed.
    func canDecryptInPlace(_ body: [[UInt8]]) -> Bool {
        let size = self.plainBytes + self.frames.count * FrameCodec.tagBytes
        return !self.needsSealed && body.count == 1 && body[0].count == size
    }

    /// Turns such a buffer into the plaintext. Returns `nil` unless all frames are authentic.
    func decryptInPlace(received buffer: inout [UInt8]) -> VerifiedFrames? {
        let codec = FrameCodec(chunkKey: self.key)
        let isAuthentic = buffer.withUnsafeMutableBytes { bytes -> Bool in
            var (rest, output) = (bytes[...], bytes[...])
            for number in self.frames {
                let size = self.layout.plainRange(ofFrame: number).count
                let sealed = UnsafeRawBufferPointer(
                    rebasing: rest.prefix(size + FrameCodec.tagBytes))
                let plain = UnsafeMutableRawBufferPointer(rebasing: rest.prefix(size))
                let isLast = number == self.layout.frameCount - 1
                guard codec.open(sealed, number: number, isLast: isLast, into: plain) else {
                    return false
                }
                // The cipher allows no partial overlap, so the tags' gaps are closed afterwards.
                UnsafeMutableRawBufferPointer(rebasing: output)
                    .copyMemory(from: UnsafeRawBufferPointer(plain))
                (rest, output) = (rest.dropFirst(sealed.count), output.dropFirst(size))
            }
            return true
        }
        guard isAuthentic else { return nil }
        buffer.removeLast(self.frames.count * FrameCodec.tagBytes)
        return VerifiedFrames(plain: buffer, sealed: SealedFrames(lengths: [], body: []))
    }

    private var plainBytes: Int {
        self.frames.reduce(0) { $0 + self.layout.plainRange(ofFrame: $1).count }
    }

    /// The slice that contains the first frame.
    var slice: SliceKey {
        SliceKey(chunk: self.chunk.name, slice: self.frames.lowerBound / SliceCache.framesPerSlice)
    }

    /// The frames of that slice.
    var sliceFrames: Range<Int> {
        let first = self.slice.slice * SliceCache.framesPerSlice
        return first..<min(first + SliceCache.framesPerSlice, self.layout.frameCount)
    }
}

/// Encrypted frames, as the stores have them. On the wire there is at most one slice of them.
@Memberwise package struct SealedFrames: WireMessage, Equatable {
    /// The encrypted size of each frame.
    package let lengths: [Int]
    /// The frames in order, split at arbitrary points.
    package let body: [[UInt8]]

    package var sizeBytes: Int { self.lengths.reduce(0, +) }

    package func encode(into writer: inout ByteWriter) {
        Self.write(self.lengths, to: &writer)
        for piece in self.body { writer.writeRaw(piece) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.lengths = try Self.readLengths(from: &reader)
        self.body = [Array(try reader.readRaw(self.lengths.reduce(0, +)))]
    }

    static func write(_ lengths: [Int], to writer: inout ByteWriter) {
        writer.writeArray(lengths) { $0.write(UInt32($1)) }
    }

    static func readLengths(from reader: inout ByteReader) throws(FormatError) -> [Int] {
        try reader.readArray(field: "frame lengths", limit: SliceCache.framesPerSlice) {
            reader throws(FormatError) -> Int in
            let length: UInt32 = try reader.read()
            guard SealedFrame.lengths.contains(length) else {
                throw .invalid(field: "frame length", offset: reader.offset - 4)
            }
            return Int(length)
        }
    }
}

/// Frames whose authentication tags are valid. Only the code that decrypts them creates them.
package struct VerifiedFrames: Sendable {
    package let plain: [UInt8]
    /// May be empty if the request doesn't need them.
    package let sealed: SealedFrames
}
