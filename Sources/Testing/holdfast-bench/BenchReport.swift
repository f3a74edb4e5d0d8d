import Formats
import Primitives

/// The outcome of one operation.
enum BenchOutcome: Equatable {
    case done
    /// A read that returned the expected bytes.
    case verified
    case wrongValue
    case failed
}

/// One client's results. It keeps every latency, in milliseconds, so that percentiles are exact.
struct BenchTally: Sendable {
    private(set) var latencies: [Float] = []
    private(set) var verified = 0
    private(set) var wrongValues = 0
    private(set) var errors = 0

    mutating func record(_ outcome: BenchOutcome, took span: Duration) {
        switch outcome {
        case .done: break
        case .verified: self.verified += 1
        case .wrongValue: self.wrongValues += 1
        case .failed:
            self.errors += 1
            return
        }
        self.latencies.append(Float(span.wholeNanoseconds) / 1e6)
    }

    mutating func add(_ other: BenchTally) {
        self.latencies += other.latencies
        self.verified += other.verified
        self.wrongValues += other.wrongValues
        self.errors += other.errors
    }
}

/// A workload's result as one line of JSON, in the format of the load generators that measure other
/// systems.
struct BenchReport {
    /// Whether some operations succeeded, and no read returned wrong bytes.
    let passed: Bool
    let json: String

    init(
        operation: String, valueBytes: Int, clients: Int, tally: BenchTally, elapsed: Duration,
        processorTime: Duration
    ) {
        let sorted = tally.latencies.sorted()
        let seconds = Double(elapsed.wholeNanoseconds) / 1e9
        let rate = Double(sorted.count) / seconds
        let processor = Double(processorTime.wholeNanoseconds) / 1e9 / seconds
        /// Returns the nearest-rank percentile of the latencies, in milliseconds.
        func percentile(_ fraction: Double) -> String {
            guard !sorted.isEmpty else { return "0" }
            let rank = max(1, Int((fraction * Double(sorted.count)).rounded(.up)))
            return Self.decimal(Double(sorted[rank - 1]))
        }
        self.passed = !sorted.isEmpty && tally.wrongValues == 0
        let document: JSONValue = [
            "name": "", "op": .text(operation), "auth": "peer", "size": .integer(valueBytes),
            "conns": .integer(clients), "ops": .integer(sorted.count),
            "errs": .integer(tally.errors), "bad": .integer(tally.wrongValues),
            "secs": .number(Self.decimal(seconds)), "ops_s": .number(Self.decimal(rate)),
            "mb_s": .number(Self.decimal(rate * Double(valueBytes) / 1e6)),
            "p50": .number(percentile(0.5)), "p90": .number(percentile(0.9)),
            "p99": .number(percentile(0.99)), "p999": .number(percentile(0.999)),
            "max": .number(percentile(1)), "verified": .integer(tally.verified),
            "gen_cpu": .number(Self.decimal(processor)),
        ]
        self.json = String(decoding: document.bytes, as: UTF8.self)
    }

    /// Formats a number with three decimal places.
    static func decimal(_ value: Double) -> String {
        let thousandths = Int((value * 1000).rounded())
        return "\(thousandths / 1000)." + String(thousandths % 1000, width: 3)
    }
}
