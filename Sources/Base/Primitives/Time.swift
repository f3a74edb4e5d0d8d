/// A reading of a monotonic clock, in nanoseconds since an arbitrary origin. Readings from
/// different processes, or from before a restart, are not comparable.
public struct Instant: Hashable, Comparable, Sendable {
    public let nanoseconds: UInt64
    public init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    public static func < (a: Self, b: Self) -> Bool { a.nanoseconds < b.nanoseconds }

    /// Adds a duration, saturating at the bounds of the range.
    public static func + (instant: Self, span: Duration) -> Self {
        let step = span.wholeNanoseconds
        if step >= 0 {
            let (sum, over) = instant.nanoseconds.addingReportingOverflow(UInt64(step))
            return Self(nanoseconds: over ? .max : sum)
        }
        let back = step.magnitude
        return Self(nanoseconds: instant.nanoseconds > back ? instant.nanoseconds - back : 0)
    }

    public static func - (instant: Self, span: Duration) -> Self { instant + (.zero - span) }

    /// Returns the time from `earlier` to `later`, which may be negative.
    public static func - (later: Self, earlier: Self) -> Duration {
        .nanoseconds(Int64(bitPattern: later.nanoseconds &- earlier.nanoseconds))
    }
}

/// A wall-clock time in milliseconds since 1970-01-01T00:00:00Z, excluding leap seconds.
public struct Timestamp: Hashable, Comparable, Sendable {
    public let milliseconds: Int64
    public init(milliseconds: Int64) { self.milliseconds = milliseconds }
    public var seconds: Int64 {
        self.milliseconds >= 0 ? self.milliseconds / 1000 : (self.milliseconds + 1) / 1000 - 1
    }
    public static func < (a: Self, b: Self) -> Bool { a.milliseconds < b.milliseconds }
    public static func + (time: Self, span: Duration) -> Self {
        let step = span.wholeNanoseconds / 1_000_000
        let (sum, isOver) = time.milliseconds.addingReportingOverflow(step)
        return Self(milliseconds: !isOver ? sum : step > 0 ? .max : .min)
    }
    public static func - (later: Self, earlier: Self) -> Duration {
        .milliseconds(later.milliseconds) - .milliseconds(earlier.milliseconds)
    }
}

extension Timestamp {
    /// Seconds since 1970 with up to nine decimals, the format of rclone's `x-amz-meta-mtime`.
    public var decimalSeconds: String {
        Self.decimalSeconds(nanoseconds: self.nanoseconds)
    }

    /// Nanoseconds since 1970, clamped as by `nanoseconds(clamping:)`.
    public var nanoseconds: Int64 {
        let (seconds, rest) = self.milliseconds.quotientAndRemainder(dividingBy: 1_000)
        guard seconds > Int64.min / 1_000_000_000 else { return Self.nanoseconds(clamping: .min) }
        return Self.nanoseconds(clamping: seconds, plus: rest * 1_000_000)
    }

    /// Formats nanoseconds since 1970 like the `decimalSeconds` property.
    public static func decimalSeconds(nanoseconds: Int64) -> String {
        let (whole, rest) = nanoseconds.magnitude.quotientAndRemainder(dividingBy: 1_000_000_000)
        let sign = nanoseconds < 0 ? "-" : ""
        guard rest > 0 else { return "\(sign)\(whole)" }
        return "\(sign)\(whole).\(String(rest, width: 9))"
    }

    /// Parses decimal seconds into nanoseconds since 1970, clamped as by `nanoseconds(clamping:)`.
    /// Digits after the ninth decimal are dropped. Returns `nil` for invalid text.
    public static func nanoseconds(ofDecimalSeconds text: String) -> Int64? {
        let isNegative = text.utf8.first == UInt8(ascii: "-")
        let words = text.utf8.dropFirst(isNegative ? 1 : 0)
            .split(separator: UInt8(ascii: "."), maxSplits: 1, omittingEmptySubsequences: false)
        guard words.allSatisfy({ !$0.isEmpty && $0.allSatisfy { (0x30...0x39).contains($0) } })
        else { return nil }
        let seconds = Int64(Substring(words[0])) ?? .max
        let decimals = Array(words.dropFirst().joined()) + [UInt8](repeating: 0x30, count: 9)
        let fraction = decimals.prefix(9).reduce(Int64(0)) { $0 * 10 + Int64($1 - 0x30) }
        let time = Self.nanoseconds(clamping: seconds, plus: fraction)
        return isNegative ? -time : time
    }

    /// Converts seconds since 1970 to nanoseconds. A time outside the years 1677 to 2262, which 64
    /// bits hold, becomes the nearest end of that range.
    ///
    /// - Parameter fraction: Nanoseconds after `seconds`, less than one second.
    public static func nanoseconds(clamping seconds: Int64, plus fraction: Int64 = 0) -> Int64 {
        let maxSeconds = Int64.max / 1_000_000_000
        guard seconds < maxSeconds else { return maxSeconds * 1_000_000_000 }
        guard seconds >= -maxSeconds else { return -maxSeconds * 1_000_000_000 }
        return seconds * 1_000_000_000 + fraction
    }
}

extension Duration {
    /// The duration in nanoseconds, clamped to the range of `Int64` (292 years).
    public var wholeNanoseconds: Int64 {
        // Fast path: durations below nine seconds need only a 64-bit division.
        let whole = self.attoseconds
        let low = Int64(truncatingIfNeeded: whole)
        if Int128(low) == whole { return low / 1_000_000_000 }
        return Int64(clamping: whole / 1_000_000_000)
    }
}

/// A UTC date and time in the proleptic Gregorian calendar, for formatting and parsing. The
/// conversions follow Howard Hinnant, "chrono-Compatible Low-Level Date Algorithms", 2013.
@Memberwise public struct CalendarTime: Hashable, Sendable {
    public var year: Int
    /// 1...12
    public var month: Int
    /// 1...31
    public var day: Int
    public var hour = 0
    public var minute = 0
    public var second = 0
    public var millisecond = 0

    /// A time outside the years 0 to 9999, which text formats can't hold, becomes the nearest end
    /// of that range.
    public init(_ time: Timestamp) {
        let time = Timestamp(
            milliseconds: min(max(time.milliseconds, -62_167_219_200_000), 253_402_300_799_999))
        let seconds = time.seconds
        let days = Int(seconds >= 0 ? seconds / 86_400 : (seconds - 86_399) / 86_400)
        let rest = Int(seconds) - days * 86_400
        // Days since 0000-03-01. Years begin in March here, so that a leap day comes last. An era
        // is the 400 years, or 146,097 days, after which the calendar repeats.
        let shifted = days + 719_468
        let era = (shifted >= 0 ? shifted : shifted - 146_096) / 146_097
        let dayOfEra = shifted - era * 146_097
        let yearOfEra =
            (dayOfEra - dayOfEra / 1_460 + dayOfEra / 36_524 - dayOfEra / 146_096) / 365
        let dayOfYear = dayOfEra - (365 * yearOfEra + yearOfEra / 4 - yearOfEra / 100)
        let monthFromMarch = (5 * dayOfYear + 2) / 153
        self.day = dayOfYear - (153 * monthFromMarch + 2) / 5 + 1
        self.month = monthFromMarch < 10 ? monthFromMarch + 3 : monthFromMarch - 9
        self.year = yearOfEra + era * 400 + (self.month <= 2 ? 1 : 0)
        self.hour = rest / 3600
        self.minute = rest / 60 % 60
        self.second = rest % 60
        self.millisecond = Int(time.milliseconds - seconds * 1000)
    }

    /// Days since 1970-01-01.
    public var dayNumber: Int {
        let year = self.month <= 2 ? self.year - 1 : self.year
        let era = (year >= 0 ? year : year - 399) / 400
        let yearOfEra = year - era * 400
        let monthFromMarch = self.month > 2 ? self.month - 3 : self.month + 9
        let dayOfYear = (153 * monthFromMarch + 2) / 5 + self.day - 1
        return era * 146_097 + yearOfEra * 365 + yearOfEra / 4 - yearOfEra / 100 + dayOfYear
            - 719_468
    }

    /// Whether every field is in its range. February 30 and leap seconds are not.
    public var exists: Bool { CalendarTime(self.timestamp) == self }

    /// The day of the week, where 0 is Sunday.
    public var weekday: Int { ((self.dayNumber + 4) % 7 + 7) % 7 }

    public var timestamp: Timestamp {
        let seconds =
            self.dayNumber * 86_400 + self.hour * 3600 + self.minute * 60 + self.second
        return Timestamp(milliseconds: Int64(seconds) * 1000 + Int64(self.millisecond))
    }
}
