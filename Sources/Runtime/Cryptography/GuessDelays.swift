package import Primitives

/// Slows the guessing of secrets. After a few wrong guesses from one source, each next one waits twice as long, up to
/// five minutes. Nobody is locked out: every wait ends by itself.
package struct GuessDelays<Source: Hashable & Sendable>: Sendable {
    private struct Failure: Sendable {
        let guess: GuessFingerprint?
        let time: Instant
    }

    /// Oldest first, and never empty.
    private var failures: [Source: [Failure]] = [:]
    private let maxSources: Int

    private static var longestWaitSeconds: Int { 300 }
    private static var memory: Duration { .seconds(3_600) }
    /// Per source. Enough to reach the longest wait after 50 free guesses.
    private static var maxFailures: Int { 64 }

    /// - Parameter maxSources: Beyond this number, the sources with the fewest failures are dropped.
    package init(maxSources: Int = 100_000) { self.maxSources = maxSources }

    /// How long the next guess must wait; nil: it may come now.
    ///
    /// - Parameter free: wrong guesses without a wait.
    package mutating func wait(for source: Source, free: Int, now: Instant) -> Duration? {
        guard let failures = self.failures[source], let last = failures.last?.time else {
            return nil
        }
        if now - last > Self.memory {
            self.failures[source] = nil
            return nil
        }
        guard failures.count >= free else { return nil }
        let seconds = min(1 << min(failures.count - free, 10), Self.longestWaitSeconds)
        let left = last + .seconds(Int64(seconds)) - now
        return left > .zero ? left : nil
    }

    /// Counts a wrong guess.
    ///
    /// - Parameter guess: Repeating a guess reveals nothing, so each is counted once: a device with
    ///   an old password doesn't delay the new one. `nil` is counted every time.
    package mutating func failed(_ source: Source, guess: GuessFingerprint? = nil, now: Instant) {
        if self.failures.count >= self.maxSources, self.failures[source] == nil {
            self.evict(now: now)
        }
        var failures = self.failures[source] ?? []
        guard guess == nil || !failures.contains(where: { $0.guess == guess }) else { return }
        if failures.count >= Self.maxFailures { failures.removeFirst() }
        self.failures[source] = failures + [Failure(guess: guess, time: now)]
    }

    /// Drops at least half of the sources. Single guesses at many names don't push out a source
    /// that has to wait.
    private mutating func evict(now: Instant) {
        let weight = { (failures: [Failure]) in
            failures.last.map { now - $0.time > Self.memory ? 0 : failures.count } ?? 0
        }
        let median = self.failures.values.map(weight).sorted()[self.failures.count / 2]
        self.failures = self.failures.filter { weight($0.value) > median }
    }

    /// Takes back a failure that was none.
    package mutating func forgive(_ source: Source, guess: GuessFingerprint? = nil) {
        guard var failures = self.failures[source],
            let index = failures.lastIndex(where: { $0.guess == guess })
        else { return }
        failures.remove(at: index)
        self.failures[source] = failures.isEmpty ? nil : failures
    }

    /// The secret was right.
    package mutating func succeeded(_ source: Source) { self.failures[source] = nil }
}

/// Tells guesses apart without keeping them.
package struct GuessFingerprint: Equatable, Sendable {
    private let value: UInt64

    /// - Parameter salted: The guess, mixed with something that its sender doesn't know.
    package init(salted: [UInt8]) {
        self.value = SHA256.hash(salted).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}
