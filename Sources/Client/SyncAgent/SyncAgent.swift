// SyncAgent keeps a local folder equal to a folder in a drive. It does the I/O for SyncPlan.
//
// `SyncAgent` starts one `AgentRun` after another; any error ends a run, and the next one starts
// from the stored state. A run works in rounds. It takes what has arrived in the `AgentInbox`,
// reads the change feed, and passes both to `SyncCore`. `Engine` performs the core's effects: it
// scans (`Scanner`), changes local files (`LocalFolder`) and commits. Hashing and transfers run
// between the rounds as `Job`s. With shares inside the folder, a `ShareSupervisor` runs one agent
// for each drive.

import FileClient
import IORuntime
import OrderedStorage
import Primitives
import SyncPlan

/// Syncs one folder in both directions. Its methods may be called from any thread.
///
/// The caller must make sure that only one agent runs per folder.
package final class SyncAgent: Sendable {
    private static let retryDelays = Backoff(from: .milliseconds(250), upTo: .seconds(15))
    /// How often `runOnce` starts over because its state is outdated.
    private static let maxRestarts = 2
    private static let queryTimeout = Duration.seconds(3)

    let setup: SyncContext
    private let shares: ShareSupervisor?

    /// Creates an agent, which must run on `loop`, as `client` does.
    package init(
        _ environment: any Environment, loop: any EventLoop, client: FileClient,
        stores: any StoreFactory, options: SyncOptions
    ) {
        var setup = SyncContext(
            environment: environment, loop: loop, client: client, stores: stores, options: options,
            inbox: AgentInbox(loop))
        if options.includesShares { setup.group = ShareGroup(setup.inbox, loop) }
        self.setup = setup
        self.shares = setup.group.map { ShareSupervisor(setup, $0) }
    }

    /// Creates an agent for one remote folder of a `ShareGroup`.
    init(_ setup: SyncContext) {
        self.setup = setup
        self.shares = nil
    }

    /// Syncs until the task is cancelled, and retries whatever fails.
    package func run() async {
        if let shares { return await shares.run() }
        var delays = Self.retryDelays
        var (reported, delay) = (SyncError?.none, Duration?.none)
        while !Task.isCancelled {
            let start = self.setup.environment.now
            let error = await AgentRun.run(self.setup, isContinuous: true, after: delay.take())
            guard let error, !Task.isCancelled else { return }
            // A run that lasted this long was working, so its error is a new failure: retry soon,
            // and log it even if it equals the last one.
            if self.setup.environment.now - start > delays.limit * 4 {
                (delays, reported) = (Self.retryDelays, nil)
            }
            if error != reported { self.setup.options.log(.notice("\(error)")) }
            self.setup.inbox.stop(with: error)
            if exchange(&reported, with: error) != error { self.setup.group?.wakeSupervisor() }
            if error == .shareMissing {
                // A new state would get in the way of a removal that is in progress.
                do { try await self.setup.loop.sleep(for: SyncCore.shareQuietPeriod) } catch {}
            }
            if case .remote = error {
                // The next run waits, so that the folder is watched and other agents get answers.
                if error.isOffline { delays = Self.retryDelays }
                delay = delays.next()
                continue
            }
            // A question that no run has taken would end every wait at once. It will be repeated.
            self.setup.inbox.post { $0.askedAt = nil }
            await self.setup.inbox.wait(atMost: delays.next())
        }
    }

    /// Makes one full pass. Both sides have been verified as equal if the state is `upToDate`.
    package func runOnce() async -> SyncStatus {
        if let shares { return await shares.runOnce() }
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

    package var status: SyncStatus { self.shares?.status ?? self.setup.inbox.status }

    /// Whether each drive has been idle, or has stopped, since the last request.
    package var isPassComplete: Bool {
        self.setup.inbox.isPassComplete && self.shares?.isPassComplete != false
    }

    /// Returns the state of a relative path, or `nil` if the agent has stopped or is too busy.
    package func state(of path: String, on loop: any EventLoop) async -> FileState? {
        if let share = self.status.idleShare(at: path) {
            return FileState(.notSynced, reason: share.message)
        }
        if let (agent, inner) = self.shares?.agent(at: path) {
            return await agent.state(of: inner, on: loop)
        }
        if case .stopped = self.status.state { return nil }
        let answer = OneShot<FileState>()
        self.setup.inbox.post { $0.queries.append((path, answer)) }
        return await answer.receive(on: loop, by: loop.now + Self.queryTimeout)
    }

    /// Answers one of the status's questions. An ID that is no longer open has no effect.
    package func answer(_ id: String, _ answer: Question.Answer) {
        self.request(at: "") { requests, _ in requests.answers[id] = answer }
    }

    /// Removes the notices about hidden changes.
    package func dismissNotices() {
        self.request(at: "") { requests, _ in requests.dismisses = true }
    }

    /// Uploads the formerly ignored files at or below `path`, which is relative to the folder.
    package func confirmUpload(_ path: String) {
        self.request(at: path) { $0.uploads.append($1) }
    }

    /// Scans the whole folder, retries what has failed, and compares a digest of the tree with the
    /// server's. The state is `scanning` or `syncing` until that is done.
    ///
    /// - Parameter contents: Whether to also read every file, and compare it with its hash.
    package func verify(contents: Bool = false) {
        self.request(at: "") { requests, _ in
            requests.verifies = true
            if contents { requests.comparesContents = true }
        }
    }

    func request(
        at path: String, _ change: @escaping @Sendable (inout UserRequests, String) -> Void
    ) {
        if let shares { return shares.request(at: path, change) }
        self.setup.inbox.request { change(&$0, path) }
    }
}

/// What all runs of an agent share.
struct SyncContext: Sendable {
    let environment: any Environment
    let loop: any EventLoop
    var client: FileClient
    let stores: any StoreFactory
    var options: SyncOptions
    var inbox: AgentInbox
    var group: ShareGroup?
    /// Whether the folder is that of a share inside a synced folder.
    var isShare = false

    var excludedPaths: [String] { self.inbox.excludedPaths ?? self.options.excludedPaths }
}
