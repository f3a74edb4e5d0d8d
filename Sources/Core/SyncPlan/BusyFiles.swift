import Primitives

/// Decides when to read a file that keeps changing, so that it is sent now and then instead of
/// never or after every write.
///
/// Changes in close succession form a *burst*, in which reads become ever rarer. A file that keeps
/// growing, such as a log, may never be quiet long enough to be read whole. Then its *prefix*, the
/// bytes that it has so far, is sent in its place.
public struct BusyFiles: Sendable {
    /// A file that has not changed for this long is read, however busy it was.
    private static let quietPeriod = Duration.seconds(5)
    /// This many states of a burst are read without delay.
    private static let maxPromptReads = 5
    private static let minInterval = Duration.seconds(10)
    private static let maxInterval = Duration.seconds(600)

    /// Changes of one file in close succession.
    private struct Burst {
        let began: Instant
        var changed, read, shrank, grew: Instant
        var sizeBytes: UInt64
        var reads = 0
        /// The time of the oldest change that no read has covered.
        var unreadSince: Instant?
        var isLagging = false
        /// Whether the server has got a part of the file in this burst.
        var hasSentPrefix = false

        /// The time between two reads, which doubles. It includes a second for each MiB, so that
        /// a file that is being copied isn't sent in part.
        var interval: Duration {
            min(max(self.read - self.began, BusyFiles.minInterval), BusyFiles.maxInterval)
                + .seconds(min(self.sizeBytes >> 20, UInt64(Int32.max)))
        }

        /// A pause that was too short for a retry to read the file doesn't end the burst.
        var end: Instant {
            self.changed + BusyFiles.quietPeriod * (self.read > self.changed ? 1 : 2)
        }
    }

    private var bursts: [EntryID: Burst] = [:]

    public init() {}

    /// Records a write, after which an ordinary file would wait for `delay`.
    ///
    /// - Returns: When to read the file unless it changes again, and whether to tell the user.
    public mutating func didChange(
        _ id: EntryID, sizeBytes: UInt64, at now: Instant, delay: Duration
    ) -> (due: Instant, isLagging: Bool) {
        var burst =
            self.bursts[id].flatMap { now < $0.end ? $0 : nil }
            ?? Burst(
                began: now, changed: now, read: now, shrank: now, grew: now, sizeBytes: sizeBytes)
        if sizeBytes < burst.sizeBytes { burst.shrank = now }
        if sizeBytes > burst.sizeBytes { burst.grew = now }
        // A pause after a read is no lag. Reporting it would hold the move of the file's folder,
        // and ask the user to let the old content move along.
        let unreadSince = burst.unreadSince ?? now
        if now - unreadSince >= Self.quietPeriod { burst.isLagging = true }
        burst.unreadSince = unreadSince
        (burst.changed, burst.sizeBytes) = (now, sizeBytes)
        self.bursts[id] = burst
        let turn = burst.reads < Self.maxPromptReads ? now : burst.read + burst.interval
        let due = max(now + delay, min(turn, now + Self.quietPeriod))
        return (self.isPrefixDue(id, at: now) ? now : due, burst.isLagging)
    }

    /// Returns whether a file has been growing for so long that what it has so far should be sent.
    public func isPrefixDue(_ id: EntryID, at now: Instant) -> Bool {
        guard let burst = self.bursts[id], now - burst.grew < Self.quietPeriod else { return false }
        return now >= max(burst.read, burst.shrank) + burst.interval
    }

    /// Returns the content with which a growing file must begin for its prefix to be sent, if any.
    ///
    /// A log only grows, so its prefix loses nothing. But a backup that is slowly rewritten grows
    /// too, and its first half must not replace the whole one on other devices. Only a file that
    /// the server has in part anyway may start over, as a log does when it is rotated.
    public func requiredBeginning(of id: EntryID, replacing synced: Content?) -> Content? {
        self.bursts[id]?.hasSentPrefix == true || synced?.sizeBytes == 0 ? nil : synced
    }

    /// Records that a prefix stands for a file.
    public mutating func didTakePrefix(of id: EntryID) { self.bursts[id]?.hasSentPrefix = true }

    /// Records that a file has had its turn.
    public mutating func didRead(_ id: EntryID, at now: Instant) {
        self.bursts[id]?.read = now
        self.bursts[id]?.reads += 1
        self.bursts[id]?.unreadSince = nil
    }

    /// Forgets the files that have become quiet.
    public mutating func prune(at now: Instant) {
        self.bursts = self.bursts.filter { now < $1.end }
    }
}
