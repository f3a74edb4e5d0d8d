import Primitives

/// Limits a rate of bytes. Tokens can be borrowed, so that concurrent transfers take turns.
package struct TokenBucket: Sendable {
    /// The capacity, as a time at the full rate. It makes up for timers that fire late.
    private static let burst: Duration = .milliseconds(100)

    package let bytesPerSecond: UInt64
    /// When the bucket is empty and all borrowed tokens are repaid.
    private var emptyAt: Instant?

    package init(bytesPerSecond: UInt64) {
        invariant(bytesPerSecond > 0, "a bandwidth limit is positive")
        self.bytesPerSecond = bytesPerSecond
    }

    /// Takes tokens, and returns how long to wait before using them.
    package mutating func take(_ bytes: Int, at now: Instant) -> Duration {
        let start = max(self.emptyAt ?? now - Self.burst, now - Self.burst)
        let end = start + .seconds(Double(bytes) / Double(self.bytesPerSecond))
        self.emptyAt = end
        return max(end - now, .zero)
    }

    /// How much a transfer should move in one turn.
    var turnBytes: Int { Int(min(max(self.bytesPerSecond / 32, 1 << 10), 64 << 10)) }
}
