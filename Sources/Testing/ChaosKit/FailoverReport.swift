import Primitives

/// The result of the `failover` scenario.
@Memberwise package struct FailoverReport: ScenarioReport {
    package let outages: [Failover.Outage]

    /// Returns the recovery times that P4 allows. Connection resets reveal a killed leader within
    /// milliseconds, but a paused one takes an election timeout of one to two seconds.
    private static func limits(for fault: Failover.Fault) -> (median: Duration, p99: Duration) {
        switch fault {
        case .killed: (median: .seconds(1), p99: .seconds(3))
        case .paused: (median: .seconds(2), p99: .seconds(4))
        }
    }

    package var passed: Bool {
        Failover.Fault.allCases.allSatisfy { fault in
            let outages = self.outages.filter { $0.fault == fault }
            let spans = outages.compactMap(\.recovery)
            guard spans.count == outages.count else { return false }
            let limits = Self.limits(for: fault)
            return Self.quantile(50, of: spans) < limits.median
                && Self.quantile(99, of: spans) < limits.p99
        }
    }

    package var lines: [String] {
        var lines: [String] = []
        for fault in Failover.Fault.allCases {
            let outages = self.outages.filter { $0.fault == fault }
            guard !outages.isEmpty else { continue }
            let spans = outages.compactMap(\.recovery)
            let limits = Self.limits(for: fault)
            lines.append(
                "leader \(fault.rawValue) \(outages.count) times, recovery of all buckets: "
                    + "median \(text(Self.quantile(50, of: spans))) "
                    + "(limit \(text(limits.median))), "
                    + "p99 \(text(Self.quantile(99, of: spans))) "
                    + "(limit \(text(limits.p99))), max \(text(spans.max() ?? .zero)), "
                    + "min \(text(spans.min() ?? .zero)); "
                    + "\(outages.count - spans.count) without recovery")
        }
        return lines
    }

    static func line(of outage: Failover.Outage) -> String {
        let groups = outage.ledGroups.map(\.description).joined(separator: ", ")
        return "\(outage.fault.rawValue) node \(outage.node) (leader of groups \(groups)): "
            + (outage.recovery.map { "writes resumed after \(text($0))" } ?? "NO RECOVERY")
    }

    /// Returns the nearest-rank percentile, or zero if `spans` is empty.
    package static func quantile(_ percent: Int, of spans: [Duration]) -> Duration {
        guard !spans.isEmpty else { return .zero }
        let rank = (spans.count * percent + 99) / 100
        return spans.sorted()[max(0, rank - 1)]
    }
}
