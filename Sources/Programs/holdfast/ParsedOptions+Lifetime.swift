import Primitives
import Settings

extension ParsedOptions {
    /// Returns the time that an option looks back to, or `nil` without that option.
    ///
    /// - Throws: `CommandError` if `TimeText` can't parse the value.
    func pastTime(_ option: String, now: Timestamp) throws -> Timestamp? {
        guard let text = self.value(option) else { return nil }
        guard let time = TimeText.past(text, now: now) else {
            throw CommandError.usage(
                "--\(option): invalid time '\(text)': expected '2026-12-24 18:00', yesterday, "
                    + "or an age such as 2h")
        }
        return time
    }

    /// Returns the seconds from `now` until `--expires`, or `nil` without that option.
    ///
    /// - Throws: `CommandError` if the value is malformed, or the result is not in `range`.
    func lifetime(in range: ClosedRange<Int64>, from now: Timestamp) throws -> Int64? {
        guard let text = self.value("expires") else { return nil }
        let seconds = TimeText.expiry(text, now: now).map { $0.seconds - now.seconds }
        guard let seconds, range.contains(seconds) else {
            throw CommandError.usage(
                "--expires: invalid value '\(text)': expected \(DurationText.format(range)), "
                    + "or a date within that time as YYYY-MM-DD")
        }
        return seconds
    }
}
