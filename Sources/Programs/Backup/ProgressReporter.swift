import IORuntime
import Primitives

/// Passes on the progress of long work, at most one line per period.
struct ProgressReporter: Sendable {
    private static let period = Duration.seconds(10)

    private let environment: any Environment
    private let sink: @Sendable (String) -> Void
    private let steps: StepCounter?
    private var last: Instant

    init(
        _ environment: any Environment, steps: StepCounter? = nil,
        to sink: @escaping @Sendable (String) -> Void
    ) {
        self.environment = environment
        self.sink = sink
        self.steps = steps
        self.last = environment.now
    }

    mutating func report(_ line: @autoclosure () -> String) {
        self.steps?.advance()
        guard self.environment.now - self.last >= Self.period else { return }
        self.last = self.environment.now
        self.sink(line())
    }
}

extension EventLoop {
    /// Sleeps before a retry.
    ///
    /// - Throws: `BackupError.cancelled` if the task is cancelled.
    func pause(for span: Duration) async throws {
        do { try await self.sleep(for: span) } catch { throw BackupError.cancelled }
    }
}
