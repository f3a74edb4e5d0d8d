import Formats
import Primitives

/// Parses the times that users type. Without an offset, they are in UTC, as commands print them.
///
/// A day is `2026-12-24`, `yesterday`, `today` or `tomorrow`. A time of day may follow it, such as
/// `9:30`, or `T18:00:00+01:00` as in RFC 3339. A duration, `2d` or `2 days`, counts from now.
package enum TimeText {
    private static let days = ["yesterday": -1, "today": 0, "tomorrow": 1]
    private static let units = ["second", "minute", "hour", "day", "week"]

    /// Parses a time to look back to. A day means its start, and a duration may end in `ago`.
    package static func past(_ text: String, now: Timestamp) -> Timestamp? {
        let words = Self.words(text)
        let age = Self.seconds(words.last == "ago" ? Array(words.dropLast()) : words)
        if let age { return now + .seconds(-age) }
        return Self.time(words, defaultTimeOfDay: "00:00", now: now)
    }

    /// Parses a time at which something expires. A day lasts until 23:59.
    package static func expiry(_ text: String, now: Timestamp) -> Timestamp? {
        let words = Self.words(text)
        if let lifetime = Self.seconds(words) { return now + .seconds(lifetime) }
        return Self.time(words, defaultTimeOfDay: "23:59", now: now)
    }

    private static func words(_ text: String) -> [String] {
        text.splitBytes(separator: " ").map { String($0) }
    }

    /// Returns at most 68 years, so that adding the result to a time can't overflow.
    private static func seconds(_ words: [String]) -> Int64? {
        guard var text = words.first, words.count <= 2 else { return nil }
        if let name = words.dropFirst().first {
            guard Self.units.contains(where: { name == $0 || name == $0 + "s" }) else { return nil }
            text += name.prefix(1)
        }
        return DurationText.parse(text).map { min($0, Int64(Int32.max)) }
    }

    private static func time(_ words: [String], defaultTimeOfDay: String, now: Timestamp)
        -> Timestamp?
    {
        guard var text = words.first, words.count <= 2 else { return nil }
        if words == ["now"] { return now }
        if let days = Self.days[text.lowercased()] {
            text = String(ISOTime.text(now + .seconds(days * 86_400)).prefix("YYYY-MM-DD".count))
        }
        if let timeOfDay = words.dropFirst().first {
            // RFC 3339 requires two digits for the hour, so `9:30` becomes `T09:30`.
            text += (timeOfDay.dropFirst().first == ":" ? "T0" : "T") + timeOfDay
        }
        // RFC 3339 requires seconds before an offset.
        if text.count == "YYYY-MM-DDThh:mm+hh:mm".count, text.dropLast(2).last == ":" {
            text = "\(text.dropLast(6)):00\(text.suffix(6))"
        }
        // Try what may be missing from an RFC 3339 time: nothing, the offset, the seconds too, or
        // the whole time of day.
        let suffixes = ["", "Z", ":00Z", "T\(defaultTimeOfDay):00Z"]
        let nanoseconds = suffixes.compactMap { ISOTime.nanoseconds(of: text + $0) }.first
        return nanoseconds.map { Timestamp(milliseconds: $0 / 1_000_000) }
    }
}
