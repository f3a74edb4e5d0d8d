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
        let peer = caller.node
        do throws(FormatError) {
            switch request.kind {
            case MetaCallKind.propose:
                return try await self.answer(
                    ProposeRequest(decoding: request.head), from: caller, via: forwarder)
            case MetaCallKind.probe, MetaCallKind.forward, MetaCallKind.forwarded:
                return try await RoutingCalls(self).answer(request, from: caller)
            case MetaCallKind.clock:
                self.activity.heard(peer, at: self.environment.now)
                let answer = ClockResponse(wall: self.environment.wallClock)
                return .response(PeerResponse(head: answer.encoded))
            case MetaCallKind.mayLeave:
                let answer = try await MayLeaveRequest(decoding: request.head).answer(
                    to: peer, on: self)
                return .response(PeerResponse(head: answer.encoded))
            case MetaCallKind.query:
                let query = try QueryRequest(decoding: request.head)
                guard CallTable.allows(query: query.query.rules, from: caller) else {
                    return .forbidden(to: caller)
                }
                if let list = (query.query.query as? DeletionsQuery)?.list, list.node == peer {
                    self.activity.storeAsked(
                        peer, isDiskFull: list.isDiskFull, at: self.environment.now)
                }
                return await self.answer(query)
            case MetaCallKind.follow:
                let answer = await self.answer(try FollowRequest(decoding: request.head))
                return .response(PeerResponse(fitting: answer.encoded))
            case MetaCallKind.readIndex:
                let answer = await self.answer(try ReadIndexRequest(decoding: request.head))
                return .response(PeerResponse(head: answer.encoded))
            case MetaCallKind.signIn:
                return await self.secrets.signIns.answer(
                    try SignInRequest(decoding: request.head), on: self)
            case MetaCallKind.userCommand:
                return try await UserCommandCalls(self).answer(
                    try UserCommandRequest(decoding: request.head))
            case MetaCallKind.syncNotes:
                return await SyncNoteCalls.answer(
                    try SyncNotesCall(decoding: request.head), on: self)
            case MetaCallKind.view:
                return try await self.snapshotSender.views.answer(request, on: self)
            case MetaCallKind.snapshotManifest:
                return self.snapshotSender.registry.answer(
                    try SnapshotManifestRequest(decoding: request.head), from: peer)
            case MetaCallKind.snapshotPiece:
                return await self.snapshotSender.registry.answer(
                    try SnapshotPieceRequest(decoding: request.head), from: peer)
            case MetaCallKind.snapshotWanted:
                return await self.snapshotSender.answer(
                    try SnapshotWantedRequest(decoding: request.head), from: peer, on: self)
            default:
                return try await SecretCalls(self).answer(request)
            }
        } catch {
            return .refused(
                code: MetaCallRefusal.malformed, message: "malformed call \(request.kind): \(error)"
            )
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

    private nonisolated func answer(
        _ proposal: ProposeRequest, from caller: Caller, via forwarder: Caller?
    ) async throws(FormatError) -> PeerReply {
        for command in proposal.commands {
            guard try CallTable.allows(command: command, from: caller) else {
                return .forbidden(to: caller)
            }
            // A forwarder could name any caller, so it needs the permission too.
            if let forwarder, try !CallTable.allows(command: command, from: forwarder) {
                return .forbidden(to: forwarder)
            }
        }
        guard let answer = await self.propose(proposal) else {
            return .refused(
                code: MetaCallRefusal.outcomeUnknown,
                message: "cancelled before the outcome was known")
        }
        return .response(PeerResponse(fitting: answer.encoded))
    }

    /// Proposes commands in one entry, unless their deadline has passed, and waits for the results.
    ///
    /// - Returns: `nil` if the outcome is unknown, as after cancellation or shutdown.
    package nonisolated func propose(_ request: ProposeRequest) async -> ProposeResponse? {
        let ticket = self.makeTicket()
        let group = request.group
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { answer in
                self.post(.propose(.init(request: request, ticket: ticket, answer: answer)))
                // If the task was already cancelled, `onCancel` ran before the proposal was posted.
                if Task.isCancelled { self.post(.giveUp(group, ticket: ticket)) }
            }
        } onCancel: {
            self.post(.giveUp(group, ticket: ticket))
        }
    }

    /// Proposes one of the leader's own commands. Returns `nil` if it was postponed or refused, or
    /// its outcome is unknown.
    nonisolated func decide<C: Command>(
        _ command: C, in group: GroupID
    ) async -> C.Outcome? {
        guard await !self.mustPostponeOwnCommands(in: group) else { return nil }
        let request = ProposeRequest(group: group, commands: [CatalogCommand(command).encoded])
        return await self.propose(request)?.outcome(of: C.self)
    }

    // MARK: Queries

    /// Queries the local replica. Returns `nil` if it cannot answer or finds nothing.
    nonisolated func ask<Q: Query>(
        _ query: Q, of group: GroupID, _ freshness: Freshness
    ) async -> Q.Answer? {
        let request = QueryRequest(group: group, freshness: freshness, query: AnyQuery(query))
        guard case .success(.answer(let answer, _)) = await self.query(request) else { return nil }
        return answer.found(by: Q.self)
    }

    private nonisolated func answer(_ request: QueryRequest) async -> PeerReply {
        switch await self.query(request) {
        case .success(let answer):
            let toSend: QueryResponse =
                switch answer {
                case .answer(let found, let applied):
                    .answer(found.withoutSecrets, applied: applied)
                case .refused: answer
                }
            return .response(PeerResponse(fitting: toSend.encoded))
        case .failure(let error):
            return .refused(
                code: MetaCallRefusal.state, message: "cannot read the group's state: \(error)")
        }
    }

    /// Answers a query without removing the wrapped secrets from the answer.
    nonisolated func query(_ request: QueryRequest) async -> Result<QueryResponse, StoreError> {
        guard let state = self.states[request.group] else {
            return .success(.refused(.noSuchGroup))
        }
        guard !self.isFenced(request.group) else {
            return .success(.refused(.notLeader(hint: nil)))
        }
        self.counters.queries.add()
        var applied = LogIndex.zero
        switch request.freshness {
        case .linearizable:
            switch await self.readIndex(of: request.group) {
            case .success(let index): applied = index
            case .failure(let refusal): return .success(.refused(refusal))
            }
        case .local: break
        case .leaderLocal:
            if let refusal = await self.refusalUnlessLeading(request.group) {
                return .success(.refused(refusal))
            }
        }
        return await self.answer(request.query, from: state, reached: applied)
    }

    /// Queries a state, and retries on its replacement if it was closed meanwhile. The replacement
    /// must have reached the read index, which a re-added replica may not have.
    private nonisolated func answer(
        _ query: AnyQuery, from state: GroupState, reached: LogIndex
    ) async -> Result<QueryResponse, StoreError> {
        if let answer = state.answerFromCache(query) {
            self.counters.queriesFromCache.add()
            return .success(.answer(answer, applied: reached))
        }
        let answer = await self.read(query, from: state, reached: reached)
        if case .failure(.corrupt) = answer {
            self.spawn { meta in await meta.comparison.verify(state, on: meta) }
        }
        guard case .failure = answer, let current = self.states[state.group],
            current.generation > state.generation,
            current.feed.through ?? .zero >= reached
        else { return answer }
        return await self.answer(query, from: current, reached: reached)
    }

    private nonisolated func read(
        _ query: AnyQuery, from state: GroupState, reached: LogIndex
    ) async -> Result<QueryResponse, StoreError> {
        do throws(StoreError) {
            if let search = query.query as? SearchQuery {
                let answer = try await self.services.searches.answer(
                    search, from: state, in: self.environment)
                return .success(
                    answer.map { .answer($0, applied: reached) } ?? .refused(.overloaded))
            }
            let lane: BlockingLane = query.rules.mayAnswerFromMemory ? .metadata : .scan
            let answer = try await self.environment.blocking(lane) { () throws(StoreError) in
                try state.answer(query)
            }
            return .success(.answer(answer, applied: reached))
        } catch { return .failure(error) }
    }

    private func refusalUnlessLeading(_ group: GroupID) -> GroupRefusal? {
        guard let replica = self.groups[group]?.replica else { return .noSuchGroup }
        return replica.role == .leader ? nil : .notLeader(hint: replica.status.leader)
    }

    /// Waits until this replica has applied every write acknowledged before the call, and returns
    /// the applied index. Fails unless it is the leader.
    ///
    /// - Parameter isAppliedFirst: Pass `false` to get the read index as soon as it is confirmed.
    nonisolated func readIndex(
        of group: GroupID, isAppliedFirst: Bool = true
    ) async -> Result<LogIndex, GroupRefusal> {
        let ticket = self.makeTicket()
        self.counters.readIndexes.add()
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { answer in
                self.post(.read(group, ticket: ticket, isAppliedFirst: isAppliedFirst, answer))
                if Task.isCancelled { self.post(.giveUp(group, ticket: ticket)) }
            }
        } onCancel: {
            self.post(.giveUp(group, ticket: ticket))
        }
    }

    // MARK: Edges that cache answers

    /// How long a follow request is held open when there is nothing to report.
    private static let followHold: Duration = .seconds(1)

    private nonisolated func answer(_ request: FollowRequest) async -> FollowResponse {
        guard let feed = self.states[request.group]?.feed else { return .refused(.noSuchGroup) }
        guard !self.isFenced(request.group) else { return .refused(.notLeader(hint: nil)) }
        if let update = feed.invalidations(after: request.after) { return .invalidations(update) }
        // A replica that is cut off would report that nothing has changed, indefinitely.
        guard await RoutingCalls(self).hasResponsiveLeader(request.group, on: self) else {
            return .refused(.notLeader(hint: nil))
        }
        _ = await feed.wait(for: request.after.next, atMost: Self.followHold, on: self.loop)
        guard !self.isFenced(request.group) else { return .refused(.notLeader(hint: nil)) }
        return feed.invalidations(after: request.after).map { .invalidations($0) } ?? .nothing
    }

    /// Returns whether this node has a replica of the group, voting or not.
    package nonisolated func hasReplica(of group: GroupID) -> Bool { self.states[group] != nil }

    /// Returns the commit index without waiting for it to be applied here. The edge waits for the
    /// replica that it follows.
    private nonisolated func answer(_ request: ReadIndexRequest) async -> ReadIndexResponse {
        switch await self.readIndex(of: request.group, isAppliedFirst: false) {
        case .success(let index): .index(index)
        case .failure(let refusal): .refused(refusal)
        }
    }
}

extension MetaNode: LocalReplicas {
    package nonisolated func answerFromMemory(
        _ query: AnyQuery, in group: GroupID
    ) -> (answer: CatalogAnswer, applied: LogIndex)? {
        // Read the index first, so that it is a lower bound for the answer.
        guard !self.isFenced(group),
            let state = self.states[group], let through = state.feed.through,
            let answer = state.answerFromCache(query)
        else { return nil }
        self.counters.queries.add()
        self.counters.queriesFromCache.add()
        return (answer.withoutSecrets, through)
    }

    /// How long evaluating or applying entries may take before its group counts as stalled.
    private static let stallTimeout: Duration = .seconds(4)

    package func stalledGroup() -> GroupID? {
        let limit = self.environment.now - Self.stallTimeout
        return self.groupOrder.first { group in
            let driver = self.groups[group]
            return [driver?.applyingSince, driver?.evaluator.runningSince].contains {
                $0.map { $0 <= limit } ?? false
            }
        }
    }
}
