import Synchronization

/// Counts the steps of long work, so that another task can tell slow from stalled.
package final class StepCounter: Sendable {
    private let steps = Atomic<UInt64>(0)

    package init() {}

    var count: UInt64 { self.steps.load(ordering: .relaxed) }

    package func advance() { _ = self.steps.wrappingAdd(1, ordering: .relaxed) }
}

/// Notices that a `StepCounter` stands still. It counts checks instead of time, so a process that
/// was suspended doesn't blame the work.
final class StallDetector: Sendable {
    private let steps: StepCounter
    private let maxIdleChecks: Int
    private let last: Mutex<(count: UInt64, idleChecks: Int)>

    init(_ steps: StepCounter, maxIdleChecks: Int) {
        self.steps = steps
        self.maxIdleChecks = maxIdleChecks
        self.last = Mutex((count: steps.count, idleChecks: 0))
    }

    /// Returns whether the work has stalled.
    func check() -> Bool {
        let count = self.steps.count
        return self.last.withLock { last in
            last.idleChecks = count == last.count ? last.idleChecks + 1 : 0
            last.count = count
            return last.idleChecks >= self.maxIdleChecks
        }
    }
}
