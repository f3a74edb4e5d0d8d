import ChaosKit
import Primitives
import Testing

/// Tests of the criteria by which failover runs pass or fail.
@Suite struct FailoverReportTests {
    private static func report(
        _ fault: Failover.Fault, _ milliseconds: [Int?]
    ) -> FailoverReport {
        FailoverReport(
            outages: milliseconds.map { span in
                Failover.Outage(
                    fault: fault, node: NodeID(1), ledGroups: [1],
                    recovery: span.map { .milliseconds($0) })
            })
    }

    @Test(arguments: [
        (Failover.Fault.killed, [100, 200, 2_900], true),
        (.killed, [100, 1_000, 1_100], false),
        (.killed, [100, 200, 3_000], false),
        (.killed, [100, 200, nil], false),
        (.paused, [1_500, 1_999, 3_999], true),
        (.paused, [1_500, 2_000, 2_100], false),
        (.paused, [], true),
    ])
    func `the median and the 99th percentile have limits, and no recovery fails`(
        fault: Failover.Fault, spans: [Int?], passed: Bool
    ) {
        #expect(Self.report(fault, spans).passed == passed)
    }

    @Test func `percentiles use the nearest rank`() {
        let spans = (1...50).map { Duration.milliseconds($0) }.shuffled()
        #expect(FailoverReport.quantile(50, of: spans) == .milliseconds(25))
        #expect(FailoverReport.quantile(99, of: spans) == .milliseconds(50))
        #expect(FailoverReport.quantile(50, of: [.seconds(7)]) == .seconds(7))
    }
}
