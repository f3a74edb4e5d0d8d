/// Exponential backoff: a delay that doubles with each failure, up to a limit.
///
/// It reads no clock and draws no random number. A caller that needs jitter adds it.
public struct Backoff: Equatable, Sendable {
    /// More doublings could overflow. These already turn a millisecond into seven weeks.
    private static let maxDoublings = 32

    public let first: Duration
    public let limit: Duration
    /// The current delay.
    public private(set) var delay: Duration

    public init(from first: Duration, upTo limit: Duration) {
        self.first = first
        self.limit = limit
        self.delay = first
    }

    /// Returns the current delay, and doubles it for the next time.
    public mutating func next() -> Duration {
        defer { self.double() }
        return self.delay
    }

    public mutating func double() { self.delay = min(self.delay * 2, self.limit) }

    public mutating func reset() { self.delay = self.first }

    /// Shortens the current delay if it is longer. It then doubles from there.
    public mutating func shorten(to delay: Duration) { self.delay = min(self.delay, delay) }

    /// Returns the first delay doubled `count` times, for a caller that counts failures itself.
    public func delay(afterDoublings count: Int) -> Duration {
        min(self.first * (Int64(1) << min(count, Self.maxDoublings)), self.limit)
    }
}
