// Linearizability checks histories of reads and writes, whether the simulator or a chaos scenario
// recorded them. `ObjectOperation` is one entry of a history, and `LinearizabilityChecker` searches
// for an order that explains them all. `HistoryFile` reads histories that other programs recorded.

import Primitives

/// Checks whether one object's history is linearizable: whether a single register could have
/// produced it, with each operation taking effect between its call and its return.
///
/// It uses the search of Wing and Gong ("Testing and verifying concurrent objects", 1993) with
/// Lowe's memoization ("Testing for linearizability", 2017): linearize the first possible call,
/// continue from there, and backtrack on reaching the return of a call that is not linearized. The
/// worst case is exponential, so a step limit ends the search with `.undecided`, which tests treat
/// as a failure.
package struct LinearizabilityChecker {
    /// The result of checking a history.
    package enum Verdict: Sendable, Equatable {
        case linearizable
        /// No valid order exists. `offendingPart` shows why.
        case notLinearizable
        case undecided
    }

    /// The maximum number of search steps.
    package static let stepLimit = 5_000_000

    private struct Event {
        let operation: Int
        let isCall: Bool
        var previous: Int
        var next: Int
        /// The position of a call's return event.
        var match: Int
    }

    /// A visited search state: a hash of the linearized operations, and the resulting value.
    private struct Configuration: Hashable {
        let taken: UInt128
        let value: UInt64?
    }

    private let operations: [ObjectOperation]
    /// A doubly linked list whose sentinel is at position 0.
    private var events: [Event]
    /// The XOR of the linearized operations' `mask`s (Zobrist hashing).
    private var taken: UInt128 = 0

    /// Checks the operations on one object, whose value is `initial` before them.
    package static func check(_ operations: [ObjectOperation], initial: UInt64? = nil) -> Verdict {
        // Each unknown outcome can double the search, but matters only if something depends on it.
        let relevant = operations.filter { operation in
            operation.outcome != .unknown
                || operation.action != .get
                    && operations.contains { $0.dependsOn(operation.action.written) }
        }
        var checker = LinearizabilityChecker(relevant)
        return checker.search(from: initial)
    }

    private init(_ operations: [ObjectOperation]) {
        self.operations = operations
        var order: [(time: Int, operation: Int, isCall: Bool)] = []
        for (number, operation) in operations.enumerated() {
            order.append((operation.call, number, true))
            order.append((operation.latestEffect, number, false))
        }
        order.sort { ($0.time, $0.operation) < ($1.time, $1.operation) }
        var events = [Event(operation: -1, isCall: false, previous: -1, next: -1, match: -1)]
        var calls = [Int](repeating: 0, count: operations.count)
        for (_, operation, isCall) in order {
            let position = events.count
            events[position - 1].next = position
            events.append(
                Event(
                    operation: operation, isCall: isCall, previous: position - 1, next: -1,
                    match: -1))
            if isCall {
                calls[operation] = position
            } else {
                events[calls[operation]].match = position
            }
        }
        self.events = events
    }

    private mutating func search(from initial: UInt64?) -> Verdict {
        var path: [(event: Int, value: UInt64?)] = []
        var tried: Set<Configuration> = []
        var value = initial
        var position = self.events[0].next
        var steps = 0
        while self.events[0].next >= 0 {
            steps += 1
            if steps > Self.stepLimit { return .undecided }
            let event = self.events[position]
            if event.isCall {
                if let after = Self.step(self.operations[event.operation], value),
                    tried.insert(self.configuration(with: event.operation, after)).inserted
                {
                    path.append((position, value))
                    value = after.value
                    self.lift(position)
                    position = self.events[0].next
                } else {
                    position = event.next
                }
            } else {
                guard let last = path.popLast() else { return .notLinearizable }
                value = last.value
                self.putBack(last.event)
                position = self.events[last.event].next
            }
        }
        return .linearizable
    }

    private struct Value { let value: UInt64? }

    /// Returns the value after an operation, or `nil` if its outcome is impossible for `value`.
    private static func step(_ operation: ObjectOperation, _ value: UInt64?) -> Value? {
        switch operation.action {
        case .get:
            return operation.outcome == .read(value) ? Value(value: value) : nil
        case .delete:
            return Value(value: nil)
        case .put(let new, let condition):
            let holds =
                switch condition {
                case .none: true
                case .absent: value == nil
                case .matches(let wanted): value == wanted
                }
            switch operation.outcome {
            case .done: return holds ? Value(value: new) : nil
            case .refused: return holds ? nil : Value(value: value)
            case .unknown: return Value(value: holds ? new : value)
            case .read: return nil
            }
        }
    }

    private func configuration(with operation: Int, _ after: Value) -> Configuration {
        Configuration(taken: self.taken ^ Self.mask(operation), value: after.value)
    }

    private static func mask(_ operation: Int) -> UInt128 {
        let number = 2 * UInt64(operation)
        return UInt128(StableHash.mix(number + 1)) << 64 | UInt128(StableHash.mix(number + 2))
    }

    /// Removes a call and its return from the list.
    private mutating func lift(_ call: Int) {
        self.taken ^= Self.mask(self.events[call].operation)
        self.unlink(call)
        self.unlink(self.events[call].match)
    }

    private mutating func putBack(_ call: Int) {
        self.taken ^= Self.mask(self.events[call].operation)
        self.link(self.events[call].match)
        self.link(call)
    }

    private mutating func unlink(_ position: Int) {
        let event = self.events[position]
        self.events[event.previous].next = event.next
        if event.next >= 0 { self.events[event.next].previous = event.previous }
    }

    private mutating func link(_ position: Int) {
        let event = self.events[position]
        self.events[event.previous].next = position
        if event.next >= 0 { self.events[event.next].previous = position }
    }
}
