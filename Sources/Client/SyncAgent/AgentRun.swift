import FileClient
import IORuntime
import OrderedStorage
import Primitives
import SyncPlan

/// Syncs a folder from opening its state until the first error.
final class AgentRun {
    private static let digestInterval = Duration.seconds(24 * 3_600)
    /// How soon a digest is requested again after the folder changed during the server's walk.
    private static let digestRetryDelay = Duration.seconds(600)
    /// How many times a verification starts over because something has changed meanwhile.
    private static let maxVerifications = 5
    /// How long after the last change the run keeps a WebSocket open.
    private static let activePeriod = Duration.seconds(300)
    /// The minimum time between two deliveries of folder events.
    private static let eventInterval = Duration.milliseconds(20)
    /// How long rounds wait for the end of the feed.
    private static let maxFeedWait = Duration.seconds(5)

    private let setup: SyncContext
    private let engine: SharedEngine
    private var feed: RemoteFeed
    private let runner: JobRunner
    private let remoteWatcher: RemoteWatcher?
    private var isWatchingRemote = false
    private var lastActivity: Instant
    private var nextDigest: Instant
    /// The last round's `wakeAt`, or `nil` before the first round.
    private var nextRound: Instant?
    /// How many more times a requested verification may start.
    private var verificationsLeft = 0

    /// Performs a run. Returns `nil` when a single pass is complete, and otherwise what ended it.
    static func run(_ setup: SyncContext, isContinuous: Bool) async -> SyncError? {
        setup.inbox.isCancelled = false
        return await withTaskCancellationHandler {
            let engine: SharedEngine
            do throws(SyncError) {
                engine = try await SharedEngine.open(setup, isContinuous: isContinuous)
            } catch { return await Self.repair(after: error, setup) }
            let error = await withDiscardingTaskGroup { group -> SyncError? in
                defer { group.cancelAll() }
                do throws(SyncError) {
                    let feed = try await RemoteFeed.connect(setup, engine)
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
        self.lastActivity = environment.now
        let age = max(.zero, environment.wallClock - engine.position.digestChecked)
        self.nextDigest = environment.now + max(.zero, Self.digestInterval - age)
        if !isContinuous { setup.inbox.request { $0.verifies = true } }
    }

    private func loop(_ group: inout DiscardingTaskGroup) async throws(SyncError) {
        let (inbox, environment) = (self.setup.inbox, self.setup.environment)
        self.watchFolder(&group)
        var (isFirst, rescans) = (true, false)
        while !Task.isCancelled {
            var arrivals = inbox.take()
            if arrivals.requests.verifies { self.verificationsLeft = Self.maxVerifications }
            if arrivals.hasRemoteChanged {
                self.isWatchingRemote = false
                arrivals.hasRemoteChanged = self.remoteWatcher?.takeAnnounced() != self.feed.change
            }
            if rescans { arrivals.events.append(.overflow) }
            // The feed is read after the results were taken, so that it includes their effects.
            let needsPull =
                isFirst || rescans || arrivals.hasRemoteChanged || arrivals.requests != Requests()
                || arrivals.results.contains(where: \.needsPull)
            let pull = needsPull ? try await self.pull(for: &arrivals, &group) : nil
            let report = try await self.advance(arrivals, pull, &group)
            self.watchRemote(&group)
            (isFirst, rescans) = (false, try await self.publish(report))
            if rescans { continue }
            if self.remoteWatcher == nil, report.isIdle { return }
            await inbox.wait(atMost: report.wakeAt - environment.now)
        }
        throw .remote(.cancelled)
    }

    /// Reads the feed to its end. If that takes long, rounds go on with the last remote tree, and
    /// entries whose results need the feed stay busy, as if their jobs were still running.
    ///
    /// The first round always waits, since only the feed has the outcomes of an earlier run.
    private func pull(
        for arrivals: inout InboxContents, _ group: inout DiscardingTaskGroup
    ) async throws(SyncError) -> RemoteChanges {
        let (environment, results) = (self.setup.environment, arrivals.results)
        let deadline = environment.now + Self.maxFeedWait
        // The rounds read `self.feed` meanwhile.
        var feed = self.feed
        defer { self.feed = feed }
        var failure: SyncError?
        do throws(SyncError) {
            return try await feed.pull(after: results) { () async throws(FileClientError) in
                guard environment.now >= deadline else { return }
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
        guard let due = self.nextRound else { return }
        var arrivals = InboxContents()
        waiting.moveIndependent(to: &arrivals)
        self.setup.inbox.post { $0.moveIndependent(to: &arrivals) }
        guard !arrivals.isEmpty || self.setup.environment.now >= due else { return }
        var status = try await self.advance(arrivals, nil, &group).status
        status.state = .syncing
        self.setup.inbox.publish(status)
    }

    /// Runs a round, and starts its jobs.
    private func advance(
        _ arrivals: InboxContents, _ pull: RemoteChanges?, _ group: inout DiscardingTaskGroup
    ) async throws(SyncError) -> RoundResult {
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
        for job in report.jobs {
            group.addTask { [runner, inbox = self.setup.inbox] in
                let result = await runner.run(job)
                inbox.post {
                    $0.results.append(result)
                    $0.freedLanes.append(job.lane)
                }
            }
        }
        if !report.questions.isEmpty { try await self.ask(report.questions) }
        if !report.isIdle { self.lastActivity = self.setup.environment.now }
        self.nextRound = report.wakeAt
        return report
    }

    /// Publishes a round's status, after any verification that is due.
    ///
    /// - Returns: Whether the verification needs another round that scans everything.
    private func publish(_ report: RoundResult) async throws(SyncError) -> Bool {
        let (inbox, environment) = (self.setup.inbox, self.setup.environment)
        var status = report.status
        let wasUpToDate = inbox.status.state == .upToDate
        if report.isIdle, self.verificationsLeft > 0 {
            self.verificationsLeft -= 1
            if report.hasScannedAll, try await self.checkDigest() {
                self.verificationsLeft = 0
            } else if self.verificationsLeft > 0 {
                return true
            } else if self.remoteWatcher == nil, status.state == .upToDate {
                status.state = .syncing
            }
        } else if report.isIdle, environment.now >= self.nextDigest {
            self.nextDigest = environment.now + Self.digestRetryDelay
            _ = try await self.checkDigest()
        }
        if status.state == .upToDate, !wasUpToDate { status.verified = environment.wallClock }
        inbox.publish(status)
        return false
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

    private func checkDigest() async throws(SyncError) -> Bool {
        guard let digest = try await self.feed.digest() else { return false }
        try await self.engine.run { (engine) throws(SyncError) in try engine.check(digest) }
        self.nextDigest = self.setup.environment.now + Self.digestInterval
        return true
    }

    private func watchFolder(_ group: inout DiscardingTaskGroup) {
        guard let watcher = self.engine.watcher else { return }
        let (setup, interval) = (self.setup, Self.eventInterval)
        group.addTask {
            while case let events = await watcher.next(), !events.isEmpty {
                setup.inbox.post { $0.events += events }
                try? await setup.loop.sleep(for: interval)
            }
        }
    }

    private func watchRemote(_ group: inout DiscardingTaskGroup) {
        guard let watcher = self.remoteWatcher, !self.isWatchingRemote else { return }
        self.isWatchingRemote = true
        let isActive = self.setup.environment.now - self.lastActivity < Self.activePeriod
        let (setup, change, period) = (self.setup, self.feed.change, Self.activePeriod)
        group.addTask {
            await withTaskGroup { race in
                race.addTask { await watcher.wait(after: change, isActive: isActive) }
                if isActive { race.addTask { try? await setup.loop.sleep(for: period) } }
                await race.next()
                race.cancelAll()
            }
            setup.inbox.post { $0.hasRemoteChanged = true }
        }
    }
}
