import IORuntime
import Primitives
import Synchronization

/// What a greedy tenant and a victim do to one shared resource (P15).
@Memberwise package struct Contention: Sendable {
    /// The number of greedy steps that run at a time.
    package var width: Int
    /// Uses up a limit, after the victim's idle latency has been measured.
    package var exhaust: @Sendable () async throws -> Void = {}
    /// Steps send requests, and throw if a response is wrong. Each call gets another number.
    package var greedy: @Sendable (_ number: Int) async throws -> Void
    package var victim: @Sendable (_ number: Int) async throws -> Void

    /// How long the greedy tenant has to fill the queues.
    private static let headStart: Duration = .milliseconds(500)
    private static let pause: Duration = .milliseconds(50)

    /// Times the victim's steps alone, and then beside the greedy tenant's.
    ///
    /// - Parameter underLoad: Runs once after that, and must succeed too.
    /// - Throws: If the victim fails even alone, or `exhaust` fails.
    package func measure(
        samples: Int, on loop: any EventLoop, underLoad: () async throws -> Void
    ) async throws -> ContentionReport {
        func median(_ numbers: Range<Int>, _ step: (Int) async throws -> Void) async throws
            -> Duration
        {
            var latencies: [Duration] = []
            for number in numbers {
                try await loop.sleep(for: Self.pause)
                let began = loop.now
                try await step(number)
                latencies.append(loop.now - began)
            }
            return latencies.sorted()[samples / 2]
        }
        var report = ContentionReport(idle: try await median(0..<samples, self.victim))
        try await self.exhaust()
        let isOver = Atomic(false)
        try await withThrowingTaskGroup(of: String?.self) { group in
            for first in 0..<self.width {
                group.addTask { @Sendable in
                    for number in stride(from: first, to: .max, by: self.width) {
                        if isOver.load(ordering: .relaxed) { break }
                        do { try await self.greedy(number) } catch { return "\(error)" }
                        try await loop.sleep(for: Self.pause)
                    }
                    return nil
                }
            }
            try await loop.sleep(for: Self.headStart)
            let loaded = try await median(samples..<2 * samples) {
                do { try await self.victim($0) } catch { report.failures.append("\(error)") }
            }
            report.loaded = loaded
            do { try await underLoad() } catch { report.otherErrors.append("\(error)") }
            isOver.store(true, ordering: .relaxed)
            for try await case let error? in group { report.otherErrors.append(error) }
        }
        return report
    }
}

/// How a victim fared beside a greedy tenant.
package struct ContentionReport: Sendable, CustomStringConvertible {
    /// The victim's median latencies.
    let idle: Duration
    var loaded = Duration.zero
    /// The errors of the victim's steps.
    var failures: [String] = []
    /// The wrong responses to the greedy tenant and to the operator.
    package var otherErrors: [String] = []

    private var target: Duration { max(self.idle * 5, .milliseconds(100)) }

    /// Whether the victim had no failure, and at most `tolerance` times the target latency.
    package func sparesVictim(tolerance: Int = 1) -> Bool {
        self.failures.isEmpty && self.loaded <= self.target * tolerance
    }

    package var description: String {
        let times = [self.idle, self.loaded, self.target].map { Int($0 / .milliseconds(1)) }
        let summary =
            "idle \(times[0]) ms, loaded \(times[1]) ms (target \(times[2]) ms), "
            + "\(self.failures.count) failures"
        return ([summary] + self.failures.prefix(3) + self.otherErrors.prefix(3))
            .joined(separator: "\n  ")
    }
}
