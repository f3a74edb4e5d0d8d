import Catalog
import Linearizability
import Primitives
import Synchronization

/// The history of all client operations, for the linearizability checker. The simulator runs one
/// job at a time, so the order of calls and returns is exact regardless of the machines' clocks.
package final class ObjectHistory: Sendable {
    private struct State {
        var eventCount = 0
        var operations: [ObjectKey: [ObjectOperation]] = [:]
    }

    private let state = Mutex(State())

    package init() {}

    /// Returns the sequence number for an event that happens now.
    package func mark() -> Int {
        self.state.withLock { state in
            state.eventCount += 1
            return state.eventCount
        }
    }

    /// Records an operation that was called at the event `call` and returns now.
    package func note(
        _ key: ObjectKey, _ action: ObjectOperation.Action, _ outcome: ObjectOperation.Outcome,
        call: Int
    ) {
        let end = self.mark()
        self.state.withLock { state in
            state.operations[key, default: []].append(
                ObjectOperation(action, outcome, call: call, end: end))
        }
    }

    /// The operations on each object, ordered by key.
    package var operations: [(key: ObjectKey, operations: [ObjectOperation])] {
        self.state.withLock { state in
            state.operations.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        }
    }
}
