import FileClient
import IORuntime
import Primitives
import SyncPlan
import Synchronization

/// What has happened since the previous round.
struct InboxContents: Sendable {
    var requests = UserRequests()
    var events: [FolderEvent] = []
    var results: [JobResult] = []
    /// The lanes of the jobs that have ended. Their results may have to wait for the feed.
    var freedLanes: [JobLane] = []
    var hasRemoteChanged = false
    /// Whether a scan between two rounds may have found work.
    var hasScanned = false
    /// The paths whose state the user has asked for.
    var queries: [(path: String, answer: OneShot<FileState>)] = []
    /// When another agent of the `ShareGroup` asked what this one has yet to upload.
    var askedAt: Instant?
    /// When the core asked for a new pass of the feed.
    var feedAsOf: Instant?

    var isEmpty: Bool {
        self.requests == UserRequests() && self.events.isEmpty && self.results.isEmpty
            && self.freedLanes.isEmpty && !self.hasRemoteChanged && self.queries.isEmpty
            && self.askedAt == nil && self.feedAsOf == nil && !self.hasScanned
    }

    /// Moves what a round can handle without the feed to `other`.
    mutating func moveIndependent(to other: inout InboxContents) {
        other.requests.uploads += exchange(&self.requests.uploads, with: [])
        other.requests.answers.merge(exchange(&self.requests.answers, with: [:])) { $1 }
        other.askedAt = [other.askedAt, self.askedAt.take()].compactMap { $0 }.max()
        if exchange(&self.hasScanned, with: false) { other.hasScanned = true }
        other.queries += exchange(&self.queries, with: [])
        other.events += exchange(&self.events, with: [])
        other.freedLanes += exchange(&self.freedLanes, with: [])
        other.results += self.results.filter { !$0.needsPull }
        self.results.removeAll { !$0.needsPull }
    }
}

/// Carries arrivals from any thread to the run, and its status back.
final class AgentInbox: Sendable {
    /// Beyond this many unprocessed events, a full scan replaces them.
    private static let maxEvents = 200_000

    /// A round that takes longer than this ends the state `upToDate`.
    private static let maxQuietRound = Duration.seconds(1)

    private struct State {
        var roundBegan: Instant?
        var arrivals = InboxContents()
        var sleeper: SpawnedTask?
        var status = SyncStatus()
        var transfers: [(id: EntryID, file: SyncStatus.Transfer, progress: TransferProgress)] = []
        var isCancelled = false
        var isWaitingForServer = false
        var excludedPaths: [String]?
        var pass = Pass.first
        /// Whether a notification from the server is held back until the requested pass ends.
        ///
        /// `publish` then delivers it, and meanwhile keeps the status from saying `upToDate`.
        var defersRemoteChange = false
    }

    /// The work from the start, or from a request, until the agent is idle.
    private enum Pass { case first, requested, complete }

    private let loop: any EventLoop
    private let state = Mutex(State())

    init(_ loop: any EventLoop) { self.loop = loop }

    // MARK: Contents

    func post(_ change: (inout InboxContents) -> Void) {
        let sleeper = self.state.withLock { state in
            change(&state.arrivals)
            if state.arrivals.events.count > Self.maxEvents { state.arrivals.events = [.overflow] }
            if state.arrivals.requests != UserRequests() {
                (state.status.state, state.pass) = (.scanning, .requested)
            }
            // A pass that followed a co-editor's constant changes would never end.
            if state.pass == .requested, exchange(&state.arrivals.hasRemoteChanged, with: false) {
                state.defersRemoteChange = true
            }
            return state.sleeper.take()
        }
        sleeper?.cancel()
    }

    func request(_ change: (inout UserRequests) -> Void) { self.post { change(&$0.requests) } }

    /// Leaves the results beyond those whose writes one pass of the feed can check.
    func take() -> InboxContents {
        self.state.withLock { state in
            state.roundBegan = self.loop.now
            let later = Array(state.arrivals.results.dropFirst(RemoteFolder.maxSeen))
            state.arrivals.results.removeLast(later.count)
            return exchange(&state.arrivals, with: InboxContents(results: later))
        }
    }

    /// Waits until something arrives, the time is up, or the task is cancelled.
    func wait(atMost span: Duration) async {
        guard span > .zero else { return }
        let sleeper = self.loop.spawn { [loop] in try? await loop.sleep(for: span) }
        let isEmpty = self.state.withLock { state in
            state.sleeper = sleeper
            return state.arrivals.isEmpty
        }
        if !isEmpty { sleeper.cancel() }
        await withTaskCancellationHandler {
            await sleeper.finished()
        } onCancel: {
            sleeper.cancel()
        }
    }

    /// Tells blocking work that the run's task has been cancelled.
    var isCancelled: Bool {
        get { self.state.withLock { $0.isCancelled } }
        set { self.state.withLock { $0.isCancelled = newValue } }
    }

    /// Whether the run can begin no round until the server has answered.
    var isWaitingForServer: Bool {
        get { self.state.withLock { $0.isWaitingForServer } }
        set { self.state.withLock { $0.isWaitingForServer = newValue } }
    }

    /// Replaces the excluded paths of the options once a folder has moved.
    var excludedPaths: [String]? {
        get { self.state.withLock { $0.excludedPaths } }
        set { self.state.withLock { $0.excludedPaths = newValue } }
    }

    // MARK: Status

    var status: SyncStatus {
        self.state.withLock { state in
            var status = state.status
            if status.state == .upToDate, let began = state.roundBegan,
                self.loop.now - began > Self.maxQuietRound
            {
                status.state = .scanning
            }
            status.transfers = state.transfers.map { _, file, progress in
                var (file, counts) = (file, progress.counts)
                counts.bytesDone += counts.bytesKept
                file.doneBytes = min(counts.bytesDone, file.sizeBytes)
                return file
            }
            return status
        }
    }

    var isPassComplete: Bool { self.state.withLock { $0.pass == .complete } }

    /// Publishes the status of a round. `verified` is kept unless `status` has a new one.
    ///
    /// - Parameter digestMatched: Whether the round is known to have all of the server's changes.
    func publish(_ status: SyncStatus, digestMatched: Bool = false) {
        self.state.withLock { state in
            let isBehind = state.defersRemoteChange && !digestMatched
            let verified = (isBehind ? nil : status.verified) ?? state.status.verified
            state.status = status
            state.roundBegan = nil
            state.status.verified = verified
            if state.arrivals.requests != UserRequests() { state.status.state = .scanning }
            guard state.status.state != .scanning, state.status.state != .syncing else { return }
            state.pass = .complete
            if isBehind, status.state == .upToDate { state.status.state = .syncing }
            if exchange(&state.defersRemoteChange, with: false) {
                state.arrivals.hasRemoteChanged = true
            }
        }
    }

    /// Publishes the error that ended a run, and drops what was meant for that run.
    func stop(with error: SyncError) {
        self.state.withLock { state in
            state.arrivals = InboxContents(events: state.arrivals.events)
            state.status.state = .stopped(error)
            (state.pass, state.defersRemoteChange) = (.complete, false)
        }
    }

    /// Shows a large file in the status while `transfer` runs.
    func showing<Value>(
        _ work: JobItem, isUpload: Bool,
        _ transfer: (TransferProgress) async throws -> Value
    ) async throws -> Value {
        let progress = TransferProgress()
        let file = SyncStatus.Transfer(
            path: work.path, isUpload: isUpload, doneBytes: 0, sizeBytes: work.sizeBytes)
        self.state.withLock { $0.transfers.append((work.entry.id, file, progress)) }
        defer { self.state.withLock { $0.transfers.removeAll { $0.id == work.entry.id } } }
        return try await transfer(progress)
    }
}
