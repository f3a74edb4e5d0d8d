import Primitives

/// Decides what an agent does between its rounds: when it reads the feed, when it compares digests
/// with the server, and when a single pass is complete.
///
/// For each round, the shell calls `begin`, `roundEnded`, `startsDigest` and `finish`.
public struct RunCore {
    /// How a round begins.
    public enum Start { case withoutFeed, withFeed, withFeedAndFullScan }

    /// What follows a round.
    public enum Next: Equatable {
        /// A verification needs another round, so this one's status is not published.
        case again
        case wait(until: Instant)
        case end(isVerified: Bool)
    }

    /// How often the run reads the feed although it has had no notification.
    public static let feedInterval = Duration.seconds(300)
    private static let digestInterval = Duration.seconds(24 * 3_600)
    /// How soon a digest is requested again after the folder changed during the server's walk.
    private static let digestRetryDelay = Duration.seconds(600)
    /// How many times a verification starts over because something has changed meanwhile.
    private static let maxVerifications = 5
    /// How long rounds wait for the end of the feed.
    private static let maxFeedWait = Duration.seconds(5)

    private let isContinuous: Bool
    private var lastRound: SyncProgress?
    private var began: Instant
    private var nextDigest: Instant
    /// How many more times a requested verification may start.
    private var verificationsLeft = 0
    private var rescans = false

    public init(isContinuous: Bool, digestAge: Duration, now: Instant) {
        self.isContinuous = isContinuous
        self.began = now
        self.nextDigest = now + max(.zero, Self.digestInterval - max(.zero, digestAge))
    }

    /// - Parameter hasResults: Whether a job has ended for which `JobLane.needsFeed`.
    public mutating func begin(
        _ requests: UserRequests, hasRemoteChanged: Bool, hasResults: Bool, at now: Instant
    ) -> Start {
        self.began = now
        if requests.verifies { self.verificationsLeft = Self.maxVerifications }
        if exchange(&self.rescans, with: false) { return .withFeedAndFullScan }
        let pulls = self.lastRound == nil || hasRemoteChanged || hasResults
        return pulls || requests != UserRequests() ? .withFeed : .withoutFeed
    }

    /// Returns when a round is due during a pass of the feed, or `nil` if none may run yet. The
    /// first round always waits, since only the feed has the outcomes of an earlier run.
    public func nextRoundDuringPass(at now: Instant) -> Instant? {
        now - self.began >= Self.maxFeedWait ? self.lastRound?.wakeAt : nil
    }

    public mutating func roundEnded(_ progress: SyncProgress) { self.lastRound = progress }

    /// Returns whether to compare the remote tree with the server's digest now.
    public mutating func startsDigest(at now: Instant) -> Bool {
        guard let round = self.lastRound, round.state != .syncing else { return false }
        if self.verificationsLeft > 0 { return round.hasScannedAll }
        guard now >= self.nextDigest else { return false }
        self.nextDigest = now + Self.digestRetryDelay
        return true
    }

    public mutating func finish(digestMatched: Bool, at now: Instant) -> Next {
        guard let round = self.lastRound else { brokenInvariant("a round has ended") }
        if round.state == .syncing { return .wait(until: round.wakeAt) }
        if digestMatched { self.nextDigest = now + Self.digestInterval }
        self.verificationsLeft = digestMatched ? 0 : max(0, self.verificationsLeft - 1)
        self.rescans = self.verificationsLeft > 0
        if self.rescans { return .again }
        return self.isContinuous ? .wait(until: round.wakeAt) : .end(isVerified: digestMatched)
    }
}
