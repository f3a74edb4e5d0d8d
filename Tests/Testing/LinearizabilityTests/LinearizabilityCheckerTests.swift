import Linearizability
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

struct LinearizabilityCheckerTests {
    private typealias Operation = ObjectOperation

    private static func check(_ operations: [ObjectOperation]) -> LinearizabilityChecker.Verdict {
        LinearizabilityChecker.check(operations)
    }

    @Test func `a sequential history is linearizable`() {
        expectEqual(
            Self.check([
                Operation(.get, .read(nil), call: 1, end: 2),
                Operation(.put(1, .absent), .done, call: 3, end: 4),
                Operation(.put(2, .absent), .refused, call: 5, end: 6),
                Operation(.put(3, .matches(1)), .done, call: 7, end: 8),
                Operation(.get, .read(3), call: 9, end: 10),
                Operation(.delete, .done, call: 11, end: 12),
                Operation(.get, .read(nil), call: 13, end: 14),
            ]), .linearizable)
    }

    @Test func `a stale read is not linearizable`() {
        let verdict = Self.check([
            Operation(.put(1, .none), .done, call: 1, end: 2),
            Operation(.put(2, .none), .done, call: 3, end: 4),
            Operation(.get, .read(1), call: 5, end: 6),
        ])
        expectEqual(verdict, .notLinearizable)
    }

    @Test func `a lost acknowledged put is not linearizable`() {
        let verdict = Self.check([
            Operation(.put(1, .none), .done, call: 1, end: 2),
            Operation(.get, .read(nil), call: 3, end: 4),
        ])
        expectEqual(verdict, .notLinearizable)
    }

    @Test func `concurrent operations may take effect in either order`() {
        for seen: UInt64 in [1, 2] {
            expectEqual(
                Self.check([
                    Operation(.put(1, .none), .done, call: 1, end: 10),
                    Operation(.put(2, .none), .done, call: 2, end: 9),
                    Operation(.get, .read(seen), call: 11, end: 12),
                ]), .linearizable)
        }
    }

    @Test func `a put of unknown outcome may take effect late or never, but at most once`() {
        let put = Operation(.put(1, .none), .unknown, call: 1, end: 2)
        let other = Operation(.put(2, .none), .done, call: 3, end: 4)
        expectEqual(
            Self.check([put, other, Operation(.get, .read(2), call: 5, end: 6)]), .linearizable)
        expectEqual(
            Self.check([put, other, Operation(.get, .read(1), call: 5, end: 6)]), .linearizable)
        expectEqual(
            Self.check([
                put, other, Operation(.get, .read(1), call: 5, end: 6),
                Operation(.get, .read(2), call: 7, end: 8),
            ]), .notLinearizable)
    }

    @Test func `the outcome of a conditional put must match its condition`() {
        expectEqual(
            Self.check([
                Operation(.put(1, .none), .done, call: 1, end: 2),
                Operation(.put(2, .absent), .done, call: 3, end: 4),
            ]), .notLinearizable)
        expectEqual(
            Self.check([
                Operation(.put(1, .none), .done, call: 1, end: 2),
                Operation(.put(2, .matches(1)), .refused, call: 3, end: 4),
            ]), .notLinearizable)
    }

    /// A history of a real register passes, and fails once a read of an unwritten value is added.
    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `random histories pass until a wrong read is added`(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        var operations: [ObjectOperation] = []
        var value: UInt64?
        var time = 0
        for number in 0..<300 as Range<UInt64> {
            // Each operation takes effect at a distinct instant between its call and its return.
            time += 10
            let call = time - generator.below(25)
            let end = time + 1 + generator.below(25)
            switch generator.below(3) {
            case 0:
                value = number
                operations.append(Operation(.put(number, .none), .done, call: call, end: end))
            case 1:
                operations.append(Operation(.get, .read(value), call: call, end: end))
            default:
                value = nil
                operations.append(Operation(.delete, .done, call: call, end: end))
            }
        }
        expectEqual(Self.check(operations), .linearizable)
        operations.append(Operation(.get, .read(10_000), call: time + 100, end: time + 101))
        expectEqual(Self.check(operations), .notLinearizable)
    }

    private static func randomOperation(_ generator: inout SeededGenerator) -> Operation {
        let (value, other) = (UInt64(generator.below(3)), UInt64(generator.below(3)))
        let kinds: [(Operation.Action, Operation.Outcome)] = [
            (.get, .read(value)), (.get, .read(nil)), (.delete, .done), (.delete, .unknown),
            (.put(value, .none), .done), (.put(value, .none), .unknown),
            (.put(value, .absent), .done), (.put(value, .absent), .refused),
            (.put(value, .matches(other)), .done), (.put(value, .matches(other)), .refused),
            (.put(value, .matches(other)), .unknown),
        ]
        let ((action, outcome), call) = (kinds[generator.below(kinds.count)], generator.below(20))
        return Operation(action, outcome, call: call, end: call + generator.below(10))
    }

    /// Tries every order.
    private static func hasOrder(_ operations: [Operation], from value: UInt64?) -> Bool {
        let ends = operations.filter { $0.outcome != .unknown }.map(\.end)
        guard let firstEnd = ends.min() else { return true }
        return operations.indices.contains { index in
            var rest = operations
            let next = rest.remove(at: index)
            guard next.call <= firstEnd else { return false }
            switch next.action {
            case .get: return next.outcome == .read(value) && Self.hasOrder(rest, from: value)
            case .delete: return Self.hasOrder(rest, from: nil)
            case .put(let new, let condition):
                let holds = condition == .none || condition == value.map { .matches($0) } ?? .absent
                return holds != (next.outcome == .refused)
                    && Self.hasOrder(rest, from: holds ? new : value)
            }
        }
    }

    @Test func `verdicts and offending parts agree with a search of every order`() {
        var generator = SeededGenerator(seed: 1)
        var violations = 0
        for _ in 0..<5_000 {
            let history = (0...generator.below(9)).map { _ in Self.randomOperation(&generator) }
            let isValid = Self.hasOrder(history, from: nil)
            #expect(Self.check(history) == (isValid ? .linearizable : .notLinearizable))
            let part = LinearizabilityChecker.offendingPart(of: history)
            expectEqual(Self.hasOrder(part, from: nil), isValid)
            if !isValid { violations += 1 }
        }
        #expect((1_000...4_000).contains(violations))
    }

    @Test func `many unknown outcomes neither hide a violation nor lengthen its proof`() {
        var operations = (0..<300 as Range<UInt64>).flatMap { number in
            let time = 4 * Int(number)
            return [
                Operation(.put(number % 5, .matches(number % 4)), .unknown, call: time, end: time),
                Operation(.put(number % 3, .none), .done, call: time + 1, end: time + 2),
                Operation(.get, .read(number % 3), call: time + 2, end: time + 3),
            ]
        }
        let wrong = Operation(.get, .read(5), call: 1_000, end: 1_010)
        operations.append(wrong)
        expectEqual(LinearizabilityChecker.offendingPart(of: operations), [wrong])
    }
}
