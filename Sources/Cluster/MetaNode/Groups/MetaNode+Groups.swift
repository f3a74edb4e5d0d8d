import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Replicas that are being added to this node, and states that are being removed from it.
struct ReplicaChanges {
    /// Groups that are being opened.
    var opening: Set<GroupID> = []
    /// How many states of a group are being removed.
    var statesLeaving: [GroupID: Int] = [:]
}

/// Adds, halts, exchanges and removes replicas while the other groups run.
///
/// A group is *halted* before its state or its log is exchanged. From then on it takes in only the
/// ends of operations that it had begun. When `halt` returns, no operation of the group is under
/// way: no write, no entry in the pool, no load, no flush. After the exchange the group is resumed
/// or removed.
extension MetaNode {
    /// Starts a replica of the group: the one on this node's disk, or an empty one. Does nothing
    /// when it runs already.
    package func addGroup(_ group: GroupID) async throws(MetaError) {
        guard !self.isStopped, self.groups[group] == nil,
            self.replicaChanges.opening.insert(group).inserted
        else { return }
        defer { self.replicaChanges.opening.remove(group) }
        // A state that is being removed may be in the directory that the new replica needs.
        while self.replicaChanges.statesLeaving[group] != nil {
            do { try await self.loop.sleep(for: Self.retirementPause) } catch { return }
            guard !self.isStopped else { return }
        }
        let (tables, settings, stores) = (self.tables, self.settings, self.stores)
        let files = self.environment.files
        let opened = try await self.environment.blocking(.metadata) {
            () throws(MetaError) -> OpenedMeta.Group in
            try OpenedMeta.Group(group, tables, settings, stores, files)
        }
        guard !self.isStopped else { return }
        self.groups[group] = GroupDriver(opened, settings, self.environment)
        self.groupOrder = self.groups.keys.sorted()
        if opened.standing.isStateRefused {
            self.snapshotInstaller.askForState(of: group, on: self)
        } else {
            self.states.put(opened.state)
        }
        self.logger.info("replica added", ["group": "\(group)"])
    }

    /// Removes the group's replica from this node: its log and its state, but not its term and
    /// vote. The caller knows that a committed configuration does without it. Does nothing when
    /// there is none.
    package func removeGroup(_ group: GroupID) async {
        guard let driver = await self.halt(group) else { return }
        let reset = RaftLogTables.Reset(
            removing: driver.standing.hardState, endingAt: driver.replica.status.last.position)
        guard await self.changeRows(of: group, .reset(reset)) else { return }
        driver.giveUpAll()
        self.groups[group] = nil
        self.groupOrder = self.groups.keys.sorted()
        self.states.remove(group)
        self.comparison.removed(group)
        self.logger.info("replica removed", ["group": "\(group)"])
        self.retire(driver.state)
    }

    /// Drops the group's state and fetches the leader's in its place, while the log stays. Returns
    /// once the row says so and no query is answered from the state any more. Does nothing when the
    /// state was refused before.
    package func refetchState(of group: GroupID, because reason: String) async {
        guard self.groups[group]?.standing.isStateRefused == false,
            let driver = await self.halt(group)
        else { return }
        guard await self.changeRows(of: group, .refuseState) else { return }
        self.states.remove(group)
        driver.replica.loseState()
        driver.waiters.endProposals()
        self.resume(driver)
        self.logger.error(
            "the state is not believed any more; the leader's is fetched",
            ["group": "\(group)", "reason": reason])
        self.snapshotInstaller.askForState(of: group, on: self)
    }

    // MARK: Halting

    /// Halts the group, and waits until none of its operations is under way. Nil when there is no
    /// such group, it is halted already, or the node stops.
    func halt(_ group: GroupID) async -> GroupDriver? {
        guard !self.isStopped, let driver = self.groups[group], !driver.isHalted else { return nil }
        driver.isHalted = true
        if !driver.isQuiet {
            let isQuiet = await withUnsafeContinuation { driver.waitsForQuiet = $0 }
            guard isQuiet, !self.isStopped else {
                driver.isHalted = false
                return nil
            }
        }
        return driver
    }

    func resume(_ driver: GroupDriver) {
        invariant(driver.isHalted, "a halted group is resumed")
        driver.isHalted = false
    }

    /// Resumes the calls of `halt` whose groups have no operation under way any more.
    func resumeHaltsOfQuietGroups() {
        for group in self.groupOrder {
            guard let driver = self.groups[group], driver.waitsForQuiet != nil, driver.isQuiet
            else { continue }
            driver.waitsForQuiet.take()?.resume(returning: true)
        }
    }

    /// Writes the rows with which a halted group continues. False when the node stops before.
    func changeRows(of group: GroupID, _ kind: RowChange.Kind) async -> Bool {
        guard !self.isStopped else { return false }
        return await withUnsafeContinuation { done in
            self.logQueue.rowChanges.append(RowChange(group: group, kind: kind, done: done))
            self.writeIfIdle()
        }
    }

    // MARK: States that are no longer used

    private static let retirementPause: Duration = .milliseconds(200)
    /// Some minutes. The next start removes a state that is still in use then.
    private static let retirementAttempts = 1_500

    /// Removes a state that another one has replaced, once no query reads it.
    func retire(_ state: GroupState) { self.loop.spawn { await self.removeWhenUnused(state) } }

    /// Closes a state that no row names, once no query reads it, and removes its directory.
    func removeWhenUnused(_ state: GroupState) async {
        self.replicaChanges.statesLeaving[state.group, default: 0] += 1
        defer {
            let others = self.replicaChanges.statesLeaving[state.group].map { $0 - 1 } ?? 0
            self.replicaChanges.statesLeaving[state.group] = others > 0 ? others : nil
        }
        let path =
            "\(self.settings.directory)/\(GroupState.directory(of: state.group, state.generation))"
        for _ in 0..<Self.retirementAttempts {
            let outcome = await self.environment.blocking(.metadata) {
                () -> Result<Bool, FileError> in
                guard state.store.closeIfUnused() else { return .success(false) }
                do throws(FileError) {
                    try self.environment.files.removeTree(path)
                    return .success(true)
                } catch { return .failure(error) }
            }
            switch outcome {
            case .success(true): return
            case .success(false): break
            case .failure(let failure):
                return self.logger.warning(
                    "a former state stays until the next start",
                    ["directory": path, "reason": "\(failure)"])
            }
            do { try await self.loop.sleep(for: Self.retirementPause) } catch { return }
        }
    }
}

extension RaftInput {
    /// Whether this ends an operation that the replica had begun.
    var endsSomething: Bool {
        switch self {
        case .persisted, .applied, .loaded, .truncated: true
        case .tick, .beat, .candidacy, .message, .propose, .changeConfiguration, .readIndex,
            .forgetLeader, .unreachable, .transferLeadership, .campaign, .offerSnapshot:
            false
        }
    }
}
