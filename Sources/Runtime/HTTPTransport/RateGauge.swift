import Primitives

/// Holds the other side to a least rate. Only the time that we wait for it counts: a peer that sends
/// or takes a byte now and then must not hold a connection and its memory.
struct RateGauge {
    /// What must move in each window of waiting.
    private let minBytes: Int
    private let window: Duration
    /// Windows in a row that may pass too slowly while there is room.
    private let maxSlowWindows: Int
    private var waited = Duration.zero
    private var moved = 0
    private var slowWindows = 0

    /// - Parameter longestPause: how long the other side may stay below the rate while there is room.
    init(minBytesPerSecond: Int, window: Duration, longestPause: Duration = .zero) {
        self.minBytes = minBytesPerSecond * max(1, Int(window.components.seconds))
        self.window = window
        self.maxSlowWindows = Int(longestPause / window)
    }

    mutating func moved(_ count: Int) { self.moved += count }

    /// How long a wait that begins now may last.
    func deadline(now: Instant) -> Instant { now + (self.window - self.waited) }

    /// Takes note of a wait; false when the other side was too slow in the window that it ended, and
    /// may not pause any longer.
    mutating func waited(
        from start: Instant, to end: Instant, hasRoom: () -> Bool = { false }
    ) -> Bool {
        self.waited += end - start
        guard self.waited >= self.window else { return true }
        let isFast = self.moved >= self.minBytes
        self.waited = .zero
        self.moved = 0
        self.slowWindows = isFast ? 0 : self.slowWindows + 1
        return isFast || self.slowWindows <= self.maxSlowWindows && hasRoom()
    }
}
