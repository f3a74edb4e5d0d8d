import Catalog
import ClusterClient
import Consensus
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Serves the calls by which other nodes find a route to a leader: probes and forwarded calls.
struct RoutingCalls {
    /// A peer is responsive if it has acknowledged one of this many recent heartbeat rounds.
    private static let responsiveRounds = 3
    /// The calls that concern the connected node itself, and those that would add another hop.
    private static let directKinds: Set<UInt16> = [
        MetaCallKind.forward, MetaCallKind.forwarded, MetaCallKind.clock, MetaCallKind.mayLeave,
        MetaCallKind.snapshotManifest, MetaCallKind.snapshotPiece, MetaCallKind.snapshotWanted,
        MetaCallKind.testConfig, MetaCallKind.signOn,
    ]

    private let meta: MetaNode

    init(_ meta: MetaNode) { self.meta = meta }

    /// Handles either hop of a forwarded call.
    ///
    /// - Throws: `FormatError` if the request is malformed.
    func answer(_ request: PeerRequest, from caller: Caller) async throws(FormatError) -> PeerReply
    {
        let call = try ForwardedCall(unwrapping: request)
        if request.kind == MetaCallKind.forward {
            return await self.forward(call, from: caller.node)
        }
        return await self.answer(call, via: caller)
    }

    // MARK: Forwarding

    /// Passes a call on to the leader that its caller cannot reach, without retrying.
    private func forward(_ call: ForwardedCall, from caller: NodeID) async -> PeerReply {
        guard self.isResponsive(call.node) else {
            return .refused(
                code: MetaCallRefusal.notForwarded, message: "node \(call.node) is unreachable")
        }
        let request = ForwardedCall(call.request, node: caller).wrapped(as: MetaCallKind.forwarded)
        let deadline = self.meta.environment.now + self.meta.cluster.settings.attemptTimeout
        do throws(CallError) {
            return .response(try await self.meta.peers.call(call.node, request, deadline: deadline))
        } catch {
            if case .refused(let code, let message) = error {
                return .refused(code: code, message: message)
            }
            return .refused(
                code: error.mayHaveRun
                    ? MetaCallRefusal.outcomeUnknown : MetaCallRefusal.notForwarded,
                message: "cannot forward to node \(call.node): \(error)")
        }
    }

    /// Answers a forwarded call on behalf of its original caller, which has its recorded roles.
    private func answer(_ call: ForwardedCall, via forwarder: Caller) async -> PeerReply {
        let record = self.meta.cluster.nodes.first { $0.id == call.node }
        let caller = Caller(call.node, roles: record?.roles ?? [])
        guard record?.isRemoved != true, CallTable.allows(kind: call.request.kind, from: caller),
            !Self.directKinds.contains(call.request.kind)
        else { return .forbidden(to: caller) }
        return await self.meta.answer(call.request, from: caller, via: forwarder)
    }

    // MARK: Contact with leaders

    func probe(_ probe: ProbeRequest, on meta: isolated MetaNode) throws -> LedGroups {
        guard let driver = meta.groups[probe.group] else { throw GroupRefusal.noSuchGroup }
        let groups = meta.groupOrder.filter {
            meta.leads($0) && self.hasResponsiveLeader($0, on: meta)
        }
        if groups.contains(probe.group) { return LedGroups(groups: groups) }
        throw GroupRefusal.notLeader(hint: driver.replica.leader)
    }

    /// Returns whether the local replica follows a responsive leader, or leads a responsive quorum.
    /// This notices a partition sooner than Raft's election timeout does.
    func hasResponsiveLeader(_ group: GroupID, on meta: isolated MetaNode) -> Bool {
        guard let driver = meta.groups[group], let leader = driver.replica.leader else {
            return false
        }
        guard leader == meta.node else { return self.isResponsive(leader) }
        let quorum = driver.replica.members.quorum
        return quorum.reached { $0 == leader || self.isResponsive($0) ? 1 : 0 } == 1
    }

    private func isResponsive(_ node: NodeID) -> Bool {
        let settings = self.meta.settings
        let window = settings.tickPeriod * (settings.heartbeatTicks * Self.responsiveRounds)
        return self.meta.activity.hasAcknowledged(node, since: self.meta.environment.now - window)
    }
}
