import Primitives

/// The entries that must wait: until a file is quiet, or before a retry.
struct Holds {
    private static let maxDelay = Duration.seconds(120)
    private static let maxInUseDelay = Duration.seconds(2)
    /// Asking the other agents costs no request.
    private static let maxMovingDelay = Duration.seconds(10)
    /// After this many failures, which take 5 s or more, a transient error is reported too.
    private static let maxTransientFailures = 8

    private struct Hold {
        var until: Instant
        var failures = 0
        var problem: ItemError?
    }

    private var holds: [EntryID: Hold] = [:]

    func contains(_ id: EntryID, at now: Instant) -> Bool {
        self.holds[id].map { $0.until > now } ?? false
    }

    func hasFailed(_ id: EntryID) -> Bool { self.holds[id].map { $0.failures > 0 } ?? false }

    func problem(of id: EntryID) -> ItemError? { self.holds[id]?.problem }

    /// Holds an entry that has just changed, in place of any earlier hold.
    mutating func hold(_ id: EntryID, until time: Instant, problem: ItemError? = nil) {
        self.holds[id] = Hold(until: time, problem: problem)
    }

    /// Holds an entry for twice as long as after its previous failure.
    mutating func fail(_ id: EntryID, _ error: ItemError, at now: Instant) {
        var hold = self.holds[id] ?? Hold(until: now)
        let first = Duration.milliseconds(error.isTransient ? 50 : 1_000)
        let limit =
            switch error {
            case .inUse: Self.maxInUseDelay
            case .moving: Self.maxMovingDelay
            default: Self.maxDelay
            }
        hold.until = now + Backoff(from: first, upTo: limit).delay(afterDoublings: hold.failures)
        hold.failures += 1
        let isReported = !error.isTransient || hold.failures >= Self.maxTransientFailures
        if isReported || hold.problem != .busy { hold.problem = isReported ? error : nil }
        self.holds[id] = hold
    }

    /// Forgets an entry's failures. A change since its operation began still holds it.
    mutating func succeed(_ id: EntryID, at now: Instant) {
        self.holds[id] = self.holds[id].flatMap {
            $0.until > now ? Hold(until: $0.until, problem: $0.problem == .busy ? .busy : nil) : nil
        }
    }

    /// Ends the wait of all entries that have failed.
    mutating func retryAll(at now: Instant) {
        for (id, hold) in self.holds where hold.problem != nil { self.holds[id]?.until = now }
    }

    /// Drops the holds of entries that need no more work.
    ///
    /// - Returns: When the next hold ends, and whether any is part of normal work rather than the
    ///   result of a problem.
    mutating func review(
        at now: Instant, isPending: (EntryID) -> Bool
    ) -> (next: Instant?, isWorking: Bool) {
        self.holds = self.holds.filter { isPending($0.key) }
        let waiting = self.holds.values.lazy.filter { $0.until > now }
        return (waiting.map(\.until).min(), waiting.contains { $0.problem == nil })
    }
}
