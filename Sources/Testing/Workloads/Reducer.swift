/// Removes as much as it can from the input of a failing test, by delta debugging (Zeller and
/// Hildebrandt 2002).
///
/// It tries to drop all elements, then each half, each quarter, and so on. Unless it runs out of
/// runs, the test passes without any one element of the result.
package struct Reducer {
    /// How often the test may still be run. All calls of `reduce` share this limit.
    package private(set) var remainingRuns: Int

    package init(maxRuns: Int) { self.remainingRuns = maxRuns }

    /// Returns a subsequence of `elements`, which must fail, that still fails.
    package mutating func reduce<Element>(
        _ elements: [Element], fails: ([Element]) async -> Bool
    ) async -> [Element] {
        var (kept, width) = (elements, elements.count)
        while !kept.isEmpty, self.remainingRuns > 0 {
            let countBefore = kept.count
            // From the end, because a later step may need an earlier one, but not the reverse.
            var end = kept.count
            while end > 0, self.remainingRuns > 0 {
                let start = max(0, end - width)
                let candidate = Array(kept[..<start] + kept[end...])
                self.remainingRuns -= 1
                if await fails(candidate) { kept = candidate }
                end = start
            }
            if width == 1, kept.count == countBefore { break }
            width = (min(width, kept.count) + 1) / 2
        }
        return kept
    }
}
