import IORuntime
import Primitives

/// How a scenario ended.
package protocol ScenarioReport: Sendable {
    var passed: Bool { get }
    var lines: [String] { get }
}

extension ScenarioReport {
    var outcome: String { self.passed ? "passed" : "FAILED" }
}

/// A report that consists only of text.
@Memberwise package struct Verdict: ScenarioReport {
    package let passed: Bool
    package let lines: [String]
}

/// Shows a scenario on standard output: a live line of faults and operations, and then the verdict.
package struct Watcher: Sendable {
    package typealias Scenario =
        @Sendable (ProcessCluster, _ log: @escaping @Sendable (String) -> Void) async throws ->
        any ScenarioReport

    /// A terminal's live line is redrawn. A log gets a new one, less often.
    private static let terminalInterval: Duration = .milliseconds(250)
    private static let logInterval: Duration = .seconds(10)

    private let name: String
    private let cluster: ProcessCluster
    private let page: String?
    /// The escape sequence that removes the live line, or nothing in a log.
    private let erase = Terminal.isTerminal(.output) ? "\r\u{1B}[K" : ""

    /// - Parameter page: The file to write the `VerdictPage` to, if any.
    package init(_ name: String, _ cluster: ProcessCluster, page: String?) {
        self.name = name
        self.cluster = cluster
        self.page = page
    }

    /// Runs a scenario, passing it a function that prints a line of progress. Returns whether the
    /// scenario passed and its page could be written. The caller must be on the cluster's loop.
    package func run(_ scenario: Scenario) async -> Bool {
        let liveLine = self.cluster.loop.spawn { await self.showProgress() }
        let verdict: any ScenarioReport
        do { verdict = try await scenario(self.cluster) { self.log($0) } } catch {
            verdict = Verdict(passed: false, lines: ["error: \(error)"])
        }
        liveLine.cancel()
        await liveLine.finished()

        let record = self.cluster.timeline.record
        var passed = verdict.passed
        self.log("\n" + verdict.lines.joined(separator: "\n") + "\n")
        if let path = self.page {
            let page = VerdictPage(self.name, verdict, record, span: self.cluster.timeline.elapsed)
            do {
                try await self.cluster.write(page.html, to: path)
                self.log("the verdict and the timeline are in \(path)")
            } catch {
                Terminal.write("error: cannot write \(path): \(error)\n", to: .errors)
                passed = false
            }
        }
        self.log(
            "\(self.name): \(verdict.outcome) faults=\(record.faults.count) "
                + "operations=\(record.total.succeeded)")
        return passed
    }

    private func log(_ line: String) { Terminal.write(self.erase + line + "\n", to: .output) }

    private func showProgress() async {
        let isLog = self.erase.isEmpty
        let interval = isLog ? Self.logInterval : Self.terminalInterval
        while true {
            do { try await self.cluster.loop.sleep(for: interval) } catch { return }
            let record = self.cluster.timeline.record
            let total = record.total
            let line =
                "[\(clockText(self.cluster.timeline.elapsed))] faults \(record.faults.count), "
                + "operations \(total.succeeded) ok and \(total.failed) failed"
                + (record.faults.last.map { "; last fault: \($0.summary)" } ?? "")
            // A line that wraps cannot be redrawn.
            let width = (Terminal.width(.output) ?? 80) - 1
            Terminal.write(isLog ? line + "\n" : self.erase + line.prefix(width), to: .output)
        }
    }
}

/// Formats a time as minutes and seconds, such as `2:05`.
func clockText(_ time: Duration) -> String {
    let (minutes, seconds) = time.components.seconds.quotientAndRemainder(dividingBy: 60)
    return "\(minutes):\(seconds < 10 ? "0" : "")\(seconds)"
}
