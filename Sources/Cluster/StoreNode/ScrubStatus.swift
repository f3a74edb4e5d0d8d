import Primitives
import Wire

/// The progress of a store's scrubs, and the rules for when they run. Pure.
///
/// A store keeps it in a file, so a restart neither repeats nor skips a scrub.
@Wire package struct ScrubStatus: WireMessage, Equatable {
    /// One scrub: a pass in name order over the chunks that the store had at its start.
    @Wire package struct Pass: WireMessage, Equatable {
        package let started: Timestamp
        /// Whether an operator asked for it, and so it runs at full speed.
        package let isRequested: Bool
        package let totalChunks: UInt64
        package var checkedChunks: UInt64 = 0
        /// The chunks that were corrupt or unreadable, and were reported for repair.
        package var badChunks: UInt64 = 0
        /// The last chunk that was passed.
        package var position: ChunkName?
        package var finished: Timestamp?

        /// The progress, which is 100 only at the end.
        package var percent: Int {
            guard self.finished == nil else { return 100 }
            return Int(min(99, 100 * Double(self.checkedChunks) / Double(max(1, self.totalChunks))))
        }

        /// Returns whether a chunk is left to the next scrub. A scrub that followed new chunks
        /// would never end on a busy store. A time in the future proves nothing.
        package func skips(storedAt time: Timestamp, now: Timestamp) -> Bool {
            self.started < time && time <= now
        }
    }

    /// The scrub in progress.
    package var current: Pass?
    /// The last scrub that was completed.
    package var last: Pass?

    /// The bad chunks of the current or the last scrub, which may have found the same ones. A
    /// complete clean scrub resets it.
    package var badChunks: UInt64 { max(self.current?.badChunks ?? 0, self.last?.badChunks ?? 0) }

    /// Returns whether a scheduled scrub should start. A last scrub far in the future doesn't
    /// count, or a clock that was once wrong would stop all scrubbing.
    package func isDue(every period: Duration, at now: Timestamp) -> Bool {
        guard self.current == nil else { return false }
        guard let last = self.last?.started else { return true }
        return now - last >= period || last - now >= period
    }

    /// Starts a scrub for an operator, unless one is running. It replaces a scheduled scrub, whose
    /// first chunks may have been read days ago.
    package mutating func request(totalChunks: UInt64, at now: Timestamp) {
        guard self.current?.isRequested != true else { return }
        self.current = Pass(started: now, isRequested: true, totalChunks: totalChunks)
    }
}
