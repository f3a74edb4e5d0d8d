extension LinearizabilityChecker {
    /// The steps, summed over all checks, after which no more operations are removed.
    private static let maxShrinkingSteps = 2 * maxSteps

    /// Shrinks a history that is not linearizable to a short part that proves it.
    ///
    /// It takes the operations just before the point at which the search got stuck, and then
    /// removes some as in delta debugging (Zeller and Hildebrandt, 2002). It keeps every write that
    /// a remaining operation can have observed, so the part is never an artifact of shrinking.
    ///
    /// - Returns: The part, in the order of the calls.
    package static func offendingPart(
        of operations: [ObjectOperation], initial: UInt64? = nil
    ) -> [ObjectOperation] {
        var progress = Progress()
        guard Self.check(operations, initial: initial, &progress) == .notLinearizable else {
            return []
        }
        var part = operations.prefix(until: progress.time).sorted {
            $0.latestEffect < $1.latestEffect
        }
        let limit = progress.steps + Self.maxShrinkingSteps
        @discardableResult
        func remove(_ range: Range<Int>) -> Bool {
            guard progress.steps < limit else { return false }
            let smaller = part.removingUnobserved(in: range, steps: &progress.steps)
            guard smaller.count < part.count,
                Self.check(smaller, initial: initial, &progress) == .notLinearizable
            else { return false }
            part = smaller
            return true
        }
        let knownCount = part.count { $0.outcome != .unknown }
        var width = 1
        while width < knownCount, !remove(0..<knownCount - width) { width *= 2 }
        width = part.count
        while true {
            width = (width + 1) / 2
            let before = part.count
            for start in stride(from: 0, to: before, by: width).reversed() {
                remove(start..<start + width)
            }
            if width == 1, part.count == before { return part.sorted { $0.call < $1.call } }
        }
    }
}

extension [ObjectOperation] {
    /// Returns the history as it was at `time`, when the later writes' outcomes were still unknown.
    fileprivate func prefix(until time: Int) -> Self {
        self.filter { $0.end <= time || $0.call <= time && $0.writes }.map {
            $0.end <= time ? $0 : ObjectOperation($0.action, .unknown, call: $0.call, end: $0.end)
        }
    }

    /// Removes the operations in `range` and the unknown outcomes, except those whose effect a
    /// remaining one can have observed.
    ///
    /// The last write of a value that was read too late stays as well, since it explains the read.
    fileprivate func removingUnobserved(in range: Range<Int>, steps: inout Int) -> Self {
        let writes = self.indices.filter { self[$0].writes }
        let writesByValue = Dictionary(grouping: writes) { self[$0].action.written }
        var isKept = self.indices.map { !range.contains($0) && self[$0].outcome != .unknown }
        var observers = self.indices.filter { isKept[$0] }
        steps += self.count * LinearizabilityChecker.fixedSteps
        while let observer = observers.popLast().map({ self[$0] }) {
            guard let value = observer.neededValue else { continue }
            let sources = observer.outcome == .refused ? writes : writesByValue[value] ?? []
            steps += sources.count
            // It cannot have observed a source that had returned before this one was called.
            let last = sources.last { self[$0].latestEffect < observer.call }
            let replaced = last.map { self[$0].call } ?? .min
            for index in sources
            where !isKept[index] && self[index].latestEffect >= replaced
                && self[index].call <= observer.latestEffect
            {
                isKept[index] = true
                observers.append(index)
            }
        }
        return self.indices.filter { isKept[$0] }.map { self[$0] }
    }
}
