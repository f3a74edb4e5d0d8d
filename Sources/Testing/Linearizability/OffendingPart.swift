extension LinearizabilityChecker {
    /// The maximum number of operations, summed over all checks, that shrinking may examine.
    private static let shrinkingBudget = 5_000_000

    /// Shrinks a history that is not linearizable to a short part that proves it.
    ///
    /// It takes the earliest prefix that fails, and then removes operations as in delta debugging
    /// (Zeller and Hildebrandt, 2002). It removes only those that no other can depend on, so the
    /// part is never an artifact of shrinking.
    ///
    /// - Returns: The part, in the order of the calls.
    package static func offendingPart(
        of operations: [ObjectOperation], initial: UInt64? = nil
    ) -> [ObjectOperation] {
        var budget = Self.shrinkingBudget
        func fails(_ part: [ObjectOperation]) -> Bool {
            budget -= part.count
            return Self.check(part, initial: initial) == .notLinearizable
        }
        let all = operations.sorted { $0.call < $1.call }
        let ends = all.filter { $0.outcome != .unknown }.map(\.end).sorted()
        var (low, high) = (0, ends.count - 1)
        while low < high {
            let middle = (low + high) / 2
            if fails(all.prefix(until: ends[middle])) { high = middle } else { low = middle + 1 }
        }
        guard high >= 0 else { return [] }
        var part = all.prefix(until: ends[high])
        var width = part.count
        while budget > 0 {
            width = (width + 1) / 2
            let before = part.count
            for start in stride(from: 0, to: before, by: width).reversed() where budget > 0 {
                let smaller = part.removingUnobserved(in: start..<min(start + width, part.count))
                if smaller.count < part.count, fails(smaller) { part = smaller }
            }
            if width == 1, part.count == before { break }
        }
        return part
    }
}

extension [ObjectOperation] {
    /// Returns the history as it was at `time`, when later outcomes were still unknown.
    fileprivate func prefix(until time: Int) -> Self {
        self.filter { $0.call <= time }.map {
            $0.end <= time ? $0 : ObjectOperation($0.action, .unknown, call: $0.call, end: $0.end)
        }
    }

    /// Removes the operations in `range` whose effect no remaining one can have observed.
    fileprivate func removingUnobserved(in range: Range<Int>) -> Self {
        var rest = self
        for index in range.reversed() where !rest.mayBeObserved(at: index) {
            rest.remove(at: index)
        }
        return rest
    }

    /// The last write of a value that was read too late counts as well, since it explains the read.
    private func mayBeObserved(at index: Int) -> Bool {
        let write = self[index]
        guard write.action != .get, write.outcome != .refused else { return false }
        // The time by which another write has certainly replaced its value.
        var replaced = Int.max
        var isRepeated = false
        for (position, other) in self.enumerated() where position != index {
            if other.call > replaced, isRepeated { break }
            if other.dependsOn(write.action.written), other.latestEffect > write.call,
                other.call < replaced || other.outcome != .refused
            {
                return true
            }
            guard other.outcome == .done, other.call > write.latestEffect else { continue }
            replaced = Swift.min(replaced, other.end)
            isRepeated = isRepeated || other.action.written == write.action.written
        }
        return false
    }
}
