import IORuntime
import Primitives

/// Decides how many blocks a reader fetches ahead.
///
/// The window grows while the reader has to wait for blocks that it fetched ahead. It closes while
/// the client is so slow that fetching ahead saves nothing. The blocks of a thousand slow downloads
/// would evict each other before they are sent.
struct ReadAhead: ~Copyable {
    /// If a client takes this long for a part, the time of a fetch does not matter.
    static let slowPart = Duration.milliseconds(250)
    /// If the reader waits longer than this for a block, it should have begun to fetch it earlier.
    static let starvation = Duration.milliseconds(1)

    private let usual: Int
    private let most: Int
    private var blocks: Int
    private var isSlow = false
    private var handedOutAt: Instant?
    /// The end of the last block that was fetched ahead.
    private var end: UInt64 = 0
    private(set) var tasks: [SpawnedTask] = []

    init(blocks: Int, most: Int) {
        self.usual = blocks
        self.blocks = blocks
        self.most = most
    }

    deinit { for task in self.tasks { task.cancel() } }

    /// How many blocks the reader may fetch ahead now.
    var window: Int { self.isSlow ? 0 : self.blocks }

    /// The reader asks for a part, so the part before was sent.
    mutating func asked(at now: Instant) {
        guard let before = self.handedOutAt else { return }
        self.isSlow = now - before >= Self.slowPart
        if self.isSlow { self.blocks = self.usual }
    }

    mutating func handedOut(at now: Instant) { self.handedOutAt = now }

    /// The reader has waited for a block.
    mutating func waited(_ span: Duration, for range: Range<UInt64>) {
        let wasBrought = range.upperBound <= self.end
        if wasBrought, span >= Self.starvation { self.blocks = min(self.blocks + 1, self.most) }
    }

    /// Whether the block still has to be fetched.
    func isNew(_ range: Range<UInt64>) -> Bool { range.lowerBound >= self.end }

    mutating func bring(_ range: Range<UInt64>, _ begin: () -> SpawnedTask) {
        self.end = range.upperBound
        // Earlier tasks are done, or the reader will wait for them before this one.
        if self.tasks.count >= self.most { self.tasks.removeFirst() }
        self.tasks.append(begin())
    }
}
