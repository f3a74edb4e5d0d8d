/// The operations on one folder, and the search for an order in which `FolderModel` explains them
/// (Wing and Gong, "Testing and verifying concurrent objects", 1993).
///
/// Each step of an operation takes effect between its request and its response. One whose outcome
/// is unknown takes any number of its steps, at any later time.
struct FolderHistory {
    struct Operation: CustomStringConvertible {
        let action: FileAction
        /// The times of the request and of the response, on a counter of events.
        let call: Int
        var end = Int.max
        var outcome = FileOutcome.unknown
        /// If it has a precondition, the time from which another change may make that fail.
        var racesSince: Int?

        var description: String { "\(self.action): \(self.outcome)" }
    }

    private struct State: Hashable {
        var model: FolderModel
        var finished: Set<Int> = []
        /// The next steps of operations that have taken some.
        var continuations: [Int: FileAction] = [:]
    }

    private static let maxStates = 200_000

    let rootID: String
    var operations: [Operation] = []
    /// Whether log time may have gone back. A file may then be dated in the future, and such a file
    /// isn't dropped as temporary when it replaces another.
    var timeMayGoBack = false

    /// Returns whether another change may have come between an operation's precondition and it.
    func mayHaveRaced(_ number: Int) -> Bool {
        guard let since = self.operations[number].racesSince else { return false }
        return self.operations.enumerated().contains { other, operation in
            other != number && !operation.action.isRead && operation.end > since
        }
    }

    /// Returns why no order explains the history, or `nil` if one does.
    func violation() -> String? {
        let all = self.operations
        let answered = all.indices.filter { ![.failed, .unknown].contains(all[$0].outcome) }
            .sorted { all[$0].end < all[$1].end }
        let open = all.indices.filter { all[$0].outcome == .unknown }
        var stack = [State(model: FolderModel(rootID: self.rootID))]
        var seen: Set<State> = []
        var furthest = (number: answered.first ?? 0, state: stack[0])
        while let state = stack.popLast() {
            guard let due = answered.first(where: { !state.finished.contains($0) }) else {
                return nil
            }
            guard seen.insert(state).inserted else { continue }
            guard seen.count < Self.maxStates else { return "the checker reached its step limit" }
            if all[due].end > all[furthest.number].end { furthest = (due, state) }
            var successors: [State] = []
            for number in answered + open
            where all[number].call < all[due].end && !state.finished.contains(number) {
                guard let next = self.advance(number, in: state) else { continue }
                // What changes nothing can't be in the way, so no other order needs to be tried.
                if next.finished.contains(number), next.model == state.model,
                    all[number].outcome.changesNothing
                {
                    successors = [next]
                    break
                }
                successors.append(next)
                if self.timeMayGoBack, case .move(_, _, replaces: true) = all[number].action,
                    let kept = self.advance(number, in: state, keepsSource: true)
                {
                    successors.append(kept)
                }
            }
            stack += successors.reversed()
        }
        var (number, state) = furthest
        let action = state.continuations[number] ?? all[number].action
        return "no order explains operation \(number), \(all[number]); "
            + "the model says \(state.model.perform(action, as: number))"
    }

    /// Takes an operation's next step. Returns `nil` if that contradicts its outcome.
    private func advance(_ number: Int, in state: State, keepsSource: Bool = false) -> State? {
        var next = state
        let operation = self.operations[number]
        let action = next.continuations.removeValue(forKey: number) ?? operation.action
        let step = next.model.perform(action, as: number, keepsSource: keepsSource)
        if case .continues(let rest) = step {
            next.continuations[number] = rest
            return next
        }
        next.finished.insert(number)
        if case .changed(let item) = step {
            guard case .changed(let id) = operation.outcome else {
                return operation.outcome == .unknown ? next : nil
            }
            guard let item, let id else { return next }
            return next.model.bind(item, to: id) ? next : nil
        }
        if case .saw(let expected, let items) = step,
            case .saw(expected, let ids) = operation.outcome
        {
            return zip(items, ids).allSatisfy { next.model.bind($0, to: $1) } ? next : nil
        }
        if case .refused(let valid) = step, case .refused(let given) = operation.outcome {
            return given.contains(where: valid.contains) ? next : nil
        }
        return nil
    }
}

extension FileOutcome {
    fileprivate var changesNothing: Bool {
        switch self {
        case .saw, .refused, .failed: true
        case .changed, .unknown: false
        }
    }
}
