/// Parses and formats durations as they are written in settings: `90s`, `15m`, `1h`, `7d`, `2w`.
package enum DurationText {
    private static let units: [(suffix: Character, seconds: Int64)] = [
        ("w", 604_800), ("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1),
    ]

    /// Returns the number of seconds, or `nil` unless `text` is a positive integer with a unit.
    package static func parse(_ text: String) -> Int64? {
        guard let unit = Self.units.first(where: { $0.suffix == text.last }),
            let count = Int64(text.dropLast()), count > 0
        else { return nil }
        let (seconds, overflows) = count.multipliedReportingOverflow(by: unit.seconds)
        return overflows ? nil : seconds
    }

    /// Formats a number of seconds in the largest unit up to days that divides it.
    package static func format(_ seconds: Int64) -> String {
        let unit = Self.units.dropFirst().first { seconds.isMultiple(of: $0.seconds) } ?? ("s", 1)
        return "\(seconds / unit.seconds)\(unit.suffix)"
    }

    /// Formats a range of seconds, such as `1s to 7d`.
    package static func format(_ range: ClosedRange<Int64>) -> String {
        "\(Self.format(range.lowerBound)) to \(Self.format(range.upperBound))"
    }
}
