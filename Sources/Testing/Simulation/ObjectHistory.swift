import Catalog
import Linearizability
import Primitives

/// The history of all client operations, for the linearizability checker. The simulator runs one
/// job at a time, so the order of calls and returns is exact regardless of the machines' clocks.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class ObjectHistory: @unchecked Sendable {
    private var eventCount = 0
    private var byKey: [ObjectKey: [ObjectOperation]] = [:]

    package init() {}

    /// Returns the sequence number for an event that happens now.
    package func mark() -> Int {
        self.eventCount += 1
        return self.eventCount
    }

    /// Records an operation that was called at the event `call` and returns now.
    package func note(
        _ key: ObjectKey, _ action: ObjectOperation.Action, _ outcome: ObjectOperation.Outcome,
        call: Int
    ) {
        let operation = ObjectOperation(action, outcome, call: call, end: self.mark())
        self.byKey[key, default: []].append(operation)
    }

    /// The operations on each object, ordered by key.
    package var operations: [(key: ObjectKey, operations: [ObjectOperation])] {
        self.byKey.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
}
