import Catalog
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// The replicas being added to this node, and the states being removed from it.
struct ReplicaChanges {
    var opening: Set<GroupID> = []
    /// The number of states being removed, by group.
    var statesLeaving: [GroupID: Int] = [:]
}

/// Adds, halts and removes replicas while the other groups keep running.
///
/// A group is *halted* before its state or log is replaced. It then accepts only completions of
/// operations in progress. When `halt` returns, no write, apply, load or flush is outstanding. The
/// caller then resumes or removes the group.
extension MetaNode {
    /// Starts the group's replica from disk, or an empty one. Does nothing if it is running.
    ///
    /// - Parameter founders: The first voters, if group 0 has just confirmed that the group is new.
    /// - Throws: If the replica is damaged beyond recovery or cannot be opened.
    package func addGroup(_ group: GroupID, founders: [NodeID] = []) async throws {
        guard !self.isStopped, self.groups[group] == nil,
            self.replicaChanges.opening.insert(group).inserted
        else { return }
        defer { self.replicaChanges.opening.remove(group) }
        // A state that is being removed may occupy the new replica's directory.
        while self.replicaChanges.statesLeaving[group] != nil {
            do { try await self.loop.sleep(for: Self.retirementPause) } catch { return }
            guard !self.isStopped else { return }
        }
        let (tables, settings, stores) = (self.tables, self.settings, self.stores)
        let files = self.environment.files
        var opened = try await self.environment.blocking(.metadata) {
            try OpenedMeta.Group(group, tables, settings, stores, files)
        }
        guard !self.isStopped else { return }
        if opened.members == .unknown { opened.members = Configuration(voters: founders) }
        self.groups[group] = GroupDriver(opened, settings, self.environment)
        // The disk may have been restored from before this node first joined the group.
        if opened.members == .unknown, let known = self.groupTable()?.descriptor(of: group) {
            self.groups[group]?.replica.startSurvey(of: known.voters)
        }
        self.groupOrder = self.groups.keys.sorted()
        if opened.metadata.isStateRejected {
            self.snapshotInstaller.requestState(of: group, on: self)
        } else {
            self.states.put(opened.state)
        }
        self.logger.info("replica added", ["group": "\(group)"])
    }

    /// Removes the group's log and state from this node, but keeps its term and vote. The caller
    /// must know that a committed configuration excludes the replica.
    package func removeGroup(_ group: GroupID) async {
        guard let driver = await self.halt(group) else { return }
        let reset = RaftLogTables.Reset(
            removing: driver.metadata.hardState, endingAt: driver.replica.status.last.position)
        guard await self.changeRows(of: group, .reset(reset)) else { return }
        driver.giveUpAll()
        self.groups[group] = nil
        self.groupOrder = self.groups.keys.sorted()
        self.states.remove(group)
        self.comparison.removed(group)
        self.logger.info("replica removed", ["group": "\(group)"])
        self.retire(driver.state)
    }

    /// Discards the group's state and requests a snapshot, keeping the log. Returns once that is
    /// durable and the state serves no more queries. Does nothing if it was already rejected.
    package func refetchState(of group: GroupID, because reason: String) async {
        guard self.groups[group]?.metadata.isStateRejected == false,
            let driver = await self.halt(group)
        else { return }
        guard await self.changeRows(of: group, .rejectState) else { return }
        self.states.remove(group)
        driver.replica.loseState()
        driver.waiters.endProposals()
        self.resume(driver)
        self.logger.error(
            "discarding the local state and fetching a snapshot from the leader",
            ["group": "\(group)", "reason": reason])
        self.snapshotInstaller.requestState(of: group, on: self)
    }

    // MARK: Halting

    /// Halts a group and waits until it is quiescent. Returns `nil` if the group is unknown or
    /// already halted, or the node is stopping.
    func halt(_ group: GroupID) async -> GroupDriver? {
        guard !self.isStopped, let driver = self.groups[group], !driver.isHalted else { return nil }
        driver.isHalted = true
        driver.state.soleVoter.withdraw()
        driver.state.follower.publish(driver)
        if !driver.isQuiet {
            let isQuiet = await withUnsafeContinuation { waiter in
                guard !driver.isQuiet, !self.isStopped else {
                    return waiter.resume(returning: true)
                }
                driver.waitsForQuiet = waiter
            }
            guard isQuiet, !self.isStopped else {
                driver.isHalted = false
                return nil
            }
        }
        return driver
    }

    func resume(_ driver: GroupDriver) {
        invariant(driver.isHalted, "only a halted group is resumed")
        driver.isHalted = false
    }

    /// Resumes the `halt` calls whose groups have become quiescent.
    func resumeHaltsOfQuietGroups() {
        for group in self.groupOrder {
            guard let driver = self.groups[group], driver.waitsForQuiet != nil, driver.isQuiet
            else { continue }
            driver.waitsForQuiet.take()?.resume(returning: true)
        }
    }

    /// Durably changes a halted group's log metadata. Returns `false` if the node stops first.
    func changeRows(of group: GroupID, _ kind: LogRowChange.Kind) async -> Bool {
        await withUnsafeContinuation { done in
            guard !self.isStopped else { return done.resume(returning: false) }
            self.logQueue.rowChanges.append(LogRowChange(group: group, kind: kind, done: done))
            self.writeIfIdle()
        }
    }

    // MARK: States that are no longer used

    private static let retirementPause: Duration = .milliseconds(200)
    /// Five minutes' worth. The next start removes a state that is still in use after that.
    private static let retirementAttempts = 1_500

    /// Removes a replaced state in the background.
    func retire(_ state: GroupState) { self.loop.spawn { await self.removeWhenUnused(state) } }

    /// Closes an obsolete state once no query uses it, and removes its directory.
    func removeWhenUnused(_ state: GroupState) async {
        self.replicaChanges.statesLeaving[state.group, default: 0] += 1
        defer {
            let others = self.replicaChanges.statesLeaving[state.group].map { $0 - 1 } ?? 0
            self.replicaChanges.statesLeaving[state.group] = others > 0 ? others : nil
        }
        let path =
            "\(self.settings.directory)/\(GroupState.directory(of: state.group, state.generation))"
        for _ in 0..<Self.retirementAttempts {
            do {
                let isRemoved = try await self.environment.blocking(.metadata) {
                    guard state.store.closeIfUnused() else { return false }
                    try self.environment.files.removeTree(path)
                    return true
                }
                if isRemoved { return }
            } catch {
                return self.logger.warning(
                    "cannot remove an old state; will retry at the next start",
                    ["directory": path, "reason": "\(error)"])
            }
            do { try await self.loop.sleep(for: Self.retirementPause) } catch { return }
        }
    }
}

extension RaftInput {
    /// Whether this completes an operation that the replica started.
    var isCompletion: Bool {
        switch self {
        case .persisted, .applied, .loaded, .truncated: true
        case .tick, .heartbeatDue, .candidacy, .diskHung, .message, .propose, .changeConfiguration,
            .readIndex, .forgetLeader, .unreachable, .transferLeadership, .campaign, .offerSnapshot,
            .started, .commitOverdue:
            false
        }
    }
}
