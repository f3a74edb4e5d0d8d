import ChunkProtocol
import Cryptography
import IORuntime
import Primitives

/// The plaintext of a chunk that is still arriving. One read can fill a whole buffer. Sealing
/// encrypts each buffer into another, which has space for the tags, so nothing is copied.
package struct ChunkDraft: Sendable {
    private static let frameBytes = SealedLayout.frameBytes

    /// The filled buffers, each a whole number of frames.
    private var pieces: [[UInt8]] = []
    /// The buffer being filled. Only its last frame may be short.
    private var current: [UInt8] = []
    /// How much of `current` is filled. The rest may hold bytes of an earlier request.
    private var currentBytes = 0

    package private(set) var plainBytes = 0
    /// The draft's plaintext capacity.
    package private(set) var capacityBytes = 0
    package var isFull: Bool { self.plainBytes == self.capacityBytes }

    package init() {}

    /// Creates a full draft.
    package init(_ plain: [UInt8]) {
        self.current = plain
        self.currentBytes = plain.count
        self.plainBytes = plain.count
        self.capacityBytes = plain.count
    }

    // MARK: Capacity

    /// Returns by how much the draft may grow next, at most `bytes`. A partial frame is completed
    /// first.
    package func growth(upTo bytes: Int) -> Int {
        let inFrame = self.current.count % Self.frameBytes
        return inFrame == 0 ? bytes : min(bytes, Self.frameBytes - inFrame)
    }

    /// Adds `bytes` of capacity, which must be a value returned by `growth`.
    package mutating func grow(by bytes: Int) {
        invariant(self.isFull, "a draft grows only when it is full")
        invariant(bytes == self.growth(upTo: bytes), "a partial frame is completed first")
        if self.currentBytes % Self.frameBytes > 0 {
            var larger = Self.memory(for: self.currentBytes + bytes)
            larger.replaceSubrange(..<self.currentBytes, with: self.current)
            self.current = larger
        } else {
            if self.currentBytes > 0 { self.pieces.append(self.current) }
            self.current = Self.memory(for: bytes)
            self.currentBytes = 0
        }
        self.capacityBytes += bytes
    }

    /// Allocates an uninitialized buffer. It is as large as a sealed one, so that the allocator can
    /// reuse either for the other.
    private static func memory(for plainBytes: Int) -> [UInt8] {
        let capacity = FrameSealer.capacity(for: plainBytes)
        return [UInt8](unsafeUninitializedCapacity: capacity) { _, count in count = plainBytes }
    }

    // MARK: Filling

    /// Reads at least one byte and returns the count, or 0 at the end of the body.
    ///
    /// - Precondition: The draft is not full.
    /// - Throws: The source's `BodyError`.
    package mutating func read(from source: any BodySource) async throws -> Int {
        invariant(!self.isFull, "a draft has free capacity before a read")
        let free = self.currentBytes..<self.current.count
        let count = try await source.read(into: &self.current, at: free)
        self.currentBytes += count
        self.plainBytes += count
        return count
    }

    /// A contiguous copy of the plaintext.
    package var joined: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(self.plainBytes)
        for piece in self.pieces { bytes += piece }
        bytes += self.current[..<self.currentBytes]
        return bytes
    }

    // MARK: Sealing

    /// Seals all frames. Leaves an empty draft.
    ///
    /// - Parameters:
    ///   - isAligned: Whether to seal a large chunk into its record, for the store in this process.
    ///   - hash: Gets each frame's plaintext, while that is in the processor's cache.
    package mutating func seal(
        _ name: ChunkName, bucketKey: SymmetricKey, isCompressing: Bool, isAligned: Bool = false,
        hash: (UnsafeRawBufferPointer) -> Void = { _ in }
    ) -> SealedChunk {
        guard let layout = SealedLayout(plainBytes: self.plainBytes) else {
            brokenInvariant("a chunk has 1 byte to 16 MiB, not \(self.plainBytes)")
        }
        var sealer = FrameSealer(
            codec: FrameCodec(chunk: name, bucketKey: bucketKey),
            compressor: FrameCompressor(isEnabled: isCompressing), frameCount: layout.frameCount)
        let plainBytes = self.plainBytes
        let body =
            isAligned && plainBytes >= ChunkBody.minDirectBytes
            ? self.sealIntoRecord(&sealer, hash) : self.sealIntoPieces(&sealer, hash)
        self = ChunkDraft()
        return SealedChunk(name: name, plainBytes: plainBytes, body: body, frames: sealer.frames)
    }

    private mutating func sealIntoPieces(
        _ sealer: inout FrameSealer, _ hash: (UnsafeRawBufferPointer) -> Void
    ) -> ChunkBody {
        // Each buffer is freed before the next is sealed, or the chunk would be in memory twice.
        for index in self.pieces.indices {
            self.pieces[index] = sealer.seal(self.pieces[index][...], hash)
        }
        guard self.currentBytes > 0 else { return .pieces(self.pieces) }
        return .pieces(self.pieces + [sealer.seal(self.current[..<self.currentBytes], hash)])
    }

    private mutating func sealIntoRecord(
        _ sealer: inout FrameSealer, _ hash: (UnsafeRawBufferPointer) -> Void
    ) -> ChunkBody {
        let record = AlignedBody(
            headroomBytes: SegmentFormat.headerBytes(frameCount: sealer.frameCount),
            sizeBytes: FrameSealer.capacity(for: self.plainBytes))
        var end = 0
        func append(_ piece: ArraySlice<UInt8>) {
            let free = UnsafeMutableRawBufferPointer(rebasing: record.bytes[end...])
            end += piece.withUnsafeBytes { sealer.seal($0, into: free, hash) }
        }
        for index in self.pieces.indices { append(exchange(&self.pieces[index], with: [])[...]) }
        append(self.current[..<self.currentBytes])
        record.shorten(to: end)
        // What has compressed this well goes through the page cache, where its readers find it.
        let body = ChunkBody.aligned(record)
        return end < ChunkBody.minDirectBytes ? .pieces(body.pieces) : body
    }
}

/// Seals the frames of one chunk, one buffer at a time.
private struct FrameSealer {
    let codec: FrameCodec
    var compressor: FrameCompressor
    let frameCount: Int
    var frames: [SealedFrame] = []

    /// Returns the sealed size of plaintext that doesn't compress.
    static func capacity(for plainBytes: Int) -> Int {
        let frames = (plainBytes + SealedLayout.frameBytes - 1) / SealedLayout.frameBytes
        return plainBytes + frames * SealedLayout.tagBytes
    }

    /// Returns the sealed frames of the chunk's next piece.
    mutating func seal(
        _ piece: ArraySlice<UInt8>, _ hash: (UnsafeRawBufferPointer) -> Void
    ) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: Self.capacity(for: piece.count)) { buffer, count in
            let sealed = UnsafeMutableRawBufferPointer(buffer)
            count = piece.withUnsafeBytes { self.seal($0, into: sealed, hash) }
        }
    }

    /// Seals the chunk's next piece into the start of a buffer, and returns its sealed size.
    mutating func seal(
        _ piece: UnsafeRawBufferPointer, into sealed: UnsafeMutableRawBufferPointer,
        _ hash: (UnsafeRawBufferPointer) -> Void
    ) -> Int {
        let frameBytes = SealedLayout.frameBytes
        return withUnsafeTemporaryAllocation(byteCount: frameBytes, alignment: 16) { scratch in
            var end = 0
            for start in stride(from: 0, to: piece.count, by: frameBytes) {
                let plain = UnsafeRawBufferPointer(rebasing: piece[start...].prefix(frameBytes))
                hash(plain)
                let output = UnsafeMutableRawBufferPointer(
                    rebasing: sealed[end..<end + plain.count + SealedLayout.tagBytes])
                let size = self.codec.seal(
                    plain, number: self.frames.count,
                    isLast: self.frames.count == self.frameCount - 1, &self.compressor,
                    scratch: scratch, into: output)
                self.frames.append(SealedFrame(UnsafeRawBufferPointer(rebasing: output[..<size])))
                end += size
            }
            return end
        }
    }
}
