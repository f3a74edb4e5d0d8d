/// Limits a rate, usually of bytes. Tokens can be borrowed, so that concurrent users take turns.
///
/// It keeps no count of tokens, only the time at which it will be full again (the generic cell rate
/// algorithm of ITU-T I.371). So nothing has to refill it, and the rate may differ between calls.
///
/// With a capacity of 100 ms and a rate of 1,000 bytes a second, a full bucket holds 100 bytes.
/// Whoever takes 1,000 must wait 900 ms, and a second caller at the same moment 1,900 ms.
public struct TokenBucket: Equatable, Sendable {
    /// The largest burst, as a time at the full rate.
    private let capacity: Duration
    private var fullAt: Instant

    /// Creates a bucket that is full, or that is empty at `emptyAt` and fills from then on.
    public init(capacity: Duration, emptyAt: Instant? = nil) {
        self.capacity = capacity
        self.fullAt = emptyAt.map { $0 + capacity } ?? Instant(nanoseconds: 0)
    }

    /// When all borrowed tokens are repaid.
    public var repaidAt: Instant { self.fullAt - self.capacity }

    /// Returns whether the bucket is as good as a new one, so that it can be forgotten.
    public func isFull(at now: Instant) -> Bool { self.fullAt <= now }

    /// Takes tokens, and returns how long to wait before using them.
    @discardableResult
    public mutating func take(_ count: Int, perSecond rate: Int, at now: Instant) -> Duration {
        invariant(rate > 0, "a rate limit is positive")
        self.fullAt = max(self.fullAt, now) + Duration.seconds(count) / rate
        let untilFull: Duration = self.fullAt - now
        return max(untilFull - self.capacity, .zero)
    }
}
