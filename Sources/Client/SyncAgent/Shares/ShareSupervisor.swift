import FileClient
import IORuntime
import Primitives
import SyncPlan
import Synchronization

/// Runs an agent for each share and team drive, in a folder at the top of the synced one.
final class ShareSupervisor: Sendable {
    /// Each share takes a store, a connection, and one of the user's 128 inotify instances.
    private static let maxShares = 64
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
        /// The shared items that are files.
        var files: Set<String> = []
        /// The shares that were revoked while the agent ran.
        var revoked: [ShareRecord] = []
    }

    private let setup: SyncContext
    private let group: ShareGroup
    private let state = Mutex(State())
    private var children: [Child] { self.state.withLock { $0.children } }

    init(_ setup: SyncContext, _ group: ShareGroup) { (self.setup, self.group) = (setup, group) }

    /// The status of the synced folder with all its shares.
    var status: SyncStatus {
        var status = self.setup.inbox.status
        if case .stopped = status.state { return status }
        status.add(self.group.inbox.status, at: "")
        for child in self.children { status.add(child.agent.status, at: child.record.name) }
        return status
    }

    /// Returns the agent of the share that `path` is in, and the path within that.
    func agent(at path: String) -> (agent: SyncAgent, path: String)? {
        let names = path.splitBytes(separator: "/").map(String.init)
        return self.children.first { $0.record.name == names.first }
            .map { ($0.agent, names.dropFirst().joined(separator: "/")) }
    }

    /// Passes a request to the agent that syncs `path`, or to all if that is empty.
    func request(at path: String, _ change: @escaping @Sendable (inout Requests, String) -> Void) {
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
        // The source of a move may have ended its pass before the destination.
        for _ in 0..<2 {
            await withDiscardingTaskGroup { tasks in
                for child in self.children { tasks.addTask { _ = await child.agent.runOnce() } }
                _ = await SyncAgent(self.setup).runOnce()
            }
            guard self.status.problems.contains(where: { $0.code == ItemError.moving.code }) else {
                break
            }
        }
        let children = self.children
        if isCurrent { _ = await self.review() }
        for child in self.children where !children.contains(where: { $0.agent === child.agent }) {
            _ = await child.agent.runOnce()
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
            self.group.inbox.publish(try await self.update())
            self.group.remove(self.group.inbox)
            return true
        } catch {
            self.group.inbox.stop(with: error)
            return false
        }
    }

    private func update() async throws(SyncError) -> SyncStatus {
        let list: (names: [String: String], revoked: [String])
        do { list = try await RemoteFolder.shares(of: self.setup.client) } catch {
            throw .remote(error)
        }
        let drive = DrivePath(self.setup.options.remotePath).drive
        let names = list.names.filter {
            !self.isExcluded($0.value) && DrivePath($0.key).drive != drive
        }
        try await self.retireRevoked(besides: names)
        var survey = try await self.onDisk { (folders) throws(FileError) in
            try self.survey(folders, names)
        }
        var status = SyncStatus()
        for (id, name) in names.sorted(by: <) where !survey.records.contains(where: { $0.id == id })
        {
            guard survey.marked.count < Self.maxShares else {
                let message =
                    "at most \(Self.maxShares) shares are synced; delete the folder of one"
                status.problems.append(.init(path: name, code: "too-many-shares", message: message))
                break
            }
            do throws(SyncError) {
                guard SyncRules.isValid(name: name), try await self.isFolder(id) else { continue }
                survey = try await self.onDisk { (folders) throws(FileError) in
                    try folders.create(id, named: name)
                    return try self.survey(folders, names)
                }
            } catch {
                status.problems.append(
                    .init(path: name, code: "share-stopped", message: "\(error)"))
            }
        }
        let marked = survey.records.filter { survey.marked.contains($0.id) }
        let synced = marked.filter {
            (names[$0.id] != nil || list.revoked.contains($0.id)) && !self.isExcluded($0.name)
        }
        await self.setAgents(for: synced)
        let former = self.group.records.withLock { exchange(&$0, with: survey.records) }
        // A folder that was skipped for having a share's name may now be synced.
        if former.contains(where: { $0.identity == nil && !survey.records.contains($0) }) {
            self.setup.inbox.post { $0.events.append(.overflow) }
        }
        let idle: [(String, ItemError)] = marked.filter { !synced.contains($0) }.map {
            ($0.name, list.names[$0.id] == nil ? .endedShare : .excludedShare)
        }
        for (name, error) in survey.strays.map({ ($0, ItemError.strayShare) }) + idle {
            status.problems.append(.init(path: name, code: error.code, message: error.message))
        }
        status.notices = self.notices(survey.records, names)
        status.problemCount = status.problems.count
        status.state = status.problems.isEmpty ? .upToDate : .incomplete
        return status
    }

    private func notices(
        _ records: [ShareRecord], _ names: [String: String]
    ) -> [SyncStatus.Problem] {
        let removed = "removed from this device only; holdfast sync set --include NAME gets it back"
        let revoked = "it is no longer shared with you; its files are in the local trash"
        return records.filter(\.isRemoved).map {
            .init(path: $0.name, code: "share-removed", message: removed)
        }
            + self.state.withLock { $0.revoked }.filter { names[$0.id] == nil }
            .map { .init(path: $0.name, code: "share-revoked", message: revoked) }
    }

    /// Removes the folders of revoked shares. Their agents end first, since each retry would open
    /// a state there again.
    private func retireRevoked(besides names: [String: String]) async throws(SyncError) {
        for (index, child) in self.children.enumerated() {
            let (record, setup) = (child.record, self.setup)
            let isRetired = child.agent.status.isRevoked && names[record.id] == nil
            self.state.withLock { $0.children[index].isRetired = isRetired }
            guard isRetired else { continue }
            self.state.withLock { $0.children[index].task.take() }?.cancel()
            await child.task?.finished()
            try await self.onDisk { (folders) throws(FileError) in
                try folders.retire(record, in: setup.options.folder, setup.environment)
            }
            self.state.withLock {
                $0.revoked =
                    $0.revoked.filter { $0.id != record.id }.suffix(Self.maxShares) + [record]
            }
        }
    }

    private func survey(_ folders: ShareFolders, _ names: [String: String]) throws(FileError)
        -> ShareFolders.Survey
    {
        let survey = try folders.survey(names)
        for (from, to) in survey.renames { try self.moveExclusions(in: from) { "\(to)/\($0)" } }
        return survey
    }

    /// Returns whether a shared item is a folder, and not in its owner's trash.
    private func isFolder(_ id: String) async throws(SyncError) -> Bool {
        guard self.state.withLock({ !$0.files.contains(id) }) else { return false }
        do throws(FileClientError) {
            _ = try await RemoteFolder.open(id, createsMissing: false, client: self.setup.client)
            return true
        } catch .refused(let refusal, _) where refusal.code == "wrong-kind" {
            self.state.withLock { _ = $0.files.insert(id) }
        } catch { guard error.isNotFound else { throw .remote(error) } }
        return false
    }

    // MARK: Selective sync

    private var excludedPaths: [String] {
        self.group.inbox.excludedPaths ?? self.setup.options.excludedPaths
    }

    private func isExcluded(_ name: String) -> Bool {
        self.exclusions(in: name).contains { $0.inner.isEmpty }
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
        let moves = Dictionary(self.exclusions(in: name).map { ($0.path, path($0.inner)) }) { $1 }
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

    private func setup(for record: ShareRecord) -> SyncContext {
        var setup = self.setup
        (setup.client, setup.inbox) = (setup.client.sibling(), AgentInbox(setup.loop))
        (setup.isShare, setup.options.remotePath) = (true, record.id)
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
                if try tree.status(Array(SyncRules.stateFolder.utf8)) != nil {
                    return try work(ShareFolders(tree))
                }
            } catch { throw .file(error) }
            throw .notMounted(folder: path)
        }
    }
}
