import CZstdShim
import Primitives

/// Decides for each frame of a chunk whether to compress it.
///
/// As long as compression saves enough, every frame is tried. After a frame that saved too little,
/// the next frame is stored without a try. This pause doubles each time, up to `longestPause`,
/// until a frame saves enough again. So a body that cannot be compressed costs little time, and a
/// change in the middle of a body is noticed. A frame whose bytes look random is not tried either.
package struct FrameCompressor: Sendable {
    /// The level of zstd. Level 3 saves less than a tenth more and takes up to twice the time.
    static let level: Int32 = 1
    /// Below this size the header of zstd and the rounding of stored sizes cost more than
    /// compression saves.
    static let smallestBytes = 128
    /// A frame stays compressed only if that saves an eighth of it, because every read must
    /// decompress it.
    static let savedShare = 8
    /// The most frames that are stored without a try: 1 MiB.
    static let longestPause = 16

    /// What the compressor did with a frame.
    package enum Verdict: Equatable, Sendable {
        /// The size of the compressed frame.
        case compressed(bytes: Int)
        case stored(Reason)
    }

    /// Why a frame is stored uncompressed.
    package enum Reason: Equatable, Sendable {
        case switchedOff
        case tooSmall
        /// A sample has the distribution of random bytes.
        case looksRandom
        /// Compression saved too little.
        case doesNotPay
        /// Compression saved too little in recent frames.
        case pausing
    }

    private let isOn: Bool
    /// How many of the next frames are stored without a try.
    private var pausedFrames = 0
    private var nextPause = 1

    package init(isOn: Bool = true) { self.isOn = isOn }

    /// Compresses a frame into the front of `output` if that saves enough.
    ///
    /// - Parameter output: as long as the frame, and must not overlap it. If the verdict is
    ///   `stored`, its content is undefined.
    package mutating func compress(
        _ frame: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer
    ) -> Verdict {
        guard self.isOn else { return .stored(.switchedOff) }
        guard frame.count >= Self.smallestBytes else { return .stored(.tooSmall) }
        if self.pausedFrames > 0 {
            self.pausedFrames -= 1
            return .stored(.pausing)
        }
        guard !ByteSpread.looksRandom(frame) else { return self.pause(.looksRandom) }
        let limit = frame.count - frame.count / Self.savedShare
        invariant(output.count >= limit, "a compressed frame needs room")
        let size = holdfast_zstd_compress(
            Self.level, frame.baseAddress, frame.count, output.baseAddress, limit)
        guard size > 0 else { return self.pause(.doesNotPay) }
        self.nextPause = 1
        return .compressed(bytes: size)
    }

    private mutating func pause(_ reason: Reason) -> Verdict {
        self.pausedFrames = self.nextPause
        self.nextPause = min(self.nextPause * 2, Self.longestPause)
        return .stored(reason)
    }

    /// Decompresses a frame whose plain size is known. Returns false unless the frame fills `plain`
    /// exactly; then the content of `plain` is undefined. Never writes beyond `plain`, and never
    /// allocates by a size that the compressed bytes state.
    package static func decompress(
        _ compressed: UnsafeRawBufferPointer, into plain: UnsafeMutableRawBufferPointer
    ) -> Bool {
        holdfast_zstd_decompress(
            compressed.baseAddress, compressed.count, plain.baseAddress, plain.count) == 1
    }
}

/// Whether bytes have the distribution of random ones. Compressed and encrypted bytes do, and few
/// others. A try with zstd would take forty times as long.
enum ByteSpread {
    /// The sample consists of pieces from the whole frame.
    static let sampleBytes = 1024
    private static let pieces = 8

    /// Counts the pairs of equal bytes in a sample. Random bytes have n(n-1)/256 of them (each
    /// unordered pair counted twice), give or take 2% in this sample. Up to an eighth more, a code
    /// for single bytes would save less than 2.5%. Clearly fewer pairs mean that the bytes are too
    /// even to be random, like those of a counter. Random bytes that repeat within the frame count
    /// as random too.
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
