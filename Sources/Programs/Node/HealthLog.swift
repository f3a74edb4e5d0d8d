import Health
import Primitives
import Telemetry

/// Logs a health check when it begins to fail, and when it recovers.
struct HealthLog {
    /// Nodes that are started together need this long to find each other.
    private static let startupGrace: Duration = .seconds(5)
    /// The minimum time between two lines about a failing check whose details have changed.
    private static let updateInterval: Duration = .seconds(60)

    private let logger: Logger
    private let start: Instant
    private var failing: [HealthCheck: (details: [String], logged: Instant)] = [:]

    init(_ logger: Logger, start: Instant) {
        self.logger = logger
        self.start = start
    }

    mutating func note(_ problems: [HealthProblem], at now: Instant) {
        guard now - self.start >= Self.startupGrace else { return }
        for check in HealthCheck.allCases {
            guard let problem = problems.first(where: { $0.check == check }) else {
                if self.failing.removeValue(forKey: check) != nil {
                    self.logger.info("health check recovered", ["check": check.rawValue])
                }
                continue
            }
            if let last = self.failing[check],
                last.details == problem.details || now - last.logged < Self.updateInterval
            {
                continue
            }
            self.failing[check] = (problem.details, now)
            self.logger.log(
                check.severity == .error ? .error : .warning, "health check failed",
                [
                    "check": check.rawValue, "details": problem.details.joined(separator: "; "),
                    "hint": check.advice,
                ])
        }
    }
}
