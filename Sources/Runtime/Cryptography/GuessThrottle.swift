public import Primitives

/// Throttles brute-force attempts on secrets. After a few failures from one source, the delay
/// doubles with each further failure, up to five minutes. There is no permanent lockout.
public struct GuessThrottle<Source: Hashable & Sendable>: Sendable {
    private struct Failure: Sendable {
        let guess: GuessDigest?
        let time: Instant
    }

    /// The failures of each source, oldest first and never empty.
    private var failures: [Source: [Failure]] = [:]
    private let maxSources: Int

    private static var delays: Backoff { Backoff(from: .seconds(1), upTo: .seconds(300)) }
    private static var retention: Duration { .seconds(3_600) }
    /// The failures kept per source: enough to reach the maximum delay after 50 free guesses.
    private static var maxFailures: Int { 64 }

    /// Creates a throttle that tracks up to `maxSources` sources. Beyond that, those with the
    /// fewest failures are evicted.
    public init(maxSources: Int = 100_000) { self.maxSources = maxSources }

    /// Returns how long the source must wait before its next guess, or `nil` if it may guess now.
    ///
    /// - Parameter free: The number of failures allowed before delays start.
    public mutating func wait(for source: Source, free: Int, now: Instant) -> Duration? {
        guard let failures = self.failures[source], let last = failures.last?.time else {
            return nil
        }
        if now - last > Self.retention {
            self.failures[source] = nil
            return nil
        }
        guard failures.count >= free else { return nil }
        let left: Duration = last + Self.delays.delay(afterDoublings: failures.count - free) - now
        return left > .zero ? left : nil
    }

    /// Returns the number of a source's failures in the last hour.
    public func failureCount(of source: Source, now: Instant) -> Int {
        self.failures[source]?.count { now - $0.time <= Self.retention } ?? 0
    }

    /// Forgets a source's failures that are over an hour old, even if it has failed since.
    public mutating func forgetOldFailures(of source: Source, now: Instant) {
        let recent = self.failures[source]?.filter { now - $0.time <= Self.retention } ?? []
        self.failures[source] = recent.isEmpty ? nil : recent
    }

    /// Records a wrong guess.
    ///
    /// - Parameter guess: Identifies the guess. Repeats reveal nothing and count once, so a device
    ///   with an old password doesn't delay the new one. `nil` counts every time.
    public mutating func failed(_ source: Source, guess: GuessDigest? = nil, now: Instant) {
        if self.failures.count >= self.maxSources, self.failures[source] == nil {
            self.evict(now: now)
        }
        var failures = self.failures[source] ?? []
        guard guess == nil || !failures.contains(where: { $0.guess == guess }) else { return }
        if failures.count >= Self.maxFailures { failures.removeFirst() }
        self.failures[source] = failures + [Failure(guess: guess, time: now)]
    }

    /// Evicts at least half of the sources. An attacker cannot evict a throttled source by guessing
    /// once from many others.
    private mutating func evict(now: Instant) {
        let weight = { (failures: [Failure]) in
            failures.last.map { now - $0.time > Self.retention ? 0 : failures.count } ?? 0
        }
        let median = self.failures.values.map(weight).sorted()[self.failures.count / 2]
        self.failures = self.failures.filter { weight($0.value) > median }
    }

    /// Removes a recorded failure that turned out not to be one.
    ///
    /// A caller can thus record a guess as failed before it has checked it, and take that back if
    /// the guess is right or can't be checked.
    public mutating func forgive(_ source: Source, guess: GuessDigest? = nil) {
        guard var failures = self.failures[source],
            let index = failures.lastIndex(where: { $0.guess == guess })
        else { return }
        failures.remove(at: index)
        self.failures[source] = failures.isEmpty ? nil : failures
    }

    /// Clears a source's failures after a correct guess.
    public mutating func succeeded(_ source: Source) { self.failures[source] = nil }
}

/// A short hash that distinguishes guesses without storing them.
public struct GuessDigest: Equatable, Sendable {
    private let value: UInt64

    /// Hashes a guess that has been salted with a value unknown to its sender.
    public init(salted: [UInt8]) {
        self.value = SHA256.hash(salted).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}
