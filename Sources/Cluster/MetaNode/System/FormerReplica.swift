import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Decides whether a replica that its group may have removed can be deleted.
///
/// The group table no longer lists this node, and the replica has seen no leader for a while. That
/// alone proves nothing: a voter with an earlier configuration, perhaps after a power failure, may
/// still need this node's vote. So the node asks the voters in the table, and all voters that they
/// name. It deletes its replica once a majority of *one* configuration, which is not joint and
/// excludes this node, confirms that
///
/// 1. it is the last configuration that they applied, and is durable, and
/// 2. their logs are intact and contain no later one.
///
/// A later configuration commits only with a majority of these voters (Raft thesis §4.3), so one of
/// them would know of it. A change that started meanwhile makes this node a voter only after it has
/// caught up, but it has seen no leader. And a majority that holds its configuration durably can
/// always elect one of its own.
///
/// All this protects availability. Data is safe regardless, because a removed replica keeps its
/// term, its vote and its log's end, and recovers before it votes again.
struct FormerReplica: Sendable {
    private static let callTimeout: Duration = .seconds(1)

    let group: GroupID
    /// Since when the replica has seen no leader.
    let leaderlessSince: Instant

    /// Removes the replica if the current voters confirm that they will never need it.
    func leaveIfCertain(_ meta: isolated MetaNode) async {
        defer { meta.groups[self.group]?.membership.isLeaving = false }
        var answers: [NodeID: Configuration] = [:]
        var asked: Set<NodeID> = [meta.node]
        var named = Set(meta.groupTable()?.descriptor(of: self.group)?.voters ?? [])
        named.formUnion(meta.groups[self.group]?.replica.members.members ?? [])
        while case let next = named.subtracting(asked), !next.isEmpty {
            for voter in next.sorted() {
                asked.insert(voter)
                guard let members = await self.members(by: voter, meta.services) else { continue }
                answers[voter] = members
                named.formUnion(members.voters)
            }
        }
        var mayLeave = MayLeaveResponse.allowRemoval(answers)
        if mayLeave { mayLeave = await HistoryCheck.passes(self.group, on: meta) }
        guard meta.isRunning, let driver = meta.groups[self.group] else { return }
        guard mayLeave, driver.membership.leaderlessSince == self.leaderlessSince else {
            // Ask again after another grace period.
            driver.membership.leaderlessSince = nil
            return
        }
        meta.logger.info(
            "this node is no longer a member of the group",
            ["group": "\(self.group)", "last_members": "\(driver.replica.members)"])
        await meta.removeGroup(self.group)
    }

    /// Asks a voter for the group's members. Returns `nil` if it is unsure or lists this node.
    private func members(by voter: NodeID, _ services: MetaServices) async -> Configuration? {
        let request = PeerRequest(
            kind: MetaCallKind.mayLeave, head: MayLeaveRequest(group: self.group).encoded)
        let deadline = services.environment.now + Self.callTimeout
        let response = await services.peers.ask(
            voter, request, for: MayLeaveResponse.self, deadline: deadline)
        return response?.members
    }
}

extension MayLeaveRequest {
    /// Answers with the local replica's members if they are certain, durable and exclude `peer`.
    func answer(to peer: NodeID, on meta: isolated MetaNode) async -> MayLeaveResponse {
        guard let driver = meta.groups[self.group], let members = driver.certainMembers,
            !members.members.contains(peer)
        else { return MayLeaveResponse(members: nil) }
        let state = driver.state
        do { try await meta.environment.blocking(.metadata) { try state.store.flush() } } catch {
            // The caller keeps its replica, which is harmless.
            return MayLeaveResponse(members: nil)
        }
        return MayLeaveResponse(members: driver.certainMembers == members ? members : nil)
    }
}

extension GroupDriver {
    /// The current configuration, unless it is joint or this replica may lack a later one.
    fileprivate var certainMembers: Configuration? {
        let members = self.replica.members
        let isCertain =
            !self.isHalted && !self.isFenced && !self.hasLogDiverged && !self.replica.isRecovering
            && !self.metadata.isStateRejected && !self.replica.status.isChanging
        return isCertain && !members.isJoint && members != .unknown ? members : nil
    }
}

/// Asks a voter whether the caller may remove its replica of the group.
@Wire package struct MayLeaveRequest: WireMessage, Equatable {
    package let group: GroupID
}

/// The answer to `MayLeaveRequest`.
@Wire package struct MayLeaveResponse: WireMessage, Equatable {
    /// The voter's latest durable configuration, or `nil` if the caller may still be needed.
    package let members: Configuration?

    /// Returns whether a majority of some configuration's voters reported that configuration.
    package static func allowRemoval(_ answers: [NodeID: Configuration]) -> Bool {
        answers.values.contains { members in
            members.quorum.verdict { answers[$0] == members } == .won
        }
    }
}
