import Catalog
import ChunkProtocol
import Primitives

/// Assembles the plaintext of consecutive frames from the responses of one or more stores. Accepts
/// only frames with a valid authentication tag.
package struct FrameAssembly {
    private let targets: FrameTargets
    private var plain: [UInt8] = []
    /// Whether each frame has been received and authenticated. Empty until the first response.
    private var isVerified: [Bool] = []
    /// The verified frames, by the first of each run. A response whose frames are all new and
    /// intact, as is usual, is kept without a copy.
    private var runs: [Int: SealedFrames] = [:]

    package init(_ request: FrameRequest) {
        self.targets = FrameTargets(
            frames: request.frames, layout: request.layout, name: request.chunk.name,
            codec: FrameCodec(chunkKey: request.key))
    }

    /// Decrypts one store's response, writing each frame to its position in the output.
    ///
    /// - Parameters:
    ///   - asked: The frames requested from the store, a subrange of this run.
    ///   - lengths: The encrypted size of each frame, or 0 if it failed its checksum on disk.
    ///   - body: The frames with a nonzero size, in order, split at arbitrary points.
    /// - Returns: The requested frames that are missing or invalid, each with its error.
    package mutating func take(
        _ asked: Range<Int>, lengths: [Int], body: [[UInt8]]
    ) -> [(frame: Int, error: ChunkError)] {
        guard lengths.count == asked.count,
            lengths.reduce(0, +) == body.reduce(0, { $0 + $1.count })
        else { return asked.map { ($0, .notAuthentic(self.targets.name, frame: $0)) } }
        let sent = SentFrames(frames: asked, lengths: lengths, body: body)
        let targets = self.targets
        var verified = self.isVerified
        var bad: [(frame: Int, error: ChunkError)] = []
        if verified.isEmpty {
            verified = [Bool](repeating: false, count: targets.frames.count)
            let size = targets.plainRange.count
            self.plain = [UInt8](unsafeUninitializedCapacity: size) { output, count in
                let output = UnsafeMutableRawBufferPointer(output)
                bad = targets.fill(output, with: sent, &verified)
                // Zero the missing frames, whose memory is uninitialized.
                for (index, isPresent) in verified.enumerated() where !isPresent {
                    targets.destination(for: targets.frames.lowerBound + index, in: output)
                        .initializeMemory(as: UInt8.self, repeating: 0)
                }
                count = size
            }
        } else {
            self.plain.withUnsafeMutableBytes { bad = targets.fill($0, with: sent, &verified) }
        }
        let added = asked.filter { frame in
            let index = frame - targets.frames.lowerBound
            return verified[index] && (self.isVerified.isEmpty || !self.isVerified[index])
        }
        if added.count == asked.count {
            self.runs[asked.lowerBound] = SealedFrames(lengths: lengths, body: body)
        } else {
            self.copy(added, of: sent)
        }
        self.isVerified = verified
        return bad
    }

    /// Takes all frames from `FrameRequest.decryptInPlace`, which has authenticated them.
    mutating func take(plain: [UInt8]) {
        self.plain = plain
        self.isVerified = [Bool](repeating: true, count: self.targets.frames.count)
        self.runs = [:]
    }

    /// Keeps the frames that this response was the first to have intact.
    private mutating func copy(_ added: [Int], of sent: SentFrames) {
        var cursor = PieceCursor(sent.body)
        for (frame, length) in zip(sent.frames, sent.lengths) where length > 0 {
            if let copy = cursor.withNext(length, { added.contains(frame) ? Array($0) : nil }) {
                self.runs[frame] = SealedFrames(lengths: [length], body: [copy])
            }
        }
    }

    /// Returns the frames. Every one must have been verified.
    package consuming func finish() -> VerifiedFrames {
        invariant(
            self.isVerified.allSatisfy(\.self), "all frames are verified before they are returned")
        let runs = self.runs.sorted { $0.key < $1.key }.map(\.value)
        return VerifiedFrames(
            plain: self.plain,
            sealed: SealedFrames(lengths: runs.flatMap(\.lengths), body: runs.flatMap(\.body)))
    }
}

/// The response of one store.
private struct SentFrames {
    let frames: Range<Int>
    let lengths: [Int]
    let body: [[UInt8]]
}

/// The position of each frame in the output, and the codec that decrypts it.
private struct FrameTargets {
    let frames: Range<Int>
    let layout: SealedLayout
    let name: ChunkName
    let codec: FrameCodec

    /// The run's byte range in the chunk's plaintext.
    var plainRange: Range<Int> {
        let first = self.layout.plainRange(ofFrame: self.frames.lowerBound)
        let last = self.layout.plainRange(ofFrame: self.frames.upperBound - 1)
        return first.lowerBound..<last.upperBound
    }

    func destination(
        for frame: Int, in output: UnsafeMutableRawBufferPointer
    ) -> UnsafeMutableRawBufferPointer {
        let range = self.layout.plainRange(ofFrame: frame)
        let start = range.lowerBound - self.plainRange.lowerBound
        return UnsafeMutableRawBufferPointer(rebasing: output[start..<start + range.count])
    }

    /// Decrypts the frames that are not yet verified into the output.
    func fill(
        _ output: UnsafeMutableRawBufferPointer, with sent: SentFrames, _ verified: inout [Bool]
    ) -> [(frame: Int, error: ChunkError)] {
        var bad: [(frame: Int, error: ChunkError)] = []
        var cursor = PieceCursor(sent.body)
        for (frame, length) in zip(sent.frames, sent.lengths) {
            guard length > 0 else {
                bad.append((frame, .checksumMismatch(self.name, frame: frame)))
                continue
            }
            let index = frame - self.frames.lowerBound
            let isPresent = verified[index]
            let isOpen = cursor.withNext(length) { sealed in
                isPresent
                    || self.codec.open(
                        sealed, number: frame, isLast: frame == self.layout.frameCount - 1,
                        into: self.destination(for: frame, in: output))
            }
            if isOpen {
                verified[index] = true
            } else {
                bad.append((frame, .notAuthentic(self.name, frame: frame)))
            }
        }
        return bad
    }
}

/// Reads consecutive bytes from a list of buffers, copying only those that span a boundary.
private struct PieceCursor {
    private let pieces: [[UInt8]]
    private var piece = 0
    private var offset = 0

    init(_ pieces: [[UInt8]]) { self.pieces = pieces }

    /// Passes the next `count` bytes to `use`. At least that many must remain.
    mutating func withNext<Value>(
        _ count: Int, _ use: (UnsafeRawBufferPointer) -> Value
    ) -> Value {
        while self.offset == self.pieces[self.piece].count {
            self.piece += 1
            self.offset = 0
        }
        let here = self.pieces[self.piece]
        if here.count - self.offset >= count {
            defer { self.offset += count }
            return here.withUnsafeBytes {
                use(UnsafeRawBufferPointer(rebasing: $0[self.offset..<self.offset + count]))
            }
        }
        var joined: [UInt8] = []
        joined.reserveCapacity(count)
        while joined.count < count {
            let part = self.pieces[self.piece][self.offset...].prefix(count - joined.count)
            joined.append(contentsOf: part)
            self.offset += part.count
            if self.offset == self.pieces[self.piece].count {
                self.piece += 1
                self.offset = 0
            }
        }
        return joined.withUnsafeBytes(use)
    }
}
