import Foundation
import TestSupport

/// The counters listed in the table of `ops/reference/metrics.md`.
struct DocumentedMetrics {
    /// The names, sorted.
    let metrics: [String]

    init() throws {
        let text = try Checkout.text("ops/reference/metrics.md")
        self.metrics = text.split(separator: "\n").compactMap { line in
            guard line.hasPrefix("| `"), let end = line.dropFirst(3).firstIndex(of: "`") else {
                return nil
            }
            return String(line[line.index(line.startIndex, offsetBy: 3)..<end])
        }.filter { $0.hasSuffix("_total") }.sorted()
    }
}
