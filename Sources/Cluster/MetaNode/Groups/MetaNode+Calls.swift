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

/// The calls that a meta node answers, for other nodes and for its own process.
extension MetaNode {
    package nonisolated func answer(_ request: PeerRequest, from peer: NodeID) async -> PeerAnswer {
        do throws(FormatError) {
            switch request.kind {
            case MetaCallKind.propose:
                let proposal = try ProposeRequest(decoding: request.head)
                for command in proposal.commands {
                    guard
                        try CatalogCommand.proposer(ofEncoded: command).allows(
                            peer, metaNodes: self.metaNodes)
                    else {
                        return .refused(
                            code: MetaCallRefusal.notYours,
                            message: "a command that node \(peer) may not propose")
                    }
                }
                guard let answer = await self.propose(proposal) else {
                    return .refused(
                        code: MetaCallRefusal.outcomeUnknown, message: "given up while undecided")
                }
                return .response(PeerResponse(head: answer.encoded))
            case MetaCallKind.clock:
                self.news.heard(peer, at: self.environment.now)
                let answer = ClockAnswer(wall: self.environment.wallClock)
                return .response(PeerResponse(head: answer.encoded))
            case MayLeaveRequest.kind:
                let answer = try await MayLeaveRequest(decoding: request.head).answer(
                    to: peer, on: self)
                return .response(PeerResponse(head: answer.encoded))
            case MetaCallKind.query:
                let query = try QueryRequest(decoding: request.head)
                if let list = (query.query.query as? DeletionsQuery)?.list, list.node == peer {
                    self.news.storeAsked(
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
            case MetaCallKind.personal:
                return try await PersonalCalls(self).answer(
                    try PersonalRequest(decoding: request.head))
            case SnapshotFormat.manifestKind:
                return self.snapshotSender.shelf.answer(
                    try SnapshotManifestRequest(decoding: request.head), from: peer)
            case SnapshotFormat.pieceKind:
                return await self.snapshotSender.shelf.answer(
                    try SnapshotPieceRequest(decoding: request.head), from: peer)
            case SnapshotFormat.wantedKind:
                return await self.snapshotSender.answer(
                    try SnapshotWantedRequest(decoding: request.head), from: peer, on: self)
            default:
                return try await SecretCalls(self).answer(request)
            }
        } catch {
            return .refused(
                code: MetaCallRefusal.malformed, message: "call of kind \(request.kind): \(error)")
        }
    }

    /// Takes Raft messages from another node's connection.
    package nonisolated func receive(_ message: [UInt8], kind: UInt16, from peer: NodeID) {
        guard kind == RaftEnvelope.messagesKind || kind == RaftEnvelope.heartbeatsKind else {
            return
        }
        do throws(FormatError) {
            let envelope = try RaftEnvelope(decoding: message)
            // A node may send only its own messages.
            guard envelope.items.allSatisfy({ $0.message.from == peer }) else { return }
            self.post(.envelope(envelope, from: peer, at: self.environment.now))
        } catch {
            self.logger.warning(
                "a message cannot be read", ["from": "\(peer)", "reason": "\(error)"])
        }
    }

    /// The connection to a node broke, or its process ended.
    package nonisolated func peerChanged(_ event: PeerEvent) {
        switch event {
        case .up: break
        case .lost(let node): self.post(.lost(node))
        case .gone(let node): self.post(.gone(node))
        }
    }

    // MARK: Commands

    /// Proposes commands and waits for their results. Nil when the outcome is unknown, because the
    /// caller gave up or this node stopped before.
    package nonisolated func propose(_ request: ProposeRequest) async -> ProposeAnswer? {
        let ticket = self.makeTicket()
        let group = request.group
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { answer in
                self.post(.propose(group, request.commands, ticket: ticket, answer))
                // If the caller was cancelled before, its `onCancel` came before this wait.
                if Task.isCancelled { self.post(.giveUp(group, ticket: ticket)) }
            }
        } onCancel: {
            self.post(.giveUp(group, ticket: ticket))
        }
    }

    /// Proposes one command. Nil when it was refused, or its outcome is unknown.
    nonisolated func decide<Asked: Command>(
        _ command: Asked, in group: GroupID
    ) async -> Asked.Outcome? {
        let request = ProposeRequest(group: group, commands: [CatalogCommand(command).encoded])
        return await self.propose(request)?.outcome(of: Asked.self)
    }

    // MARK: Queries

    /// Asks this node's replica of a group. Nil when it cannot answer, or has no such row.
    nonisolated func ask<Asked: Query>(
        _ query: Asked, of group: GroupID, _ freshness: Freshness
    ) async -> Asked.Answer? {
        let request = QueryRequest(group: group, freshness: freshness, query: AnyQuery(query))
        guard case .success(.answer(let answer, _)) = await self.query(request) else { return nil }
        return answer.found(by: Asked.self)
    }

    private nonisolated func answer(_ request: QueryRequest) async -> PeerAnswer {
        switch await self.query(request) {
        case .success(let answer):
            let toSend: QueryAnswer =
                switch answer {
                case .answer(let found, let applied):
                    .answer(found.withoutSecrets, applied: applied)
                case .refused: answer
                }
            return .response(PeerResponse(fitting: toSend.encoded))
        case .failure(let error):
            return .refused(
                code: MetaCallRefusal.state, message: "the state cannot be read: \(error)")
        }
    }

    /// Answers a query. The answer still has the secrets, wrapped by a master key.
    nonisolated func query(_ request: QueryRequest) async -> Result<QueryAnswer, StoreError> {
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
        case .led:
            if let refusal = await self.refusalUnlessLeading(request.group) {
                return .success(.refused(refusal))
            }
        }
        return await self.answer(request.query, from: state, reached: applied)
    }

    /// Asks a state, or the one that has replaced it meanwhile. A replica that was removed and
    /// added again also has a later state, which may have applied less.
    private nonisolated func answer(
        _ query: AnyQuery, from state: GroupState, reached: LogIndex
    ) async -> Result<QueryAnswer, StoreError> {
        if let answer = state.answerFromCache(query) {
            self.counters.queriesFromCache.add()
            return .success(.answer(answer, applied: reached))
        }
        let lane: BlockingLane = query.rules.mayAnswerFromMemory ? .metadata : .scan
        let answer = await self.environment.blocking(lane) {
            () -> Result<QueryAnswer, StoreError> in
            do throws(StoreError) {
                return .success(.answer(try state.answer(query), applied: reached))
            } catch { return .failure(error) }
        }
        guard case .failure = answer, let current = self.states[state.group],
            current.generation > state.generation,
            current.feed.through ?? .zero >= reached
        else { return answer }
        return await self.answer(query, from: current, reached: reached)
    }

    private func refusalUnlessLeading(_ group: GroupID) -> GroupRefusal? {
        guard let replica = self.groups[group]?.replica else { return .noSuchGroup }
        return replica.role == .leader ? nil : .notLeader(hint: replica.status.leader)
    }

    /// Waits until this replica has applied every write that was acknowledged before the call, and
    /// returns the applied index. Only the leader can do so.
    ///
    /// - Parameter isAppliedFirst: false returns the index as soon as it is confirmed.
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

    /// How long a call of an edge that follows the group waits for news.
    private static let followHold: Duration = .seconds(1)

    private nonisolated func answer(_ request: FollowRequest) async -> FollowAnswer {
        guard let feed = self.states[request.group]?.feed else { return .refused(.noSuchGroup) }
        guard !self.isFenced(request.group) else { return .refused(.notLeader(hint: nil)) }
        if let news = feed.news(after: request.after) { return .news(news) }
        // The largest index has no next one.
        guard request.after.rawValue < .max else { return .nothing }
        _ = await feed.wait(for: request.after.next, atMost: Self.followHold, on: self.loop)
        guard !self.isFenced(request.group) else { return .refused(.notLeader(hint: nil)) }
        return feed.news(after: request.after).map { .news($0) } ?? .nothing
    }

    /// Whether this node has a replica of the group, voting or not.
    package nonisolated func hasReplica(of group: GroupID) -> Bool { self.states[group] != nil }

    /// The index up to which the group has committed. The edge waits until some replica has applied
    /// it, so this call does not wait for this replica.
    private nonisolated func answer(_ request: ReadIndexRequest) async -> ReadIndexAnswer {
        switch await self.readIndex(of: request.group, isAppliedFirst: false) {
        case .success(let index): .index(index)
        case .failure(let refusal): .refused(refusal)
        }
    }
}

extension MetaNode: OwnReplicas {
    package nonisolated func answerNow(
        _ query: AnyQuery, in group: GroupID
    ) -> (answer: CatalogAnswer, applied: LogIndex)? {
        // The index is read first, because the state may apply more entries before it is read.
        guard !self.isFenced(group),
            let state = self.states[group], let through = state.feed.through,
            let answer = state.answerFromCache(query)
        else { return nil }
        self.counters.queries.add()
        self.counters.queriesFromCache.add()
        return (answer.withoutSecrets, through)
    }
}
