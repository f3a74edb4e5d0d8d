import FileClient
import Formats
import IORuntime
import Primitives
import RocksStore
import Settings
import SyncAgent
import Synchronization

/// Syncs one folder in this process: holds its lock, runs its agent, shows its state, and responds
/// to other `holdfast sync` commands.
///
/// The agent has an event loop of its own, so that a large scan delays neither signals nor status.
final class SyncProcess: Sendable {
    private let registry: SyncRegistry
    private let options: ParsedOptions
    private let display: SyncDisplay
    private let control: SyncControl
    /// The request with which to make a single pass, or `nil` to keep syncing.
    private let pass: SyncControl.Request?
    private let state: Mutex<State>
    private var environment: RealEnvironment { self.registry.environment }

    private struct State {
        var folder: SyncedFolder
        /// The running agent, or `nil` while the folder is paused.
        var agent: SyncAgent?
        var task: SpawnedTask?
        /// The report of the previous agent, with the recent changes of all.
        var lastReport: SyncReport
        /// The result of the single pass, once it is complete.
        var result: SyncReport?
    }

    /// How long an agent may take to stop after a signal. Exiting without it loses nothing.
    private static let stopTimeout: Duration = .seconds(5)
    private static let maxRecentChanges = 10

    init(
        _ folder: SyncedFolder, pass: SyncControl.Request?, _ options: ParsedOptions,
        _ registry: SyncRegistry
    ) {
        self.registry = registry
        self.options = options
        self.display = SyncDisplay(isQuiet: options.flag("quiet"), registry.environment)
        self.control = SyncControl(folder, registry)
        self.pass = pass
        self.state = Mutex(State(folder: folder, lastReport: SyncReport(folder)))
    }

    /// Syncs until the pass is complete, a signal arrives, or the folder is removed.
    func run() async throws -> Int32 {
        let folder = self.state.withLock { $0.folder }
        let lock = try await self.registry.lock(folder)
        defer { lock.close() }
        // Each share takes a dozen descriptors, even while it is idle.
        ResourceLimits.raiseDescriptorLimit()
        if let report = try await self.registry.lastReport(of: folder) {
            self.state.withLock { $0.lastReport = report }
        }
        let listener = try await self.control.listen()
        let signals = try await self.closeOnSignal(listener)
        let monitor = self.environment.loops[0].spawn { await self.monitor() }
        let notifier = self.environment.loops[0].spawn {
            guard self.pass == nil else { return }
            await DesktopNotifier(folder: folder, registry: self.registry, display: self.display)
                .run { self.state.withLock { $0.agent }?.status }
        }
        defer {
            monitor.cancel()
            notifier.cancel()
            self.display.end()
            signals.close()
        }
        try await self.startAgent(listener)
        try await self.control.serve(listener) { request in
            if request == .reload {
                await self.stopAgent()
                try await self.startAgent(listener)
            } else {
                self.state.withLock { $0.agent }?.submit(request)
            }
            var (report, reply) = (self.report, SyncReport.Reply())
            let agent = self.state.withLock { $0.agent }
            if report.state.isBusy { reply.isPassComplete = agent?.isPassComplete }
            if case .state(let path) = request {
                reply.file = await agent?.state(of: path, on: self.environment.loops[0])
            }
            report.reply = reply
            return report
        }
        monitor.cancel()
        await self.stopAgent()
        guard let pass else { return ExitStatus.success }
        let result = self.state.withLock { $0.result } ?? self.report
        return SyncCommand.finish(pass, with: result, self.display)
    }

    private var report: SyncReport {
        self.state.withLock { state in
            guard let agent = state.agent else {
                return state.lastReport.withoutAgent(isPaused: state.folder.isPaused)
            }
            var report = SyncReport(state.folder, agent.status)
            report.verified = report.verified ?? state.lastReport.verified
            state.lastReport.verified = report.verified
            report.recent = state.lastReport.recent
            return report
        }
    }

    /// Starts an agent with the saved settings. Closes `listener` when there is nothing left to do.
    private func startAgent(_ listener: any Listener) async throws {
        guard let folder = try await self.registry.current(self.state.withLock { $0.folder }) else {
            self.display.log(.notice("the folder is no longer synced"))
            return listener.close()
        }
        self.state.withLock { $0.folder = folder }
        guard !folder.isPaused else { return self.pass == nil ? () : listener.close() }

        let loop = self.environment.loops[1]
        let client = try await self.registry.client(for: folder, self.options, loop: loop)
        var options = SyncOptions(
            folder: folder.path, remotePath: folder.remotePath,
            excludedPaths: folder.excludedPaths, hostName: ProgramEnvironment.hostName,
            log: self.log)
        options.moveExclusions = { (moves) throws(FileError) in
            try self.registry.moveExclusions(moves, of: folder)
        }
        let session = try await self.registry.session(of: folder)
        if session?.reach == .folder { options.remoteID = session?.folder?.id }
        options.includesShares = folder.includesShares
        let agent = SyncAgent(
            self.environment, loop: loop, client: client, stores: RocksStoreFactory(),
            options: options)
        self.state.withLock { $0.agent = agent }
        let task = loop.spawn {
            defer { client.close() }
            guard let pass = self.pass else { return await agent.run() }
            agent.submit(pass)
            let status = await agent.runOnce()
            guard !Task.isCancelled else { return }
            self.state.withLock { $0.result = SyncReport(folder, status) }
            listener.close()
        }
        self.state.withLock { $0.task = task }
    }

    private func stopAgent() async {
        guard let task = self.state.withLock({ $0.task.take() }) else { return }
        let report = self.report
        task.cancel()
        await task.finished()
        let folder = self.state.withLock { state in
            state.agent = nil
            state.lastReport = report
            return state.folder
        }
        do { try await self.registry.save(report, of: folder) } catch {
            self.display.log(.notice("cannot save the status: \(error)"))
        }
    }

    private func log(_ event: SyncEvent) {
        self.display.log(event)
        if case .notice = event { return }
        let change = SyncReport.Change(
            time: ISOTime.textInSeconds(self.environment.wallClock), text: "\(event)")
        self.state.withLock { state in
            let others = state.lastReport.recent.filter { $0.text != change.text }
            state.lastReport.recent = [change] + others.prefix(Self.maxRecentChanges - 1)
        }
    }

    /// Updates the display.
    private func monitor() async {
        while !Task.isCancelled {
            // There is no agent for a moment while it is started.
            if case let report = self.report, report.state != .notRunning {
                self.display.show(report)
            }
            do { try await self.environment.loops[0].sleep(for: self.display.interval) } catch {}
        }
    }

    private func closeOnSignal(_ listener: any Listener) async throws -> SignalStream {
        let signals = try await self.environment.catchStopSignals()
        let loop = self.environment.loops[0]
        loop.spawn {
            guard let signal = await signals.next() else { return }
            listener.close()
            do { try await loop.sleep(for: Self.stopTimeout) } catch {}
            self.display.end()
            // Shells report a process that a signal has killed as 128 plus the signal's number.
            self.environment.terminate(status: 128 + signal.rawValue, reason: "interrupted")
        }
        return signals
    }
}

extension SyncAgent {
    fileprivate func submit(_ request: SyncControl.Request) {
        switch request {
        case .status, .state, .reload: break
        case .verify: self.verify()
        case .compareContents: self.verify(contents: true)
        case .answer(let id, let answer): self.answer(id, answer)
        case .upload(let path): self.confirmUpload(path)
        case .dismiss: self.dismissNotices()
        }
    }
}
