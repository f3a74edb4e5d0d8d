import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Logs what the watchdog finds, and remembers it for the health check `loop_stalled`.
final class StallLog: Sendable {
    /// How long the check fails after a stall.
    private static let retention: Duration = .seconds(300)
    private static let maxOperationBytes = 500

    private let environment: any Environment
    private let last = Mutex<(loop: String, time: Instant)?>(nil)

    /// Starts the watchdog.
    ///
    /// - Parameter logsAccess: Whether the access log is on. Only then may a line have a path.
    init(
        _ environment: any Environment, logsAccess: Bool, registry: MetricsRegistry, logger: Logger
    ) {
        self.environment = environment
        let count = registry.counter(
            "holdfast_loop_stalls_total",
            help: "Reports of a step that has occupied an event loop for a second.")
        environment.watchLoops { stall in
            count.add()
            self.last.withLock { $0 = (stall.loop, environment.now) }
            let request = stall.operation as? HTTPRequest
            var operation = request.map { "\($0.head.method)" } ?? "-"
            if let request, logsAccess || logger.isEnabled(.debug) {
                operation += " " + request.head.redactedPath
            }
            logger.warning(
                "event loop stalled",
                [
                    "loop": stall.loop, "seconds": stall.processorTime.components.seconds,
                    "tenant": stall.tenant.name, "client": request?.clientAddress ?? "-",
                    "operation": operation.prefix(bytes: Self.maxOperationBytes),
                ])
        }
    }

    /// The loop that stalled last, if that was recently.
    var recentLoop: String? {
        guard let last = self.last.withLock({ $0 }) else { return nil }
        return self.environment.now < last.time + Self.retention ? last.loop : nil
    }
}
