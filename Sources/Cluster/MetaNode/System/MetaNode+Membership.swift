import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// Reconciles the groups' members with the group table. The leader of group 0 maintains the table
/// (`SystemPlanner`), each group's leader changes its members to match, and each node adds and
/// removes its own replicas.
extension MetaNode {
    /// The pause between a leaving leader's attempts to transfer leadership.
    private static let handOverPause: Duration = .seconds(5)

    // MARK: The desired state

    /// Returns the node that should lead a group.
    nonisolated func preferredLeader(of group: GroupID) -> NodeID? {
        guard let table = self.groupTable() else { return self.settings.preferredLeaders[group] }
        return table.descriptor(of: group)?.preferredLeader
    }

    /// Whether group 0 keeps this node's replica up to date. Otherwise it uses the cached tables.
    nonisolated var followsSystemGroup: Bool {
        self.hasReplica(of: .system)
            && self.groupTable()?.descriptor(of: .system)?.voters.contains(self.node) != false
    }

    /// Reads the current tables from group 0 into the cache, and returns whether that succeeded.
    @discardableResult
    nonisolated func refreshTables() async -> Bool {
        let deadline = self.environment.now + self.cluster.settings.attemptTimeout
        do throws(ClusterError) { try await self.cluster.refreshTables(by: deadline) } catch {
            return false
        }
        return true
    }

    /// Returns the group table from the local replica of group 0 or, without one, the cached table.
    package nonisolated func knownGroupTable() async -> GroupTable? {
        guard self.followsSystemGroup, let state = self.states[.system] else {
            return self.cluster.groupTable
        }
        let (applied, known) = (state.feed.through, self.states.groupTable.withLock { $0 })
        if known.applied == applied, let table = known.table { return table }
        let table = await self.environment.blocking(.metadata) { () -> GroupTable? in
            do throws(StoreError) {
                return try state.answer(AnyQuery(GroupTableQuery())).found(by: GroupTableQuery.self)
            } catch { return nil }
        }
        self.states.groupTable.withLock { $0 = (applied, table) }
        return table
    }

    /// The nodes that vote in any group, sorted.
    nonisolated var metaNodes: [NodeID] {
        let table = self.groupTable()
        let voters = Set((table?.groups ?? []).flatMap(\.replicas)).union(
            table?.newGroup?.voters ?? []
        ).sorted()
        return voters.isEmpty ? self.settings.voters : voters
    }

    // MARK: Groups

    /// Takes one step towards the voters in the table if this node leads. Returns whether a change
    /// is in progress.
    func changeMembersIfDue(_ driver: GroupDriver) -> Bool {
        self.noteMembers(of: driver)
        let status = driver.replica.status
        guard status.role == .leader,
            let desired = self.groupTable()?.descriptor(of: driver.group)?.voters
        else { return false }
        let now = self.environment.now
        guard driver.membership.stepResumes.map({ $0 <= now }) ?? true else { return true }
        switch MembershipPlan.step(towards: desired, from: status) {
        case nil:
            return status.members.isJoint
        case .change(let voters, let learners):
            self.logger.info(
                "changing group membership",
                [
                    "group": "\(driver.group)", "from": "\(status.members)",
                    "to": "\(Configuration(voters: voters, learners: learners))",
                ])
            self.counters.memberChanges.add()
            let requestID = self.makeRequestID()
            self.step(
                driver.group,
                .changeConfiguration(voters: voters, learners: learners, requestID: requestID))
        case .handOver(let successor):
            self.logger.info(
                "transferring leadership before leaving the group",
                ["group": "\(driver.group)", "to": "\(successor)"])
            driver.membership.stepResumes = now + Self.handOverPause
            self.post(.input(driver.group, .transferLeadership(to: successor)))
        }
        return true
    }

    private func noteMembers(of driver: GroupDriver) {
        let members = driver.replica.members
        guard members != driver.membership.known else { return }
        if driver.membership.known != nil {
            self.logger.info(
                "group membership changed", ["group": "\(driver.group)", "members": "\(members)"])
        }
        driver.membership.known = members
    }

    // MARK: Replicas

    /// Adds missing replicas, and starts removing unwanted ones that have long been without a
    /// leader.
    func reconcileReplicas() {
        guard let table = self.groupTable() else { return }
        let now = self.environment.now
        for descriptor in table.groups
        where descriptor.voters.contains(self.node) && self.groups[descriptor.id] == nil {
            self.loop.spawn { await self.beginReplica(of: descriptor.id) }
        }
        if let new = table.newGroup, new.voters.contains(self.node), self.groups[new.id] == nil {
            self.loop.spawn {
                // By an outdated table, late and restored founders could start a second history.
                guard await self.refreshTables(), self.groupTable()?.newGroup == new else { return }
                await self.beginReplica(of: new.id, founders: new.voters)
            }
        }
        for group in self.groupOrder {
            guard let driver = self.groups[group], !driver.isHalted else { continue }
            if table.hasAbandoned(group) { self.loop.spawn { await self.removeGroup(group) } }
            let isWanted = table.descriptor(of: group)?.voters.contains(self.node) ?? true
            guard !isWanted, driver.replica.leader == nil else {
                driver.membership.leaderlessSince = nil
                continue
            }
            let since = driver.membership.leaderlessSince ?? now
            driver.membership.leaderlessSince = since
            guard now - since >= self.settings.formerReplicaGrace, !driver.membership.isLeaving
            else {
                continue
            }
            driver.membership.isLeaving = true
            let replica = FormerReplica(group: group, leaderlessSince: since)
            self.loop.spawn { await replica.leaveIfCertain(self) }
        }
    }

    func beginReplica(of group: GroupID, founders: [NodeID] = []) async {
        do { try await self.addGroup(group, founders: founders) } catch {
            self.logger.error(
                "cannot start a replica", ["group": "\(group)", "reason": "\(error)"])
        }
    }

    /// Sets aside and rebuilds a replica whose log differs from the majority's. It keeps its term
    /// and vote, and must recover as far as its log had reached. Returns whether that is needed.
    ///
    /// If the group is halted or the disk lacks space, the next check retries. If the process exits
    /// after the removal, the next one adds the replica from the group table.
    func rebuildIfLogDiverged(_ driver: GroupDriver) -> Bool {
        guard driver.hasLogDiverged else { return false }
        guard !driver.isHalted else { return true }
        let group = driver.group
        self.spawn { meta in
            guard let driver = meta.groups[group], driver.hasLogDiverged,
                await meta.setAside.keep(driver, on: meta), meta.groups[group] === driver
            else { return }
            await meta.removeGroup(group)
            await meta.beginReplica(of: group)
        }
        return true
    }
}
