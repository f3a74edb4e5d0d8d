import Primitives

/// The retry state of one idempotent request. Each round tries every usable edge once, without
/// pausing, and the pause between rounds grows exponentially. After overload the request stays at
/// its edge, since the others share the same cluster.
package struct EdgeAttempts: Sendable {
    /// The retry budget and the bounds of the backoff.
    package struct Limits: Equatable, Sendable {
        /// The number of rounds after which the request fails.
        package var maxRounds = 16
        /// The number of rounds that are always tried, however long they take.
        package var minRounds = 2
        /// How long to keep retrying after the first failure, once `minRounds` are done.
        package var window: Duration = .seconds(60)
        package var firstPause: Duration = .milliseconds(100)
        package var maxPause: Duration = .seconds(2)
        /// The cap on an edge's `Retry-After`.
        package var maxRetryAfter: Duration = .seconds(10)

        /// How long to keep retrying while the edge reports overload.
        var overloadWindow: Duration { self.maxRounds > 1 ? self.window * 10 : .zero }

        package init() {}
    }

    /// What to do after a failed attempt.
    package enum Step: Equatable, Sendable {
        case again(edge: Int, after: Duration)
        case giveUp
    }

    private let limits: Limits
    /// The index of the edge being tried.
    package private(set) var edge: Int
    package private(set) var attemptCount = 1
    /// The edges that failed permanently.
    private var isExcluded: [Bool]
    private var hasFailedInRound: [Bool]
    private var completedRounds = 0
    private var firstFailure: Instant?
    private var firstOverload: Instant?
    /// The shortest `Retry-After` received in this round.
    private var retryAfter: Duration?
    /// The last failure that came with a reason, which is more useful to report than a later
    /// connection failure.
    var lastExplained: FailedAttempt?

    package init(edgeCount: Int, first: Int, limits: Limits = Limits()) {
        invariant(edgeCount > 0, "a client has at least one edge")
        self.limits = limits
        self.edge = first % edgeCount
        self.isExcluded = Array(repeating: false, count: edgeCount)
        self.hasFailedInRound = self.isExcluded
    }

    /// Records a failed attempt and returns what to do next.
    ///
    /// - Parameter jitter: A random number, which varies the pause by up to half.
    package mutating func failed(
        _ failure: EdgeFailure, at now: Instant, jitter: UInt64
    ) -> Step {
        let since = self.firstFailure ?? now
        self.firstFailure = since
        self.attemptCount += 1
        self.hasFailedInRound[self.edge] = true
        switch failure {
        case .overloaded(let rest): return self.backOff(atLeast: rest, now: now, jitter: jitter)
        case .untrusted, .proxy(_, isFinal: true): self.isExcluded[self.edge] = true
        case .unavailable(let rest?):
            let rest = min(max(rest, .zero), self.limits.maxRetryAfter)
            self.retryAfter = min(rest, self.retryAfter ?? rest)
        case .unreachable, .broken, .timedOut, .unavailable(nil), .failed, .corrupted, .proxy: break
        }
        if let next = self.next(where: { !self.hasFailedInRound[$0] && !self.isExcluded[$0] }) {
            self.edge = next
            return .again(edge: next, after: .zero)
        }
        return self.beginRound(since: since, now: now, jitter: jitter)
    }

    /// Resets the retry budget, because the transfer has made progress that won't be repeated.
    package mutating func progressed() {
        self.completedRounds = 0
        (self.firstFailure, self.firstOverload) = (nil, nil)
        self.retryAfter = nil
        self.hasFailedInRound = Array(repeating: false, count: self.hasFailedInRound.count)
    }

    /// The pause is half of the time waited so far, so it grows exponentially.
    ///
    /// Overload uses up no round, and it clears `firstFailure`. Otherwise the time spent waiting
    /// for a busy cluster would count against `window`, and the request would get only `minRounds`
    /// after a broken connection. The longer `overloadWindow` applies instead.
    private mutating func backOff(atLeast rest: Duration?, now: Instant, jitter: UInt64) -> Step {
        let since = self.firstOverload ?? now
        (self.firstFailure, self.firstOverload) = (nil, since)
        guard now - since < self.limits.overloadWindow else { return .giveUp }
        let pause = max(
            self.limits.firstPause, min(rest ?? .seconds(1), self.limits.window),
            min((now - since) / 2, self.limits.maxRetryAfter))
        return .again(edge: self.edge, after: pause + pause / 2 * Int(jitter % 1024) / 1024)
    }

    private mutating func beginRound(since: Instant, now: Instant, jitter: UInt64) -> Step {
        self.completedRounds += 1
        guard self.completedRounds < self.limits.maxRounds,
            let next = self.next(where: { !self.isExcluded[$0] })
        else { return .giveUp }
        var pause = Backoff(from: self.limits.firstPause, upTo: self.limits.maxPause)
            .delay(afterDoublings: self.completedRounds - 1)
        pause = pause / 2 + pause / 2 * Int(jitter % 1024) / 1024
        pause = max(pause, self.retryAfter ?? .zero)
        if self.completedRounds >= self.limits.minRounds,
            (now - since) + pause > self.limits.window
        {
            return .giveUp
        }
        self.retryAfter = nil
        self.hasFailedInRound = Array(repeating: false, count: self.hasFailedInRound.count)
        self.edge = next
        return .again(edge: next, after: pause)
    }

    /// Returns the next usable edge in cyclic order, considering the current one last.
    private func next(where isUsable: (Int) -> Bool) -> Int? {
        let count = self.isExcluded.count
        return (1...count).map { (self.edge + $0) % count }.first(where: isUsable)
    }
}

/// Chooses the first edge for each new request: round-robin, skipping those that just failed.
package struct EdgeRotation: Sendable {
    /// How long a failed edge is skipped, if others are available.
    package static let cooldown: Duration = .seconds(5)
    /// How long an edge is skipped after a timeout, since trying it again costs several seconds.
    package static let timeoutCooldown: Duration = .seconds(30)

    private var turn: Int
    private var cooldownEnds: [Instant?]

    package init(edgeCount: Int, first: Int) {
        invariant(edgeCount > 0, "a client has at least one edge")
        self.turn = first % edgeCount
        self.cooldownEnds = Array(repeating: nil, count: edgeCount)
    }

    package mutating func next(at now: Instant) -> Int {
        let count = self.cooldownEnds.count
        let order = (0..<count).map { (self.turn + $0) % count }
        let edge = order.first { self.cooldownEnds[$0].map { $0 <= now } ?? true } ?? self.turn
        self.turn = (edge + 1) % count
        return edge
    }

    package mutating func failed(_ edge: Int, at now: Instant, hasTimedOut: Bool = false) {
        self.cooldownEnds[edge] = now + (hasTimedOut ? Self.timeoutCooldown : Self.cooldown)
    }

    package mutating func answered(_ edge: Int) { self.cooldownEnds[edge] = nil }
}
