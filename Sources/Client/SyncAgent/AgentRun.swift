import FileClient
import IORuntime
import OrderedStorage
import Primitives
import SyncPlan

/// Syncs a folder from opening its state until the first error. It is the shell of a `RunCore`.
final class AgentRun {
    /// The delays while no edge answers. The network may return at any moment.
    private static let offlineDelays = Backoff(from: .milliseconds(250), upTo: .seconds(4))
    private static let requestInterval = Duration.milliseconds(250)

    private let setup: SyncContext
    private let engine: SharedEngine
    private var feed: RemoteFeed
    private let runner: JobRunner
    private let remoteWatcher: RemoteWatcher?
    private var isWatchingRemote = false
    private var core: RunCore
    /// The running jobs, by their first entry.
    private var jobs: [EntryID: SpawnedTask] = [:]

    /// Performs a run. Returns `nil` when a single pass is complete, and otherwise what ended it.
    ///
    /// - Parameter delay: How long to only watch the folder, because the server has failed the last
    ///   run. That then goes on for as long as no edge answers.
    static func run(_ setup: SyncContext, isContinuous: Bool, after delay: Duration? = nil) async
        -> SyncError?
    {
        setup.inbox.isCancelled = false
        return await withTaskCancellationHandler {
            let engine: SharedEngine
            do throws(SyncError) {
                engine = try await SharedEngine.open(setup, isContinuous: isContinuous)
            } catch { return await Self.repair(after: error, setup) }
            let error = await withDiscardingTaskGroup { group -> SyncError? in
                defer { group.cancelAll() }
                if isContinuous { FolderMonitor(setup: setup, engine: engine).start(in: &group) }
                do throws(SyncError) {
                    let feed = try await Self.connect(setup, engine, after: delay)
                    let agentRun = AgentRun(setup, engine, feed, isContinuous: isContinuous)
                    defer { agentRun.remoteWatcher?.close() }
                    try await agentRun.loop(&group)
                    return nil
                } catch { return error }
            }
            await engine.close()
            // The jobs' results refer to the closed engine.
            setup.inbox.post { $0 = InboxContents(requests: $0.requests) }
            return await Self.repair(after: error, setup)
        } onCancel: {
            setup.inbox.isCancelled = true
        }
    }

    private static func connect(
        _ setup: SyncContext, _ engine: SharedEngine, after delay: Duration?
    )
        async throws(SyncError) -> RemoteFeed
    {
        var (delays, end) = (Self.offlineDelays, setup.environment.now + (delay ?? .zero))
        setup.inbox.isWaitingForServer = true
        defer { setup.inbox.isWaitingForServer = false }
        while true {
            // A request from the user ends the wait.
            while setup.environment.now < end, setup.inbox.status.state != .scanning {
                do { try await setup.loop.sleep(for: Self.requestInterval) } catch {
                    throw .remote(.cancelled)
                }
            }
            do { return try await RemoteFeed.connect(setup, engine) } catch {
                guard delay != nil, error.isOffline else { throw error }
                setup.inbox.stop(with: error)
            }
            try await engine.run { (engine) throws(SyncError) in try engine.checkMounted() }
            end = setup.environment.now + delays.next()
        }
    }

    /// Removes the closed state if `error` shows that it is damaged, since merging both sides loses
    /// nothing. Returns what to report.
    private static func repair(after error: SyncError?, _ setup: SyncContext) async -> SyncError? {
        guard case .state(.corrupt(let detail)) = error else { return error }
        return await setup.environment.blocking(.metadata) {
            do throws(FileError) {
                try setup.environment.files.removeTree("\(setup.options.folder)/\(StatePath.store)")
                return .outdatedState(reason: "the sync state is corrupt (\(detail))")
            } catch { return .file(error) }
        }
    }

    private init(
        _ setup: SyncContext, _ engine: SharedEngine, _ feed: RemoteFeed, isContinuous: Bool
    ) {
        let environment = setup.environment
        self.setup = setup
        self.engine = engine
        self.feed = feed
        self.runner = JobRunner(setup: setup, tree: engine.tree, remote: feed.folder)
        self.remoteWatcher = isContinuous ? RemoteWatcher(feed.folder) : nil
        let age = environment.wallClock - engine.position.digestChecked
        self.core = RunCore(isContinuous: isContinuous, digestAge: age, now: environment.now)
        if !isContinuous { setup.inbox.request { $0.verifies = true } }
    }

    private func loop(_ group: inout DiscardingTaskGroup) async throws(SyncError) {
        let (inbox, environment) = (self.setup.inbox, self.setup.environment)
        while !Task.isCancelled {
            var arrivals = inbox.take()
            if arrivals.hasRemoteChanged {
                self.isWatchingRemote = false
                // If the server has reported a change that the feed already has, usually this
                // agent's own, the feed needn't be read again.
                arrivals.hasRemoteChanged =
                    self.remoteWatcher?.takeNotifiedChange() != self.feed.change
            }
            let start = self.core.begin(
                arrivals.requests,
                hasRemoteChanged: arrivals.hasRemoteChanged || arrivals.feedAsOf != nil,
                hasResults: arrivals.results.contains(where: \.needsPull), at: environment.now)
            // An overflow causes a full scan.
            if start == .withFeedAndFullScan { arrivals.events.append(.overflow) }
            // The feed is read after the results were taken, so that it includes their effects.
            let pull = start == .withoutFeed ? nil : try await self.pull(for: &arrivals, &group)
            var status = try await self.advance(arrivals, pull, &group)
            self.watchRemote(&group)
            let wasUpToDate = inbox.status.state == .upToDate
            let digestMatched = try await self.checkDigestIfDue()
            let next = self.core.finish(digestMatched: digestMatched, at: environment.now)
            if next == .again { continue }
            // A pass that hasn't been verified must not report that the folder is up to date.
            if next == .end(isVerified: false), status.state == .upToDate {
                status.state = .syncing
            }
            if status.state == .upToDate, !wasUpToDate { status.verified = environment.wallClock }
            inbox.publish(status, digestMatched: digestMatched)
            guard case .wait(let due) = next else { return }
            await inbox.wait(atMost: due - environment.now)
        }
        throw .remote(.cancelled)
    }

    /// Reads the feed to its end. If that takes long, rounds go on with the last remote tree, and
    /// entries whose results need the feed stay busy, as if their jobs were still running.
    private func pull(
        for arrivals: inout InboxContents, _ group: inout DiscardingTaskGroup
    ) async throws(SyncError) -> RemoteChanges {
        let (results, inbox) = (arrivals.results, self.setup.inbox)
        // If the server doesn't answer, `FolderMonitor` must find the events.
        inbox.post { $0.events = exchange(&arrivals.events, with: []) + $0.events }
        defer { inbox.post { arrivals.events = exchange(&$0.events, with: []) } }
        // The rounds read `self.feed` meanwhile.
        var feed = self.feed
        self.setup.inbox.isWaitingForServer = true
        defer { (self.feed, self.setup.inbox.isWaitingForServer) = (feed, false) }
        // The callback can throw only a client error, so a round's own error is passed around it.
        var failure: SyncError?
        do throws(SyncError) {
            return try await feed.pull(after: results) { () async throws(FileClientError) in
                do throws(SyncError) {
                    try await self.advanceWithoutFeed(&arrivals, &group)
                } catch {
                    failure = error
                    throw .cancelled
                }
            }
        } catch { throw failure ?? error }
    }

    private func advanceWithoutFeed(
        _ waiting: inout InboxContents, _ group: inout DiscardingTaskGroup
    ) async throws(SyncError) {
        guard let due = self.core.nextRoundDuringPass(at: self.setup.environment.now) else {
            return
        }
        var arrivals = InboxContents()
        waiting.moveIndependent(to: &arrivals)
        self.setup.inbox.post { $0.moveIndependent(to: &arrivals) }
        guard !arrivals.isEmpty || self.setup.environment.now >= due else { return }
        var status = try await self.advance(arrivals, nil, &group)
        status.state = .syncing
        self.setup.inbox.publish(status)
    }

    /// Runs a round, and starts its jobs.
    private func advance(
        _ arrivals: InboxContents, _ pull: RemoteChanges?, _ group: inout DiscardingTaskGroup
    ) async throws(SyncError) -> SyncStatus {
        let client = self.setup.client
        let transferLimits = (
            client.transferLimits(for: .upload), client.transferLimits(for: .download)
        )
        let round = RoundInput(arrivals: arrivals, pull: pull, transferLimits: transferLimits)
        let report = try await self.engine.run { (engine) throws(SyncError) in
            let report = try engine.advance(round)
            for (path, answer) in arrivals.queries { answer.send(engine.state(of: path)) }
            return report
        }
        for result in arrivals.results { self.jobs[result.job.items[0].entry.id] = nil }
        for id in report.canceled { self.jobs[id]?.cancel() }
        for job in report.jobs {
            let task = self.setup.loop.spawn { [runner, inbox = self.setup.inbox] in
                let result = await runner.run(job)
                inbox.post {
                    $0.results.append(result)
                    $0.freedLanes.append(job.lane)
                }
            }
            self.jobs[job.items[0].entry.id] = task
            // The run still ends only after all of its jobs.
            group.addTask {
                await withTaskCancellationHandler(operation: task.finished) { task.cancel() }
            }
        }
        if !report.questions.isEmpty { try await self.ask(report.questions) }
        self.core.roundEnded(report.progress)
        return report.status
    }

    /// Asks the server which contents the local trash may drop.
    private func ask(_ questions: [TrashLimit.Question]) async throws(SyncError) {
        let contents = questions.map { (file: $0.number, hash: $0.hash) }
        let answers: [Bool]
        do { answers = try await self.feed.folder.has(contents) } catch { throw .remote(error) }
        try await self.engine.run { (engine) throws(SyncError) in
            for (question, answer) in zip(questions, answers) {
                try onFolder { () throws(FileError) in
                    try engine.folder.trashLimit.answered(question, isOnServer: answer)
                }
            }
        }
    }

    /// Returns whether a digest was compared. If it differs, the run ends.
    private func checkDigestIfDue() async throws(SyncError) -> Bool {
        guard self.core.startsDigest(at: self.setup.environment.now),
            let digest = try await self.feed.digest()
        else { return false }
        try await self.engine.run { (engine) throws(SyncError) in try engine.check(digest) }
        return true
    }

    /// Wakes the loop when the server reports a change, or after `feedInterval` in case it
    /// hasn't.
    private func watchRemote(_ group: inout DiscardingTaskGroup) {
        guard let watcher = self.remoteWatcher, !self.isWatchingRemote else { return }
        self.isWatchingRemote = true
        let (setup, change, period) = (self.setup, self.feed.change, RunCore.feedInterval)
        group.addTask {
            await withTaskGroup { race in
                race.addTask { await watcher.wait(after: change) }
                race.addTask { try? await setup.loop.sleep(for: period) }
                await race.next()
                race.cancelAll()
            }
            setup.inbox.post { $0.hasRemoteChanged = true }
        }
    }
}
