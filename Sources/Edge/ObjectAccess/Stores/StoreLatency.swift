import Primitives

/// Estimates how long a store takes for one kind of work: its usual time, to rank stores, and its
/// slowest times, to decide how long to wait.
///
/// A store that failed or was overdue is suspect for a while. Writes then ask other stores at the
/// same time, and reads ask other stores first. An answer in good time ends this early.
package struct StoreLatency: Sendable {
    /// How long to wait for a store that has not answered often enough yet.
    package static let initialTimeout = Duration.seconds(1)
    package static let minTimeout = Duration.milliseconds(100)
    package static let maxTimeout = Duration.seconds(3)
    /// When a read asks a second store, if the first has not answered often enough yet.
    package static let initialHedgeDelay = Duration.milliseconds(100)
    /// A second question costs more than it saves if it is sent earlier than this.
    package static let minHedgeDelay = Duration.milliseconds(2)
    /// How long a store is suspect.
    package static let suspicion = Duration.seconds(5)
    /// How long an estimate is valid without a new answer. Without this limit a store that was slow
    /// once would never be asked again.
    package static let freshness = Duration.seconds(10)
    /// The number of answers from which the percentiles are good enough.
    package static let minObservations = 20

    private var histogram = DecayingHistogram()
    /// The average, in which a new answer weighs an eighth (as in RFC 6298 §2).
    private var meanMicroseconds = 0
    private var lastObserved: Instant?
    private var suspectUntil: Instant?

    package init() {}

    /// The store answered after this time.
    package mutating func observe(_ microseconds: Int, at now: Instant) {
        if Duration.microseconds(microseconds) <= self.defaultTimeout { self.suspectUntil = nil }
        self.note(microseconds, at: now)
    }

    /// Another store answered first, after this time. The real answer would have taken longer,
    /// which makes no difference for the percentiles below. Without these entries the estimate
    /// would include only fast answers.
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

    /// The store failed or was overdue. Its answer would have taken an unknown time, so the
    /// estimate stays. Otherwise a slow store would make callers wait longer for it.
    package mutating func disappointed(at now: Instant) {
        self.suspectUntil = now + Self.suspicion
    }

    package func isSuspect(at now: Instant) -> Bool { self.suspectUntil.map { now < $0 } ?? false }

    /// The time to rank the store by; nil if there is no valid estimate.
    package func expectedMicroseconds(at now: Instant) -> Int? {
        guard let last = self.lastObserved, now - last < Self.freshness else { return nil }
        return self.meanMicroseconds
    }

    /// How long a write waits before it also asks a stand-in.
    package func timeout(at now: Instant) -> Duration {
        self.isSuspect(at: now) ? .zero : self.defaultTimeout
    }

    /// Twice the 99th percentile.
    package var defaultTimeout: Duration {
        guard let tail = self.histogram.quantile(percent: 99) else { return Self.initialTimeout }
        return min(max(.microseconds(2 * tail), Self.minTimeout), Self.maxTimeout)
    }

    /// How long a read waits before it asks a second store: the 95th percentile.
    package var hedgeDelay: Duration {
        guard self.histogram.count >= Self.minObservations,
            let tail = self.histogram.quantile(percent: 95)
        else { return Self.initialHedgeDelay }
        return min(max(.microseconds(tail), Self.minHedgeDelay), self.defaultTimeout)
    }
}
