import IORuntime
import Primitives

/// How certain it is that a condition held during a period: Kleene's three-valued logic.
enum Certainty: Comparable {
    case never
    case maybe
    case always

    init(_ holds: Bool) { self = holds ? .always : .never }

    /// The certainty when any one of several cases may be the true one.
    init(oneOf cases: [Certainty]) {
        self = cases.allSatisfy { $0 == cases[0] } ? cases[0] : .maybe
    }

    static func & (left: Self, right: Self) -> Self { min(left, right) }
    static func | (left: Self, right: Self) -> Self { max(left, right) }
}

/// One value in the cluster, such as a grant, as its clients know it: a regular register (Lamport,
/// "On Interprocess Communication") with several writers.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class Register<Value>: @unchecked Sendable {
    struct Write {
        let value: Value
        let began: Instant
        /// `nil` while the outcome is unknown. Such a write may take effect at any later time.
        var acknowledged: Instant?
        var isRefused = false
    }

    var writes: [Write]

    init(_ value: Value) {
        let start = Instant(nanoseconds: 0)
        self.writes = [Write(value: value, began: start, acknowledged: start)]
    }

    /// The value of the last write that wasn't refused. It only guides the choice of requests.
    var latest: Value { (self.writes.last { !$0.isRefused } ?? self.writes[0]).value }

    /// Returns the writes whose value may have been current at some time since `start`.
    func candidates(since start: Instant) -> [Write] {
        let settled = self.writes.last { $0.acknowledged.map { $0 <= start } ?? false }
        return self.writes.filter { write in
            guard let settled, let end = write.acknowledged else { return !write.isRefused }
            return end > settled.began || write.began == settled.began
        }
    }

    func holds(since start: Instant, _ condition: (Value) -> Certainty) -> Certainty {
        Certainty(oneOf: self.candidates(since: start).map { condition($0.value) })
    }
}

extension Register where Value: Equatable {
    func equals(_ value: Value, since start: Instant) -> Certainty {
        self.holds(since: start) { Certainty($0 == value) }
    }
}
