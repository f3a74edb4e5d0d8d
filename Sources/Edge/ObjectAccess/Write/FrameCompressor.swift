import CZstdShim
import Primitives

/// Compresses the frames of a chunk, backing off when that doesn't pay.
///
/// Every frame is tried while compression saves enough. After a frame that saves too little or
/// looks random, the next is stored without an attempt. This pause doubles each time, up to
/// `maxPause`, until a frame compresses again. An incompressible body therefore costs little time,
/// and a change in the middle of a body is still noticed.
package struct FrameCompressor: Sendable {
    /// The zstd level. Level 3 saves under 10% more and takes up to twice as long.
    static let level: Int32 = 1
    /// The size below which the zstd header and the rounding of stored sizes outweigh the savings.
    static let minBytes = 128
    /// A frame stays compressed only if that saves 1/8 of it, since every read must decompress it.
    static let savedShare = 8
    /// The maximum number of frames to skip: 1 MiB.
    static let maxPause = 16

    /// The result of compressing a frame.
    package enum Verdict: Equatable, Sendable {
        /// The frame was compressed to this size.
        case compressed(bytes: Int)
        case stored(Reason)
    }

    /// Why a frame is stored uncompressed.
    package enum Reason: Equatable, Sendable {
        case disabled
        case tooSmall
        /// A sample of the frame looks like random bytes.
        case looksRandom
        case savesTooLittle
        /// Recent frames saved too little.
        case pausing
    }

    private let isEnabled: Bool
    /// The number of frames left to skip.
    private var pausedFrames = 0
    private var nextPause = 1

    package init(isEnabled: Bool = true) { self.isEnabled = isEnabled }

    /// Compresses a frame into the start of `output` if that saves enough.
    ///
    /// - Parameter output: A buffer as long as the frame that doesn't overlap it. Its contents are
    ///   undefined if the verdict is `stored`.
    package mutating func compress(
        _ frame: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer
    ) -> Verdict {
        guard self.isEnabled else { return .stored(.disabled) }
        guard frame.count >= Self.minBytes else { return .stored(.tooSmall) }
        if self.pausedFrames > 0 {
            self.pausedFrames -= 1
            return .stored(.pausing)
        }
        guard !ByteSpread.looksRandom(frame) else { return self.pause(.looksRandom) }
        let limit = frame.count - frame.count / Self.savedShare
        invariant(output.count >= limit, "the output buffer fits the compressed frame")
        let size = holdfast_zstd_compress(
            Self.level, frame.baseAddress, frame.count, output.baseAddress, limit)
        guard size > 0 else { return self.pause(.savesTooLittle) }
        self.nextPause = 1
        return .compressed(bytes: size)
    }

    private mutating func pause(_ reason: Reason) -> Verdict {
        self.pausedFrames = self.nextPause
        self.nextPause = min(self.nextPause * 2, Self.maxPause)
        return .stored(reason)
    }

    /// Decompresses a frame of known size. Never writes past `plain`, and never allocates based on
    /// a size in the compressed data.
    ///
    /// - Returns: Whether the frame fills `plain` exactly. If not, its contents are undefined.
    package static func decompress(
        _ compressed: UnsafeRawBufferPointer, into plain: UnsafeMutableRawBufferPointer
    ) -> Bool {
        holdfast_zstd_decompress(
            compressed.baseAddress, compressed.count, plain.baseAddress, plain.count) == 1
    }
}

/// A quick test for random-looking data, which is nearly always compressed or encrypted. Trying
/// zstd would take forty times as long.
enum ByteSpread {
    /// The size of the sample, which is taken in pieces from across the frame.
    static let sampleBytes = 1024
    private static let pieces = 8

    /// Counts the pairs of equal bytes in a sample. Random data has n(n-1)/256 ordered pairs,
    /// within about 2% at this sample size. With up to 1/8 more, a per-byte entropy code would save
    /// less than 2.5%. Clearly fewer pairs mean that the bytes are too uniform to be random, like
    /// those of a counter. Random bytes that repeat within the frame also count as random.
    static func looksRandom(_ frame: UnsafeRawBufferPointer) -> Bool {
        guard frame.count >= Self.sampleBytes else { return false }
        let pairs = withUnsafeTemporaryAllocation(of: UInt16.self, capacity: 256) { counts in
            counts.initialize(repeating: 0)
            let pieceBytes = Self.sampleBytes / Self.pieces
            let stride = (frame.count - pieceBytes) / (Self.pieces - 1)
            for piece in 0..<Self.pieces {
                let start = piece * stride
                for offset in start..<start + pieceBytes { counts[Int(frame[offset])] += 1 }
            }
            return counts.reduce(0) { $0 + Int($1) * (Int($1) - 1) }
        }
        let expected = Self.sampleBytes * (Self.sampleBytes - 1) / 256
        return (expected - expected / 16..<expected + expected / 8).contains(pairs)
    }
}
