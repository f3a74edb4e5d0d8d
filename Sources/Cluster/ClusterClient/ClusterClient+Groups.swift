import Catalog
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// Commands and queries.
extension ClusterClient {
    /// How many nodes the cluster may lose at any moment; nil while this node doesn't know.
    package var toleratedLosses: Int? {
        guard let table = self.groupTable, let layout = self.layout else { return nil }
        return ClusterOverview.toleratedLosses(table, layout)
    }

    /// Has a command decided in the group that owns its slot, exactly once: every retry carries the
    /// identity of the first attempt.
    ///
    /// - Throws: `.outcomeUnknown` when the command may have been applied and no node could say.
    package func submit<Asked: Command>(
        _ command: Asked, deadline: Instant
    ) async throws(ClusterError) -> Asked.Outcome {
        let result = try await self.submit(AnyCommand(command), deadline: deadline)
        do throws(CommandRefusal) { return try result.outcome(of: Asked.self) } catch {
            throw .malformed("a command was refused: \(error)")
        }
    }

    /// The same for a command whose type is not known here.
    package func submit(
        _ command: AnyCommand, deadline: Instant
    ) async throws(ClusterError) -> CommandResult {
        invariant(command.slot != nil, "a command for a whole group names the group")
        let slot = command.slot ?? Slot(rawValue: 0)
        self.counters.commands.add()
        while true {
            let group = try await self.owner(of: slot, deadline: deadline)
            let result = try await self.submit(command, in: group, deadline: deadline)
            guard case .slotNotOwned = result.read(as: CommandRefusal.self) else { return result }
            // Certainly not applied: the group's own rows decide who owns a slot.
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Has a command decided that may be repeated. Processes without a role have no session.
    package func submitWithoutSession<Asked: Command>(
        _ command: Asked, deadline: Instant
    ) async throws(ClusterError) -> Asked.Outcome {
        while true {
            var group = GroupID.system
            if let slot = command.slot {
                group = try await self.owner(of: slot, deadline: deadline)
            }
            switch try await self.propose(command, in: group, deadline: deadline) {
            case .success(let outcome): return outcome
            case .failure(.slotNotOwned): try await self.slotMoved(deadline: deadline)
            case .failure(let refusal):
                throw .malformed("group \(group) refused a command: \(refusal)")
            }
        }
    }

    private func submit(
        _ operation: AnyCommand, in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> CommandResult {
        while true {
            let identity = try await self.beginCommand(in: group, deadline: deadline)
            defer { self.state.withLock { $0.windows[group]?.end(identity) } }
            let command = CatalogCommand(identity: identity, operation: operation)
            let decision = try await self.decide(command, in: group, deadline: deadline)
            guard decision.result == .refused(.sessionUnknown) else { return decision.result }
            self.state.withLock { $0.windows[group]?.sessionLost(with: identity) }
            if decision.mayHaveRunBefore {
                self.counters.outcomesUnknown.add()
                throw .outcomeUnknown("group \(group) no longer knows this node's session")
            }
            // Only this attempt reached the group, and it was not applied: a new session will do.
        }
    }

    private func beginCommand(
        in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> CommandIdentity {
        while true {
            guard let incarnation = self.incarnation else {
                throw .unavailable("this node has no incarnation yet")
            }
            let session = SessionID(incarnation)
            switch self.state.withLock({
                $0.windows[group, default: CommandWindow()].begin(in: session)
            }) {
            case .command(let identity): return identity
            case .mustWait: try await self.pause(before: deadline)
            case .mustOpen: try await self.openSession(session, in: group, deadline: deadline)
            }
        }
    }

    private func openSession(
        _ session: SessionID, in group: GroupID, deadline: Instant
    ) async throws(ClusterError) {
        defer { self.state.withLock { $0.windows[group]?.openingFailed() } }
        let command = CatalogCommand(OpenSession(session))
        let decision = try await self.decide(command, in: group, deadline: deadline)
        switch decision.result.read(as: OpenSession.Outcome.self) {
        case .sessionOpened(let first):
            self.state.withLock { $0.windows[group]?.opened(firstSequence: first) }
        case nil: throw .unavailable("group \(group) opened no session: \(decision.result)")
        }
    }

    struct Decision {
        let result: CommandResult
        /// An attempt before the one that was answered may have reached the group.
        let mayHaveRunBefore: Bool
    }

    /// Sends one command to whoever leads, until it is decided.
    ///
    /// - Throws: `.outcomeUnknown` only for a command with an identity. Another may be repeated, so
    ///   it does not matter whether it ran, and the fault says why nothing was heard.
    func decide(
        _ command: CatalogCommand, in group: GroupID, deadline: Instant
    ) async throws(ClusterError) -> Decision {
        let head = ProposeRequest(group: group, commands: [command.encoded]).encoded
        let request = PeerRequest(kind: MetaCallKind.propose, head: head)
        let isRepeatable = command.identity != nil || command.operation.mayRepeat
        invariant(isRepeatable, "a command without an identity may be applied twice")
        var mayHaveRun = false
        do throws(ClusterError) {
            let result = try await self.askLeader(of: group, request, deadline: deadline) {
                (answer: ProposeAnswer) in
                switch answer {
                case .applied(_, let results):
                    results.first.map { .answer($0) } ?? .malformed("no result")
                case .refused(let refusal): .refused(refusal)
                }
            } onError: { failure in
                mayHaveRun = mayHaveRun || Self.mayHaveRun(failure)
            }
            return Decision(result: result, mayHaveRunBefore: mayHaveRun)
        } catch {
            guard mayHaveRun, command.identity != nil else { throw error }
            self.counters.outcomesUnknown.add()
            switch error {
            case .unavailable(let reason), .diskFull(let reason), .outcomeUnknown(let reason),
                .malformed(let reason):
                throw .outcomeUnknown(reason)
            }
        }
    }

    /// Whether a proposal that ended so may be in a log. A refused call was refused before that,
    /// unless the code says otherwise.
    private static func mayHaveRun(_ error: CallError) -> Bool {
        switch error {
        case .refused(let code, _): code == MetaCallRefusal.outcomeUnknown
        case .unreachable, .deadlineExceeded, .connectionLost, .overloaded, .cancelled,
            .shuttingDown, .malformed, .tooLarge:
            error.mayHaveRun
        }
    }

    /// Asks the group that owns the query's slot.
    package func query(
        _ query: AnyQuery, freshness: Freshness = .linearizable, deadline: Instant
    ) async throws(ClusterError) -> CatalogAnswer {
        invariant(query.slot != nil, "what concerns a whole group names the group")
        let slot = query.slot ?? Slot(rawValue: 0)
        while true {
            let group = try await self.owner(of: slot, deadline: deadline)
            let answer = try await self.query(
                query, in: group, freshness: freshness, deadline: deadline)
            guard case .slotNotOwned = answer else { return answer }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// The same for a query that has a type of its own.
    package func query<Asked: Query>(
        _ query: Asked, freshness: Freshness = .linearizable, deadline: Instant
    ) async throws(ClusterError) -> QueryResult<Asked.Answer> {
        let answer = try await self.query(
            AnyQuery(query), freshness: freshness, deadline: deadline)
        guard let result = answer.result(of: Asked.self) else {
            throw .malformed("a query was answered with \(answer)")
        }
        return result
    }

    /// Asks the leader of one group.
    package func query<Asked: Query>(
        _ query: Asked, in group: GroupID, freshness: Freshness, deadline: Instant
    ) async throws(ClusterError) -> QueryResult<Asked.Answer> {
        let answer = try await self.query(
            AnyQuery(query), in: group, freshness: freshness, deadline: deadline)
        guard let result = answer.result(of: Asked.self) else {
            throw .malformed("group \(group) answered a query with \(answer)")
        }
        return result
    }

    /// The group that owns a slot, by the table; asks for a table when there is none.
    package func owner(of slot: Slot, deadline: Instant) async throws(ClusterError) -> GroupID {
        while true {
            if let group = self.group(owning: slot) { return group }
            try await self.pause(before: deadline)
            try await self.refreshTables(by: deadline)
        }
    }

    /// A group said that a slot is not its own: looks for a newer table. Of all who hear that at once
    /// one looks, and the others find what it found.
    package func slotMoved(deadline: Instant) async throws(ClusterError) {
        self.counters.staleSlots.add()
        try await self.pause(before: deadline)
        let now = self.environment.now
        let mustLook = self.state.withLock { state in
            if let last = state.lastLook, now - last < Self.lookPeriod { return false }
            state.lastLook = now
            return true
        }
        if mustLook { try await self.refreshTables(by: deadline) }
    }

    /// Between two looks for a newer table, over all who wait for one.
    private static let lookPeriod: Duration = .milliseconds(10)

    /// Asks whoever leads one group.
    package func query(
        _ query: AnyQuery, in group: GroupID, freshness: Freshness, deadline: Instant
    ) async throws(ClusterError) -> CatalogAnswer {
        try await self.answer(to: query, in: group, freshness: freshness, deadline: deadline)
            .answer
    }

    /// Asks whoever leads one group, and says what its state had applied.
    func answer(
        to query: AnyQuery, in group: GroupID, freshness: Freshness, deadline: Instant
    ) async throws(ClusterError) -> (answer: CatalogAnswer, applied: LogIndex) {
        self.counters.queries.add()
        let head = QueryRequest(group: group, freshness: freshness, query: query).encoded
        return try await self.askLeader(
            of: group, PeerRequest(kind: MetaCallKind.query, head: head), deadline: deadline
        ) { (answer: QueryAnswer) in
            switch answer {
            case .answer(let found, let applied): .answer((found, applied))
            case .refused(let refusal): .refused(refusal)
            }
        }
    }

    // MARK: Finding the leader

    enum LeaderReply<Value> {
        case answer(Value)
        case refused(GroupRefusal)
        case malformed(String)
    }

    /// Asks who is thought to lead the group, and goes on asking around until somebody answers as
    /// its leader or the deadline comes.
    func askLeader<Answer: WireMessage, Value>(
        of group: GroupID, _ request: PeerRequest, deadline: Instant,
        _ read: (Answer) -> LeaderReply<Value>, onError: (CallError) -> Void = { _ in }
    ) async throws(ClusterError) -> Value {
        var attempts = 0
        while true {
            let now = self.environment.now
            guard now < deadline else { throw .unavailable("no answer before the deadline") }
            let node = self.state.withLock { $0.routes.target(of: group, at: now) }
            attempts += 1
            if attempts > 1 { self.counters.retries.add() }
            let response: PeerResponse
            do throws(CallError) {
                response = try await self.peers.call(
                    node, request, deadline: min(deadline, now + self.settings.attemptTimeout))
            } catch {
                onError(error)
                let later = self.environment.now
                self.state.withLock { state in
                    // A caller who had less time than an attempt may take proves nothing.
                    if case .deadlineExceeded = error, later - now >= self.settings.attemptTimeout {
                        state.routes.wasSilent(node, for: group, at: later)
                    } else {
                        state.routes.failed(node, for: group)
                    }
                }
                if case .cancelled = error { throw .unavailable("the request was given up") }
                if case .tooLarge = error { throw .malformed("\(error)") }
                try await self.pause(before: deadline)
                continue
            }
            let answer: Answer
            do throws(FormatError) { answer = try Answer(decoding: response.fittedMessage) } catch {
                // The call ran; only its answer is lost.
                onError(.malformed(error))
                throw .malformed("node \(node) answered what cannot be read: \(error)")
            }
            switch read(answer) {
            case .answer(let value):
                self.state.withLock { $0.routes.answered(node, for: group) }
                return value
            case .malformed(let reason):
                onError(.malformed(.invalid(field: "answer", offset: 0)))
                throw .malformed(reason)
            case .refused(.notLeader(let hint)):
                let isFollowed = self.state.withLock {
                    $0.routes.refused(node, for: group, hint: hint, at: self.environment.now)
                }
                // A fresh hint is followed at once; without one an election may be going on.
                if !isFollowed || attempts % 4 == 0 { try await self.pause(before: deadline) }
            case .refused(.overloaded), .refused(.tooLate):
                try await self.pause(before: deadline)
            case .refused(.diskFull):
                throw .diskFull("group \(group) has no disk space for more")
            case .refused(.noSuchGroup):
                self.state.withLock { $0.routes.failed(node, for: group) }
                try await self.pause(before: deadline)
            }
        }
    }
}
