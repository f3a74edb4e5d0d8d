import FileClient
import Primitives

/// The result of the `partitions` scenario.
package struct PartitionReport: ScenarioReport {
    /// The measurements of one fault. A time of `nil` means never.
    package struct Row: Sendable {
        package let schedule: FaultSchedule
        package let requestCount: Int
        package let servedCount: Int
        /// The number of requests that healthy edges didn't serve.
        package let failedCount: Int
        /// The longest wait at healthy edges.
        package let longestWait: Duration?
        package let timeToRefusal: Duration?
        package let timeToUnready: Duration?
        /// The time from the heal until every edge had served every drive.
        package let recovery: Duration?
        /// Wrong responses, and histories that aren't linearizable, in words.
        package let violations: [String]

        /// - Parameter fault: When the fault was in effect.
        package init(
            _ schedule: FaultSchedule, during fault: Range<Duration>, _ history: ChaosHistory
        ) {
            let (healthy, cutOff) = (schedule.healthy, schedule.cutOff)
            self.schedule = schedule
            self.requestCount = history.entries.count
            self.servedCount = history.entries.count(where: \.isServed)
            self.failedCount = history.entries(at: healthy, during: fault).count { !$0.isServed }
            self.longestWait = history.longestWait(at: healthy, during: fault)
            self.timeToRefusal = history.timeToRefusal(at: cutOff, during: fault)
            self.timeToUnready = history.timeToUnready(at: cutOff, during: fault)
            self.recovery = history.recovery(
                of: Array(Set(history.entries.map(\.request.drive))), at: healthy + cutOff,
                from: fault.upperBound)
            self.violations =
                history.violations.map { "found no linearization of \($0)" }
                + history.entries.compactMap { entry in
                    guard case .unexpected(let status) = entry.result else { return nil }
                    return "status \(status) for \(entry.request)"
                }
        }

        /// The targets that were missed by more than the tolerance, in words.
        package var misses: [String] {
            var misses: [String] = []
            func check(_ name: String, _ time: Duration?, target: Duration) {
                if let time, time <= target + PartitionReport.tolerance { return }
                misses.append("\(name): \(text(time)), but the target is \(text(target))")
            }
            switch self.schedule.fault {
            case .link, .bridge, .ring:
                check("longest wait", self.longestWait, target: .seconds(3))
                if self.failedCount > 0 { misses.append("\(self.failedCount) requests failed") }
            case .minority, .leader, .oneWay:
                check("longest wait", self.longestWait, target: .seconds(5))
                check("time to refusal", self.timeToRefusal, target: .seconds(5))
                check("time to /readyz 503", self.timeToUnready, target: .seconds(5))
            case .stalls, .flapping, .mixed:
                break
            }
            if self.recovery == nil { misses.append("no recovery after the heal") }
            return misses
        }

        fileprivate var cells: [String] {
            let refusal = [self.timeToRefusal, self.timeToUnready].map {
                self.schedule.cutOff.isEmpty ? "-" : text($0)
            }
            let counts = [self.requestCount, self.servedCount, self.failedCount].map { "\($0)" }
            let verdict = self.violations.isEmpty ? "ok" : "VIOLATED"
            return [self.schedule.fault.rawValue] + counts + [text(self.longestWait)] + refusal
                + [text(self.recovery), verdict]
        }
    }

    /// Allows for five nodes and their clients sharing one machine.
    private static let tolerance: Duration = .seconds(1)
    private static let maxProblemsShown = 10
    private static let heading = [
        "fault", "requests", "served", "failed", "longest wait", "refusal", "/readyz 503",
        "recovery", "history",
    ]

    package let rows: [Row]

    package var passed: Bool { self.rows.allSatisfy { $0.violations.isEmpty && $0.misses.isEmpty } }

    package var lines: [String] {
        let problems = self.rows.flatMap { row in
            (row.violations + row.misses).prefix(Self.maxProblemsShown).map {
                "\(row.schedule.fault.rawValue): \($0)"
            }
        }
        return TextTable.lines([Self.heading] + self.rows.map(\.cells)) + problems
    }
}

/// Formats a time in milliseconds, where `nil` means never.
func text(_ time: Duration?) -> String {
    time.map { "\($0.wholeNanoseconds / 1_000_000) ms" } ?? "never"
}
