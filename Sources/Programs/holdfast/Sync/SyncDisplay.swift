import FileClient
import IORuntime
import Primitives
import SyncAgent
import Synchronization

/// Shows a folder's events on standard error, with its state: on a terminal in a status line below
/// them, otherwise in a line whenever it changes.
final class SyncDisplay: Sendable {
    private let environment: RealEnvironment
    private let isQuiet: Bool
    private let isTerminal = Terminal.isTerminal(.errors)
    private let state: Mutex<State>

    private struct State {
        var rate: TransferText
        /// The status line that is on the terminal.
        var statusLine = ""
        var warnings: Set<String> = []
        /// The last line that was logged, if that is a headline.
        var headline = ""
        /// When the agent was last idle, or its progress was last logged.
        var loggedAt: Instant
    }

    private static let progressInterval: Duration = .seconds(10)
    private static let clearLine = "\r\u{1B}[K"

    /// - Parameter isQuiet: Whether to show only warnings and errors.
    init(isQuiet: Bool, _ environment: RealEnvironment) {
        self.environment = environment
        self.isQuiet = isQuiet
        let now = environment.now
        self.state = Mutex(State(rate: TransferText("synced", start: now), loggedAt: now))
    }

    /// How often to call `show`.
    var interval: Duration { self.isTerminal ? .milliseconds(200) : .seconds(1) }

    /// Logs an event. It can be called from any thread.
    func log(_ event: SyncEvent) {
        switch event {
        case .conflict, .notice: break
        case .uploaded, .downloaded, .moved, .deleted: if self.isQuiet { return }
        }
        self.state.withLock { state in
            state.headline = ""
            Self.write(["\(event)"], above: state.statusLine, &state)
        }
    }

    /// Shows the current state, and any new warnings.
    ///
    /// - Parameter isLast: Whether to replace the status line by an ordinary one.
    func show(_ report: SyncReport, isLast: Bool = false) {
        let now = self.environment.now
        let isLive = self.isTerminal && !self.isQuiet && !isLast
        self.state.withLock { state in
            // During a scan, the warnings are those from before it.
            let warnings = report.state == .scanning ? nil : report.warnings
            var lines = warnings?.filter { !state.warnings.contains($0) } ?? []
            if let warnings { state.warnings = Set(warnings) }

            let progress = Self.progress(report, &state.rate, at: now)
            let isDue = !report.state.isBusy || now - state.loggedAt >= Self.progressInterval
            if isDue { state.loggedAt = now }
            // The agent logs an error that it retries.
            let isWanted =
                isLast
                ? report.state != .upToDate || !self.isQuiet
                : report.state != .error && !self.isQuiet && !isLive
            if isDue || isLast, isWanted, progress != state.headline {
                state.headline = progress
                lines.append(progress)
            }
            Self.write(lines, above: isLive ? Self.statusLine(progress, report) : "", &state)
        }
    }

    /// Removes the status line.
    func end() { self.state.withLock { Self.write([], above: "", &$0) } }

    /// Returns the headline, with the rate and the remaining time of transfers.
    private static func progress(
        _ report: SyncReport, _ rate: inout TransferText, at now: Instant
    ) -> String {
        guard report.state == .syncing, report.pendingBytes > 0 else {
            rate = TransferText("synced", start: now)
            return report.headline
        }
        var counts = TransferProgress.Counts()
        counts.bytesDone = report.transferredBytes
        rate.sample(counts, at: now)
        guard let speed = rate.bytesPerSecond, speed > 0 else { return report.headline }
        return "\(report.headline), \(TransferText.size(speed))/s, "
            + TransferText.span(seconds: report.pendingBytes / speed)
    }

    private static func statusLine(_ text: String, _ report: SyncReport) -> String {
        let total = Double(report.transferredBytes) + Double(report.pendingBytes)
        let hasProgress = report.state == .syncing && report.pendingBytes > 0
        // The error has been logged in full.
        let line = report.state == .error ? "not syncing; retrying" : TransferText.printable(text)
        return TransferText.bar(
            line, share: hasProgress ? Double(report.transferredBytes) / total : nil,
            columns: Terminal.width(.errors) ?? 80)
    }

    private static func write(_ lines: [String], above statusLine: String, _ state: inout State) {
        guard !lines.isEmpty || statusLine != state.statusLine else { return }
        let clearing = state.statusLine.isEmpty ? "" : Self.clearLine
        let text = lines.map { TransferText.printable($0) + "\n" }.joined()
        Terminal.write(clearing + text + statusLine, to: .errors)
        state.statusLine = statusLine
    }
}
