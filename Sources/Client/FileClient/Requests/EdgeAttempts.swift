import Primitives

/// The attempts at one idempotent request: the next edge, the pause before it, and when to give up.
/// A round tries every usable edge once, without a pause. The pause between rounds grows.
package struct EdgeAttempts: Sendable {
    package struct Limits: Equatable, Sendable {
        /// Rounds after which the request is given up.
        package var maxRounds = 16
        /// Rounds that are always tried, however long they take.
        package var minRounds = 2
        /// Since the first failure. It has no effect before `minRounds` are done.
        package var window: Duration = .seconds(60)
        package var firstPause: Duration = .milliseconds(100)
        package var longestPause: Duration = .seconds(2)
        /// An edge that asks for a longer pause is tried after this one.
        package var longestRetryAfter: Duration = .seconds(10)

        package init() {}
    }

    package enum Step: Equatable, Sendable {
        case again(edge: Int, after: Duration)
        case giveUp
    }

    private let limits: Limits
    /// The position in the list of the edge that is being tried.
    package private(set) var edge: Int
    package private(set) var attemptCount = 1
    /// Edges that fail permanently.
    private var isExcluded: [Bool]
    private var hasFailedInRound: [Bool]
    private var completedRounds = 0
    private var firstFailure: Instant?
    /// The shortest pause that an edge asked for in this round.
    private var retryAfter: Duration?
    /// The last failure with a reason, which explains more than that other edges cannot be reached.
    var lastExplained: EdgeTrouble?

    package init(edgeCount: Int, first: Int, limits: Limits = Limits()) {
        invariant(edgeCount > 0, "a client knows an edge")
        self.limits = limits
        self.edge = first % edgeCount
        self.isExcluded = Array(repeating: false, count: edgeCount)
        self.hasFailedInRound = self.isExcluded
    }

    /// Decides what to do after a failed attempt.
    ///
    /// - Parameter jitter: any number; spreads the pauses of many clients over half their length.
    package mutating func failed(
        _ failure: EdgeFailure, at now: Instant, jitter: UInt64
    ) -> Step {
        let since = self.firstFailure ?? now
        self.firstFailure = since
        self.attemptCount += 1
        self.hasFailedInRound[self.edge] = true
        switch failure {
        case .untrusted: self.isExcluded[self.edge] = true
        case .overloaded(let rest?):
            let rest = min(max(rest, .zero), self.limits.longestRetryAfter)
            self.retryAfter = min(rest, self.retryAfter ?? rest)
        case .unreachable, .broken, .timedOut, .overloaded(nil), .failed, .corrupted: break
        }
        if let next = self.next(where: { !self.hasFailedInRound[$0] && !self.isExcluded[$0] }) {
            self.edge = next
            return .again(edge: next, after: .zero)
        }
        return self.beginRound(since: since, now: now, jitter: jitter)
    }

    /// Part of the work is done and will not be repeated, so the rounds start again.
    package mutating func progressed() {
        self.completedRounds = 0
        self.firstFailure = nil
        self.retryAfter = nil
        self.hasFailedInRound = Array(repeating: false, count: self.hasFailedInRound.count)
    }

    private mutating func beginRound(since: Instant, now: Instant, jitter: UInt64) -> Step {
        self.completedRounds += 1
        guard self.completedRounds < self.limits.maxRounds,
            let next = self.next(where: { !self.isExcluded[$0] })
        else { return .giveUp }
        var pause = self.limits.firstPause
        for _ in 1..<self.completedRounds where pause < self.limits.longestPause { pause *= 2 }
        pause = min(pause, self.limits.longestPause)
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

    /// The next usable edge after the one that failed, which comes last.
    private func next(where isUsable: (Int) -> Bool) -> Int? {
        let count = self.isExcluded.count
        return (1...count).map { (self.edge + $0) % count }.first(where: isUsable)
    }
}

/// The edge that a new request tries first: each in turn, except for those that have just failed.
package struct EdgeTurns: Sendable {
    /// How long an edge that failed receives no new request, if there are others.
    package static let restAfterFailure: Duration = .seconds(5)

    private var turn: Int
    private var restsUntil: [Instant?]

    package init(edgeCount: Int, first: Int) {
        invariant(edgeCount > 0, "a client knows an edge")
        self.turn = first % edgeCount
        self.restsUntil = Array(repeating: nil, count: edgeCount)
    }

    package mutating func next(at now: Instant) -> Int {
        let count = self.restsUntil.count
        let order = (0..<count).map { (self.turn + $0) % count }
        let edge = order.first { self.restsUntil[$0].map { $0 <= now } ?? true } ?? self.turn
        self.turn = (edge + 1) % count
        return edge
    }

    package mutating func failed(_ edge: Int, at now: Instant) {
        self.restsUntil[edge] = now + Self.restAfterFailure
    }

    package mutating func answered(_ edge: Int) { self.restsUntil[edge] = nil }
}
