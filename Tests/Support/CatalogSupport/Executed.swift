// CatalogSupport executes commands without a replica. It also has `DriveModel`, the reference model
// against which random drive tests are checked.

package import Catalog
package import OrderedStorage
package import Primitives

/// The effects of commands that a leader has evaluated and a replica has applied.
package struct Executed: Equatable, Sendable {
    package let results: [CommandResult]
    package let duplicateCommands: Int
    package let batch: WriteBatch
    package let invalidations: [Invalidation]
    package let position: AppliedPosition
}

extension Catalog {
    /// Evaluates commands, and applies the encoded entry. The caller writes the batch.
    ///
    /// - Parameter skew: The sum of the jumps of `clock`. All other time counts as uptime.
    package func execute(
        _ commands: [CatalogCommand], at index: LogIndex, clock: Timestamp, skew: Duration = .zero,
        history: UInt64 = 0, reading state: any OrderedReader
    ) throws(StoreError) -> Executed {
        let clock = ClockReading(
            date: clock, term: Term(1), uptime: .milliseconds(clock.milliseconds) - skew)
        let evaluation = try self.evaluate(
            [commands], at: index, clock: clock, history: history, reading: state)
        let applied = try self.apply(
            payload: evaluation.payload, at: index, term: Term(1), reading: state)
        return Executed(
            results: evaluation.results, duplicateCommands: evaluation.duplicateCommands,
            batch: applied.batch,
            invalidations: applied.invalidations, position: applied.position)
    }
}

extension ClockReading {
    /// Creates the reading of a leader that has been running since 1970 with a correct clock.
    package init(steady date: Timestamp) {
        self.init(date: date, term: Term(1), uptime: .milliseconds(date.milliseconds))
    }
}
