import ChunkProtocol
import Cryptography
import Primitives

/// The plaintext of a chunk that is still arriving. Each frame is followed by space for its tag, so
/// the chunk is received, sealed and sent in the same memory, without copying.
package struct ChunkDraft: Sendable {
    private static let frameBytes = SealedLayout.frameBytes
    private static let strideBytes = SealedLayout.frameBytes + SealedLayout.tagBytes

    /// The filled buffers, each a whole number of frames.
    private var pieces: [[UInt8]] = []
    /// The buffer being filled. Only its last frame may be short.
    private var current: [UInt8] = []
    /// The plaintext capacity and length of `current`.
    private var currentCapacityBytes = 0
    private var currentBytes = 0

    package private(set) var plainBytes = 0
    /// The draft's plaintext capacity.
    package private(set) var capacityBytes = 0
    package var isFull: Bool { self.plainBytes == self.capacityBytes }

    package init() {}

    /// Creates a draft with a copy of `plain`.
    package init(_ plain: [UInt8]) {
        guard !plain.isEmpty else { return }
        self.grow(by: plain.count)
        while !self.isFull {
            let part = self.nextPart
            let next = plain[self.plainBytes..<self.plainBytes + part.count]
            self.current.replaceSubrange(part, with: next)
            self.took(part.count)
        }
    }

    // MARK: Capacity

    /// Returns by how much the draft may grow next, at most `bytes`. A partial frame is completed
    /// first.
    package func growth(upTo bytes: Int) -> Int {
        let inFrame = self.currentCapacityBytes % Self.frameBytes
        return inFrame == 0 ? bytes : min(bytes, Self.frameBytes - inFrame)
    }

    /// Adds `bytes` of capacity, which must be a value returned by `growth`.
    package mutating func grow(by bytes: Int) {
        invariant(self.isFull, "a draft grows only when it is full")
        invariant(bytes == self.growth(upTo: bytes), "a partial frame is completed first")
        if self.currentCapacityBytes % Self.frameBytes > 0 {
            var larger = Self.memory(for: self.currentCapacityBytes + bytes)
            let filled = Self.offset(of: self.currentBytes)
            larger.replaceSubrange(..<filled, with: self.current[..<filled])
            self.current = larger
            self.currentCapacityBytes += bytes
        } else {
            if self.currentBytes > 0 { self.pieces.append(self.current) }
            self.current = Self.memory(for: bytes)
            self.currentCapacityBytes = bytes
            self.currentBytes = 0
        }
        self.capacityBytes += bytes
    }

    /// Allocates an uninitialized buffer. Only bytes that were written are ever read.
    private static func memory(for plainBytes: Int) -> [UInt8] {
        let frames = (plainBytes + Self.frameBytes - 1) / Self.frameBytes
        let size = plainBytes + frames * SealedLayout.tagBytes
        return [UInt8](unsafeUninitializedCapacity: size) { _, count in count = size }
    }

    /// Returns the buffer offset of the plaintext byte at `position`.
    private static func offset(of position: Int) -> Int {
        position / Self.frameBytes * Self.strideBytes + position % Self.frameBytes
    }

    // MARK: Filling

    /// The buffer range for the next bytes: the rest of the current frame.
    private var nextPart: Range<Int> {
        let start = Self.offset(of: self.currentBytes)
        let ofFrame = Self.frameBytes - self.currentBytes % Self.frameBytes
        return start..<start + min(ofFrame, self.currentCapacityBytes - self.currentBytes)
    }

    private mutating func took(_ count: Int) {
        self.currentBytes += count
        self.plainBytes += count
    }

    /// Reads at least one byte and returns the count, or 0 at the end of the body.
    ///
    /// - Precondition: The draft is not full.
    /// - Throws: The source's `BodyError`.
    package mutating func read(from source: any BodySource) async throws -> Int {
        invariant(!self.isFull, "a draft has free capacity before a read")
        let count = try await source.read(into: &self.current, at: self.nextPart)
        self.took(count)
        return count
    }

    /// A contiguous copy of the plaintext.
    package var joined: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(self.plainBytes)
        for piece in self.pieces + [self.current] {
            var left = self.plainBytes - bytes.count
            var start = 0
            while left > 0, start < piece.count {
                let count = min(left, Self.frameBytes, piece.count - start - SealedLayout.tagBytes)
                bytes += piece[start..<start + count]
                left -= count
                start += Self.strideBytes
            }
        }
        return bytes
    }

    // MARK: Sealing

    /// Seals all frames in place. Leaves an empty draft.
    ///
    /// - Parameter hash: Gets each frame's plaintext, while that is in the processor's cache.
    package mutating func seal(
        _ name: ChunkName, bucketKey: SymmetricKey, isCompressing: Bool,
        hash: (UnsafeRawBufferPointer) -> Void = { _ in }
    ) -> SealedChunk {
        guard let layout = SealedLayout(plainBytes: self.plainBytes) else {
            brokenInvariant("a chunk has 1 byte to 16 MiB, not \(self.plainBytes)")
        }
        var sealer = FrameSealer(
            codec: FrameCodec(chunk: name, bucketKey: bucketKey),
            compressor: FrameCompressor(isEnabled: isCompressing), frameCount: layout.frameCount)
        for piece in self.pieces.indices {
            let plainBytes = self.pieces[piece].count / Self.strideBytes * Self.frameBytes
            sealer.seal(&self.pieces[piece], holding: plainBytes, hash)
        }
        var pieces = self.pieces
        if self.currentBytes > 0 {
            sealer.seal(&self.current, holding: self.currentBytes, hash)
            pieces.append(self.current)
        }
        let plainBytes = self.plainBytes
        self = ChunkDraft()
        return SealedChunk(
            name: name, plainBytes: plainBytes, sealed: pieces, frames: sealer.frames)
    }
}

/// Seals the frames of one chunk, one buffer at a time.
private struct FrameSealer {
    let codec: FrameCodec
    var compressor: FrameCompressor
    let frameCount: Int
    var frames: [SealedFrame] = []

    /// Seals a buffer's frames in place. Frames move toward the start when earlier ones compress,
    /// and the buffer is truncated after the last.
    mutating func seal(
        _ piece: inout [UInt8], holding plainBytes: Int, _ hash: (UnsafeRawBufferPointer) -> Void
    ) {
        let used = piece.withUnsafeMutableBytes { bytes in
            withUnsafeTemporaryAllocation(
                byteCount: SealedLayout.frameBytes, alignment: 64
            ) { scratch in
                var (left, start, end) = (plainBytes, 0, 0)
                while left > 0 {
                    let count = min(left, SealedLayout.frameBytes)
                    let plain = UnsafeRawBufferPointer(rebasing: bytes[start..<start + count])
                    hash(plain)
                    let output = UnsafeMutableRawBufferPointer(
                        rebasing: bytes[end..<end + count + SealedLayout.tagBytes])
                    let size = self.codec.seal(
                        plain, number: self.frames.count,
                        isLast: self.frames.count == self.frameCount - 1, &self.compressor,
                        scratch: scratch, into: output)
                    self.frames.append(
                        SealedFrame(UnsafeRawBufferPointer(rebasing: output[..<size])))
                    left -= count
                    start += count + SealedLayout.tagBytes
                    end += size
                }
                return end
            }
        }
        piece.removeLast(piece.count - used)
    }
}
