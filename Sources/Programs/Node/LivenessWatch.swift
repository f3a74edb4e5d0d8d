import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Fails `/healthz` when Raft's loop has stopped running, and then ends the process.
///
/// Such a node neither votes nor answers its peers, but its other threads keep its ports open, so
/// a supervisor sees nothing wrong. Once a second, this watch gives the loop a trivial task from
/// another thread, and counts the rounds for which that task has waited.
///
/// - It counts its own rounds, and reads no clock. An hour of SIGSTOP or of a suspended virtual
///   machine stops both threads, and is one round. systemd's `WatchdogSec` would kill that node.
/// - The task needs no other node and no disk. Raft waits for both without blocking its loop.
/// - The exit leaves no `DiskFailureRecord`. If a hung disk has blocked the loop after all, two
///   such records within an hour would keep the node from starting until an operator helps.
package final class LivenessWatch: Sendable {
    /// It follows those of `MetaSettings`, and the systemd unit restarts after it.
    package static let exitStatus: Int32 = 74

    private static let period: Duration = .seconds(1)
    private static let warningRounds = 10
    private static let failureRounds = 60
    /// Later than the failure, so that probes and operators see the reason first.
    private static let exitRounds = 90

    private let raft: any EventLoop
    private let environment: any Environment
    private let logger: Logger
    /// The rounds that have begun since the loop last ran a task of this watch.
    private let rounds = Atomic(0)

    package init(of raft: any EventLoop, in environment: any Environment, logger: Logger) {
        self.environment = environment
        self.raft = raft
        self.logger = logger
    }

    /// Watches until the task is cancelled. Call it on `own`, which must have another thread.
    ///
    /// - Parameter report: Receives the reason when the node stops being alive, and `nil` when the
    ///   loop runs again.
    package func run(
        on own: any EventLoop, report: (String?) -> Void, end: FatalExit
    ) async {
        var before = 0
        while true {
            do { try await own.sleep(for: Self.period) } catch { return }
            let waited = self.rounds.add(1, ordering: .relaxed).oldValue
            defer { before = waited }
            if waited == 0 {
                self.raft.spawn { self.rounds.store(0, ordering: .relaxed) }
                guard before >= Self.warningRounds else { continue }
                report(nil)
                self.log(from: own) { [before] in
                    $0.info("Raft's loop runs again", ["seconds": before])
                }
            } else if waited == Self.warningRounds {
                self.log(from: own) { $0.warning("Raft's loop is blocked", ["seconds": waited]) }
            } else if waited == Self.failureRounds {
                report("stuck: Raft's loop hasn't run for a minute; restart this node")
                self.log(from: own) {
                    $0.error(
                        "Raft's loop is blocked; failing /healthz, and exiting soon",
                        ["seconds": waited])
                }
            } else if waited == Self.exitRounds {
                await end(
                    Self.exitStatus,
                    "Raft's loop hasn't run for \(waited) seconds; nothing acknowledged is lost: "
                        + "restart the node. Unless a disk hung, report this as a bug")
            }
        }
    }

    /// Logs on another thread. A log on a hung disk may be what blocks Raft, and would block this
    /// too.
    private func log(from own: any EventLoop, _ write: @escaping @Sendable (Logger) -> Void) {
        own.spawn { await self.environment.blocking(.compute) { write(self.logger) } }
    }
}
