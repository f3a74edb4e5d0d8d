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

    /// Reads the frames, and decrypts them within the same buffer. Returns `nil` unless all are
    /// authentic.
    ///
    /// One read fetches them all, or a cold disk would get a request for each frame. They land
    /// at the buffer's end, and the plaintext grows from its start. No frame is longer than its
    /// plaintext and a tag, so the plaintext never reaches a frame that is yet to be decrypted.
    ///
    /// The cipher allows no partial overlap of a frame and its own plaintext, so such a frame is
    /// moved first. A large buffer has one frame to spare, which keeps the two apart throughout.
    /// If the store has read the frames already, they are decrypted from its buffer.
    func decryptInPlace(_ stored: StoredFrames) -> [UInt8]? {
        let (size, sealedBytes) = (self.plainBytes, stored.frames.sealedBytes)
        let fits = zip(self.frames, stored.frames).allSatisfy { number, frame in
            Int(frame.sealedBytes) <= self.layout.plainRange(ofFrame: number).count
                + FrameCodec.tagBytes
        }
        guard fits, stored.frames.count == self.frames.count else { return nil }
        let codec = FrameCodec(chunkKey: self.key)
        let spare = self.frames.count > SliceCache.framesPerSlice / 2 ? FrameCodec.frameBytes : 0
        let capacity = size + self.frames.count * FrameCodec.tagBytes + spare
        let plain = [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
            let bytes = UnsafeMutableRawBufferPointer(buffer)
            let space = UnsafeMutableRawBufferPointer(
                rebasing: bytes[(capacity - sealedBytes)..<capacity])
            guard var rest = stored.read(space)?[...] else { return }
            for (number, frame) in zip(self.frames, stored.frames) {
                let length = Int(frame.sealedBytes)
                let end = count + self.layout.plainRange(ofFrame: number).count
                var sealed = UnsafeRawBufferPointer(rebasing: rest.prefix(length))
                // The frame's offset, which is outside `bytes` if it is in the store's buffer.
                let start =
                    Int(bitPattern: sealed.baseAddress) &- Int(bitPattern: bytes.baseAddress)
                if count < start, start < end {
                    let moved = UnsafeMutableRawBufferPointer(
                        rebasing: bytes[count..<count + length])
                    moved.copyMemory(from: sealed)
                    sealed = UnsafeRawBufferPointer(moved)
                }
                guard
                    codec.open(
                        sealed, number: number, isLast: number == self.layout.frameCount - 1,
                        into: UnsafeMutableRawBufferPointer(rebasing: bytes[count..<end]))
                else { return }
                (count, rest) = (end, rest.dropFirst(length))
            }
        }
        return plain.count == size ? plain : nil
    }

    /// Returns how the store in this process can decrypt its answer to a read of some frames, or
    /// `nil` unless that would complete this request.
    func decryption(of frames: Range<Int>) -> LocalReadRequest.Decrypt? {
        guard !self.needsSealed, frames == self.frames else { return nil }
        return { self.decryptInPlace($0) }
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
        return VerifiedFrames(plain: buffer)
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

extension VerifiedFrames {
    /// Wraps authenticated plaintext, for a request that doesn't need the encrypted frames.
    init(plain: [UInt8]) { self.init(plain: plain, sealed: SealedFrames(lengths: [], body: [])) }
}
