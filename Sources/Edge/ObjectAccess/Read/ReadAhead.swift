import IORuntime
import Primitives

/// Decides how much a reader fetches at once, and how far ahead.
///
/// Neither exceeds what the client has read in sequence, so a client that leaves or stalls wastes
/// about as much as it has read. Within that, the window grows while the reader has to wait.
struct ReadAhead {
    /// A client that takes this long per slice gains nothing from prefetching.
    static let slowSlice = Duration.milliseconds(250)
    /// A wait this long means that the slice should have been prefetched earlier.
    private static let starvation = Duration.milliseconds(1)
    /// A wait this long means that the connection is full, so more requests would only risk
    /// timeouts.
    private static let congestion = Duration.seconds(2)
    private static let initialSlices = 2
    private static let seekStepBytes = 256 << 10
    /// An aligned range up to this size is taken for the last range of a parallel download.
    private static let maxParallelRangeBytes = 16 << 20

    /// Whether the client was so slow that fetched bytes were dropped.
    private(set) var hasStalled = false
    /// The bytes that the client has read promptly since it last stalled.
    ///
    /// Unless the range is a seek, it starts with a credit of `initialSlices`.
    private var sequentialBytes: Int
    /// The window that the waits call for, before `sequentialBytes` limits it.
    private var slices = Self.initialSlices
    private var isSlow = false
    private var last: (arrival: Instant, sizeBytes: Int)?

    /// A player that seeks asks for the rest of the file, and may read little of it. Other clients
    /// want what they ask for.
    init(_ range: Range<UInt64>, of sizeBytes: UInt64) {
        let isParallelRange =
            range.lowerBound.isMultiple(of: UInt64(SliceCache.sliceBytes))
            && range.count <= Self.maxParallelRangeBytes
        let isSeek = range.lowerBound > 0 && range.upperBound == sizeBytes && !isParallelRange
        self.sequentialBytes = isSeek ? 0 : Self.initialSlices * SliceCache.sliceBytes
    }

    /// How many bytes to fetch at once. The reader rounds that up to a frame.
    var stepBytes: Int { max(self.sequentialBytes, self.hasStalled ? 1 : Self.seekStepBytes) }

    /// The number of slices that may be prefetched now.
    var window: Int {
        self.isSlow ? 0 : min(self.slices, self.sequentialBytes / SliceCache.sliceBytes)
    }

    /// Records that the reader needs more bytes, or the last ones again.
    mutating func asked(at now: Instant, isRepeat: Bool) {
        guard let last = self.last else { return }
        self.isSlow = now - last.arrival >= Self.slowSlice
        guard self.isSlow else { return self.sequentialBytes += last.sizeBytes }
        self.slices = min(self.slices, Self.initialSlices)
        if isRepeat { (self.sequentialBytes, self.hasStalled) = (0, true) }
    }

    /// Adapts the window to how long the reader has waited for some bytes.
    ///
    /// The first wait doesn't widen it, because nothing could have been prefetched before it.
    mutating func arrived(_ sizeBytes: Int, after wait: Duration, at now: Instant, maxSlices: Int) {
        if wait >= Self.congestion {
            self.slices /= 2
        } else if self.last != nil, wait >= Self.starvation {
            self.slices = min(self.slices + 1, maxSlices)
        }
        self.last = (now, sizeBytes)
    }
}
