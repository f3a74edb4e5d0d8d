import Formats
import IORuntime
import Primitives

/// Formats times for users, in the system's time zone. The examples are for Tokyo.
package enum ListTime {
    package static let columns = 19

    /// Formats `2026-01-31T12:00:00.000Z` as `2026-01-31 21:00:00`.
    package static func text(_ time: String) -> String {
        let shown = Self.exact(time).prefix(Self.columns).map { $0 == "T" ? " " : $0 }
        return TransferText.printable(String(shown))
    }

    /// Like `text`, followed by `UTC` or an offset such as `+09:00`.
    package static func zoned(_ time: String) -> String {
        let exact = Self.exact(time)
        return "\(Self.text(time)) \(exact.last == "Z" ? "UTC" : String(exact.suffix(6)))"
    }

    /// Formats `2026-01-31T12:00:00.000Z` as `2026-01-31T21:00:00.000+09:00`, which a command can
    /// read back even for the hour that repeats when daylight saving time ends.
    package static func exact(_ time: String) -> String {
        guard time.last == "Z", let nanoseconds = ISOTime.nanoseconds(of: time) else { return time }
        let instant = Timestamp(milliseconds: nanoseconds / 1_000_000_000 * 1_000)
        let minutes = SystemTimeZone.offsetSeconds(at: instant) / 60
        guard minutes != 0 else { return time }
        let clock = ISOTime.text(instant + .seconds(minutes * 60)).prefix(Self.columns)
        let fraction = time.dropFirst(Self.columns).dropLast()
        let offset = [minutes.magnitude / 60, minutes.magnitude % 60].map { String($0, width: 2) }
        return "\(clock)\(fraction)\(minutes < 0 ? "-" : "+")\(offset[0]):\(offset[1])"
    }
}
