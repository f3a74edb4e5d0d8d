import Formats
import IORuntime
import Primitives

/// Parses the times that users type. Without an offset, they are local, as commands print them.
///
/// A day is `2026-12-24`, `yesterday`, `today` or `tomorrow`. A time of day may follow it, such as
/// `9:30`, or `T18:00:00+01:00` as in RFC 3339. A duration, `2d` or `2 days`, counts from now.
package enum TimeText {
    /// Returns how many seconds the local clock is ahead of UTC at a time.
    package typealias Zone = (Timestamp) -> Int64

    private static let days = ["yesterday": -1, "today": 0, "tomorrow": 1]
    private static let units = ["second", "minute", "hour", "day", "week"]

    /// Parses a time to look back to. A day means its start, and a duration may end in `ago`.
    package static func past(
        _ text: String, now: Timestamp, in zone: Zone = SystemTimeZone.offsetSeconds
    ) -> Timestamp? {
        let words = Self.words(text)
        let age = Self.seconds(words.last == "ago" ? Array(words.dropLast()) : words)
        if let age { return now + .seconds(-age) }
        return Self.time(words, defaultTimeOfDay: "00:00", now: now, zone)
    }

    /// Parses a time at which something expires. A day lasts until 23:59.
    package static func expiry(
        _ text: String, now: Timestamp, in zone: Zone = SystemTimeZone.offsetSeconds
    ) -> Timestamp? {
        let words = Self.words(text)
        if let lifetime = Self.seconds(words) { return now + .seconds(lifetime) }
        return Self.time(words, defaultTimeOfDay: "23:59", now: now, zone)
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

    private static func time(
        _ words: [String], defaultTimeOfDay: String, now: Timestamp, _ zone: Zone
    ) -> Timestamp? {
        guard var text = words.first, words.count <= 2 else { return nil }
        if words == ["now"] { return now }
        if let days = Self.days[text.lowercased()] {
            let clock = now + .seconds(zone(now) + Int64(days) * 86_400)
            text = String(ISOTime.text(clock).prefix("YYYY-MM-DD".count))
        }
        if let timeOfDay = words.dropFirst().first {
            // RFC 3339 requires two digits for the hour, so `9:30` becomes `T09:30`.
            text += (timeOfDay.dropFirst().first == ":" ? "T0" : "T") + timeOfDay
        }
        // RFC 3339 requires seconds before an offset.
        if text.count == "YYYY-MM-DDThh:mm+hh:mm".count, text.dropLast(2).last == ":" {
            text = "\(text.dropLast(6)):00\(text.suffix(6))"
        }
        func parse(_ suffix: String) -> Timestamp? {
            ISOTime.nanoseconds(of: text + suffix).map { Timestamp(milliseconds: $0 / 1_000_000) }
        }
        if let time = parse("") { return time }
        // Try what may be missing from an RFC 3339 time: the offset, the seconds too, or the whole
        // time of day.
        let clock = ["Z", ":00Z", "T\(defaultTimeOfDay):00Z"].compactMap(parse).first
        return clock.map { Self.time(showing: $0, in: zone) }
    }

    /// Returns when the local clock shows a time.
    ///
    /// As in RFC 5545 §3.3.5, a time that occurs twice is the first, and one that daylight saving
    /// time skips has the offset from before: if 2:00 becomes 3:00, then 2:30 is 3:30.
    private static func time(showing clock: Timestamp, in zone: Zone) -> Timestamp {
        let offsets = [zone(clock + .seconds(-86_400)), zone(clock + .seconds(86_400))]
        let offset = offsets.first { zone(clock + .seconds(-$0)) == $0 } ?? offsets[0]
        return clock + .seconds(-offset)
    }
}
