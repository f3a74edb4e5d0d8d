import Primitives

/// A self-contained web page with a scenario's verdict, and its timeline as SVG.
package struct VerdictPage {
    // The chart's geometry, in pixels. Latency has a logarithmic scale, from 1 ms at the baseline.
    private static let left = 60
    private static let width = 840
    private static let top = 20
    private static let decadeHeight = 40
    private static let decades = ["1 ms", "10 ms", "100 ms", "1 s", "10 s", "100 s"]
    private static let baseline = top + decadeHeight * (decades.count - 1)
    private static let barHeight = 60
    private static let bottom = baseline + 20 + barHeight
    private static let timeLabelCount = 6
    /// With more faults, their numbers would overlap.
    private static let maxNumberedFaults = 40

    private static let style = """
        body { font: 15px system-ui, sans-serif; max-width: 920px; margin: 2em auto; color: #222 }
        pre { font-size: 12px; white-space: pre-wrap } ol { columns: 2; font-size: 13px }
        .passed { color: #17753c } .FAILED { color: #c62828 }
        """

    private let name: String
    private let verdict: any ScenarioReport
    private let record: TimelineRecord
    private let span: Duration

    /// - Parameter span: The duration of the scenario.
    package init(
        _ name: String, _ verdict: any ScenarioReport, _ record: TimelineRecord, span: Duration
    ) {
        self.name = name
        self.verdict = verdict
        self.record = record
        self.span = max(span, .seconds(1))
    }

    package var html: String {
        let (total, outcome) = (self.record.total, self.verdict.outcome)
        let faults = self.record.faults.map {
            "<li>\(clockText($0.time.lowerBound)) \(Self.escaped($0.summary))</li>"
        }
        return """
            <!doctype html>
            <html lang="en"><head><meta charset="utf-8"/>
            <title>\(self.name): \(outcome)</title><style>\(Self.style)</style></head><body>
            <h1>\(self.name): <span class="\(outcome)">\(outcome)</span></h1>
            <p>Faults: \(faults.count). Operations: \(total.succeeded) succeeded, and \
            \(total.failed) failed or have an unknown outcome. Latency: \
            \(total.meanLatency.wholeNanoseconds / 1_000_000) ms on average, and \
            \(total.maxLatency.wholeNanoseconds / 1_000_000) ms at most.</p>
            <svg xmlns="http://www.w3.org/2000/svg" font-size="11" role="img" \
            viewBox="0 0 \(Self.left + Self.width + 20) \(Self.bottom + 45)">
            <title>Latency, operations and faults over time</title>
            \((self.faultBands + self.axes + self.operations).joined(separator: "\n"))
            </svg>
            <ol>\(faults.joined(separator: "\n"))</ol>
            <pre>\(Self.escaped(self.verdict.lines.joined(separator: "\n")))</pre>
            </body></html>

            """
    }

    private var faultBands: [String] {
        zip(1..., self.record.faults).map { number, fault in
            let (start, end) = (self.x(fault.time.lowerBound), self.x(fault.time.upperBound))
            let band = Self.rectangle(
                x: start..<max(end, start + 2), y: Self.top..<Self.bottom, "#f9a82566")
            let isNumbered = self.record.faults.count <= Self.maxNumberedFaults
            return "<g><title>\(Self.escaped(fault.summary))</title>\(band)"
                + (isNumbered ? Self.text("\(number)", x: start, y: Self.top - 5) : "") + "</g>"
        }
    }

    private var axes: [String] {
        var parts = Self.decades.enumerated().map { index, label in
            let y = Self.baseline - index * Self.decadeHeight
            return Self.rectangle(x: Self.left..<Self.left + Self.width, y: y..<y + 1, "#0002")
                + Self.text(label, x: 10, y: y + 4)
        }
        for index in 0...Self.timeLabelCount {
            let time = self.span * index / Self.timeLabelCount
            parts.append(Self.text(clockText(time), x: self.x(time) - 10, y: Self.bottom + 15))
        }
        let legend = [
            ("maximum latency", "#90caf9"), ("mean latency", "#1565c0"),
            ("successful operations", "#66bb6a"), ("failed operations", "#c62828"),
            ("fault", "#f9a82566"),
        ]
        for (index, (label, color)) in legend.enumerated() {
            let (x, y) = (Self.left + index * Self.width / legend.count, Self.bottom + 40)
            parts.append(Self.rectangle(x: x..<x + 10, y: y - 9..<y + 1, color))
            parts.append(Self.text(label, x: x + 15, y: y))
        }
        return parts
    }

    /// One column per interval: its latencies above, and its numbers of operations below.
    private var operations: [String] {
        let (intervals, step) = (self.record.intervals, self.record.intervalSpan)
        let peak = max(intervals.map { $0.succeeded + $0.failed }.max() ?? 0, 1)
        let rate = Int(Double(peak) * (Duration.seconds(1) / step))
        var parts = [Self.text("\(rate)/s", x: 10, y: Self.bottom - Self.barHeight + 4)]
        for (index, tally) in intervals.enumerated() {
            let x = self.x(step * index)..<self.x(step * (index + 1))
            let split = Self.bottom - tally.succeeded * Self.barHeight / peak
            if tally.succeeded > 0 {
                let (mean, worst) = (Self.y(tally.meanLatency), Self.y(tally.maxLatency))
                parts.append(
                    Self.rectangle(x: x, y: worst..<mean, "#90caf9")
                        + Self.rectangle(x: x, y: mean - 1..<mean + 1, "#1565c0")
                        + Self.rectangle(x: x, y: split..<Self.bottom, "#66bb6a"))
            }
            if tally.failed > 0 {
                let height = max(tally.failed * Self.barHeight / peak, 2)
                parts.append(Self.rectangle(x: x, y: split - height..<split, "#c62828"))
            }
        }
        return parts
    }

    private func x(_ time: Duration) -> Int {
        Self.left + Int(min(time / self.span, 1) * Double(Self.width))
    }

    private static func y(_ latency: Duration) -> Int {
        // The exponent plus a parabola through the significand is within 0.01 of log2.
        let milliseconds = max(latency / .milliseconds(1), 1)
        let fraction = milliseconds.significand - 1
        let log2 = Double(milliseconds.exponent) + fraction * (4 - fraction) / 3
        return max(Self.baseline - Int(log2 * 0.30103 * Double(Self.decadeHeight)), Self.top)
    }

    private static func rectangle(x: Range<Int>, y: Range<Int>, _ color: String) -> String {
        #"<rect x="\#(x.lowerBound)" y="\#(y.lowerBound)" width="\#(x.count)" "#
            + #"height="\#(y.count)" fill="\#(color)"/>"#
    }

    private static func text(_ text: String, x: Int, y: Int) -> String {
        #"<text x="\#(x)" y="\#(y)">\#(text)</text>"#
    }

    private static func escaped(_ text: String) -> String {
        text.unicodeScalars.map { $0 == "&" ? "&amp;" : $0 == "<" ? "&lt;" : String($0) }.joined()
    }
}
