import FileClient
import IORuntime
import Settings

/// Formats and prints listings.
enum ListedRows {
    /// Prints a table, or with `--json` one object per line, and returns the exit status.
    static func write<Item>(
        _ items: some Sequence<Item>, _ options: ParsedOptions, header: [String]? = nil,
        json: (Item) -> some Encodable, cells: (Item) -> [String]
    ) -> Int32 {
        let text =
            options.flag("json")
            ? items.map { JSONLine.text(json($0)) }.joined()
            : Self.text((header.map { [$0] } ?? []) + items.map(cells))
        return ExitStatus.writing(text)
    }

    /// Returns a table with aligned columns, escaping control characters.
    static func text(_ rows: [[String]]) -> String {
        TextTable.lines(rows.map { $0.map(TransferText.printable) }).map { $0 + "\n" }.joined()
    }
}

extension String {
    /// Adds spaces after the text until it fills a column.
    func leftAligned(in columns: Int) -> String { self + self.padding(to: columns) }

    func rightAligned(in columns: Int) -> String { self.padding(to: columns) + self }

    private func padding(to columns: Int) -> String {
        String(repeating: " ", count: Swift.max(0, columns - self.count))
    }
}
