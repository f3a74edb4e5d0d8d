import Primitives
import Synchronization

/// Tells a caller that its calls are slow but moving, so that it neither asks another node as
/// well nor runs out of time for its next step. See `PeerRequest.progress`.
public final class CallProgress: Sendable, Equatable {
    private let began: Instant
    private let firstDeadline: Instant
    private let whole: CallProgress?
    private let moved = Mutex<Instant?>(nil)

    /// Starts to follow an operation of one or more calls.
    public init(at now: Instant, deadline: Instant) {
        (self.began, self.firstDeadline, self.whole) = (now, deadline, nil)
    }

    /// Starts to follow one of the calls of `whole`, which moves whenever this one does.
    public init(at now: Instant, within whole: CallProgress) {
        (self.began, self.firstDeadline, self.whole) = (now, whole.deadline, whole)
    }

    /// When bytes last moved for a call that was waiting for them, or `nil` if none have.
    public var lastMoved: Instant? { self.moved.withLock { $0 } }

    /// The deadline for a further call. The time during which bytes were moving doesn't count.
    public var deadline: Instant {
        let span = min((self.lastMoved ?? self.began) - self.began, PeerLimits.maxTransferTime)
        return self.firstDeadline + span
    }

    /// Returns whether the transfer is under way or has just ended. One that was quick gets little
    /// grace, because a peer that is silent after that is slow for another reason.
    public func isMoving(at now: Instant) -> Bool {
        self.lastMoved.map { now - $0 < min($0 - self.began, Self.maxPause) } ?? false
    }

    private static let maxPause = Duration.seconds(3)

    func note(at now: Instant) {
        self.moved.withLock { $0 = now }
        self.whole?.note(at: now)
    }

    public static func == (a: CallProgress, b: CallProgress) -> Bool { a === b }
}
