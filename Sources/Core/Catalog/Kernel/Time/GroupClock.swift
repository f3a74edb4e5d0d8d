import Primitives
import Wire

/// What a leader's clocks show.
@Wire public struct ClockReading: WireMessage, Equatable {
    /// Cluster time, which may jump.
    public let date: Timestamp
    public let term: Term
    /// Monotonic time since an instant that is fixed for the term, and that follows the entries of
    /// all earlier terms.
    public let uptime: Duration
}

/// A group's log time and age clock. `ops/design/clocks.md` has the rules.
///
/// Rows hold only dates. The clock lists the *gaps* of log time, which passed without a leader's
/// monotonic time passing too. A row's age is the log time since its date, less the gaps since.
@Wire public struct GroupClock: WireMessage, Equatable {
    /// How far the date may stray from monotonic time before that counts as a jump.
    static let tolerance = Duration.seconds(2)
    /// How far log time may go back, beyond undoing gaps.
    static let maxSetback = Duration.seconds(86_400)
    /// The uptime for which a gap can be undone.
    private static let undoPeriod = Duration.seconds(30 * 86_400)
    public static let maxGaps = 64

    public internal(set) var time: Timestamp = AppliedPosition.start.time
    /// The latest time from which log time has gone back.
    ///
    /// If the date jumps from 2027 to 2028 and is corrected, this stays at 2028. A future date up
    /// to here may have been stamped during the jump, and then says nothing about an age.
    private(set) var undone: Timestamp = AppliedPosition.start.time
    /// The log time at one instant of a leader's term. The row is rewritten when this changes.
    private(set) var anchor = ClockReading(
        date: AppliedPosition.start.time, term: .zero, uptime: .zero)
    /// Disjoint, in order, and not after `time`.
    @Limit(Self.maxGaps) public private(set) var gaps: [Range<Timestamp>] = []
    /// The age at which what is deleted or replaced from now on expires. It is in this row because
    /// every entry reads it, and slot moves and restores carry it along. See `SetRetention`.
    public internal(set) var retentionDays: UInt16 = CatalogLimits.defaultRetentionDays

    public init() {}

    // MARK: Ages

    /// Returns how much of the log time since a date wasn't uptime.
    func skipped(since date: Timestamp) -> Duration {
        self.gaps.reversed().prefix { $0.upperBound > date }
            .reduce(.zero) { $0 + ($1.upperBound - max($1.lowerBound, date)) }
    }

    /// Returns the age of what is stamped with a date. It is negative for a date in the future.
    public func age(of date: Timestamp) -> Duration {
        self.time - date - self.skipped(since: date)
    }

    /// Returns the latest date that has reached an age.
    public func date(aged age: Duration) -> Timestamp {
        var date = self.time + age * -1
        for gap in self.gaps.reversed() where gap.upperBound > date {
            date = date + (gap.lowerBound - gap.upperBound)
        }
        return date
    }

    /// Returns when a lifespan ends by both date and age, unless further gaps delay it.
    func end(of span: Lifespan) -> Timestamp {
        span.start < span.end ? span.end + self.skipped(since: span.start) : span.end
    }

    func hasEnded(_ span: Lifespan) -> Bool { self.end(of: span) <= self.time }

    /// The log time without the gaps that may still be undone.
    var settledTime: Timestamp { self.date(aged: Self.undoPeriod) + Self.undoPeriod }

    /// Returns how far a date seems to be ahead, or behind if negative, or zero if it is plausible.
    /// A jump ahead looks like downtime, so only a recent one that is longer than a holiday counts.
    public func error(of date: Timestamp) -> Duration {
        if self.time - date > Self.maxSetback { return date - self.time }
        let jump = self.skipped(since: self.date(aged: .seconds(86_400)))
        return jump >= Self.undoPeriod ? jump : .zero
    }

    // MARK: Changes

    /// Moves on to the log time of an entry that is evaluated at `reading`.
    ///
    /// The date is compared with the log time that monotonic time predicts. If it is ahead by more
    /// than `tolerance`, the difference becomes a gap, so that rows get no older. If it is behind
    /// by more, log time goes back, but at most to `maxSetback` before `settledTime`. An earlier
    /// date, as from a node that boots in 1970, is ignored.
    public mutating func follow(_ reading: ClockReading) {
        let previous = self.time
        // The group's first entry has nothing to compare the date with.
        guard self.anchor.term != .zero else { return self.set(to: reading.date, at: reading) }
        guard reading.term >= self.anchor.term else { return }
        // Two leaders' monotonic clocks can't be compared. Only the new leader's uptime is known to
        // have passed since the last entry, so any time beyond it counts as a jump below.
        if reading.term > self.anchor.term { self.set(to: previous + reading.uptime, at: reading) }
        self.time = max(previous, self.anchor.date + (reading.uptime - self.anchor.uptime))
        let jump = reading.date - self.time
        if jump > Self.tolerance {
            self.gaps.append(self.time..<reading.date)
            self.set(to: reading.date, at: reading)
        } else if jump >= Self.tolerance * -1 {
            self.time = max(previous, reading.date)
        } else if reading.date + Self.maxSetback >= self.settledTime {
            self.set(to: reading.date, at: reading)
        }
    }

    mutating func set(to time: Timestamp, at reading: ClockReading) {
        if time < self.time { self.undone = max(self.undone, self.time) }
        self.time = time
        self.anchor = ClockReading(date: time, term: reading.term, uptime: reading.uptime)
        self.normalize()
    }

    /// Counts all log time since a date as uptime.
    mutating func advance(since date: Timestamp) {
        self.gaps = self.gaps.filter { $0.lowerBound < date }
            .map { $0.lowerBound..<min($0.upperBound, date) }
    }

    /// Adds another clock's gaps and the time since it was read, so that its rows get no older.
    public mutating func adopt(_ other: GroupClock) {
        self.gaps += other.gaps
        if self.time - other.time > Self.tolerance { self.gaps.append(other.time..<self.time) }
        self.undone = max(self.undone, other.undone)
        self.retentionDays = max(self.retentionDays, other.retentionDays)
        self.normalize()
    }

    private mutating func normalize() {
        var gaps: [Range<Timestamp>] = []
        for gap in self.gaps.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            let start = max(gap.lowerBound, gaps.last?.upperBound ?? gap.lowerBound)
            let end = min(gap.upperBound, self.time)
            if start < end { gaps.append(start..<end) }
        }
        // Moving a gap up to the next one makes only the dates between them younger. So the gap
        // that is shortest for its age is moved.
        func loss(_ place: Int) -> Double {
            let gap = gaps[place]
            return (gap.upperBound - gap.lowerBound) / (self.time - gap.upperBound)
        }
        while gaps.count > Self.maxGaps,
            let place = gaps.indices.dropLast().min(by: { loss($0) < loss($1) })
        {
            let (gap, next) = (gaps.remove(at: place), gaps[place])
            gaps[place] = (next.lowerBound + (gap.lowerBound - gap.upperBound))..<next.upperBound
        }
        self.gaps = gaps
    }
}

extension Range: WireMessage where Bound == Timestamp {
    public func encode(into writer: inout ByteWriter) {
        self.lowerBound.encode(into: &writer)
        self.upperBound.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let (start, end) = (try Timestamp(from: &reader), try Timestamp(from: &reader))
        guard start <= end else { throw .invalid(field: "range", offset: reader.offset) }
        self = start..<end
    }
}
