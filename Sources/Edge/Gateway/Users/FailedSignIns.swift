import Catalog
import DriveAccess
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry

/// Records failed sign-ins in a counter, the log and the account's audit log.
///
/// Anyone can cause them, so each window has a budget of lines and entries. The failures beyond it
/// are recorded as counts when the window ends.
package final class FailedSignIns: Sendable {
    private struct Window: Sendable {
        var isOpen = false
        /// The lines logged for each `ClientNetwork.site`.
        var lines: [String: Int] = [:]
        var lineCount = 0
        var unlogged = 0
        /// The failures of existing accounts.
        var failures: [UserName: Int] = [:]
    }

    private static let window: Duration = .seconds(300)
    private static let maxLines = 500
    /// Keeps one noisy client from hiding the others.
    private static let maxLinesPerNetwork = 20
    private static let maxEntriesPerUser = 10

    private let environment: any Environment
    private let audit: ReadAudit
    private let logger: Logger
    private let counter: Counter
    private let state = Mutex(Window())

    package init(
        environment: any Environment, audit: ReadAudit, registry: MetricsRegistry, logger: Logger
    ) {
        self.environment = environment
        self.audit = audit
        self.logger = logger
        self.counter = registry.counter(
            "holdfast_sign_in_failures_total",
            help: "Rejected passwords, two-factor codes, app passwords and S3 signatures.")
    }

    /// Records a failure without waiting, so that timing doesn't reveal which accounts exist.
    ///
    /// - Parameter user: The account, if it exists. Any other name may be a misplaced password.
    package func note(_ reason: SignInFailure, of user: UserName? = nil, from address: String) {
        self.counter.add()
        let network = ClientNetwork(address).site
        let (opens, isLogged, isAudited) = self.state.withLock { window in
            let opens = !window.isOpen
            window.isOpen = true
            let isLogged =
                window.lineCount < Self.maxLines
                && window.lines[network, default: 0] < Self.maxLinesPerNetwork
            if isLogged {
                window.lines[network, default: 0] += 1
                window.lineCount += 1
            } else {
                window.unlogged += 1
            }
            guard let user else { return (opens, isLogged, false) }
            window.failures[user, default: 0] += 1
            return (opens, isLogged, window.failures[user, default: 0] <= Self.maxEntriesPerUser)
        }
        if isLogged {
            self.logger.warning(
                "sign-in failed",
                ["client": address, "user": user?.text ?? "-", "reason": reason.rawValue])
        }
        if isAudited, let user { self.record(user, from: address, [.reason: reason.rawValue]) }
        guard opens else { return }
        let loop = self.environment.loopRoles.background
        loop.spawn {
            do { try await loop.sleep(for: Self.window) } catch {}
            self.flush()
        }
    }

    /// Ends the window, and records the failures that were beyond its budget.
    package func flush() {
        let window = self.state.withLock { exchange(&$0, with: Window()) }
        if window.unlogged > 0 {
            self.logger.warning("more sign-ins failed than were logged", ["count": window.unlogged])
        }
        for (user, count) in window.failures.sorted(by: { $0.key.text < $1.key.text })
        where count > Self.maxEntriesPerUser {
            self.record(user, from: "", count: count - Self.maxEntriesPerUser)
        }
    }

    /// The entry has no session label, since a stranger would choose its text.
    private func record(
        _ user: UserName, from address: String, _ details: AuditDetails = [:], count: Int = 1
    ) {
        let entry = AuditEntry(
            .signInFailed, by: user, from: RequestOrigin(address: address, label: ""),
            at: self.environment.wallClock, name: user.text, count: UInt32(clamping: count),
            details: details)
        self.audit.note(entry, in: user.drive, on: self.environment.loopRoles.background)
    }
}
