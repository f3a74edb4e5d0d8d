import Primitives
import Wire

/// The progress of a store's scrubs, and the rules for when they run. Pure.
///
/// A store keeps it in a file, so a restart neither repeats nor skips a scrub.
@Wire package struct ScrubStatus: WireMessage, Equatable {
    /// The last record that a scrub has passed on one disk.
    @Wire package struct DiskCursor: WireMessage, Equatable {
        @Limit(64) package let disk: String
        package var segment: UInt64 = 0
        package var offset: UInt64 = 0
        package var isFinished = false
    }

    /// One scrub: a pass in segment order over the chunks that the store had at its start.
    @Wire package struct Pass: WireMessage, Equatable {
        package let started: Timestamp
        /// Whether an operator asked for it, and so it runs at full speed.
        package let isRequested: Bool
        package let totalChunks: UInt64
        package var checkedChunks: UInt64 = 0
        /// The chunks that were corrupt or unreadable, and were reported for repair.
        package var badChunks: UInt64 = 0
        @Limit(1_024) package var cursors: [DiskCursor] = []
        package var finished: Timestamp?
        /// The disks that were offline at the end, and hadn't been read completely.
        package var skippedDisks: UInt32 = 0

        package subscript(disk: String) -> DiskCursor {
            get { self.cursors.first { $0.disk == disk } ?? DiskCursor(disk: disk) }
            set { self.cursors = self.cursors.filter { $0.disk != disk } + [newValue] }
        }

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

    /// Records a disk's progress, unless an operator has replaced the scrub meanwhile.
    ///
    /// - Parameter isBad: The result for the chunk at the cursor, or `nil` if none was read.
    package mutating func advance(_ pass: Pass, to cursor: DiskCursor, isBad: Bool?) {
        guard self.current?.started == pass.started, self.current?.isRequested == pass.isRequested
        else { return }
        self.current?[cursor.disk] = cursor
        if isBad != nil { self.current?.checkedChunks &+= 1 }
        if isBad == true { self.current?.badChunks &+= 1 }
    }

    /// Starts a scrub for an operator, unless one is running. It replaces a scheduled scrub, whose
    /// first chunks may have been read days ago.
    package mutating func request(totalChunks: UInt64, at now: Timestamp) {
        guard self.current?.isRequested != true else { return }
        self.current = Pass(started: now, isRequested: true, totalChunks: totalChunks)
    }
}
