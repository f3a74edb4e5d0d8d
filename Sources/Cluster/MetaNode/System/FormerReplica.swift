import Catalog
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// A replica that its group may not need any more.
///
/// When group 0's table does not want this node in a group, and the replica has heard no leader for
/// a while, the group may have removed this node. Time alone proves nothing: a voter that still has
/// an earlier configuration may need this node's vote to elect a leader, and after a power cut it
/// may have that configuration again. So this node asks the voters in the current table, and all
/// voters that they name. It removes its replica once a majority of the voters of *one*
/// configuration, which is not joint and does not name this node, confirm that
///
/// 1. it is the last configuration that they have applied, and durable, and
/// 2. their logs are whole and have no later one.
///
/// A later configuration is committed only once a majority of these same voters have it in their
/// logs (thesis §4.3), and one of the voters that were asked would have known it. So there was
/// none. A change that began meanwhile makes this node a voter only once it has caught up, and it
/// has heard no leader. And a majority that holds its configuration durably can always elect one of
/// its own.
///
/// All this keeps the group able to decide. Its data is safe in any case: a node that removes a
/// replica keeps its term, its vote and where its log ended, and recovers before it votes again.
struct FormerReplica: Sendable {
    /// One question to one voter.
    private static let askTimeout: Duration = .seconds(1)

    let group: GroupID
    /// Since when the replica has heard no leader.
    let unledSince: Instant

    /// Removes the replica, if the current voters can do without it permanently.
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
        guard meta.isRunning, let driver = meta.groups[self.group] else { return }
        guard MayLeaveAnswer.areProof(answers), driver.membership.unledSince == self.unledSince
        else {
            // The voters are asked again after the same time.
            driver.membership.unledSince = nil
            return
        }
        meta.logger.info(
            "a group does without this node",
            ["group": "\(self.group)", "known": "\(driver.replica.members)"])
        await meta.removeGroup(self.group)
    }

    /// The group's members, as a voter reports them. Nil when the voter is not certain, or when
    /// this node is among them.
    private func members(by voter: NodeID, _ services: MetaServices) async -> Configuration? {
        let request = PeerRequest(
            kind: MayLeaveRequest.kind, head: MayLeaveRequest(group: self.group).encoded)
        let response: PeerResponse
        do throws(CallError) {
            response = try await services.peers.call(
                voter, request, deadline: services.environment.now + Self.askTimeout)
        } catch { return nil }
        do throws(FormatError) {
            return try MayLeaveAnswer(decoding: response.head).members
        } catch { return nil }
    }
}

extension MayLeaveRequest {
    /// Answers with the members that this node's replica holds durably, if they are certain and
    /// `peer` is not among them.
    func answer(to peer: NodeID, on meta: isolated MetaNode) async -> MayLeaveAnswer {
        guard let driver = meta.groups[self.group], let members = driver.certainMembers,
            !members.members.contains(peer)
        else { return MayLeaveAnswer(members: nil) }
        let state = driver.state
        let isDurable = await meta.environment.blocking(.metadata) { () -> Bool in
            do throws(StoreError) {
                try state.store.flush()
                return true
            } catch {
                // The replica that asked stays, which does no harm.
                return false
            }
        }
        let isCertain = isDurable && driver.certainMembers == members
        return MayLeaveAnswer(members: isCertain ? members : nil)
    }
}

extension GroupDriver {
    /// The configuration in force, unless it is joint or this replica may lack a later one.
    fileprivate var certainMembers: Configuration? {
        let members = self.replica.members
        let isCertain =
            !self.isHalted && !self.isFenced && !self.isLogWrong && !self.replica.isRecovering
            && !self.standing.isStateRefused && !self.replica.status.isChanging
        return isCertain && !members.isJoint && members != .unknown ? members : nil
    }
}

/// A node asks a voter of a group whether it may remove its own replica.
package struct MayLeaveRequest: WireMessage, Equatable {
    /// The kind of the call. Raw values never change.
    static let kind: UInt16 = 0x0113

    package let group: GroupID

    package init(group: GroupID) { self.group = group }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.expectFirstVersion()
        self.group = GroupID(try reader.read())
    }
}

/// Version 1 was only yes or no. A node that gets another version than its own keeps its replica.
package struct MayLeaveAnswer: WireMessage, Equatable {
    private static let version: UInt8 = 2

    /// The last configuration, as the voter holds it durably. Nil when the node that asks may be
    /// needed.
    package let members: Configuration?

    package init(members: Configuration?) { self.members = members }

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.version)
        writer.writeOptional(self.members) { $1.encode(into: &$0) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version: UInt8 = try reader.read()
        guard version == Self.version else { throw .unknownVersion(Int(version)) }
        self.members = try reader.readOptional { reader throws(FormatError) in
            try Configuration(from: &reader)
        }
    }

    /// Whether the answers of voters prove that none of them needs the node that asked: a majority
    /// of the voters of one configuration have no later one.
    package static func areProof(_ answers: [NodeID: Configuration]) -> Bool {
        answers.values.contains { members in
            members.quorum.verdict { answers[$0] == members } == .won
        }
    }
}
