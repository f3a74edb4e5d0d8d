import Primitives

/// Enforces a minimum transfer rate, so that a peer cannot hold a connection by trickling bytes.
/// Only time spent waiting for the peer counts.
struct RateMonitor {
    /// The bytes required in each window.
    private let minBytes: Int
    private let window: Duration
    /// The number of consecutive slow windows tolerated while pauses are allowed.
    private let maxSlowWindows: Int
    private var waited = Duration.zero
    private var moved = 0
    private var slowWindows = 0

    /// Creates a monitor. While pauses are allowed, the peer may stay below the rate for
    /// `maxPause`.
    init(minBytesPerSecond: Int, window: Duration, maxPause: Duration = .zero) {
        self.minBytes = minBytesPerSecond * max(1, Int(window.components.seconds))
        self.window = window
        self.maxSlowWindows = Int(maxPause / window)
    }

    mutating func moved(_ count: Int) { self.moved += count }

    /// Returns the deadline for a wait that starts now.
    func deadline(now: Instant) -> Instant { now + (self.window - self.waited) }

    /// Records a wait. Returns false if it ends a window in which the peer was too slow, and no
    /// further pause is allowed.
    mutating func waited(
        from start: Instant, to end: Instant, allowsPause: () -> Bool = { false }
    ) -> Bool {
        self.waited += end - start
        guard self.waited >= self.window else { return true }
        let isFast = self.moved >= self.minBytes
        self.waited = .zero
        self.moved = 0
        self.slowWindows = isFast ? 0 : self.slowWindows + 1
        return isFast || self.slowWindows <= self.maxSlowWindows && allowsPause()
    }
}
