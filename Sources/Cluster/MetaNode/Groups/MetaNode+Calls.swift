import CachePolicy
import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// The calls that a meta node serves, for other nodes and for its own process.
extension MetaNode {
    /// Handles a call whose kind `caller` may send. A malformed or unknown call is refused.
    ///
    /// - Parameter forwarder: The voter that forwarded the call, if any.
    package nonisolated func answer(
        _ request: PeerRequest, from caller: Caller, via forwarder: Caller? = nil
    ) async -> PeerReply {
        let (peer, relay) = (caller.node, self.services.relay)
        do {
            switch request.kind {
            case MetaCallKind.propose:
                let responses = try await self.answer([request.head], from: caller, via: forwarder)
                return .response(PeerResponse(fitting: responses[0]))
            case MetaCallKind.proposeShared:
                let requests = try SharedProposals(decoding: request.head).messages
                let responses = try await self.answer(requests, from: caller, via: forwarder)
                return .response(
                    PeerResponse(fitting: SharedProposals(messages: responses).encoded))
            case MetaCallKind.probe:
                return try await request.serve { try await RoutingCalls(self).probe($0, on: self) }
            case MetaCallKind.forward, MetaCallKind.forwarded:
                return try await RoutingCalls(self).answer(request, from: caller)
            case MetaCallKind.clock:
                self.activity.heard(peer, at: self.environment.now)
                let answer = ClockResponse(wall: self.environment.wallClock)
                return .response(PeerResponse(head: answer.encoded))
            case MetaCallKind.mayLeave:
                let answer = try await MayLeaveRequest(decoding: request.head).answer(
                    to: peer, on: self)
                return .response(PeerResponse(head: answer.encoded))
            case MetaCallKind.history...MetaCallKind.dismissReplica:
                return .response(PeerResponse(head: try await self.answerEvidenceCall(request)))
            case MetaCallKind.groupSizes:
                return .response(PeerResponse(fitting: await GroupSizing.report(of: self).encoded))
            case MetaCallKind.query:
                return try await request.serve { try await self.answer($0, askedBy: caller) }
            case MetaCallKind.storeWork:
                return try await request.serve { try await self.work($0, for: peer) }
            case MetaCallKind.follow:
                let answer = await self.answer(
                    try FollowRequest(decoding: request.head), on: self.loop)
                return .response(PeerResponse(fitting: answer.encoded))
            case MetaCallKind.readIndex, MetaCallKind.readPoint:
                return try await self.answerReplicaCall(request, from: peer)
            case MetaCallKind.signIn:
                return try await request.serve {
                    try await self.secrets.signIns.answer($0, on: self)
                }
            case MetaCallKind.userCommand:
                return try await request.serve(UserCommandCalls(self).answer)
            case MetaCallKind.signOn, MetaCallKind.testConfig, MetaCallKind.acmeCertificate:
                return try await self.services.plugin.answer(request, from: caller, on: self)
            case MetaCallKind.syncNotes:
                return try await request.serve { try await SyncNoteCalls.answer($0, on: self) }
            case MetaCallKind.relay:
                return try await request.serve { try await relay.answer($0, on: self) }
            case MetaCallKind.view:
                return try await request.serve {
                    try await self.snapshotSender.views.answer($0, on: self)
                }
            case MetaCallKind.snapshotManifest...MetaCallKind.snapshotWanted, MetaCallKind.rowPage:
                return try await self.answerReplicaCall(request, from: peer)
            default:
                return try await SecretCalls(self).answer(request, from: caller)
            }
        } catch { return CallFailure(error, serving: request.kind).reply }
    }

    private nonisolated func answerEvidenceCall(_ request: PeerRequest) async throws -> [UInt8] {
        switch request.kind {
        case MetaCallKind.history:
            return try await HistoryRequest(decoding: request.head).answer(on: self).encoded
        case MetaCallKind.keptChunks:
            return await self.setAside.answer(try HoldingsBatch(decoding: request.head), on: self)
        default: return try await self.setAside.dismiss(request.head) ? [1] : [0]
        }
    }

    private nonisolated func answerReplicaCall(_ request: PeerRequest, from peer: NodeID)
        async throws -> PeerReply
    {
        switch request.kind {
        case MetaCallKind.readIndex:
            return try await request.serve { try await self.commitIndex($0) }
        case MetaCallKind.readPoint: return try await request.serve { try await self.readPoint($0) }
        case MetaCallKind.rowPage:
            let page = await RowPageCalls.answer(
                try RowPageRequest(decoding: request.head), on: self)
            return .response(PeerResponse(fitting: page.encoded))
        case MetaCallKind.snapshotManifest:
            return self.snapshotSender.registry.answer(
                try SnapshotManifestRequest(decoding: request.head), from: peer)
        case MetaCallKind.snapshotPiece:
            return await self.snapshotSender.registry.answer(
                try SnapshotPieceRequest(decoding: request.head), from: peer)
        default:
            return await self.snapshotSender.answer(
                try SnapshotWantedRequest(decoding: request.head), from: peer, on: self)
        }
    }

    /// Receives a one-way envelope of Raft messages.
    package nonisolated func receive(_ message: [UInt8], kind: UInt16, from peer: NodeID) {
        guard kind == MetaCallKind.raftMessages || kind == MetaCallKind.raftHeartbeats else {
            return
        }
        do throws(FormatError) {
            let envelope = try RaftEnvelope(decoding: message)
            // A node may send only its own messages.
            guard envelope.items.allSatisfy({ $0.message.from == peer }) else { return }
            self.post(.envelope(envelope, from: peer, at: self.environment.now))
        } catch {
            self.logger.warning(
                "cannot decode a Raft message", ["from": "\(peer)", "reason": "\(error)"])
        }
    }

    /// Notifies the replicas that a connection broke or a peer's process ended.
    package nonisolated func peerChanged(_ event: PeerEvent) {
        switch event {
        case .up: break
        case .lost(let node): self.post(.lost(node))
        case .gone(let node): self.post(.gone(node))
        }
    }

    // MARK: Commands

    private static let outcomeUnknown = CallFailure(
        "cancelled before the outcome was known", code: MetaCallRefusal.outcomeUnknown)

    /// Serves encoded `ProposeRequest`s, and returns their encoded responses.
    private nonisolated func answer(
        _ requests: [[UInt8]], from caller: Caller, via forwarder: Caller?
    ) async throws -> [[UInt8]] {
        let proposals = try requests.map {
            try ProposeRequest.read(PeerRequest(kind: ProposeRequest.kind, head: $0))
        }
        guard let group = proposals.first?.call.group,
            proposals.allSatisfy({ $0.call.group == group })
        else { throw FormatError.invalid(field: "group", offset: 0) }
        let commands = proposals.flatMap { $0.call.commands.map(\.bytes) }
        for command in commands {
            guard try CallTable.allows(command: command, from: caller) else {
                throw CallFailure(.forbidden(to: caller))
            }
            // A forwarder could name any caller, so it needs the permission too.
            if let forwarder, try !CallTable.allows(command: command, from: forwarder) {
                throw CallFailure(.forbidden(to: forwarder))
            }
        }
        do {
            try await OrphanWitness.confirm(commands, in: group, on: self)
        } catch let refusal as GroupRefusal {
            return proposals.map { _ in ProposeResponse.refused(refusal).encoded }
        }
        return try await self.propose(proposals, in: group).map {
            guard let response = $0 else { throw Self.outcomeUnknown }
            return response.encoded
        }
    }

    /// Like `propose`, for serving a call. Throws a `GroupRefusal` or a `CallFailure`.
    nonisolated func commit(
        _ proposal: ProposeRequest, by deadline: Instant? = nil
    ) async throws -> AppliedCommands {
        let requests = [(call: proposal, tenant: TenantContext.current.tenant)]
        guard let response = await self.propose(requests, in: proposal.group, by: deadline)[0]
        else { throw Self.outcomeUnknown }
        return try response.get()
    }

    /// Proposes commands in one entry, unless their deadline has passed, and waits for the results.
    ///
    /// - Returns: `nil` if the outcome is unknown, as after cancellation or shutdown.
    package nonisolated func propose(_ request: ProposeRequest) async -> ProposeResponse? {
        await self.propose([(request, TenantContext.current.tenant)], in: request.group)[0]
    }

    private nonisolated func propose(
        _ requests: [(call: ProposeRequest, tenant: Tenant)], in group: GroupID,
        by deadline: Instant? = nil
    ) async -> [ProposeResponse?] {
        let now = self.environment.now
        defer { WorkDispatch.noteAnswers(to: requests.map(\.call), in: group, self.dutyReports) }
        return await self.wait(in: group, by: deadline) { requestID, caller in
            let replies = ProposalReply.make(count: requests.count, to: caller)
            return .propose(
                zip(requests, replies).map { request, reply in
                    let isUrgent = request.call.commands.allSatisfy {
                        CommandTable.urgentTags.contains($0.tag)
                    }
                    return Evaluator.Proposal(
                        request: request.call, requestID: requestID, tenant: request.tenant,
                        arrival: now, isUrgent: isUrgent, reply: reply)
                })
        }
    }

    /// Posts work for a group, and waits for its answer. Cancellation and the deadline make the
    /// group give it up, which answers it too.
    nonisolated func wait<Answer: Sendable>(
        in group: GroupID, by deadline: Instant?,
        for work: (_ requestID: UInt64, UnsafeContinuation<Answer, Never>) -> Work
    ) async -> Answer {
        let (requestID, deadlines) = (self.makeRequestID(), self.services.deadlines)
        defer { if deadline != nil { deadlines.remove(requestID) } }
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { caller in
                self.post(work(requestID, caller))
                if let deadline { deadlines.add(requestID, in: group, until: deadline, on: self) }
                // If the task was already cancelled, `onCancel` ran before the work was posted.
                if Task.isCancelled { self.post(.giveUp(group, requestID: requestID)) }
            }
        } onCancel: {
            self.post(.giveUp(group, requestID: requestID))
        }
    }

    /// Proposes one of the leader's own commands. Returns `nil` if it was postponed or refused, or
    /// its outcome is unknown.
    package nonisolated func propose<C: Command>(
        _ command: C, in group: GroupID, isUrgent: Bool = false
    ) async -> C.Outcome? {
        if !isUrgent, await self.mustPostponeOwnCommands(in: group) { return nil }
        let request = ProposeRequest(group: group, [CatalogCommand(command)])
        return await self.propose(request)?.outcome(of: C.self)
    }

    // MARK: Stores

    private func work(_ call: StoreWorkCall, for store: NodeID) async throws -> StoreWork {
        try self.requireLeading(call.group)
        self.activity.storeAsked(store, isDiskFull: call.isDiskFull, at: self.environment.now)
        let states = self.groupOrder.filter { $0 != .system && self.leads($0) }.compactMap {
            self.states[$0]
        }
        let list = DeletionsQuery(node: store, after: nil, limit: 1, isDiskFull: call.isDiskFull)
        return await self.environment.blocking(.metadata) {
            var hasWork: [GroupID: Bool] = [:]
            for state in states {
                do throws(StoreError) {
                    let page = try CatalogView(state.store.snapshot()).deletions(list)
                    hasWork[state.group] = page != DeletionPage(chunks: Page())
                } catch {
                    // The store's own query reports the error.
                    hasWork[state.group] = true
                }
            }
            return StoreWork(hasWork: hasWork)
        }
    }

    func requireLeading(_ group: GroupID) throws(GroupRefusal) {
        guard let driver = self.groups[group] else { throw .noSuchGroup }
        guard driver.replica.role == .leader else { throw .notLeader(hint: driver.replica.leader) }
    }

    // MARK: Edges that cache answers

    /// How long a follow request is held open when there is nothing to report.
    private static let followHold: Duration = .seconds(1)

    package nonisolated func answer(
        _ request: FollowRequest, on loop: any EventLoop
    ) async -> FollowResponse {
        guard let feed = self.states[request.group]?.feed else { return .refused(.noSuchGroup) }
        guard !self.isFenced(request.group) else { return .refused(.notLeader(hint: nil)) }
        if let update = feed.invalidations(after: request.after) { return .invalidations(update) }
        // A replica that is cut off would report that nothing has changed, indefinitely.
        if self.soleVoterReadIndex(of: request.group) == nil,
            !(await RoutingCalls(self).hasResponsiveLeader(request.group, on: self))
        {
            return .refused(.notLeader(hint: nil))
        }
        _ = await feed.wait(for: request.after.next, atMost: Self.followHold, on: loop)
        guard !self.isFenced(request.group) else { return .refused(.notLeader(hint: nil)) }
        return feed.invalidations(after: request.after).map { .invalidations($0) } ?? .nothing
    }

    /// Returns whether this node has a replica of the group, voting or not.
    package nonisolated func hasReplica(of group: GroupID) -> Bool { self.states[group] != nil }
}
