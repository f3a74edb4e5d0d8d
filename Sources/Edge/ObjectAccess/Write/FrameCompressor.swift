import Compression
import Primitives

/// Compresses the frames of a chunk, backing off when that doesn't pay.
///
/// Every frame is tried while compression saves enough. After a frame that saves too little or
/// looks random, the next is stored without an attempt. This pause doubles each time, up to
/// `maxPause`, until a frame compresses again. An incompressible body therefore costs little time,
/// and a change in the middle of a body is still noticed.
package struct FrameCompressor: Sendable {
    /// The zstd level. Level 3 saves under 10% more and takes up to twice as long.
    static let level = 1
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
        guard !Compressibility.looksRandom(frame) else { return self.pause(.looksRandom) }
        let limit = frame.count - frame.count / Self.savedShare
        invariant(output.count >= limit, "the output buffer fits the compressed frame")
        let space = UnsafeMutableRawBufferPointer(rebasing: output[..<limit])
        guard let size = Zstd.compress(frame, into: space, level: Self.level) else {
            return self.pause(.savesTooLittle)
        }
        self.nextPause = 1
        return .compressed(bytes: size)
    }

    private mutating func pause(_ reason: Reason) -> Verdict {
        self.pausedFrames = self.nextPause
        self.nextPause = min(self.nextPause * 2, Self.maxPause)
        return .stored(reason)
    }
}
