import Primitives

/// ISO 8601 timestamps in UTC.
public enum ISOTime {
    /// Formats a time as `2026-11-20T09:00:00.000Z`.
    public static func text(_ time: Timestamp) -> String {
        Self.text { Self.append(time, to: &$0) }
    }

    /// Formats nanoseconds since 1970 as `2026-11-20T09:00:00.123456789Z`.
    public static func text(nanoseconds: Int64) -> String {
        Self.text { Self.append(nanoseconds: nanoseconds, to: &$0) }
    }

    /// Formats a time as `2026-11-20T09:00:00Z`.
    public static func textInSeconds(_ time: Timestamp) -> String {
        Self.text { Self.appendInSeconds(time, to: &$0) }
    }

    /// Appends the result of `text(_:)`.
    public static func append(_ time: Timestamp, to text: inout [UInt8]) {
        let at = CalendarTime(time)
        Self.append(at, fraction: at.millisecond, as: "0000-00-00T00:00:00.000Z", to: &text)
    }

    /// Appends the result of `text(nanoseconds:)`.
    public static func append(nanoseconds: Int64, to text: inout [UInt8]) {
        var (seconds, rest) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
        if rest < 0 { (seconds, rest) = (seconds - 1, rest + 1_000_000_000) }
        let at = CalendarTime(Timestamp(milliseconds: seconds * 1_000))
        Self.append(at, fraction: Int(rest), as: "0000-00-00T00:00:00.000000000Z", to: &text)
    }

    /// Appends the result of `textInSeconds`.
    public static func appendInSeconds(_ time: Timestamp, to text: inout [UInt8]) {
        Self.append(CalendarTime(time), fraction: 0, as: "0000-00-00T00:00:00Z", to: &text)
    }

    private static func text(_ append: (inout [UInt8]) -> Void) -> String {
        var text: [UInt8] = []
        append(&text)
        return String(repairing: text)
    }

    /// Appends a pattern, and fills in its digits.
    @inline(__always) private static func append(
        _ at: CalendarTime, fraction: Int, as pattern: StaticString, to text: inout [UInt8]
    ) {
        text.append(pattern: pattern) { Self.write(at, fraction: fraction, to: $0) }
    }

    private static func write(
        _ at: CalendarTime, fraction: Int, to text: UnsafeMutableBufferPointer<UInt8>
    ) {
        @inline(__always) func fill(_ offset: Int, _ width: Int, _ number: Int) {
            text.overwrite(offset..<offset + width, withDigitsOf: UInt64(number))
        }
        fill(0, 4, at.year)
        fill(5, 2, at.month)
        fill(8, 2, at.day)
        fill(11, 2, at.hour)
        fill(14, 2, at.minute)
        fill(17, 2, at.second)
        if fraction > 0 { fill(20, text.count - 21, fraction) }
    }
}
