import FileClient
import IORuntime
import Primitives
import SyncAgent

/// Shows a folder's alerts with notify-send(1). It only reads the status, so it can't delay sync.
struct DesktopNotifier {
    /// It is below D-Bus's 25 s, after which notify-send would queue its message for a daemon that
    /// hangs, and a retry would show it twice.
    private static let timeout = Duration.seconds(10)
    /// Failures are retried less and less often. A service may start long before the desktop.
    private static let intervals = Backoff(from: .seconds(1), upTo: .seconds(60))

    let folder: SyncedFolder
    let registry: SyncRegistry
    let display: SyncDisplay

    /// Watches the status, which is `nil` while no agent runs, until the task is cancelled.
    func run(_ status: () -> SyncStatus?) async {
        let environment = self.registry.environment
        let path = self.registry.directory(of: self.folder) + "/notified.json"
        var saved: [String: AlertHistory.Shown] = [:]
        do { saved = try await self.registry.read(type(of: saved), path) ?? [:] } catch {
            // A damaged file is replaced after the next notification.
        }
        var (history, interval) = (AlertHistory(shown: saved), Self.intervals)
        while !Task.isCancelled {
            do {
                if let alert = status().flatMap({ history.next(in: $0, at: environment.now) }) {
                    try await self.show(alert)
                    history.didShow(alert, at: environment.now)
                }
                if history.shown != saved { try await self.registry.write(history.shown, path) }
                (saved, interval) = (history.shown, Self.intervals)
            } catch {
                if interval.delay == interval.first {
                    self.display.log(.notice("desktop notifications: \(error)"))
                }
                interval.double()
            }
            do { try await environment.loops[0].sleep(for: interval.delay) } catch {}
        }
    }

    private func show(_ alert: SyncAlert) async throws {
        // The daemon interprets markup in the body, and notify-send backslashes.
        let escapes: [Unicode.Scalar: String] = [
            "&": "&amp;", "<": "&lt;", ">": "&gt;", "\\": "\\\\",
        ]
        let body = TransferText.printable("\(self.folder.path): \(alert.body)").unicodeScalars
            .map { escapes[$0] ?? String($0) }.joined()
        // A service may have no locale, in which case notify-send accepts only ASCII.
        let command = ChildCommand(
            program: "notify-send", arguments: ["--app-name=Holdfast", "--", alert.title, body],
            environment: ProgramEnvironment.variables.merging(["LC_ALL": "C.UTF-8"]) { $1 },
            output: .discarded, errors: .discarded)
        let process = try await self.registry.environment.start(command)
        if await process.exitStatus(by: self.registry.environment.now + Self.timeout) == nil {
            process.send(.kill)
        }
        guard await process.exitStatus() == .exited(0) else {
            throw CommandError.failed("no notification daemon responds; sync is not affected")
        }
    }
}
