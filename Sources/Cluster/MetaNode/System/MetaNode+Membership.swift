import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// The voters of each group follow group 0's table. The leader of group 0 keeps the table
/// (`SystemPlanner`), each group's leader changes the group's members towards it, and each node
/// adds the replicas that it should have and removes the others.
extension MetaNode {
    /// The pause between two attempts of a leader to hand over before it leaves.
    private static let handOverPause: Duration = .seconds(5)

    // MARK: What is wanted

    /// Where a group's leader should be.
    nonisolated func preferredLeader(of group: GroupID) -> NodeID? {
        guard let table = self.groupTable() else { return self.settings.preferredLeaders[group] }
        return table.descriptor(of: group)?.preferredLeader
    }

    /// The group table in this node's replica of group 0. Without one, the latest that its process
    /// knows.
    package nonisolated func knownGroupTable() async -> GroupTable? {
        guard let state = self.states[.system] else { return self.cluster.groupTable }
        return await self.environment.blocking(.metadata) { () -> GroupTable? in
            do throws(StoreError) {
                return try state.answer(AnyQuery(GroupTableQuery())).found(
                    by: GroupTableQuery.self)
            } catch { return nil }
        }
    }

    /// The nodes that vote somewhere, in order.
    nonisolated var metaNodes: [NodeID] {
        let voters = Set((self.groupTable()?.groups ?? []).flatMap(\.voters)).sorted()
        return voters.isEmpty ? self.settings.voters : voters
    }

    // MARK: Groups

    /// Takes one step from the group's voters towards those in the table, where this node leads.
    /// True while a step is to be taken or waited for.
    func changeMembersIfDue(_ driver: GroupDriver) -> Bool {
        self.noteMembers(of: driver)
        let status = driver.replica.status
        guard status.role == .leader,
            let wish = self.groupTable()?.descriptor(of: driver.group)?.voters
        else { return false }
        let now = self.environment.now
        guard driver.membership.stepResumes.map({ $0 <= now }) ?? true else { return true }
        switch MembershipPlan.step(towards: wish, from: status) {
        case nil:
            return status.members.isJoint
        case .change(let voters, let learners):
            self.logger.info(
                "changing who takes part",
                [
                    "group": "\(driver.group)", "from": "\(status.members)",
                    "to": "\(Configuration(voters: voters, learners: learners))",
                ])
            self.counters.memberChanges.add()
            let ticket = self.makeTicket()
            self.step(
                driver.group,
                .changeConfiguration(voters: voters, learners: learners, ticket: ticket))
        case .handOver(let heir):
            self.logger.info(
                "handing over before leaving", ["group": "\(driver.group)", "to": "\(heir)"])
            driver.membership.stepResumes = now + Self.handOverPause
            self.post(.transfer(driver.group, to: heir))
        }
        return true
    }

    private func noteMembers(of driver: GroupDriver) {
        let members = driver.replica.members
        guard members != driver.membership.known else { return }
        if driver.membership.known != nil {
            self.logger.info(
                "members changed", ["group": "\(driver.group)", "members": "\(members)"])
        }
        driver.membership.known = members
    }

    // MARK: Replicas

    /// Adds replicas that this node should have and lacks. Removes those that it should not have,
    /// once they have heard no leader for a while and their group can do without them permanently.
    func tendReplicas() {
        guard let table = self.groupTable() else { return }
        let now = self.environment.now
        for descriptor in table.groups
        where descriptor.voters.contains(self.node) && self.groups[descriptor.id] == nil {
            self.loop.spawn { await self.beginReplica(of: descriptor.id) }
        }
        for group in self.groupOrder {
            guard let driver = self.groups[group], !driver.isHalted else { continue }
            let isWanted = table.descriptor(of: group)?.voters.contains(self.node) ?? true
            guard !isWanted, driver.replica.leader == nil else {
                driver.membership.unledSince = nil
                continue
            }
            let since = driver.membership.unledSince ?? now
            driver.membership.unledSince = since
            guard now - since >= self.settings.formerReplicaGrace, !driver.membership.isLeaving
            else {
                continue
            }
            driver.membership.isLeaving = true
            let replica = FormerReplica(group: group, unledSince: since)
            self.loop.spawn { await replica.leaveIfCertain(self) }
        }
    }

    func beginReplica(of group: GroupID) async {
        do throws(MetaError) { try await self.addGroup(group) } catch {
            self.logger.error(
                "a replica cannot begin", ["group": "\(group)", "reason": "\(error)"])
        }
    }

    /// A replica whose log a majority contradicts drops its log and its state, and starts again
    /// without them. It has to recover then, because entries that it had acknowledged are gone. Its
    /// term and its vote stay. Returns true while that is to be done or under way.
    ///
    /// Where the group is halted for another exchange, the next check tries again. If the process
    /// ends before the new replica is added, group 0's table makes the next process add it.
    func startAgainIfWrong(_ driver: GroupDriver) -> Bool {
        guard driver.isLogWrong else { return false }
        guard !driver.isHalted else { return true }
        let group = driver.group
        self.loop.spawn {
            await self.removeGroup(group)
            await self.beginReplica(of: group)
        }
        return true
    }
}
