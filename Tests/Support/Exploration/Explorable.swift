// Exploration visits every state that a protocol's real core can reach within small bounds. Start
// with `Explorable`. `VoterModel` and `FoundingModel` supply the networks, disks and faults.

/// A system with finitely many states, all of whose nondeterminism is in its choices.
package protocol Explorable {
    associatedtype State: Hashable
    associatedtype Choice

    func start() throws(Counterexample) -> State
    func choices(in state: State) -> [Choice]
    /// Takes one step, and throws if that violates a property.
    func apply(_ choice: Choice, to state: inout State) throws(Counterexample)
    func isGoal(_ state: State) -> Bool
    func describe(_ choice: Choice, in state: State) -> String
}

/// A violated property, and the steps that lead to it.
package struct Counterexample: Error, CustomStringConvertible {
    package let reason: String
    package var steps: [String] = []

    package var description: String { ([self.reason] + self.steps).joined(separator: "\n  ") }
}

extension Explorable {
    /// Visits all states, breadth first, and counts them.
    ///
    /// Like TLC, it remembers states by 64-bit hashes. Among ten million, two collide in one run of
    /// 300,000, and each run has another hash seed.
    ///
    /// - Throws: A shortest counterexample, or one without steps if the search is too large or
    ///   reaches no goal.
    package func explore(maxStates: Int = 20_000_000) throws(Counterexample) -> (
        states: Int, goals: Int
    ) {
        let start = try self.start()
        var seen: Set = [start.hashValue]
        var origins: [(parent: Int32, choice: Int32)] = [(0, 0)]
        var (level, number, goals) = ([start], 0, 0)
        while !level.isEmpty {
            var nextLevel: [State] = []
            for state in level {
                if self.isGoal(state) { goals += 1 }
                for (place, choice) in self.choices(in: state).enumerated() {
                    var next = state
                    let origin = (parent: Int32(number), choice: Int32(place))
                    do { try self.apply(choice, to: &next) } catch {
                        let path = sequence(first: origin) {
                            $0.parent == 0 ? nil : origins[Int($0.parent)]
                        }
                        let steps = self.replay(path.reversed().map { Int($0.choice) }, from: start)
                        throw Counterexample(reason: error.reason, steps: steps)
                    }
                    guard seen.insert(next.hashValue).inserted else { continue }
                    origins.append(origin)
                    nextLevel.append(next)
                }
                number += 1
                guard seen.count <= maxStates else {
                    throw Counterexample(reason: "too many states")
                }
            }
            level = nextLevel
        }
        guard goals > 0 else { throw Counterexample(reason: "no goal among \(number) states") }
        return (number, goals)
    }

    private func replay(_ path: [Int], from start: State) -> [String] {
        var (state, steps) = (start, [String]())
        for place in path {
            let choice = self.choices(in: state)[place]
            steps.append(self.describe(choice, in: state))
            do { try self.apply(choice, to: &state) } catch { break }
        }
        return steps
    }
}

/// Numbers distinct values, so that the states which contain them are cheap to copy and to hash.
struct Numbering<Value: Hashable> {
    private var values: [Value] = []
    private var numbers: [Value: Int32] = [:]

    subscript(number: Int32) -> Value { self.values[Int(number)] }

    mutating func number(of value: Value) -> Int32 {
        if let known = self.numbers[value] { return known }
        self.numbers[value] = Int32(self.values.count)
        self.values.append(value)
        return Int32(self.values.count - 1)
    }
}
