/// A scenario's faults, and its operations summed over a bounded number of equal intervals.
package struct TimelineRecord: Sendable {
    struct Fault: Sendable {
        let summary: String
        let time: ClosedRange<Duration>
    }

    /// The operations that ended in some interval. Latencies are those of the successful ones.
    package struct Tally: Equatable, Sendable {
        package var succeeded = 0
        package var failed = 0
        package var totalLatency = Duration.zero
        package var maxLatency = Duration.zero

        var meanLatency: Duration { self.totalLatency / max(self.succeeded, 1) }

        mutating func add(_ other: Tally) {
            self.succeeded += other.succeeded
            self.failed += other.failed
            self.totalLatency += other.totalLatency
            self.maxLatency = max(self.maxLatency, other.maxLatency)
        }
    }

    /// Beyond this number, neighbouring intervals are merged.
    package static let maxIntervals = 400

    private(set) var faults: [Fault] = []
    package private(set) var intervals: [Tally] = []
    package private(set) var intervalSpan = Duration.milliseconds(250)

    package init() {}

    package var total: Tally { self.intervals.reduce(into: Tally()) { $0.add($1) } }

    package mutating func add(fault summary: String, during time: ClosedRange<Duration>) {
        self.faults.append(Fault(summary: summary, time: time))
    }

    package mutating func addOperation(
        endingAt time: Duration, after latency: Duration, succeeded: Bool
    ) {
        while time >= self.intervalSpan * Self.maxIntervals { self.mergeNeighbours() }
        let index = Int(time / self.intervalSpan)
        while self.intervals.count <= index { self.intervals.append(Tally()) }
        self.intervals[index].add(
            succeeded
                ? Tally(succeeded: 1, totalLatency: latency, maxLatency: latency) : Tally(failed: 1)
        )
    }

    private mutating func mergeNeighbours() {
        var merged = [Tally](repeating: Tally(), count: (self.intervals.count + 1) / 2)
        for (index, tally) in self.intervals.enumerated() { merged[index / 2].add(tally) }
        self.intervals = merged
        self.intervalSpan *= 2
    }
}
