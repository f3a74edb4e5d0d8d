import Primitives

extension ISOTime {
    /// Parses an RFC 3339 time, or a date alone as its midnight in UTC. Returns `nil` otherwise.
    public static func timestamp(of text: String) -> Timestamp? {
        Self.nanoseconds(of: text.utf8.count == 10 ? text + "T00:00:00Z" : text)
            .map { Timestamp(milliseconds: $0 / 1_000_000) }
    }

    /// Parses an RFC 3339 time, such as `2026-11-20T09:00:00.123456789Z` or one with an offset like
    /// `+01:00`.
    ///
    /// - Returns: Nanoseconds since 1970, clamped to 64 bits, or `nil` if the text is malformed.
    public static func nanoseconds(of text: String) -> Int64? {
        var rest = Array(text.utf8)[...]
        func number(_ digits: Int, then mark: UInt8?) -> Int? {
            guard rest.count >= digits + (mark == nil ? 0 : 1),
                rest.prefix(digits).allSatisfy({ (0x30...0x39).contains($0) })
            else { return nil }
            let value = rest.prefix(digits).reduce(0) { $0 * 10 + Int($1 - 0x30) }
            rest = rest.dropFirst(digits)
            if let mark {
                // RFC 3339 allows `t` for `T`. The other marks have bit 0x20 set already.
                guard rest.first == mark || rest.first == mark | 0x20 else { return nil }
                rest = rest.dropFirst()
            }
            return value
        }
        guard let year = number(4, then: UInt8(ascii: "-")),
            let month = number(2, then: UInt8(ascii: "-")),
            let day = number(2, then: UInt8(ascii: "T")),
            let hour = number(2, then: UInt8(ascii: ":")),
            let minute = number(2, then: UInt8(ascii: ":")), let second = number(2, then: nil),
            CalendarTime(year: year, month: month, day: day).exists,
            // Second 60 is a leap second.
            hour < 24, minute < 60, second <= 60
        else { return nil }
        var fraction: Int64 = 0
        if rest.first == UInt8(ascii: ".") {
            let digits = rest.dropFirst().prefix { (0x30...0x39).contains($0) }
            guard !digits.isEmpty else { return nil }
            fraction = digits.prefix(9).reduce(0) { $0 * 10 + Int64($1 - 0x30) }
            for _ in min(digits.count, 9)..<9 { fraction *= 10 }
            rest = rest.dropFirst(digits.count + 1)
        }
        var offsetMinutes = 0
        if rest.count == 6, let sign = rest.first, [0x2b, 0x2d].contains(sign) {
            rest = rest.dropFirst()
            guard let hours = number(2, then: UInt8(ascii: ":")),
                let minutes = number(2, then: nil),
                hours < 24, minutes < 60
            else { return nil }
            offsetMinutes = (hours * 60 + minutes) * (sign == 0x2d ? -1 : 1)
        } else {
            guard rest.elementsEqual("Z".utf8) || rest.elementsEqual("z".utf8) else { return nil }
        }
        let time = CalendarTime(
            year: year, month: month, day: day, hour: hour, minute: minute, second: second)
        let seconds = time.timestamp.seconds - Int64(offsetMinutes) * 60
        return Timestamp.nanoseconds(clamping: seconds, plus: fraction)
    }
}
