import Primitives

/// Estimates one store's latency for one kind of request: the mean, to rank stores, and the tail,
/// to choose timeouts.
///
/// A store that fails or is overdue becomes suspect for a while. Writes then go to a stand-in in
/// parallel if `ExtraCopies` allows it, and reads try other stores first. A timely response clears
/// the suspicion early.
package struct StoreLatency: Sendable {
    /// The timeout for a store without observations.
    package static let initialTimeout = Duration.seconds(1)
    package static let minTimeout = Duration.milliseconds(100)
    package static let maxTimeout = Duration.seconds(3)
    /// The hedge delay for a store with too few observations.
    package static let initialHedgeDelay = Duration.milliseconds(100)
    /// The delay below which a hedged request costs more than it saves.
    package static let minHedgeDelay = Duration.milliseconds(2)
    /// How long a store stays suspect.
    package static let suspectPeriod = Duration.seconds(5)
    /// How long an estimate stays valid without a new observation. Without this limit, a store that
    /// was slow once would never be tried again.
    package static let estimateLifetime = Duration.seconds(10)
    /// The number of observations needed for a reliable percentile.
    package static let minObservations = 20

    private var histogram = DecayingHistogram()
    /// An exponentially weighted moving average with a gain of 1/8 (as in RFC 6298 §2).
    private var meanMicroseconds = 0
    private var lastObserved: Instant?
    private var suspectUntil: Instant?

    package init() {}

    /// Records the latency of a response.
    package mutating func observe(_ microseconds: Int, at now: Instant) {
        if Duration.microseconds(microseconds) <= self.baseTimeout { self.suspectUntil = nil }
        self.note(microseconds, at: now)
    }

    /// Records that another store responded first. The true latency is higher, but that doesn't
    /// affect lower percentiles. Without these observations the estimate would include only fast
    /// responses.
    package mutating func outpaced(after microseconds: Int, at now: Instant) {
        self.note(microseconds, at: now)
    }

    private mutating func note(_ microseconds: Int, at now: Instant) {
        self.histogram.observe(microseconds)
        self.lastObserved = now
        if self.meanMicroseconds == 0 {
            self.meanMicroseconds = max(1, microseconds)
        } else {
            let error = microseconds - self.meanMicroseconds
            self.meanMicroseconds = max(1, self.meanMicroseconds + error / 8)
        }
    }

    /// Records that the store failed or was overdue. The estimate is unchanged, because the true
    /// latency is unknown and a slow store must not raise its own timeout.
    package mutating func markSuspect(at now: Instant) {
        self.suspectUntil = now + Self.suspectPeriod
    }

    package func isSuspect(at now: Instant) -> Bool { self.suspectUntil.map { now < $0 } ?? false }

    /// Returns the latency by which to rank the store, or `nil` if there is no valid estimate.
    package func expectedMicroseconds(at now: Instant) -> Int? {
        guard let last = self.lastObserved, now - last < Self.estimateLifetime else { return nil }
        return self.meanMicroseconds
    }

    /// Returns how long a write waits before it also tries a stand-in.
    package func timeout(at now: Instant) -> Duration {
        self.isSuspect(at: now) ? .zero : self.baseTimeout
    }

    /// Twice the 99th percentile, clamped to `minTimeout...maxTimeout`.
    package var baseTimeout: Duration {
        guard let tail = self.histogram.quantile(percent: 99) else { return Self.initialTimeout }
        return min(max(.microseconds(2 * tail), Self.minTimeout), Self.maxTimeout)
    }

    /// How long a read waits before it tries a second store: the 95th percentile.
    package var hedgeDelay: Duration {
        guard self.histogram.count >= Self.minObservations,
            let tail = self.histogram.quantile(percent: 95)
        else { return Self.initialHedgeDelay }
        return min(max(.microseconds(tail), Self.minHedgeDelay), self.baseTimeout)
    }
}
