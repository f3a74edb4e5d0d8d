import Primitives
import Wire

/// What decoding found out about a photo or video. A sidecar has only `taken`.
@Wire public struct MediaDetails: WireMessage, Equatable {
    public static let maxCameraBytes = 100

    public var taken: MediaDate?
    /// The size of the largest thumbnail, which is upright, or 0 if there is none.
    public var width: UInt16 = 0
    public var height: UInt16 = 0
    /// The average color, as 0xRRGGBB.
    public var color: UInt32 = 0
    public var durationMilliseconds: UInt32?
    @Limit(Self.maxCameraBytes) public var camera: String?
    /// The size of the upright image itself, or 0 if it is unknown.
    public var fullWidth: UInt32 = 0
    public var fullHeight: UInt32 = 0
    /// Whether the file says where it was taken. The position itself isn't stored.
    public var hasLocation = false
    /// The `StableHash` of the identifier that both files of a Live Photo contain, or 0.
    public var pairID: UInt64 = 0
}

/// When a photo or video was taken.
@Wire public struct MediaDate: WireMessage, Equatable {
    /// The kinds of date, best first.
    public enum Kind: UInt8, WireMessage {
        /// What a clock at that place showed, counted as if it were UTC.
        case wallClock = 0
        /// A time in UTC. The local time zone is unknown.
        case instant = 1
        /// Noon of a day on the wall clock.
        case day = 2
        /// A file's modification time, in UTC.
        case modified = 3
    }

    /// The years 1905 to 2099. Unset clocks of video cameras show 1904.
    static let plausible: ClosedRange<Int64> = -2_051_222_400_000...4_102_444_799_999
    static let dayMilliseconds: Int64 = 86_400_000

    @Label("_") public let kind: Kind
    @Label("_") public let milliseconds: Int64

    /// Returns `nil` for the time of a clock that is broken or was never set.
    public static func checked(_ kind: Kind, _ milliseconds: Int64) -> MediaDate? {
        milliseconds != 0 && self.plausible.contains(milliseconds)
            ? MediaDate(kind, milliseconds) : nil
    }

    /// Finds the first date in text such as `2015:01:31 07:30:00`, `IMG_20150131_073000.jpg`,
    /// `2015-01-31 at 7.30.00 pm` or `IMG-20150131-WA0001.jpg`.
    public static func first(in text: ArraySlice<UInt8>, isUTC: Bool) -> MediaDate? {
        func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }
        var rest = text
        func number(_ digits: Int, in range: ClosedRange<Int>, gap: Int = 1) -> Int? {
            let after = rest.dropFirst(
                rest.prefix(gap).prefix(while: " -_.:atT".utf8.contains).count)
            let found = after.prefix(digits).prefix(while: isDigit)
            let value = found.reduce(0) { $0 * 10 + Int($1 & 15) }
            guard found.count == digits, range.contains(value) else { return nil }
            rest = after.dropFirst(digits)
            return value
        }
        for run in text.split(whereSeparator: { !isDigit($0) }) {
            rest = text[run.startIndex...]
            guard let year = number(4, in: 1900...2099), let month = number(2, in: 1...12),
                let day = number(2, in: 1...31)
            else { continue }
            var time = CalendarTime(year: year, month: month, day: day, hour: 12)
            guard time.exists else { continue }
            // Otherwise the digits are part of a counter or a hash.
            let standsAlone = rest.first.map(" -_.,()".utf8.contains) ?? true
            if let hour = number(2, in: 0...23, gap: 4)
                ?? (rest.starts(with: " at ".utf8) ? number(1, in: 0...9, gap: 4) : nil),
                let minute = number(2, in: 0...59), let second = number(2, in: 0...59)
            {
                let half = [" am", " pm"].firstIndex { rest.starts(with: $0.utf8) && hour <= 12 }
                time.hour = half.map { hour % 12 + 12 * $0 } ?? hour
                (time.minute, time.second) = (minute, second)
                return self.checked(isUTC ? .instant : .wallClock, time.timestamp.milliseconds)
            }
            if standsAlone { return self.checked(.day, time.timestamp.milliseconds) }
        }
        return nil
    }

    /// Returns the wall-clock time, assuming the given time zone if only UTC is known.
    func wallClock(utcOffsetMinutes: Int64) -> Int64 {
        let isUTC = self.kind == .instant || self.kind == .modified
        let time = self.milliseconds &+ (isUTC ? utcOffsetMinutes &* 60_000 : 0)
        return min(max(time, Self.plausible.lowerBound), Self.plausible.upperBound)
    }
}
