// Linearizability checks histories of reads and writes, whether the simulator or a chaos scenario
// recorded them. `ObjectOperation` is one entry of a history, and `LinearizabilityChecker` searches
// for an order that explains them all. `HistoryFile` reads histories that other programs recorded.

import Primitives

/// Checks whether one object's history is linearizable: whether a single register could have
/// produced it, with each operation taking effect between its call and its return.
///
/// It uses the search of Wing and Gong ("Testing and verifying concurrent objects", 1993) with
/// Lowe's memoization ("Testing for linearizability", 2017): linearize an operation that was called
/// before every other returned, continue from there, and backtrack if none is possible. The worst
/// case is exponential, so a step limit ends the search with `.undecided`, which tests treat as a
/// failure.
package struct LinearizabilityChecker {
    /// The result of checking a history.
    package enum Verdict: Sendable, Equatable {
        case linearizable
        /// No valid order exists. `offendingPart` shows why.
        case notLinearizable
        case undecided
    }

    /// The maximum steps of a search. A step takes about the time and memory of one array element.
    static let maxSteps = 200_000_000
    /// The steps that an operation or a state costs, apart from the state's arrays.
    static let fixedSteps = 50

    struct Progress {
        var steps = 0
        /// The time of the first return that the last search didn't get past.
        var time = Int.min
    }

    /// Identifies a state of the search.
    private struct Configuration: Hashable {
        /// The sum of the linearized operations' `hashes`.
        var taken: UInt128 = 0
        var value: UInt64?
        /// Whether an unknown outcome just took effect. To overwrite it now would achieve nothing.
        var mustBeObserved = false
    }

    private struct State {
        var configuration: Configuration
        /// The number of operations that have been called.
        var calledCount = 0
        /// The called operations that are yet to be linearized, latest return first.
        var open: [Int] = []
        /// The open operations with unknown outcomes. Those with equal actions are interchangeable.
        var unknown: [(operation: Int, count: Int)] = []
    }

    /// The operations, in the order of their calls.
    private let operations: [ObjectOperation]
    private let hashes: [UInt128]

    /// Checks the operations on one object, whose value is `initial` before them.
    package static func check(_ operations: [ObjectOperation], initial: UInt64? = nil) -> Verdict {
        var progress = Progress()
        return Self.check(operations, initial: initial, &progress)
    }

    static func check(
        _ operations: [ObjectOperation], initial: UInt64?, _ progress: inout Progress
    ) -> Verdict {
        let checker = LinearizabilityChecker(operations)
        progress.steps += operations.count * Self.fixedSteps
        // Most violations remain if unknown outcomes may take effect repeatedly. That search need
        // not remember which have been used, so it is far smaller.
        if operations.contains(where: { $0.outcome == .unknown }),
            checker.search(from: initial, repeatsUnknown: true, &progress) == .notLinearizable
        {
            return .notLinearizable
        }
        return checker.search(from: initial, repeatsUnknown: false, &progress)
    }

    private init(_ all: [ObjectOperation]) {
        // An unknown outcome matters only if something depends on it. A refusal depends on any.
        let needed = Set(all.compactMap(\.neededValue))
        let hasRefusals = all.contains { $0.outcome == .refused }
        self.operations = all.filter {
            $0.outcome != .unknown
                || $0.action != .get && (hasRefusals || needed.contains($0.action.written))
        }.sorted { $0.call < $1.call }
        var firstUnknown: [ObjectOperation.Action: UInt64] = [:]
        self.hashes = zip(UInt64(1)..., self.operations).map { number, operation in
            var number = number
            if operation.outcome == .unknown {
                number = firstUnknown[operation.action] ?? number
                firstUnknown[operation.action] = number
            }
            return UInt128(StableHash.mix(2 * number)) << 64 | UInt128(StableHash.mix(~number))
        }
    }

    private func search(
        from initial: UInt64?, repeatsUnknown: Bool, _ progress: inout Progress
    ) -> Verdict {
        progress.time = .min
        let limit = progress.steps + Self.maxSteps + self.operations.count * Self.fixedSteps
        var path: [(state: State, choices: [Int])] = []
        var visited: Set<Configuration> = []
        var state = State(configuration: Configuration(value: initial))
        while progress.steps < limit {
            progress.steps += Self.fixedSteps + state.open.count + state.unknown.count
            if visited.insert(state.configuration).inserted {
                self.addCalls(to: &state)
                guard let first = state.open.last else { return .linearizable }
                progress.time = max(progress.time, self.operations[first].end)
                path.append((state, self.choices(in: state)))
            }
            while path.last?.choices.isEmpty == true { path.removeLast() }
            guard let last = path.last?.state else { return .notLinearizable }
            state = last
            self.linearize(path[path.count - 1].choices.removeLast(), in: &state, repeatsUnknown)
        }
        return .undecided
    }

    /// Adds the operations that were called before the first return of an open one.
    private func addCalls(to state: inout State) {
        for index in state.calledCount..<self.operations.count {
            let operation = self.operations[index]
            if let first = state.open.last, self.operations[first].end < operation.call { return }
            state.calledCount += 1
            if operation.outcome != .unknown {
                let position = state.open.firstIndex { self.operations[$0].end <= operation.end }
                state.open.insert(index, at: position ?? state.open.count)
            } else if let position = self.position(ofUnknown: index, in: state) {
                state.unknown[position].count += 1
            } else {
                state.unknown.append((index, 1))
            }
        }
    }

    /// Returns the operations that are worth linearizing next, the most promising one last.
    private func choices(in state: State) -> [Int] {
        let (value, mustBeObserved) = (
            state.configuration.value, state.configuration.mustBeObserved
        )
        let possible = (state.unknown.map(\.operation) + state.open).filter {
            let operation = self.operations[$0]
            return operation.isPossible(on: value) && !(mustBeObserved && operation.isBlindWrite)
                && !(operation.outcome == .unknown && operation.action.written == value)
        }
        // An operation that changes nothing can't stand in another's way.
        return possible.last { !self.operations[$0].writes }.map { [$0] } ?? possible
    }

    private func linearize(_ index: Int, in state: inout State, _ repeatsUnknown: Bool) {
        let operation = self.operations[index]
        if operation.writes { state.configuration.value = operation.action.written }
        state.configuration.mustBeObserved = operation.outcome == .unknown
        if operation.outcome != .unknown {
            state.open.removeAll { $0 == index }
        } else if repeatsUnknown {
            return
        } else if let position = self.position(ofUnknown: index, in: state) {
            state.unknown[position].count -= 1
            if state.unknown[position].count == 0 { state.unknown.remove(at: position) }
        }
        state.configuration.taken &+= self.hashes[index]
    }

    private func position(ofUnknown index: Int, in state: State) -> Int? {
        state.unknown.firstIndex { self.hashes[$0.operation] == self.hashes[index] }
    }
}
