import FileClient
import IORuntime
import Primitives
import SyncPlan
import Synchronization

/// Runs an agent for each share and team drive, in a folder at the top of the synced one. It is
/// the shell of a `ShareCore`.
final class ShareSupervisor: Sendable {
    /// The time between two reviews, of which only local changes cause early ones.
    private static let reviewIntervals = Duration.milliseconds(500)...Duration.seconds(30)
    private static let retryDelay = Duration.seconds(5)

    private struct Child {
        let record: ShareRecord
        let agent: SyncAgent
        var task: SpawnedTask?
        /// Whether the agent is kept only for its status, which says that the share is revoked.
        var isRetired = false
    }

    private struct State {
        var children: [Child] = []
        /// The requests from before the shares were known, or `nil` once they are.
        var deferred: [@Sendable () -> Void]? = []
        var core = ShareCore()
    }

    private let setup: SyncContext
    private let group: ShareGroup
    private let state = Mutex(State())
    private var children: [Child] { self.state.withLock { $0.children } }

    init(_ setup: SyncContext, _ group: ShareGroup) {
        self.setup = setup
        self.group = group
    }

    /// The status of the synced folder with all its shares.
    var status: SyncStatus {
        var status = self.setup.inbox.status
        if case .stopped = status.state { return status }
        status.add(self.group.inbox.status, at: "")
        for child in self.children { status.add(child.agent.status, at: child.record.name) }
        return status
    }

    var isPassComplete: Bool {
        self.group.inbox.isPassComplete && self.children.allSatisfy(\.agent.isPassComplete)
    }

    /// Returns the agent of the share that `path` is in, and the path within that.
    func agent(at path: String) -> (agent: SyncAgent, path: String)? {
        let names = path.splitBytes(separator: "/").map(String.init)
        return self.children.first { $0.record.name == names.first }
            .map { ($0.agent, names.dropFirst().joined(separator: "/")) }
    }

    /// Passes a request to the agent that syncs `path`, or to all if that is empty.
    func request(
        at path: String, _ change: @escaping @Sendable (inout UserRequests, String) -> Void
    ) {
        let deferred: Void? = self.state.withLock {
            $0.deferred?.append { self.request(at: path, change) }
        }
        guard deferred == nil, self.group.inbox.status.idleShare(at: path) == nil else { return }
        // A retired agent must be started to answer.
        defer { if self.children.contains(where: \.isRetired) { self.group.wakeSupervisor() } }
        if let (agent, inner) = self.agent(at: path) { return agent.request(at: inner, change) }
        for inbox in [self.group.inbox, self.setup.inbox] { inbox.request { change(&$0, path) } }
        for child in self.children where path.isEmpty { child.agent.request(at: "", change) }
    }

    // MARK: Running

    /// Syncs until the task is cancelled.
    func run() async {
        let parent = self.setup.loop.spawn { await SyncAgent(self.setup).run() }
        while !Task.isCancelled {
            let isCurrent = await self.review()
            for (index, child) in self.children.enumerated()
            where child.task == nil && !child.isRetired {
                let task = self.setup.loop.spawn { await child.agent.run() }
                self.state.withLock { $0.children[index].task = task }
            }
            do { try await self.setup.loop.sleep(for: Self.reviewIntervals.lowerBound) } catch {}
            await self.group.inbox.wait(
                atMost: isCurrent ? Self.reviewIntervals.upperBound : Self.retryDelay)
        }
        parent.cancel()
        await self.stopAgents { _ in true }
        await parent.finished()
    }

    /// Makes a pass over the synced folder and each share.
    func runOnce() async -> SyncStatus {
        let isCurrent = await self.review()
        // The source of a move may have ended its pass before the destination, which in turn
        // must read its feed after the source's deletion.
        for pass in 0..<3 {
            await withDiscardingTaskGroup { tasks in
                for child in self.children { tasks.addTask { _ = await child.agent.runOnce() } }
                _ = await SyncAgent(self.setup).runOnce()
            }
            let isMoving = self.status.problems.contains { $0.code == ItemError.moving.code }
            guard (isMoving && pass == 0) || self.group.hasUnconfirmedMoves else { break }
        }
        let children = self.children
        if isCurrent { _ = await self.review() }
        let added = self.children.filter { new in !children.contains { $0.agent === new.agent } }
        await withDiscardingTaskGroup { tasks in
            for child in added { tasks.addTask { _ = await child.agent.runOnce() } }
        }
        for child in self.children { child.agent.setup.client.close() }
        return self.status
    }

    /// Gives each share a folder and an agent, and publishes what the user should know. Returns
    /// whether that has succeeded.
    private func review() async -> Bool {
        _ = self.group.inbox.take()
        defer { for request in self.state.withLock({ $0.deferred.take() }) ?? [] { request() } }
        do {
            try await self.step(.listed(self.list()))
            self.group.remove(self.group.inbox)
            return true
        } catch {
            self.group.inbox.stop(with: error)
            return false
        }
    }

    private func step(_ input: ShareCore.Input) async throws(SyncError) {
        var effects: [ShareCore.Effect] = []
        self.state.withLock { $0.core.step(input, into: &effects) }
        for effect in effects {
            if let answer = try await self.perform(effect) { try await self.step(answer) }
        }
    }

    private func perform(_ effect: ShareCore.Effect) async throws(SyncError) -> ShareCore.Input? {
        switch effect {
        case .suspendAgents(let records): await self.suspendAgents(for: records)
        case .retire(let record):
            try await self.onDisk { [setup] (folders) throws(FileError) in
                try folders.retire(record, setup.environment)
            }
            return .retired(record)
        case .survey(let names):
            return try await self.onDisk { (folders) throws(FileError) in
                try self.survey(folders, names)
            }
        case .lookUp(let id): return await self.lookUp(id)
        case .create(let id, let name, let names):
            do {
                return try await self.onDisk { (folders) throws(FileError) in
                    try folders.create(id, named: name)
                    return try self.survey(folders, names)
                }
            } catch { return .failed(id: id, message: "\(error)") }
        case .setAgents(let records): await self.setAgents(for: records)
        case .publish(let records):
            let former = self.group.records.withLock { exchange(&$0, with: records) }
            // A folder that was skipped for having a share's name may now be synced.
            if former.contains(where: { $0.identity == nil && !records.contains($0) }) {
                // An overflow causes a full scan.
                self.setup.inbox.post { $0.events.append(.overflow) }
            }
        case .report(let problems, let notices):
            func describe(_ note: ShareCore.Note) -> SyncStatus.Problem {
                .init(path: note.name, code: note.reason.code, message: note.reason.message)
            }
            var status = SyncStatus()
            status.problems = problems.map(describe)
            status.notices = notices.map(describe)
            status.problemCount = problems.count
            status.state = problems.isEmpty ? .upToDate : .incomplete
            self.group.inbox.publish(status)
        }
        return nil
    }

    private func list() async throws(SyncError) -> ShareCore.Listing {
        let list: (names: [String: String], revoked: [String])
        do { list = try await RemoteFolder.shares(of: self.setup.client) } catch {
            throw .remote(error)
        }
        let drive = DrivePath(self.setup.options.remotePath).drive
        // A folder in the drive that is synced already must not be synced a second time.
        let unwanted = list.names.filter {
            self.isExcluded($0.value) || DrivePath($0.key).drive == drive
        }
        return ShareCore.Listing(
            names: list.names, unwanted: Set(unwanted.keys), revoked: list.revoked,
            cleared: self.children.filter(\.agent.status.isRevoked).map(\.record))
    }

    private func survey(_ folders: ShareFolders, _ names: [String: String]) throws(FileError)
        -> ShareCore.Input
    {
        try folders.finishRetiring(self.setup.environment)
        let survey = try folders.survey(names) { (from, to) throws(FileError) in
            try self.moveExclusions(in: from) { "\(to)/\($0)" }
        }
        return .surveyed(survey, excluded: Set(survey.records.map(\.name).filter(self.isExcluded)))
    }

    private func lookUp(_ id: String) async -> ShareCore.Input {
        do {
            _ = try await RemoteFolder.open(id, createsMissing: false, client: self.setup.client)
            return .lookedUp(id: id, .folder)
        } catch {
            if case .refused(let refusal, _) = error, refusal.code == "wrong-kind" {
                return .lookedUp(id: id, .file)
            }
            if error.isNotFound { return .lookedUp(id: id, .missing) }
            return .failed(id: id, message: "\(SyncError.remote(error))")
        }
    }

    // MARK: Selective sync

    private var excludedPaths: [String] {
        self.group.inbox.excludedPaths ?? self.setup.options.excludedPaths
    }

    private func isExcluded(_ name: String) -> Bool {
        let paths = self.exclusions(in: name)
        return paths.contains { $0.inner.isEmpty }
            && !paths.contains { $0.path.hasByteSuffix(SyncRules.inclusionSuffix) }
    }

    private func exclusions(in name: String) -> [(path: String, inner: String)] {
        self.excludedPaths.compactMap { path in
            DrivePath(path).names(below: DrivePath(name)).map { (path, $0.joined(separator: "/")) }
        }
    }

    /// Saves a new path for each excluded one in a share. Blocks.
    private func moveExclusions(in name: String, to path: (_ inner: String) -> String)
        throws(FileError)
    {
        let moves = Dictionary(
            self.exclusions(in: name).map {
                ($0.path, path($0.inner).withoutTrailingSlash.description)
            }
        ) { $1 }
        guard !moves.isEmpty else { return }
        try self.setup.options.moveExclusions(moves)
        self.group.inbox.excludedPaths = self.excludedPaths.map { moves[$0] ?? $0 }
    }

    // MARK: Agents

    private func setAgents(for records: [ShareRecord]) async {
        await self.stopAgents { !records.contains($0) }
        for record in records where !self.children.contains(where: { $0.record == record }) {
            let agent = SyncAgent(self.setup(for: record))
            self.group.add(agent.setup.inbox)
            self.state.withLock { $0.children.append(Child(record: record, agent: agent)) }
        }
    }

    private func suspendAgents(for records: [ShareRecord]) async {
        for (index, child) in self.children.enumerated() {
            let isRetired = records.contains(child.record)
            self.state.withLock { $0.children[index].isRetired = isRetired }
            guard isRetired else { continue }
            self.state.withLock { $0.children[index].task.take() }?.cancel()
            await child.task?.finished()
        }
    }

    private func setup(for record: ShareRecord) -> SyncContext {
        var setup = self.setup
        setup.client = setup.client.sibling()
        setup.inbox = AgentInbox(setup.loop)
        setup.isShare = true
        setup.options.remotePath = record.id
        setup.options.folder += "/" + record.name
        setup.options.excludedPaths = self.exclusions(in: record.name).map(\.inner)
        setup.options.moveExclusions = { (moves) throws(FileError) in
            try self.moveExclusions(in: record.name) { "\(record.name)/\(moves[$0] ?? $0)" }
        }
        setup.options.log = { [log = setup.options.log] in log($0.inside(record.name)) }
        return setup
    }

    private func stopAgents(where isStopped: (ShareRecord) -> Bool) async {
        for child in self.children where isStopped(child.record) {
            child.task?.cancel()
            await child.task?.finished()
            child.agent.setup.client.close()
            self.group.remove(child.agent.setup.inbox)
            self.state.withLock { $0.children.removeAll { $0.agent === child.agent } }
        }
    }

    private func onDisk<Value: Sendable>(
        _ work: @escaping @Sendable (ShareFolders) throws(FileError) -> Value
    ) async throws(SyncError) -> Value {
        let (environment, path) = (self.setup.environment, self.setup.options.folder)
        return try await environment.blocking(.disk) { () throws(SyncError) in
            do throws(FileError) {
                let tree = try environment.openFolder(path)
                defer { tree.close() }
                // If the disk isn't mounted, the path is an empty folder, in which every share
                // would look deleted. The state folder shows that it is the real one.
                if try tree.status(Array(SyncRules.stateFolder.utf8)) != nil {
                    return try work(ShareFolders(tree))
                }
            } catch { throw .file(error) }
            throw .notMounted(folder: path)
        }
    }
}
