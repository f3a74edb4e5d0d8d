import Primitives

/// ISO 8601 timestamps in UTC.
public enum ISOTime {
    /// Formats a time as `2026-11-20T09:00:00.000Z`.
    public static func text(_ time: Timestamp) -> String {
        let at = CalendarTime(time)
        var text = Self.seconds(at)
        text.append(UInt8(ascii: "."))
        Self.write(at.millisecond, 3, to: &text)
        text.append(UInt8(ascii: "Z"))
        return String(repairing: text)
    }

    /// Formats nanoseconds since 1970 as `2026-11-20T09:00:00.123456789Z`.
    public static func text(nanoseconds: Int64) -> String {
        var (seconds, rest) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
        if rest < 0 { (seconds, rest) = (seconds - 1, rest + 1_000_000_000) }
        var text = Self.seconds(CalendarTime(Timestamp(milliseconds: seconds * 1_000)))
        text.append(UInt8(ascii: "."))
        for unit: Int64 in [1_000_000, 1_000, 1] {
            Self.write(Int(rest / unit % 1_000), 3, to: &text)
        }
        text.append(UInt8(ascii: "Z"))
        return String(repairing: text)
    }

    /// Formats a time as `2026-11-20T09:00:00Z`.
    public static func textInSeconds(_ time: Timestamp) -> String {
        var text: [UInt8] = []
        text.reserveCapacity(20)
        Self.appendInSeconds(time, to: &text)
        return String(repairing: text)
    }

    /// Appends the result of `textInSeconds`.
    public static func appendInSeconds(_ time: Timestamp, to text: inout [UInt8]) {
        Self.appendSeconds(CalendarTime(time), to: &text)
        text.append(UInt8(ascii: "Z"))
    }

    private static func seconds(_ at: CalendarTime) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(30)
        Self.appendSeconds(at, to: &text)
        return text
    }

    private static func appendSeconds(_ at: CalendarTime, to text: inout [UInt8]) {
        Self.write(at.year, 4, to: &text)
        func write(_ mark: Unicode.Scalar, _ number: Int) {
            text.append(UInt8(ascii: mark))
            Self.write(number, 2, to: &text)
        }
        write("-", at.month)
        write("-", at.day)
        write("T", at.hour)
        write(":", at.minute)
        write(":", at.second)
    }

    /// Writes a zero-padded number of two to four digits, clamped to 0...9999.
    private static func write(_ number: Int, _ width: Int, to text: inout [UInt8]) {
        let number = min(max(number, 0), 9_999)
        func digit(_ number: Int) -> UInt8 { UInt8(ascii: "0") + UInt8(number % 10) }
        if width > 3 { text.append(digit(number / 1_000)) }
        if width > 2 { text.append(digit(number / 100)) }
        text.append(digit(number / 10))
        text.append(digit(number))
    }
}
