public import Primitives

/// The date formats of Signature Version 4.
public enum SigV4Date {
    /// Formats a time as `20130524T000000Z`.
    public static func text(_ time: Timestamp) -> String {
        let at = CalendarTime(time)
        let clock = [at.hour, at.minute, at.second].map { String($0, width: 2) }
        return "\(Self.day(time))T\(clock.joined())Z"
    }

    /// Formats a day as `20130524`.
    public static func day(_ time: Timestamp) -> String {
        let at = CalendarTime(time)
        return String(at.year, width: 4) + String(at.month, width: 2) + String(at.day, width: 2)
    }

    /// Parses exactly the format `20130524T000000Z`.
    public static func parse(_ text: String) -> Timestamp? {
        let bytes = Array(text.utf8)
        guard bytes.count == 16, bytes[8] == UInt8(ascii: "T"), bytes[15] == UInt8(ascii: "Z"),
            let year = Self.number(bytes[0..<4]), let month = Self.number(bytes[4..<6]),
            let day = Self.number(bytes[6..<8]), let hour = Self.number(bytes[9..<11]),
            let minute = Self.number(bytes[11..<13]), let second = Self.number(bytes[13..<15])
        else { return nil }
        return Self.checked(
            CalendarTime(
                year: year, month: month, day: day, hour: hour, minute: minute, second: second))
    }

    /// Parses an IMF-fixdate (RFC 9110 §5.6.7) such as `Fri, 24 May 2013 00:00:00 GMT`, or the form
    /// that mail libraries produce for UTC (RFC 5322 §3.3), `24 May 2013 00:00:00 -0000`.
    public static func parseHTTP(_ text: String) -> Timestamp? {
        var words = text.utf8.split(separator: UInt8(ascii: " ")).map { Array($0) }
        if words.first?.last == UInt8(ascii: ",") { words.removeFirst() }
        guard words.count == 5, Self.utcZones.contains(words[4]), (1...2) ~= words[0].count,
            words[2].count == 4, words[3].count == 8,
            let day = Self.number(words[0][...]),
            let month = Self.months.firstIndex(of: words[1]), let year = Self.number(words[2][...])
        else { return nil }
        let time = words[3].split(separator: UInt8(ascii: ":")).compactMap { Self.number($0) }
        guard time.count == 3 else { return nil }
        return Self.checked(
            CalendarTime(
                year: year, month: month + 1, day: day, hour: time[0], minute: time[1],
                second: time[2]))
    }

    private static let utcZones = ["GMT", "UTC", "UT", "+0000", "-0000"].map { Array($0.utf8) }

    private static let months = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ].map { Array($0.utf8) }

    /// Returns `nil` for a nonexistent date or a leap second.
    private static func checked(_ time: CalendarTime) -> Timestamp? {
        time.year >= 1970 && time.exists ? time.timestamp : nil
    }

    private static func number(_ digits: ArraySlice<UInt8>) -> Int? {
        var value = 0
        for digit in digits {
            guard (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(digit) else { return nil }
            value = value * 10 + Int(digit - UInt8(ascii: "0"))
        }
        return value
    }
}
