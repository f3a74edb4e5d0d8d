import Catalog
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// Commands and queries.
///
/// A command whose response is lost may have been applied, and sending it again must not apply it
/// twice. So each command gets an *identity*, its place in this node's command stream, and keeps it
/// for as long as an attempt may have run. The node's `CommandWindow` for the group hands out the
/// identities.
///
/// For example, a leader applies a command and crashes before it responds. The retry reaches the
/// next leader, which recognizes the identity and returns the recorded result. If the group has
/// forgotten the stream by then, the caller gets `.outcomeUnknown`.
extension ClusterClient {
    /// Submits a command to the group that owns its slot and returns its outcome. Retries carry the
    /// same identity, so the command is applied at most once.
    ///
    /// - Parameter check: Decides before each attempt whether the command is still wanted.
    /// - Throws: `ClusterError.unavailable`, `.overloaded` or `.diskFull` if it was not applied,
    ///   `.outcomeUnknown` if it may have been, or `.exceedsLimit` or `.malformed` if refused.
    package func submit<C: Command>(
        _ command: C, deadline: Instant, check: CommandGuard? = nil
    ) async throws(ClusterError) -> C.Outcome {
        let result = try await self.submit(AnyCommand(command), deadline: deadline, check: check)
        do throws(CommandRefusal) { return try result.outcome(of: C.self) } catch {
            try ClusterError.checkLimits(of: command)
            throw ClusterError(refusal: error)
        }
    }

    /// Submits a type-erased command. A refusal is returned as the result.
    package func submit(
        _ command: AnyCommand, deadline: Instant, check: CommandGuard? = nil
    ) async throws(ClusterError) -> CommandResult {
        invariant(command.slot != nil, "the command belongs to a slot")
        let slot = command.slot ?? Slot(rawValue: 0)
        self.counters.commands.add()
        while true {
            let group = try await self.owner(of: slot, deadline: deadline)
            // After "busy" the command takes a new identity, so that it doesn't hold up the window.
            let result = try await self.admit(
                CallClass(command.rules), to: group, deadline: deadline, cost: \Decision.cost
            ) { () async throws(ClusterError) in
                try await self.submit(command, in: group, deadline: deadline, check: check)
            }.result
            let refusal = result.read(as: CommandRefusal.self)
            if case .needsQuota(let reservation) = refusal {
                let outcome = try await self.reserve(reservation, deadline: deadline)
                if case .quotaReserved = outcome { continue }
                // Every command that needs bytes or items has their refusal, under the same tag.
                return CommandResult(outcome)
            }
            guard case .slotNotOwned = refusal else { return result }
            // The group does not own the slot, so the command was not applied.
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Submits an idempotent command without a command stream, which stores and operators lack.
    ///
    /// - Throws: As `propose` does, and `.exceedsLimit` or `.malformed` if it is refused.
    package func submitIdempotent<C: Command>(
        _ command: C, deadline: Instant
    ) async throws(ClusterError) -> C.Outcome {
        while true {
            var group = GroupID.system
            if let slot = command.slot {
                group = try await self.owner(of: slot, deadline: deadline)
            }
            switch try await self.propose(command, in: group, deadline: deadline) {
            case .success(let outcome): return outcome
            case .failure(.slotNotOwned): try await self.slotMoved(deadline: deadline)
            case .failure(let refusal):
                try ClusterError.checkLimits(of: command)
                throw ClusterError(refusal: refusal)
            }
        }
    }

    private func submit(
        _ operation: AnyCommand, in group: GroupID, deadline: Instant, check: CommandGuard?
    ) async throws(ClusterError) -> Decision {
        while true {
            let identity = try await self.beginCommand(in: group, deadline: deadline)
            defer { self.state.withLock { $0.windows[group]?.end(identity) } }
            let command = CatalogCommand(identity: identity, operation: operation)
            let decision = try await self.proposeToLeader(
                command, in: group, deadline: deadline, check: check)
            guard decision.result == .refused(.streamUnknown) else { return decision }
            self.state.withLock { $0.windows[group]?.streamLost(with: identity) }
            if decision.mayHaveRunBefore {
                self.counters.outcomesUnknown.add()
                throw .outcomeUnknown("group \(group) no longer knows this node's command stream")
            }
            // No earlier attempt reached the group, so it is safe to retry in a new command stream.
        }
    }

    private func beginCommand(
        in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> CommandIdentity {
        while true {
            // The operator's client is never started.
            guard self.isStarted || self.node == CommandProposer.operatorNode else {
                throw .unavailable("this node is still starting")
            }
            let nonce = self.environment.randomNumber()
            switch self.state.withLock({
                $0.windows[group, default: CommandWindow()].begin(nonce: nonce)
            }) {
            case .command(let identity): return identity
            case .mustWait: try await self.backOff(from: group, before: deadline)
            case .mustOpen: try await self.openStream(in: group, deadline: deadline)
            }
        }
    }

    private func openStream(in group: GroupID, deadline: Instant) async throws(ClusterError) {
        let stream = CommandStreamID(self.environment.randomNumber())
        defer { self.state.withLock { $0.windows[group]?.openingFailed() } }
        let command = CatalogCommand(OpenCommandStream(stream))
        let decision = try await self.proposeToLeader(command, in: group, deadline: deadline)
        switch decision.result.read(as: OpenCommandStream.Outcome.self) {
        case .streamOpened(let first):
            self.state.withLock { $0.windows[group]?.opened(stream, firstSequence: first) }
        case nil:
            throw .unavailable("group \(group) did not open a command stream: \(decision.result)")
        }
    }

    struct Decision {
        let result: CommandResult
        let cost: Int
        /// Whether an earlier attempt may have reached the group.
        let mayHaveRunBefore: Bool
    }

    /// Sends a command to the group's leader, retrying until it has a result.
    ///
    /// - Throws: `.outcomeUnknown` only for a command with an identity. Other commands are
    ///   idempotent, so they get the underlying error.
    func proposeToLeader(
        _ command: CatalogCommand, in group: GroupID, deadline: Instant, check: CommandGuard? = nil
    ) async throws(ClusterError) -> Decision {
        try await self.checkVersion(allows: command.operation, in: group, by: deadline)
        let commands = [ProposedCommand(command)]
        func request(timeouts: Int) async throws(ClusterError) -> ProposeRequest {
            try await check?()
            return ProposeRequest(
                group: group, commands: commands,
                deadline: self.clock.commandDeadline(after: timeouts))
        }
        let isRepeatable = command.identity != nil || command.operation.isIdempotent
        invariant(isRepeatable, "a command has an identity or is idempotent")
        var mayHaveRun = false
        do throws(ClusterError) {
            let applied = try await self.callLeader(
                of: group, each: request, deadline: deadline, mayShare: command.identity != nil
            ) { mayHaveRun = mayHaveRun || Self.mayHaveRun($0) }
            guard let result = applied?.results.first else { throw .malformed("no result") }
            return Decision(result: result, cost: applied?.cost ?? 0, mayHaveRunBefore: mayHaveRun)
        } catch {
            guard mayHaveRun, command.identity != nil else { throw error }
            self.counters.outcomesUnknown.add()
            switch error {
            case .unavailable(let reason), .diskFull(let reason), .outcomeUnknown(let reason),
                .malformed(let reason):
                throw .outcomeUnknown(reason)
            case .overloaded, .exceedsLimit: throw .outcomeUnknown("\(error)")
            }
        }
    }

    /// Returns whether a failed proposal may have reached a log. A refused call has not, unless its
    /// code says so.
    static func mayHaveRun(_ error: CallError) -> Bool {
        switch error {
        case .refused(let code, _): code == MetaCallRefusal.outcomeUnknown
        case .unreachable, .deadlineExceeded, .connectionLost, .overloaded, .cancelled,
            .shuttingDown, .malformed, .tooLarge, .responseTooLarge:
            error.mayHaveRun
        }
    }

    /// Sends a type-erased query to the group that owns its slot, following slot moves.
    package func query(
        _ query: AnyQuery, freshness: Freshness = .linearizable, deadline: Instant
    ) async throws(ClusterError) -> CatalogAnswer {
        invariant(query.slot != nil, "the query belongs to a slot")
        let slot = query.slot ?? Slot(rawValue: 0)
        while true {
            let group = try await self.owner(of: slot, deadline: deadline)
            let answer = try await self.query(
                query, in: group, freshness: freshness, deadline: deadline)
            guard case .slotNotOwned = answer else { return answer }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Sends a query to the group that owns its slot, retrying until the deadline.
    ///
    /// - Throws: `ClusterError.unavailable` if no replica answers in time, or `.malformed` if the
    ///   response is invalid.
    package func query<Q: Query>(
        _ query: Q, freshness: Freshness = .linearizable, deadline: Instant
    ) async throws(ClusterError) -> QueryResult<Q.Answer> {
        let answer = try await self.query(
            AnyQuery(query), freshness: freshness, deadline: deadline)
        guard let result = answer.result(of: Q.self) else {
            throw .malformed("the answer does not match the query")
        }
        return result
    }

    /// Sends a query to a given group.
    package func query<Q: Query>(
        _ query: Q, in group: GroupID, freshness: Freshness, deadline: Instant
    ) async throws(ClusterError) -> QueryResult<Q.Answer> {
        let answer = try await self.query(
            AnyQuery(query), in: group, freshness: freshness, deadline: deadline)
        guard let result = answer.result(of: Q.self) else {
            throw .malformed("group \(group) does not own the slot, or answered another query")
        }
        return result
    }

    /// Returns the group that owns a slot, fetching the group table if necessary.
    ///
    /// - Throws: `ClusterError.unavailable` if there is no table by the deadline.
    package func owner(of slot: Slot, deadline: Instant) async throws(ClusterError) -> GroupID {
        while true {
            if let group = self.group(owning: slot) { return group }
            try await self.pause(before: deadline)
            try await self.refreshTables(by: deadline)
        }
    }

    /// Backs off and refreshes the tables after a group has disowned a slot. Concurrent callers
    /// share one refresh.
    ///
    /// - Throws: `ClusterError.unavailable` at the deadline.
    package func slotMoved(deadline: Instant) async throws(ClusterError) {
        self.counters.staleSlots.add()
        try await self.pause(before: deadline)
        if self.claimRefresh(every: .milliseconds(10)) {
            try await self.refreshTables(by: deadline)
        }
    }

    /// Returns whether the caller should refresh the tables, because no other has just done so.
    func claimRefresh(every interval: Duration) -> Bool {
        let now = self.environment.now
        return self.state.withLock { state in
            if let last = state.lastRefresh, now - last < interval { return false }
            state.lastRefresh = now
            return true
        }
    }

    /// Runs a type-erased query in a given group, on this node's replica if possible.
    package func query(
        _ query: AnyQuery, in group: GroupID, freshness: Freshness, deadline: Instant
    ) async throws(ClusterError) -> CatalogAnswer {
        let request = QueryRequest(group: group, freshness: freshness, query: query)
        return try await self.answer(request, deadline: deadline) {
            await self.followerReads.answer(request, through: self, by: deadline)
        }.answer
    }

    /// Sends a query to its group's leader, unless `askFollower` returns the answer.
    func answer(
        _ request: QueryRequest, deadline: Instant,
        askFollower: () async -> QueryAnswer? = { nil }
    ) async throws(ClusterError) -> QueryAnswer {
        let (query, freshness) = (request.query, request.freshness)
        self.counters.queries.add()
        // A failure says nothing that will stay true, and a replica's own state may lag.
        var invalidations: [Invalidation]?
        defer { Basis.current?.note(invalidations, from: query.slot) }
        let found = try await self.callLeader(
            of: request.group, request, as: CallClass(query), deadline: deadline,
            ignoringBreaker: freshness == .local, cost: { $0?.cost ?? 0 }, askFollower: askFollower)
        if freshness == .linearizable, Basis.current != nil {
            invalidations = query.invalidations(of: found.answer)
        }
        return found
    }
}
