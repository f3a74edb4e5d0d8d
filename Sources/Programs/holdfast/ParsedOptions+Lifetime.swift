import Formats
import Primitives
import Settings

extension ParsedOptions {
    /// Returns the seconds from `now` until `--expires`, or `nil` without that option. Its value is
    /// a duration such as `1w`, an RFC 3339 time, or a date, which lasts until 23:59 UTC.
    ///
    /// - Throws: `CommandError` if the value is malformed, or the result is not in `range`.
    func lifetime(in range: ClosedRange<Int64>, from now: Timestamp) throws -> Int64? {
        guard let text = self.value("expires") else { return nil }
        let end = ISOTime.nanoseconds(of: text) ?? ISOTime.nanoseconds(of: text + "T23:59:00Z")
        let seconds = end.map { $0 / 1_000_000_000 - now.seconds } ?? DurationText.parse(text)
        guard let seconds, range.contains(seconds) else {
            throw CommandError.usage(
                "--expires: invalid value '\(text)': expected \(DurationText.format(range)), "
                    + "or a date within that time as YYYY-MM-DD")
        }
        return seconds
    }
}
