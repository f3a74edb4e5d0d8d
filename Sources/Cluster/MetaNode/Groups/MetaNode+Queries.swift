import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Queries, and the calls that a node makes to its own replicas.
///
/// One loop runs Raft for all groups, so whatever else it does limits a node on any number of
/// cores. For a query it therefore gives only the read index. The rows are read from memory on the
/// caller's loop, or else in a pool. If the caller is on Raft's loop, as a duty or another node's
/// call is, a bulk loop takes its place.
extension MetaNode {
    package nonisolated var costs: CostProbe { self.services.queries.costs }

    /// Queries the local replica. Returns `nil` if it cannot answer or finds nothing.
    package nonisolated func query<Q: Query>(
        _ query: Q, of group: GroupID, _ freshness: Freshness
    ) async -> Q.Answer? {
        do { return try await self.read(query, of: group, freshness) } catch { return nil }
    }

    /// Queries the local replica, and returns `nil` if it finds nothing. Throws as `query` does.
    package nonisolated func read<Q: Query>(
        _ query: Q, of group: GroupID, _ freshness: Freshness = .linearizable,
        by deadline: Instant? = nil
    ) async throws -> Q.Answer? {
        let request = QueryRequest(group: group, freshness: freshness, query: AnyQuery(query))
        let result = try await self.query(request, by: deadline).answer.result(of: Q.self)
        guard let result else { throw GroupRefusal.slotNotOwned }
        return result.found
    }

    /// Serves another node's query.
    nonisolated func answer(
        _ request: QueryRequest, askedBy caller: Caller
    ) async throws -> QueryAnswer {
        guard CallTable.allows(query: request.query.rules, from: caller) else {
            throw CallFailure(.forbidden(to: caller))
        }
        self.note(request, askedBy: caller.node)
        // A decoded answer holds bytes, so Raft's loop only copies them into the reply.
        return try await self.query(request) {
            try CatalogAnswer(decoding: $0.withoutSecrets.encoded)
        }
    }

    private nonisolated func note(_ request: QueryRequest, askedBy node: NodeID) {
        guard request.query.rules.tag == DeletionsQuery.rules.tag,
            let list = request.query.query as? DeletionsQuery, list.node == node
        else { return }
        self.activity.storeAsked(node, isDiskFull: list.isDiskFull, at: self.environment.now)
        self.activity.note(node, wantsHoldings: list.wantsHoldings, of: request.group)
    }

    /// Answers a query without removing the wrapped secrets from the answer.
    ///
    /// - Parameters:
    ///   - deadline: When to give up with `.timedOut`. A call from another node needs none, since
    ///     its caller doesn't depend on the answer to stop waiting.
    ///   - finish: Converts the answer, and doesn't run on Raft's loop either.
    /// - Throws: `GroupRefusal`, `StoreError`, or what `finish` throws.
    nonisolated func query(
        _ request: QueryRequest, by deadline: Instant? = nil,
        finish: @escaping @Sendable (CatalogAnswer) throws -> CatalogAnswer = { $0 }
    ) async throws -> QueryAnswer {
        guard let state = self.states[request.group] else { throw GroupRefusal.noSuchGroup }
        guard !self.isFenced(request.group) else { throw GroupRefusal.notLeader(hint: nil) }
        self.counters.queries.add()
        let applied = try await self.awaitFreshness(of: request, by: deadline)
        @Sendable func answerFromCache() throws -> QueryAnswer? {
            guard let answer = state.answerFromCache(request.query, costs: self.costs) else {
                return nil
            }
            self.counters.queriesFromCache.add()
            return QueryAnswer(try finish(answer), applied: applied)
        }
        let isOnRaftLoop = self.loop.isIsolatingCurrentContext() == true
        if !isOnRaftLoop, let found = try answerFromCache() { return found }
        return try await self.detach(for: request.group, by: deadline) { loop in
            if isOnRaftLoop, let found = try answerFromCache() { return found }
            let found = try await self.answer(
                request.query, from: state, reached: applied, on: loop)
            return QueryAnswer(try finish(found.answer), applied: applied, cost: found.cost)
        }
    }

    /// Waits until the state is fresh enough for a query, and returns an index that it has applied.
    private nonisolated func awaitFreshness(
        of request: QueryRequest, by deadline: Instant?
    ) async throws(GroupRefusal) -> LogIndex {
        switch request.freshness {
        case .linearizable: return try await self.readIndex(of: request.group, by: deadline).get()
        case .local: break
        case .leaderLocal: try await self.requireLeading(request.group)
        }
        return .zero
    }

    /// Runs a read in a task of its own, on the caller's client loop or else on a bulk loop. A read
    /// of a hung disk can't be interrupted, so at the deadline the task is left behind.
    private nonisolated func detach(
        for group: GroupID, by deadline: Instant?,
        _ read: @escaping @Sendable (any EventLoop) async throws -> QueryAnswer
    ) async throws -> QueryAnswer {
        let roles = self.environment.loopRoles
        let loop = roles.currentClient ?? roles.bulk[Int(group.rawValue) % roles.bulk.count]
        let result = OneShot<Result<QueryAnswer, any Error>>()
        let tenant = TenantContext.current.tenant
        let context = tenant == .system ? TenantContext.system : TenantContext(tenant)
        let task = loop.spawn(for: context, isShared: true) {
            do { result.send(.success(try await read(loop))) } catch {
                result.send(.failure(error))
            }
        }
        if deadline == nil {
            await withTaskCancellationHandler {
                await task.finished()
            } onCancel: {
                task.cancel()
            }
        }
        if let outcome = await result.receive(on: loop, by: deadline ?? loop.now) {
            return try outcome.get()
        }
        task.cancel()
        throw GroupRefusal.timedOut
    }

    /// Queries a state, and retries on its replacement if it was closed meanwhile. The replacement
    /// must have reached the read index, which a re-added replica may not have.
    private nonisolated func answer(
        _ query: AnyQuery, from state: GroupState, reached: LogIndex, on loop: any EventLoop
    ) async throws -> QueryAnswer {
        do {
            return try await self.services.queries.answer(
                query, from: state, applied: reached, on: self, waitingOn: loop)
        } catch let error as StoreError {
            guard let current = self.states[state.group], current.generation > state.generation,
                current.feed.through ?? .zero >= reached
            else { throw error }
            return try await self.answer(query, from: current, reached: reached, on: loop)
        }
    }

    /// Waits until this replica has applied every write acknowledged before the call, and returns
    /// the applied index. Fails unless it is the leader.
    ///
    /// - Parameter follower: The replica for which the caller will wait instead. The read index is
    ///   then returned as soon as it is confirmed.
    nonisolated func readIndex(
        of group: GroupID, for follower: NodeID? = nil, by deadline: Instant? = nil
    ) async -> Result<LogIndex, GroupRefusal> {
        self.counters.readIndexes.add()
        if let commit = self.soleVoterReadIndex(of: group) {
            if follower == self.node { return .success(commit) }
            if follower == nil, let applied = self.states[group]?.feed.through, applied >= commit {
                return .success(applied)
            }
        }
        return await self.wait(in: group, by: deadline) {
            .read(group, requestID: $0, follower: follower, $1)
        }
    }

    /// Returns the commit index without waiting for it to be applied here. The edge waits for the
    /// replica that it follows.
    nonisolated func commitIndex(
        _ request: ReadIndexRequest, by deadline: Instant? = nil
    ) async throws -> LogIndex {
        let follower = request.replica ?? self.node
        return try await self.readIndex(of: request.group, for: follower, by: deadline).get()
    }

    /// Like `commitIndex`, with the hash of the log through that index.
    func readPoint(_ request: ReadPointRequest) async throws -> ReadPoint {
        let index = try await self.readIndex(of: request.group, for: request.replica).get()
        // If the entry has left memory meanwhile, a later committed one serves as well.
        guard let driver = self.groups[request.group], driver.replica.commit >= index,
            let anchor = driver.replica.anchor(at: index)
                ?? driver.replica.anchor(at: driver.replica.commit)
        else { throw GroupRefusal.notLeader(hint: nil) }
        return ReadPoint(index: anchor.index, chain: anchor.chain)
    }
}

extension MetaNode: LocalReplicas {
    package nonisolated var fenceCount: UInt64 { self.counters.fences.value }

    package nonisolated func answer(
        _ request: QueryRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<QueryAnswer> {
        self.note(request, askedBy: self.node)
        return try await self.serve(QueryRequest.kind, by: deadline) {
            try await self.query(request, by: deadline) { $0.withoutSecrets }
        }
    }

    package nonisolated func answer(
        _ request: ReadIndexRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<LogIndex> {
        try await self.serve(ReadIndexRequest.kind, by: deadline) {
            try await self.commitIndex(request, by: deadline)
        }
    }

    package nonisolated func answer(
        _ request: ProposeRequest, by deadline: Instant
    ) async throws(CallError) -> ProposeResponse {
        try await self.serve(ProposeRequest.kind, by: deadline) {
            try await self.commit(request, by: deadline)
        }
    }

    package nonisolated func answer(
        _ request: BucketKeyRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<BucketKeyResponse> {
        try await self.serve(BucketKeyRequest.kind, by: deadline) {
            try await SecretCalls(self, by: deadline).bucketKey(request)
        }
    }

    package nonisolated func answer(
        _ request: SigningKeyRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<SigningKeyResponse> {
        try await self.serve(SigningKeyRequest.kind, by: deadline) {
            try await SecretCalls(self, by: deadline).signingKey(request)
        }
    }

    package nonisolated func answer(
        _ request: SigV2CheckRequest, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<SigV2CheckResult> {
        try await self.serve(SigV2CheckRequest.kind, by: deadline) {
            try await SecretCalls(self, by: deadline).checkSigV2(request)
        }
    }

    package nonisolated func answer(
        _ request: SyncNotesCall, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<SyncNotesPage> {
        try await self.serve(SyncNotesCall.kind, by: deadline) {
            try await SyncNoteCalls.answer(request, on: self, by: deadline)
        }
    }

    /// Serves one of this node's own calls, and fails it as the transport would.
    private nonisolated func serve<Answer>(
        _ kind: UInt16, by deadline: Instant, _ answer: () async throws -> Answer
    ) async throws(CallError) -> LeaderResponse<Answer> {
        // An answer may take no suspension, so a tenant's long series would keep the loop.
        await LoopAccount.awaitTurn()
        if Task.isCancelled { throw .cancelled(mayHaveRun: false) }
        if self.environment.now >= deadline { throw .deadlineExceeded(mayHaveRun: false) }
        do { return .answer(try await answer()) } catch {
            if Task.isCancelled { throw .cancelled(mayHaveRun: true) }
            if self.environment.now >= deadline { throw .deadlineExceeded(mayHaveRun: true) }
            if let refusal = error as? GroupRefusal { return .refused(refusal) }
            switch CallFailure(error, serving: kind).reply {
            case .refused(let code, let message): throw .refused(code: code, message: message)
            case .response: throw .refused(code: MetaCallRefusal.state, message: "\(error)")
            }
        }
    }

    package nonisolated func soleVoterReadIndex(of group: GroupID) -> LogIndex? {
        guard let commit = self.states[group]?.soleVoter.commit, !self.isFenced(group) else {
            return nil
        }
        return commit
    }

    package nonisolated func followerIndex(of group: GroupID) -> LogIndex? {
        guard let state = self.states[group], state.follower.isConfirmed, !self.isFenced(group)
        else { return nil }
        return state.feed.through
    }

    package nonisolated func awaitFollower(
        of group: GroupID, reaching point: ReadPoint, atMost span: Duration, on loop: any EventLoop
    ) async -> Bool {
        guard let state = self.states[group] else { return false }
        _ = await state.feed.wait(for: point.index, atMost: span, on: loop)
        return state.follower.hasApplied(point)
            && self.followerIndex(of: group).map { $0 >= point.index } ?? false
    }

    package nonisolated func answerFromMemory(
        _ query: AnyQuery, in group: GroupID
    ) -> QueryAnswer? {
        // Read the index first, so that it is a lower bound for the answer.
        guard !self.isFenced(group),
            let state = self.states[group], let through = state.feed.through,
            let answer = state.answerFromCache(query, costs: self.costs)
        else { return nil }
        self.counters.queries.add()
        self.counters.queriesFromCache.add()
        return QueryAnswer(answer.withoutSecrets, applied: through)
    }

    package nonisolated func answerFromDisk(
        _ query: AnyQuery, in group: GroupID, on loop: any EventLoop
    ) async -> QueryAnswer? {
        guard !self.isFenced(group), let state = self.states[group],
            let through = state.feed.through
        else { return nil }
        self.counters.queries.add()
        do {
            let found = try await self.answer(query, from: state, reached: through, on: loop)
            // The state may have been found to be wrong during the read.
            guard !self.isFenced(group), self.states[group]?.generation == state.generation
            else { return nil }
            return QueryAnswer(found.answer.withoutSecrets, applied: through, cost: found.cost)
        } catch {
            return nil
        }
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
