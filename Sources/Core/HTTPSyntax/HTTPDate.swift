import Primitives

/// The HTTP date format (RFC 9110 §5.6.7), which has a resolution of one second.
public enum HTTPDate {
    private static let weekdays = [
        "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday",
    ]
    private static let months = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]

    /// Formats a time as `Sun, 06 Nov 1994 08:49:37 GMT`.
    public static func text(_ time: Timestamp) -> String {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(29)
        Self.append(time, to: &bytes)
        return String(repairing: bytes)
    }

    /// Appends the formatted time to `bytes`.
    public static func append(_ time: Timestamp, to bytes: inout [UInt8]) {
        let date = CalendarTime(time)
        bytes.append(pattern: "Sun, 00 Jan 0000 00:00:00 GMT") { text in
            @inline(__always) func fill(_ offset: Int, _ width: Int, _ number: Int) {
                text.overwrite(offset..<offset + width, withDigitsOf: UInt64(number))
            }
            func fill(_ offset: Int, _ name: String) {
                name.withBytes { for place in 0..<3 { text[offset + place] = $0[place] } }
            }
            fill(0, self.weekdays[date.weekday])
            fill(5, 2, date.day)
            fill(8, self.months[date.month - 1])
            fill(12, 4, date.year)
            fill(17, 2, date.hour)
            fill(20, 2, date.minute)
            fill(23, 2, date.second)
        }
    }

    /// Parses an IMF-fixdate or either of the two obsolete formats. Returns `nil` for other text
    /// and for nonexistent dates. The weekday is not checked against the date. Two-digit years
    /// below 70 are in the 21st century.
    public static func parse(_ text: ArraySlice<UInt8>) -> Timestamp? {
        var words = Scanner(text)
        guard let weekday = words.word(separators: [ByteClass.space, ByteClass.comma]),
            let place = self.weekdays.firstIndex(where: {
                $0.utf8.elementsEqual(weekday) || $0.prefix(3).utf8.elementsEqual(weekday)
            })
        else { return nil }
        if words.take(ByteClass.comma) {
            guard words.take(ByteClass.space) else { return nil }
            let isFull = weekday.count == self.weekdays[place].utf8.count
            return isFull
                ? Self.parseDayMonthYear(&words, separator: UInt8(ascii: "-"), yearDigits: 2)
                : Self.parseDayMonthYear(&words, separator: ByteClass.space, yearDigits: 4)
        }
        return Self.parseAscTime(&words)
    }

    /// Parses `06 Nov 1994 08:49:37 GMT` or `06-Nov-94 08:49:37 GMT`.
    private static func parseDayMonthYear(
        _ words: inout Scanner, separator: UInt8, yearDigits: Int
    ) -> Timestamp? {
        guard let day = words.number(digits: 2), words.take(separator),
            let month = words.month(Self.months), words.take(separator),
            let year = words.number(digits: yearDigits), words.take(ByteClass.space),
            let time = words.timeOfDay(), words.take(ByteClass.space),
            words.rest.elementsEqual("GMT".utf8)
        else { return nil }
        let fullYear = yearDigits == 4 ? year : year < 70 ? 2000 + year : 1900 + year
        return Self.moment(fullYear, month, day, time)
    }

    /// Parses the part of an asctime date after the weekday, such as `Nov 16 08:49:37 1994`.
    private static func parseAscTime(_ words: inout Scanner) -> Timestamp? {
        guard words.take(ByteClass.space), let month = words.month(Self.months),
            words.take(ByteClass.space)
        else { return nil }
        let dayDigits = words.take(ByteClass.space) ? 1 : 2
        guard let day = words.number(digits: dayDigits), words.take(ByteClass.space),
            let time = words.timeOfDay(), words.take(ByteClass.space),
            let year = words.number(digits: 4), words.rest.isEmpty
        else { return nil }
        return Self.moment(year, month, day, time)
    }

    private static func moment(
        _ year: Int, _ month: Int, _ day: Int, _ time: (Int, Int, Int)
    ) -> Timestamp? {
        // A leap second is read as the following second.
        guard time.0 < 24, time.1 < 60, time.2 <= 60 else { return nil }
        let date = CalendarTime(
            year: year, month: month, day: day, hour: time.0, minute: time.1, second: time.2)
        return CalendarTime(year: year, month: month, day: day).exists ? date.timestamp : nil
    }

    private struct Scanner {
        private(set) var rest: ArraySlice<UInt8>

        init(_ text: ArraySlice<UInt8>) { self.rest = text }

        mutating func take(_ byte: UInt8) -> Bool {
            guard self.rest.first == byte else { return false }
            self.rest.removeFirst()
            return true
        }

        mutating func word(separators: [UInt8]) -> ArraySlice<UInt8>? {
            guard let end = self.rest.firstIndex(where: separators.contains) else { return nil }
            defer { self.rest = self.rest[end...] }
            return self.rest[..<end]
        }

        mutating func number(digits: Int) -> Int? {
            guard self.rest.count >= digits, let number = self.rest.prefix(digits).decimal() else {
                return nil
            }
            self.rest.removeFirst(digits)
            return Int(number)
        }

        mutating func month(_ names: [String]) -> Int? {
            guard let place = names.firstIndex(where: { self.rest.starts(with: $0.utf8) }) else {
                return nil
            }
            self.rest.removeFirst(3)
            return place + 1
        }

        mutating func timeOfDay() -> (Int, Int, Int)? {
            guard let hour = self.number(digits: 2), self.take(ByteClass.colon),
                let minute = self.number(digits: 2), self.take(ByteClass.colon),
                let second = self.number(digits: 2)
            else { return nil }
            return (hour, minute, second)
        }
    }
}
