import IORuntime
import Primitives

/// Sizes a reader's read-ahead window.
///
/// The window grows while the reader has to wait for prefetched blocks. It closes while the client
/// is too slow to benefit, because the blocks of a thousand slow downloads would evict each other
/// before they are sent.
struct ReadAhead: ~Copyable {
    /// A client that takes this long per part gains nothing from prefetching.
    static let slowPart = Duration.milliseconds(250)
    /// A wait this long means that the block should have been prefetched earlier.
    static let starvation = Duration.milliseconds(1)
    /// A wait this long means that the connection is full, so more requests would only risk
    /// timeouts.
    static let congestion = Duration.seconds(2)

    private let initialBlocks: Int
    private let maxBlocks: Int
    private var blocks: Int
    private var isSlow = false
    private var handedOutAt: Instant?
    /// The end offset of the last prefetched block.
    private var end: UInt64 = 0
    private(set) var tasks: [SpawnedTask] = []

    init(blocks: Int, maxBlocks: Int) {
        self.initialBlocks = blocks
        self.blocks = blocks
        self.maxBlocks = maxBlocks
    }

    deinit { for task in self.tasks { task.cancel() } }

    /// The number of blocks that may be prefetched now.
    var window: Int { self.isSlow ? 0 : self.blocks }

    /// Records a request for the next part, which means that the previous one was sent.
    mutating func asked(at now: Instant) {
        guard let before = self.handedOutAt else { return }
        self.isSlow = now - before >= Self.slowPart
        if self.isSlow { self.blocks = min(self.blocks, self.initialBlocks) }
    }

    mutating func handedOut(at now: Instant) { self.handedOutAt = now }

    /// Records how long the reader waited for a block.
    mutating func waited(_ span: Duration, for range: Range<UInt64>) {
        let wasPrefetched = range.upperBound <= self.end
        if span >= Self.congestion {
            self.blocks /= 2
        } else if wasPrefetched || self.blocks < self.initialBlocks, span >= Self.starvation {
            self.blocks = min(self.blocks + 1, self.maxBlocks)
        }
    }

    /// Returns whether the block has not been prefetched yet.
    func isNew(_ range: Range<UInt64>) -> Bool { range.lowerBound >= self.end }

    mutating func start(_ range: Range<UInt64>, _ begin: () -> SpawnedTask) {
        self.end = range.upperBound
        // The oldest task is either done or will be awaited before this one.
        if self.tasks.count >= self.maxBlocks { self.tasks.removeFirst() }
        self.tasks.append(begin())
    }
}
