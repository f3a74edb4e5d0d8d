import FileClient
import Primitives

/// The result of a scenario that runs the `ChaosWorkload`.
package struct ChaosReport: Sendable {
    private let history: Snapshot
    private let seed: UInt64
    private let span: Duration
    private let checkSpan: Duration

    /// A copy of the final history.
    private struct Snapshot: Sendable {
        let ledger: WriteLedger
        let kills: [ChaosHistory.Kill]
        let violations: [ChaosHistory.Violation]
        let reads: Int
        let failures: ChaosHistory.Failures
        let finalReads: Int
        let longestWriteGap: Duration
    }

    /// The maximum number of violations listed individually.
    private static let shownViolations = 20

    init(
        _ history: ChaosHistory, seed: UInt64, span: Duration, checkSpan: Duration
    ) async {
        self.history = Snapshot(
            ledger: await history.ledger, kills: await history.kills,
            violations: await history.violations, reads: await history.reads,
            failures: await history.failures, finalReads: await history.finalReads,
            longestWriteGap: await history.longestWriteGap)
        self.seed = seed
        self.span = span
        self.checkSpan = checkSpan
    }

    /// The number of objects whose final read failed or was incorrect.
    package var losses: Int {
        self.history.violations.filter(\.isFinal).count + self.history.failures.finalReads
    }

    package var wrongReads: Int { self.history.violations.filter { !$0.isFinal }.count }

    /// The number of kills after which some bucket didn't resume writes.
    package var stalls: Int { self.history.kills.filter { $0.everyBucket == nil }.count }

    package var passed: Bool { self.losses == 0 && self.wrongReads == 0 && self.stalls == 0 }

    package var lines: [String] {
        let ledger = self.history.ledger
        let kills = self.history.kills
        var lines = [
            "seed \(self.seed), \(Self.seconds(self.span)) of load, "
                + "\(Self.seconds(self.checkSpan)) of final reads",
            "",
            "writes acknowledged          \(ledger.acknowledgedWrites) "
                + "(\(ledger.acknowledgedBytes >> 20) MiB, \(ledger.objects.count) objects)",
            "writes not sent              \(ledger.unsentWrites) (their only edge was down)",
            "writes of unknown outcome    \(ledger.unknownWrites)"
                + Self.example(self.history.failures.lastWrite),
            "reads during the load        \(self.history.reads), "
                + "\(self.history.failures.reads) failed"
                + Self.example(self.history.failures.lastRead),
            "final reads                  \(self.history.finalReads)",
            "longest without a write      \(Self.milliseconds(self.history.longestWriteGap))",
            "losses                       \(self.losses)",
            "wrong reads during the load  \(self.wrongReads)",
        ]
        if !kills.isEmpty {
            let ofLeaders = kills.filter { !$0.ledGroups.isEmpty }
            lines += [
                "",
                "kills                        \(kills.count), "
                    + "\(kills.filter { $0.nodes.count > 1 }.count) of two nodes at once, "
                    + "\(ofLeaders.count) of a leader",
                "kill to first write          " + Self.spread(kills.compactMap(\.firstWrite)),
                "kill to write in all buckets " + Self.spread(kills.compactMap(\.everyBucket)),
                "  when a leader was killed   " + Self.spread(ofLeaders.compactMap(\.everyBucket)),
                "kills that stopped writes    \(self.stalls)",
            ]
        }
        for violation in self.history.violations.prefix(Self.shownViolations) {
            lines.append(
                "  \(violation.object): \(violation.verdict), read through \(violation.edge)"
                    + (violation.isFinal ? " (final read)" : ""))
        }
        if let failure = self.history.failures.lastFinalRead { lines.append("  \(failure)") }
        lines += ["", self.passed ? "PASSED" : "FAILED"]
        return lines
    }

    static func line(of kill: ChaosHistory.Kill) -> String {
        let nodes = kill.nodes.map(\.description).joined(separator: " and ")
        let groups = kill.ledGroups.map(\.description).joined(separator: ", ")
        let led = groups.isEmpty ? "not a leader" : "leader of groups \(groups)"
        let first = kill.firstWrite.map(Self.milliseconds) ?? "never"
        let every = kill.everyBucket.map(Self.milliseconds) ?? "never"
        return "killed node \(nodes) (\(led)): first write after \(first), in every bucket "
            + "after \(every)"
    }

    private static func example(_ text: String?) -> String { text.map { "; last: \($0)" } ?? "" }

    private static func spread(_ spans: [Duration]) -> String {
        let sorted = spans.sorted()
        guard let last = sorted.last else { return "-" }
        return "median \(Self.milliseconds(sorted[sorted.count / 2])), "
            + "longest \(Self.milliseconds(last))"
    }

    private static func milliseconds(_ span: Duration) -> String {
        "\(span.wholeNanoseconds / 1_000_000) ms"
    }

    private static func seconds(_ span: Duration) -> String { "\(span.components.seconds) s" }
}
