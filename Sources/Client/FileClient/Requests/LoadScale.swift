import Primitives

/// The fraction of its usual load that a client offers. Failures halve it, and successes double it.
package struct LoadScale: Sendable {
    private static let maxHalvings = 6
    private static let successesPerDoubling = 8
    /// Concurrent requests fail together, which counts once.
    private static let minInterval = Duration.seconds(1)

    private var halvings = 0
    private var successes = 0
    private var lastHalved: Instant?

    package init() {}

    /// Scales a positive count, rounding up.
    package func scaled(_ count: Int) -> Int { (count - 1) >> self.halvings + 1 }

    package mutating func failed(at now: Instant) {
        self.successes = 0
        if let lastHalved, now - lastHalved < Self.minInterval { return }
        (self.halvings, self.lastHalved) = (min(self.halvings + 1, Self.maxHalvings), now)
    }

    package mutating func succeeded() {
        self.successes = (self.successes + 1) % Self.successesPerDoubling
        if self.successes == 0 { self.halvings = max(self.halvings - 1, 0) }
    }
}
