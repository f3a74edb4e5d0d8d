import Linearizability
import Primitives

/// The result of a scenario that reads every file back at its end.
package struct ChaosReport: ScenarioReport {
    /// The nodes killed at one time, and how long recovery took.
    struct Kill: Sendable {
        let nodes: [NodeID]
        /// The groups whose leader was killed.
        let ledGroups: [UInt32]
        let recovery: ChaosWorkload.Recovery

        var line: String {
            let nodes = self.nodes.map(\.description).joined(separator: " and ")
            let groups = self.ledGroups.map(\.description).joined(separator: ", ")
            let led = groups.isEmpty ? "not a leader" : "leader of groups \(groups)"
            return "killed node \(nodes) (\(led)): first write after "
                + "\(text(self.recovery.firstWrite)), in every bucket after "
                + text(self.recovery.everyBucket)
        }
    }

    /// The maximum number of violations listed individually.
    private static let shownViolations = 20

    package let passed: Bool
    package private(set) var lines: [String]

    /// Reads the files of a finished workload through `edges`, and checks its history.
    init(of workload: ChaosWorkload, readingThrough edges: [NodeID], kills: [Kill] = []) async {
        let (load, span) = (await workload.history.entries, workload.now)
        await workload.readEverything(through: edges)
        let history = await workload.history
        let (finalReads, violations) = (Array(history.entries[load.count...]), history.violations)
        let stalls = kills.count { $0.recovery.everyBucket == nil }
        self.passed = violations.isEmpty && finalReads.allSatisfy(\.isServed) && stalls == 0
        self.lines = [
            "seed \(workload.contents.seed), \(span.components.seconds) s of load, "
                + "\((workload.now - span).components.seconds) s of final reads",
            "",
            "writes                       \(Self.count(load.filter { $0.request.action != .get }))",
            "written                      \(await workload.writtenBytes >> 20) MiB",
            "reads during the load        \(Self.count(load.filter { $0.request.action == .get }))",
            "final reads                  \(Self.count(finalReads))",
            "last failure                 \(await workload.lastFailure ?? "-")",
            "longest without a write      \(text(history.longestWriteGap))",
            "files not linearizable       \(violations.count)",
        ]
        if !kills.isEmpty {
            let ofLeaders = kills.filter { !$0.ledGroups.isEmpty }
            self.lines += [
                "",
                "kills                        \(kills.count), "
                    + "\(kills.count { $0.nodes.count > 1 }) of two nodes at once, "
                    + "\(ofLeaders.count) of a leader",
                "kill to first write          \(Self.spread(kills, \.recovery.firstWrite))",
                "kill to write in all buckets \(Self.spread(kills, \.recovery.everyBucket))",
                "  when a leader was killed   \(Self.spread(ofLeaders, \.recovery.everyBucket))",
                "kills that stopped writes    \(stalls)",
            ]
        }
        for path in violations.prefix(Self.shownViolations) {
            self.lines.append("found no linearization of \(path)")
            self.lines += history.offendingPart(of: path).map { "  \($0.request): \($0.result)" }
        }
    }

    private static func count(_ entries: [ChaosHistory.Entry]) -> String {
        "\(entries.count(where: \.isServed)) served, \(entries.count { !$0.isServed }) failed"
    }

    private static func spread(_ kills: [Kill], _ span: (Kill) -> Duration?) -> String {
        let sorted = kills.compactMap(span).sorted()
        guard let last = sorted.last else { return "-" }
        return "median \(text(sorted[sorted.count / 2])), longest \(text(last))"
    }
}
