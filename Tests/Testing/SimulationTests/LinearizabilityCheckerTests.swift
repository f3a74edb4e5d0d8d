import Linearizability
import Primitives
import SimulatedRuntime
import Testing

struct LinearizabilityCheckerTests {
    private typealias Operation = ObjectOperation

    private static func check(_ operations: [ObjectOperation]) -> LinearizabilityChecker.Verdict {
        LinearizabilityChecker.check(operations)
    }

    @Test func `a sequential history is linearizable`() {
        #expect(
            Self.check([
                Operation(.get, .read(nil), call: 1, end: 2),
                Operation(.put(1, .absent), .done, call: 3, end: 4),
                Operation(.put(2, .absent), .refused, call: 5, end: 6),
                Operation(.put(3, .matches(1)), .done, call: 7, end: 8),
                Operation(.get, .read(3), call: 9, end: 10),
                Operation(.delete, .done, call: 11, end: 12),
                Operation(.get, .read(nil), call: 13, end: 14),
            ]) == .linearizable)
    }

    @Test func `a stale read is not linearizable`() {
        let verdict = Self.check([
            Operation(.put(1, .none), .done, call: 1, end: 2),
            Operation(.put(2, .none), .done, call: 3, end: 4),
            Operation(.get, .read(1), call: 5, end: 6),
        ])
        #expect(verdict == .notLinearizable)
    }

    @Test func `a lost acknowledged put is not linearizable`() {
        let verdict = Self.check([
            Operation(.put(1, .none), .done, call: 1, end: 2),
            Operation(.get, .read(nil), call: 3, end: 4),
        ])
        #expect(verdict != .linearizable)
    }

    @Test func `concurrent operations may take effect in either order`() {
        for seen: UInt64 in [1, 2] {
            #expect(
                Self.check([
                    Operation(.put(1, .none), .done, call: 1, end: 10),
                    Operation(.put(2, .none), .done, call: 2, end: 9),
                    Operation(.get, .read(seen), call: 11, end: 12),
                ]) == .linearizable)
        }
    }

    @Test func `a put of unknown outcome may take effect late or never, but at most once`() {
        let put = Operation(.put(1, .none), .unknown, call: 1, end: 2)
        let other = Operation(.put(2, .none), .done, call: 3, end: 4)
        #expect(
            Self.check([put, other, Operation(.get, .read(2), call: 5, end: 6)]) == .linearizable)
        #expect(
            Self.check([put, other, Operation(.get, .read(1), call: 5, end: 6)]) == .linearizable)
        #expect(
            Self.check([
                put, other, Operation(.get, .read(1), call: 5, end: 6),
                Operation(.get, .read(2), call: 7, end: 8),
            ]) != .linearizable)
    }

    @Test func `the outcome of a conditional put must match its condition`() {
        #expect(
            Self.check([
                Operation(.put(1, .none), .done, call: 1, end: 2),
                Operation(.put(2, .absent), .done, call: 3, end: 4),
            ]) != .linearizable)
        #expect(
            Self.check([
                Operation(.put(1, .none), .done, call: 1, end: 2),
                Operation(.put(2, .matches(1)), .refused, call: 3, end: 4),
            ]) != .linearizable)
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
        #expect(Self.check(operations) == .linearizable)
        operations.append(Operation(.get, .read(10_000), call: time + 100, end: time + 101))
        #expect(Self.check(operations) != .linearizable)
    }
}
