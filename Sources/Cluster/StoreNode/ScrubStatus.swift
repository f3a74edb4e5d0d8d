import Primitives
import Wire

/// The progress of a store's scrubs, and the rules for when they run. Pure.
///
/// A store keeps it in a file, so a restart neither repeats nor skips a scrub.
package struct ScrubStatus: Equatable, Sendable {
    /// One scrub: a pass in name order over the chunks that the store had at its start.
    package struct Pass: Equatable, Sendable {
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

        package init(started: Timestamp, isRequested: Bool, totalChunks: UInt64) {
            self.started = started
            self.isRequested = isRequested
            self.totalChunks = totalChunks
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

    package init() {}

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

extension ScrubStatus: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        for pass in [self.current, self.last] {
            writer.writeOptional(pass) { $1.encode(into: &$0) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.current = try reader.readOptional(Pass.init(from:))
        self.last = try reader.readOptional(Pass.init(from:))
    }
}

extension ScrubStatus.Pass: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.started.milliseconds)
        writer.write(self.isRequested)
        writer.write(self.totalChunks)
        writer.write(self.checkedChunks)
        writer.write(self.badChunks)
        writer.writeOptional(self.position) {
            $0.write($1.high)
            $0.write($1.low)
        }
        writer.writeOptional(self.finished) { $0.write($1.milliseconds) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.started = Timestamp(milliseconds: try reader.read())
        self.isRequested = try reader.readBool()
        self.totalChunks = try reader.read()
        self.checkedChunks = try reader.read()
        self.badChunks = try reader.read()
        self.position = try reader.readOptional { (reader) throws(FormatError) in
            ChunkName(high: try reader.read(), low: try reader.read())
        }
        self.finished = try reader.readOptional { (reader) throws(FormatError) in
            Timestamp(milliseconds: try reader.read())
        }
    }
}
