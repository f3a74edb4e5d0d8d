import Catalog
import ClusterClient
import Consensus
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Serves the calls by which other nodes find a route to a leader: probes and forwarded calls.
///
/// **The problem.** A network can fail in part. If an edge can't reach a group's leader but the
/// voters can, Raft sees nothing wrong and elects nobody else, so the edge would fail until the
/// network heals. It therefore asks a voter to *forward* its calls. The opposite happens too: the
/// edge reaches a leader that has lost its voters and doesn't know yet. A *probe* asks whether a
/// node leads and is still in contact with a quorum.
///
/// **Invariants.**
///
/// - Forwarding grants no permission. The leader checks the call against the roles that the cluster
///   has recorded for the original caller. A forwarder could name any caller, so `MetaNode.answer`
///   also checks each command against the forwarder's roles.
/// - A call is forwarded at most once, so it can't circle among the voters.
/// - `notForwarded` promises that the call has not run. In any doubt the answer is
///   `outcomeUnknown`. Otherwise a client could hear that a write failed although it was applied.
///
/// **Example.** Edge 7 can't reach node 1, which leads group 2, but it reaches voter 3.
///
/// 1. Edge 7 sends node 3 a `forward` call that wraps its command and names the target, node 1.
/// 2. Node 3 sends node 1 a `forwarded` call that names the origin, node 7. So `ForwardedCall.node`
///    has a different meaning in each hop.
/// 3. Node 1 answers as if edge 7 had called, and node 3 passes the answer back unchanged. If the
///    connection to node 1 breaks after the command was sent, node 3 answers `outcomeUnknown`. Edge
///    7 then retries with the same command ID, which the group applies only once.
struct RoutingCalls {
    /// A peer is responsive if it has acknowledged one of this many recent heartbeat rounds. By
    /// default that is 600 ms, so one lost heartbeat doesn't make it unreachable.
    private static let responsiveRounds = 3
    /// The calls that are never forwarded: those that would add another hop, and those that concern
    /// the connected node itself. A forwarded `clock` call, for example, would count as contact
    /// with a node that can't be reached.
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

    /// Passes a call on to the leader that its caller cannot reach.
    ///
    /// It doesn't retry: only the caller knows its deadline, and whether it still wants the call.
    private func forward(_ call: ForwardedCall, from caller: NodeID) async -> PeerReply {
        // Refusing at once lets the caller try another voter, certain that nothing has run. Sending
        // could cost it a timeout, and leave the outcome unknown.
        guard self.isResponsive(call.node) else {
            return .refused(
                code: MetaCallRefusal.notForwarded, message: "node \(call.node) is unreachable")
        }
        // The origin comes from the authenticated connection, never from the request.
        let request = ForwardedCall(call.request, node: caller).wrapped(as: MetaCallKind.forwarded)
        let deadline = self.meta.environment.now + self.meta.cluster.settings.attemptTimeout
        do throws(CallError) {
            return .response(try await self.meta.peers.call(call.node, request, deadline: deadline))
        } catch {
            // The leader's own refusal keeps its code. Only that says whether the call has run,
            // since `mayHaveRun` is true of every refusal.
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
        // The origin isn't connected to this node, so the checks of a direct call haven't run.
        // Without them here, a removed node could keep working through any voter that still accepts
        // it.
        let record = self.meta.cluster.nodes.first { $0.id == call.node }
        let caller = Caller(call.node, roles: record?.roles ?? [])
        guard record?.isRemoved != true, CallTable.allows(kind: call.request.kind, from: caller),
            !Self.directKinds.contains(call.request.kind)
        else { return .forbidden(to: caller) }
        return await self.meta.answer(call.request, from: caller, via: forwarder)
    }

    // MARK: Contact with leaders

    /// Returns all groups that this node leads with a responsive quorum, so that one probe covers
    /// them all.
    ///
    /// - Throws: `GroupRefusal` if the probed group isn't among them. The hint names the leader
    ///   that this replica knows, which may be this node itself.
    func probe(_ probe: ProbeRequest, on meta: isolated MetaNode) throws -> LedGroups {
        guard let driver = meta.groups[probe.group] else { throw GroupRefusal.noSuchGroup }
        let groups = meta.groupOrder.filter {
            meta.leads($0) && self.hasResponsiveLeader($0, on: meta)
        }
        if groups.contains(probe.group) { return LedGroups(groups: groups) }
        throw GroupRefusal.notLeader(hint: driver.replica.leader)
    }

    /// Returns whether the local replica follows a responsive leader, or leads a responsive quorum.
    ///
    /// This notices a partition sooner than Raft's election timeout does. It only tells callers to
    /// look elsewhere, and is no proof of leadership: linearizable reads need Raft's own check.
    func hasResponsiveLeader(_ group: GroupID, on meta: isolated MetaNode) -> Bool {
        guard let driver = meta.groups[group], let leader = driver.replica.leader else {
            return false
        }
        guard leader == meta.node else { return self.isResponsive(leader) }
        let quorum = driver.replica.members.quorum
        // `reached` returns the highest value that a quorum has reached, so 1 means that a quorum
        // is responsive. The leader counts itself.
        return quorum.reached { $0 == leader || self.isResponsive($0) ? 1 : 0 } == 1
    }

    private func isResponsive(_ node: NodeID) -> Bool {
        let settings = self.meta.settings
        let window = settings.tickPeriod * (settings.heartbeatTicks * Self.responsiveRounds)
        return self.meta.activity.hasAcknowledged(node, since: self.meta.environment.now - window)
    }
}
