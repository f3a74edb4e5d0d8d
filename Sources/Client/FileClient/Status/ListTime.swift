/// Formats `2026-01-31T12:00:00.000Z` as `2026-01-31 12:00:00`.
package enum ListTime {
    package static let columns = 19

    package static func text(_ time: String) -> String {
        let shown = time.prefix(Self.columns).map { $0 == "T" ? " " : $0 }
        return TransferText.printable(String(shown))
    }
}
