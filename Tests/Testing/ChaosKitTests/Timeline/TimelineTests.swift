import ChaosKit
import Testing

struct TimelineTests {
    @Test func `a long run keeps every operation in a bounded number of intervals`() {
        var record = TimelineRecord()
        for second in 0..<1000 {
            record.addOperation(
                endingAt: .seconds(second), after: .milliseconds(second), succeeded: second < 900)
        }
        #expect(record.intervalSpan == .seconds(4))
        #expect(record.intervals.count == 250)
        #expect(record.intervals[1].maxLatency == .milliseconds(7))
        #expect(record.total.succeeded == 900)
        #expect(record.total.failed == 100)
    }

    @Test func `the page shows a failure, and escapes faults and the report`() {
        var record = TimelineRecord()
        record.add(fault: "cut 1 <- 2", during: .seconds(65) ... .seconds(70))
        let verdict = Verdict(passed: false, lines: ["lost a&b"])
        let html = VerdictPage("partitions", verdict, record, span: .seconds(90)).html
        #expect(html.contains("<title>partitions: FAILED</title>"))
        #expect(html.contains("<li>1:05 cut 1 &lt;- 2</li>"))
        #expect(html.contains("<pre>lost a&amp;b</pre>"))
    }
}
