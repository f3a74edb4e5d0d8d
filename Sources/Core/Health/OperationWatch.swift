import Primitives

/// Tells stalled operations from slow ones, by comparing consecutive `OperationList`s.
struct OperationWatch: Sendable {
    /// How long an operation may make no progress. With the reports' delay, it is under 2 minutes.
    private static let stallLimit: Duration = .seconds(90)
    /// Rounds that are further apart prove nothing: an operation may have ended and begun again.
    private static let maxGap: Duration = .seconds(15)

    private var seen: [String: (entry: OperationList.Entry, idleSince: Instant)] = [:]
    /// The first and the last of the rounds without a gap.
    private var rounds: (first: Instant, last: Instant)?

    /// Records a round, and returns its operations.
    ///
    /// - Parameter stalls: The monitors' details of `operation_stalled`. A node that has only just
    ///   begun to watch believes them until it sees progress.
    mutating func observe(_ entries: [OperationList.Entry], stalls: [String], at now: Instant)
        -> [LongOperation]
    {
        var (first, before) = (now, self.seen)
        if let rounds = self.rounds, now - rounds.last <= Self.maxGap {
            first = rounds.first
        } else {
            before = [:]
        }
        self.rounds = (first, now)
        self.seen = [:]
        var operations: [LongOperation] = []
        for entry in entries {
            var idleSince = now
            let isDue = !entry.isAdvancing && entry.wait?.isExpected != true
            if isDue, let last = before[entry.name], entry.steps == last.entry.steps,
                entry.left >= last.entry.left
            {
                idleSince = last.idleSince
            }
            self.seen[entry.name] = (entry, idleSince)
            // A node that began to watch 10 s ago can't have seen 90 s without progress, and would
            // contradict the monitors. So it takes their word if it has seen none since `first`.
            let isReported =
                isDue && idleSince == first
                && stalls.contains { $0.utf8.starts(with: "\(entry.name): ".utf8) }
            var operation = LongOperation(name: entry.name, progress: entry.progress)
            operation.isStalled =
                entry.hasGivenUp || isReported || now - idleSince >= Self.stallLimit
            operation.reason = entry.wait?.reason
            if operation.isStalled, operation.reason == nil {
                operation.reason = "no progress; see the log of \(entry.performer)"
            }
            if operation.reason == nil { operation.secondsLeft = entry.secondsLeft }
            operations.append(operation)
        }
        return operations
    }
}
