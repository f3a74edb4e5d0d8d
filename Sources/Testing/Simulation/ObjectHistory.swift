import Catalog
import Primitives
import Synchronization

/// One client operation on an object, with its outcome.
package struct ObjectOperation: Sendable, Equatable {
    /// A put's precondition on the current value.
    package enum Condition: Sendable, Equatable {
        case none
        case absent
        case matches(UInt64)
    }

    /// The requested operation. All puts of a history write distinct values.
    package enum Action: Sendable, Equatable, CustomStringConvertible {
        case put(UInt64, Condition)
        case delete
        case get

        package var description: String {
            switch self {
            case .put(let value, _): "put of body \(value)"
            case .delete: "delete"
            case .get: "get"
            }
        }
    }

    /// The result of an operation, as its client saw it.
    package enum Outcome: Sendable, Equatable {
        /// The put or delete took effect.
        case done
        /// The precondition failed.
        case refused
        /// The get returned this value, or `nil` if the object didn't exist.
        case read(UInt64?)
        /// The operation may take effect at any time after its call, or never.
        case unknown
    }

    package let action: Action
    package let outcome: Outcome
    /// The sequence number of the call among all events of the run; `end` is that of the return.
    package let call: Int
    package let end: Int

    package init(_ action: Action, _ outcome: Outcome, call: Int, end: Int) {
        self.action = action
        self.outcome = outcome
        self.call = call
        self.end = end
    }
}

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
