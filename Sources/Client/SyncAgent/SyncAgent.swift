// SyncAgent keeps a local folder equal to a folder in a drive. It does the I/O for SyncPlan.
//
// `SyncAgent` starts one `AgentRun` after another; any error ends a run, and the next one starts
// from the stored state. A run works in rounds. It takes what has arrived in the `AgentInbox`,
// reads the change feed, and lets `Engine` scan (`Scanner`), plan, change local files
// (`LocalFolder`) and commit. Hashing and transfers run between the rounds as `Job`s.

import FileClient
import IORuntime
import OrderedStorage
import Primitives

/// Syncs one folder in both directions. Its methods may be called from any thread.
///
/// The caller must make sure that only one agent runs per folder.
package final class SyncAgent: Sendable {
    private static let retryDelays = Duration.milliseconds(250)...Duration.seconds(15)
    /// How often `runOnce` starts over because its state is outdated.
    private static let maxRestarts = 2

    private let setup: Setup

    /// Creates an agent, which must run on `loop`, as `client` does.
    package init(
        _ environment: any Environment, loop: any EventLoop, client: FileClient,
        stores: any StoreFactory, options: SyncOptions
    ) {
        self.setup = Setup(
            environment: environment, loop: loop, client: client, stores: stores, options: options,
            inbox: AgentInbox(loop))
    }

    /// Syncs until the task is cancelled, and retries whatever fails.
    package func run() async {
        var delay = Self.retryDelays.lowerBound
        var reported: SyncError?
        while !Task.isCancelled {
            let start = self.setup.environment.now
            let error = await AgentRun.run(self.setup, isContinuous: true)
            guard let error, !Task.isCancelled else { return }
            if self.setup.environment.now - start > Self.retryDelays.upperBound * 4 {
                (delay, reported) = (Self.retryDelays.lowerBound, nil)
            }
            if error != reported { self.setup.options.log(.notice("\(error)")) }
            reported = error
            self.setup.inbox.stop(with: error)
            await self.setup.inbox.wait(atMost: delay)
            delay = min(delay * 2, Self.retryDelays.upperBound)
        }
    }

    /// Makes one full pass. Both sides have been verified as equal if the state is `upToDate`.
    package func runOnce() async -> SyncStatus {
        for restarts in 0...Self.maxRestarts {
            guard let error = await AgentRun.run(self.setup, isContinuous: false) else { break }
            guard case .outdatedState = error, restarts < Self.maxRestarts else {
                self.setup.inbox.stop(with: error)
                break
            }
            self.setup.options.log(.notice("\(error)"))
        }
        return self.status
    }

    package var status: SyncStatus { self.setup.inbox.status }

    /// Lets through what is held: a large number of deletions, and changes for which the local
    /// trash has no space.
    package func confirm() { self.setup.inbox.request { $0.decision = .confirm } }

    /// Uploads the formerly ignored files at or below `path`, which is relative to the folder.
    package func confirmUpload(_ path: String) {
        self.setup.inbox.request { $0.uploads.append(path) }
    }

    /// Downloads the files whose deletion is held again.
    package func restoreDeletions() { self.setup.inbox.request { $0.decision = .restore } }

    /// Scans the whole folder, retries what has failed, and compares a digest of the tree with the
    /// server's. The state is `scanning` or `syncing` until that is done.
    package func verify() { self.setup.inbox.request { $0.verifies = true } }
}

/// What all runs of an agent share.
struct Setup: Sendable {
    let environment: any Environment
    let loop: any EventLoop
    let client: FileClient
    let stores: any StoreFactory
    let options: SyncOptions
    let inbox: AgentInbox
}
