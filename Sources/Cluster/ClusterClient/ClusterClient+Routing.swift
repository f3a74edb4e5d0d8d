import Catalog
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// Finds leaders, directly or through another voter, and notices when there is no route to one.
/// `GroupRoutes` and `CircuitBreaker` make the decisions.
///
/// A command may itself be what crashed a leader, and resending it without limit would stop one
/// replica after another. So it is resent once, alone (`ResendQueue`), and given up if a second
/// leader is lost while holding it.
extension ClusterClient {
    /// Calls the presumed leader, then other replicas, until one answers, the deadline passes or
    /// the group's circuit breaker opens.
    ///
    /// - Parameter askFollower: May find the answer without the leader, in the tenant's same turn.
    func callLeader<Call: LeaderCall>(
        of group: GroupID, _ call: Call, as kind: CallClass = .lookups, deadline: Instant,
        ignoringBreaker: Bool = false, cost: (Call.Answer?) -> Int = { _ in 0 },
        askFollower: () async -> Call.Answer? = { nil }
    ) async throws(ClusterError) -> Call.Answer {
        var page = PageReservation(for: kind, isRepeatable: Call.self == QueryRequest.self)
        // Waiting for memory within `admit` would keep small listings from their turns.
        repeat {
            let answer = try await self.admit(kind, to: group, deadline: deadline, cost: cost) {
                () async throws(ClusterError) -> Call.Answer? in
                if let found = await askFollower() {
                    return page.reserveNow { Call.sizeBytes(of: found) } ? found : nil
                }
                return try await self.callLeader(
                    of: group, each: { _ in call }, deadline: deadline,
                    ignoringBreaker: ignoringBreaker, accepts: { page.reserveNow($0) })
            }
            if let answer { return answer }
        } while try await page.waitIfRefused(by: self.lastStart(before: deadline))
        throw .malformed("\(GroupRefusal.slotNotOwned)")
    }

    /// Calls the leader of the group that owns a slot, following slot moves. See `callLeader`.
    func callOwner<Call: LeaderCall>(
        of slot: Slot, as kind: CallClass = .lookups, deadline: Instant,
        each makeCall: (GroupID, _ timeouts: Int) async throws(ClusterError) -> Call,
        invalidations: (Call.Answer) -> [Invalidation]? = { _ in nil }
    ) async throws(ClusterError) -> Call.Answer {
        var noted: [Invalidation]?
        defer { Basis.current?.note(noted, from: slot) }
        while true {
            let group = try await self.owner(of: slot, deadline: deadline)
            func call(timeouts: Int) async throws(ClusterError) -> Call {
                try await makeCall(group, timeouts)
            }
            let answer = try await self.admit(kind, to: group, deadline: deadline) {
                () async throws(ClusterError) in
                try await self.callLeader(of: group, each: call, deadline: deadline)
            }
            if let answer {
                noted = invalidations(answer)
                return answer
            }
            try await self.slotMoved(deadline: deadline)
        }
    }

    /// Like the other `callLeader`, with a new request for each attempt. Call it within `admit`.
    ///
    /// - Parameters:
    ///   - makeCall: Receives the number of attempts that were refused with `.timedOut`.
    ///   - mayShare: Whether the first attempt of a `ProposeRequest` may join a `SharedCall`.
    ///   - accepts: Returns whether there is memory to keep an answer of some size.
    /// - Returns: `nil` if there is none, or the call was refused with `.slotNotOwned`.
    func callLeader<Call: LeaderCall>(
        of group: GroupID, each makeCall: (Int) async throws(ClusterError) -> Call,
        deadline: Instant, ignoringBreaker: Bool = false, mayShare: Bool = false,
        onError: (CallError) -> Void = { _ in }, accepts: (() -> Int) -> Bool = { _ in true }
    ) async throws(ClusterError) -> Call.Answer? {
        // Waiting nodes lead no data group, so the call might only time out.
        if group != .system, self.isWaitingForUpgrade { throw .unavailable(Self.upgradeAdvice) }
        // A group that has answered is probably just failing over. So is one whose leader
        // `checkResend` looks for.
        var searchEnd = deadline
        if let timeout = self.settings.dataGroupTimeout, group != .system,
            !Self.isReadIndex(Call.kind),
            self.state.withLock({ $0.routes.leader(of: group) }) == nil
        {
            searchEnd = min(deadline, self.environment.now + timeout)
        }
        do throws(ClusterError) {
            return try await self.tryReplicas(
                of: group, each: makeCall, deadline: deadline, searchEnd: searchEnd,
                ignoringBreaker: ignoringBreaker, mayShare: mayShare, onError: onError,
                accepts: accepts)
        } catch {
            guard error == ClusterError.deadlinePassed else { throw error }
            throw .unavailable("no answer from group \(group)")
        }
    }

    /// - Parameter searchEnd: When to give up, unless that would leave a command's outcome unknown.
    private func tryReplicas<Call: LeaderCall>(
        of group: GroupID, each makeCall: (Int) async throws(ClusterError) -> Call,
        deadline: Instant, searchEnd: Instant, ignoringBreaker: Bool, mayShare: Bool,
        onError: (CallError) -> Void, accepts: (() -> Int) -> Bool
    ) async throws(ClusterError) -> Call.Answer? {
        var (attempts, timeouts, isInDoubt) = (0, 0, false)
        var (resend, silent) = (Resend?.none, Set<NodeID>())
        defer { if let resend { resend.queue.leave(resend.position) } }
        while true {
            if !silent.isEmpty { try await self.checkResend(to: group, silent, resend, deadline) }
            let call: Call
            do throws(ClusterError) { call = try await makeCall(timeouts) } catch {
                if isInDoubt, case .overloaded = error { throw .unavailable("\(error)") }
                throw error
            }
            let (kind, now) = (Call.kind, self.environment.now)
            let mayHaveRun = isInDoubt || (timeouts > 0 && Self.isCommand(kind))
            if now >= (mayHaveRun ? deadline : searchEnd) { throw ClusterError.deadlinePassed }
            let (route, opensAt) = self.state.withLock {
                ($0.routes.route(to: group), ignoringBreaker ? nil : $0.breaker.opensAt(for: group))
            }
            if let opensAt, opensAt <= now {
                try await self.backOff(from: group, before: deadline)
                continue
            }
            attempts += 1
            if attempts > 1 { self.counters.retries.add() }
            let reply: LeaderReply<Call>
            do throws(CallError) {
                reply = try await self.attempt(
                    call, route, sharedIn: mayShare && attempts == 1 ? group : nil,
                    by: min(deadline, opensAt ?? deadline))
            } catch {
                onError(error)
                try Self.checkLimits(of: call, after: error)
                self.state.withLock { $0.routes.failed(route, for: group) }
                if case .cancelled = error { throw .unavailable("the request was cancelled") }
                let isLoss = Self.mayHaveCrashed(route, kind, error, after: resend?.lostLeader)
                if isLoss, resend != nil { throw Self.twoLeadersLost }
                if Self.isCommand(kind), error == Self.noResponse { silent.insert(route.node) }
                if Self.isCommand(kind), Self.mayHaveRun(error) { isInDoubt = true }
                try await self.pause(before: deadline)
                if isLoss { resend = try await self.awaitResend(to: group, route.node, deadline) }
                continue
            }
            switch try reply.response(to: call, from: route.node, onError) {
            case .answer(let value):
                self.answered(kind, by: route, for: group)
                return accepts({ reply.sizeBytes ?? Call.sizeBytes(of: value) }) ? value : nil
            case .refused(.slotNotOwned):
                self.answered(kind, by: route, for: group)
                return nil
            // A command that may have run must keep its identity, so it is repeated here.
            case .refused(.busy) where !isInDoubt: throw .overloaded(.commands)
            case .refused(let refusal):
                if refusal == .timedOut { timeouts += 1 }
                let isRedirect = try self.refused(refusal, by: route, for: group)
                // Follow a hint at once. Without one, an election may be in progress.
                if !isRedirect || attempts % 4 == 0 { try await self.pause(before: deadline) }
            }
        }
    }

    /// Throws if the call itself is to blame for a failure, so that no other node would do better.
    private static func checkLimits(of call: some LeaderCall, after error: CallError)
        throws(ClusterError)
    {
        if case .tooLarge = error { throw .exceedsLimit("\(error)") }
        if error.isTooLarge { throw .malformed("\(error)") }
        if case .refused = error { try ClusterError.checkLimits(of: call) }
    }

    private func attempt<Call: LeaderCall>(
        _ call: Call, _ route: GroupRoutes.Route, sharedIn group: GroupID?, by limit: Instant
    ) async throws(CallError) -> LeaderReply<Call> {
        let end = self.environment.now + self.settings.attemptTimeout
        let reply: LeaderReply<Call>
        if let response = try await self.answerLocally(call, route, by: min(end, limit)) {
            reply = .local(response)
        } else if let group, route.forwarder == nil, end <= limit {
            // A command with less time would cut the attempt short for the others.
            reply = .encoded(
                try await SharedCall.attempt(
                    call.peerRequest, to: .init(group: group, leader: route.node), by: end,
                    through: self))
        } else {
            reply = .encoded(
                try await self.call(route, call.peerRequest, deadline: min(end, limit)))
        }
        if RarePath.leaderResponseLost.isForced { throw Self.noResponse }
        return reply
    }

    private func answerLocally<Call: LeaderCall>(
        _ call: Call, _ route: GroupRoutes.Route, by deadline: Instant
    ) async throws(CallError) -> Call.Response? {
        guard route.node == self.node, route.forwarder == nil,
            let replicas = self.state.withLock({ $0.localReplicas })
        else { return nil }
        let began = self.environment.now
        do throws(CallError) { return try await call.answer(from: replicas, by: deadline) } catch {
            self.suspect(self.node, after: error, within: deadline - began)
            throw error
        }
    }

    private static let noResponse = CallError.deadlineExceeded(mayHaveRun: true)
    private static let twoLeadersLost = ClusterError.unavailable(
        "two leaders were lost while they held the command")

    private static func isCommand(_ kind: UInt16) -> Bool {
        [MetaCallKind.propose, MetaCallKind.userCommand, MetaCallKind.signIn].contains(kind)
    }

    /// Gives a command up while two nodes that received it don't respond. A crashed process keeps
    /// its connections open until it has written its backtrace or core dump.
    ///
    /// - Parameter silent: The nodes at which the command timed out.
    private func checkResend(
        to group: GroupID, _ silent: Set<NodeID>, _ resend: Resend?, _ deadline: Instant
    ) async throws(ClusterError) {
        let downCount = silent.union(resend.map { [$0.lostLeader] } ?? []).count(
            where: self.isSuspect)
        guard downCount < 2 else { throw Self.twoLeadersLost }
        guard downCount == 1, self.state.withLock({ $0.routes.leader(of: group) }) == nil else {
            return
        }
        // Find the leader first, so that a follower that is down doesn't count as the second.
        _ = try await self.callLeader(
            of: group, each: { _ in ReadIndexRequest(group: group) }, deadline: deadline)
    }

    /// Returns whether a command may have crashed the node that it was sent to. Such a command is
    /// resent only once, so that it can't stop one leader after another.
    private static func mayHaveCrashed(
        _ route: GroupRoutes.Route, _ kind: UInt16, _ error: CallError, after lost: NodeID?
    ) -> Bool {
        guard Self.isCommand(kind) else { return false }
        guard route.forwarder != nil else { return error == .connectionLost(mayHaveRun: true) }
        // A forwarder may notice the same crash later.
        guard case .refused(MetaCallRefusal.outcomeUnknown, _) = error else { return false }
        return route.node != lost
    }

    private struct Resend {
        let lostLeader: NodeID
        let queue: ResendQueue
        let position: LogIndex
    }

    /// How often a command that waits to be resent checks its deadline and the circuit breaker.
    private static let resendCheckPeriod: Duration = .milliseconds(250)

    /// Waits until the commands that were lost before this one have been resent.
    private func awaitResend(
        to group: GroupID, _ lostLeader: NodeID, _ deadline: Instant
    ) async throws(ClusterError) -> Resend {
        let queue = self.state.withLock { state in
            if let queue = state.resends[group] { return queue }
            let queue = ResendQueue()
            state.resends[group] = queue
            return queue
        }
        let position = queue.join()
        while true {
            let span = min(Self.resendCheckPeriod, deadline - self.environment.now)
            if await queue.wait(for: position, atMost: span, on: self.loop) { break }
            do throws(ClusterError) { try await self.backOff(from: group, before: deadline) } catch
            {
                queue.leave(position)
                throw error
            }
        }
        return Resend(lostLeader: lostLeader, queue: queue, position: position)
    }

    private static func isReadIndex(_ kind: UInt16) -> Bool {
        kind == MetaCallKind.readIndex || kind == MetaCallKind.readPoint
    }

    private func answered(_ kind: UInt16, by route: GroupRoutes.Route, for group: GroupID) {
        // Some other calls are answered by any replica, or by a leader that has lost its quorum.
        let hasQuorum = kind == MetaCallKind.propose || Self.isReadIndex(kind)
        let now = self.environment.now
        self.state.withLock { state in
            state.routes.answered(route, for: group)
            if hasQuorum { state.breaker.reached(group, at: now) }
        }
    }

    /// Updates the routes after a refusal, and returns whether it named a leader to try next.
    private func refused(
        _ refusal: GroupRefusal, by route: GroupRoutes.Route, for group: GroupID
    ) throws(ClusterError) -> Bool {
        switch refusal {
        case .notLeader(let hint):
            return self.state.withLock { $0.routes.refused(route, for: group, hint: hint) }
        case .split: return true
        case .noSuchGroup:
            self.state.withLock { $0.routes.failed(route, for: group) }
            // The group may have moved to another set, and an operator's client doesn't poll.
            guard group != .system, self.claimRefresh(every: .seconds(1)) else { break }
            self.loop.spawn { do { try await self.refreshTables(by: self.callDeadline) } catch {} }
        case .diskFull: throw .diskFull("group \(group) is out of disk space")
        case .overBudget: throw .malformed("\(refusal)")
        case .overloaded, .busy, .timedOut, .slotNotOwned: break
        }
        return false
    }

    /// Pauses, and then fails if the group's breaker is open. The pause keeps callers that retry
    /// from spinning, and lets a probe finish after this process was suspended.
    func backOff(from group: GroupID, before deadline: Instant) async throws(ClusterError) {
        try await self.pause(before: deadline)
        guard self.isCutOff(from: group) else { return }
        self.counters.cutOff.add()
        throw .unavailable("cannot reach a leader of group \(group)")
    }

    // MARK: Unreachable voters

    /// Returns whether a voter failed to respond to a direct call, and hasn't responded since.
    package func isSuspect(_ node: NodeID) -> Bool {
        self.state.withLock { $0.routes.isSuspect(node) }
    }

    /// Makes one attempt, and suspects the first hop if it doesn't respond.
    func call(
        _ route: GroupRoutes.Route, _ request: PeerRequest, deadline: Instant
    ) async throws(CallError) -> PeerResponse {
        var request = request
        if route.forwarder != nil {
            self.counters.forwarded.add()
            request = ForwardedCall(request, node: route.node).wrapped(as: MetaCallKind.forward)
        }
        let (node, began) = (route.firstHop, self.environment.now)
        do throws(CallError) {
            return try await self.peers.call(node, request, deadline: deadline)
        } catch {
            self.suspect(node, after: error, within: deadline - began)
            throw error
        }
    }

    private func suspect(_ node: NodeID, after error: CallError, within timeout: Duration) {
        switch error {
        case .unreachable, .connectionLost: self.suspect(node)
        // A much shorter timeout says nothing about the node.
        case .deadlineExceeded where timeout >= self.settings.attemptTimeout / 2: self.suspect(node)
        case .deadlineExceeded, .refused, .overloaded, .cancelled, .shuttingDown, .malformed,
            .tooLarge, .responseTooLarge:
            break
        }
    }

    /// The pause between pings to a suspect.
    private static let pingInterval: Duration = .milliseconds(500)

    /// Avoids a voter until it responds to a ping. One that is merely slow does so at once.
    private func suspect(_ node: NodeID) {
        guard self.state.withLock({ $0.routes.suspect(node) }) else { return }
        self.loop.spawn {
            while self.isSuspect(node) {
                let deadline = self.environment.now + self.settings.attemptTimeout
                if await self.responds(node, to: MetaCallKind.clock, by: deadline) {
                    return self.state.withLock { $0.routes.responded(node) }
                }
                do { try await self.loop.sleep(for: Self.pingInterval) } catch { return }
            }
        }
    }

    // MARK: Unreachable groups

    /// Returns whether calls to the group fail at once, because no leader was reached for longer
    /// than an election takes. It is always `false` unless `probeLeaders` runs.
    package func isCutOff(from group: GroupID) -> Bool {
        let now = self.environment.now
        return self.state.withLock { $0.breaker.isOpen(for: group, at: now) }
    }

    /// A group for which `isCutOff` is true, provided that every set of voters has one. Otherwise
    /// the fault is probably a set's, and this node can still serve the users of the others.
    package var cutOffGroup: GroupID? {
        guard let table = self.groupTable else { return nil }
        let groups = table.groups.filter { self.isCutOff(from: $0.id) }
        return Set(groups.map(\.voters)).count == table.voterSets.count ? groups.first?.id : nil
    }

    /// Probes the leaders of all groups until cancelled, which enables the circuit breaker.
    package func probeLeaders() async {
        while true {
            let now = self.environment.now
            let due = self.state.withLock { state in
                let groups = (state.groupTable?.groups ?? []).map(\.id)
                return state.breaker.beginProbes(of: groups, state.routes, at: now)
            }
            for group in due { self.loop.spawn { await self.probe(group) } }
            do { try await self.loop.sleep(for: CircuitBreaker.probePeriod) } catch { return }
        }
    }

    private func probe(_ group: GroupID) async {
        defer { self.state.withLock { $0.breaker.probeEnded(of: group) } }
        let request = ProbeRequest(group: group)
        let groups: [GroupID]
        do throws(ClusterError) {
            groups = try await self.callLeader(
                of: group, request, deadline: self.callDeadline, ignoringBreaker: true
            ).groups
        } catch { return }
        let now = self.environment.now
        self.state.withLock { state in
            for group in groups { state.breaker.reached(group, at: now) }
        }
    }

    // MARK: Tenants

    /// How often the pause after "busy" doubles.
    private static let maxBackoffDoublings = 4

    /// Waits for the current tenant's turn, then repeats `call` while the leader is busy. A call
    /// keeps its place in the budget meanwhile, so retries replace new calls and add no load.
    ///
    /// - Parameter cost: Returns the rows that the leader has reported.
    /// - Throws: `.overloaded` early enough that no attempt is cut off by the deadline, which would
    ///   leave its outcome unknown.
    func admit<Value>(
        _ kind: CallClass, to group: GroupID, deadline: Instant, cost: (Value) -> Int = { _ in 0 },
        _ call: () async throws(ClusterError) -> Value
    ) async throws(ClusterError) -> Value {
        let context = TenantContext.current
        guard context.tenant != .system else { return try await call() }
        let budget = self.state.withLock { state in
            if let budget = state.budgets[group]?[kind] { return budget }
            let voters = state.groupTable?.descriptor(of: group)?.voters
            let count = state.groupTable?.groups.count { $0.voters == voters }
            let budget = kind.makeBudget(groupCount: count ?? 1)
            state.budgets[group, default: [:]][kind] = budget
            return budget
        }
        let last = self.lastStart(before: deadline)
        guard let permit = await budget.take(1, for: context, on: self.loop, by: last) else {
            throw self.refusal(of: kind, by: group)
        }
        var (rows, doublings) = (0, 0)
        defer { budget.release(permit, charging: rows) }
        repeat {
            let began = self.loop.now
            do throws(ClusterError) {
                let value = try await call()
                rows = cost(value)
                return value
            } catch { guard case .overloaded = error else { throw error } }
            do throws(ClusterError) {
                try await self.pause(before: last, factor: 1 << doublings)
            } catch {
                context.meter?.record(.refused, of: kind.resource, by: context.tenant)
                break
            }
            doublings = min(doublings + 1, Self.maxBackoffDoublings)
            context.meter?.record(
                .waited(self.loop.now - began), of: kind.resource, by: context.tenant)
        } while !context.isAbandoned()
        throw self.refusal(of: kind, by: group)
    }

    /// Returns when a call must stop waiting, to have time for an attempt.
    private func lastStart(before deadline: Instant) -> Instant {
        let (rest, timeout) = (deadline - self.loop.now, self.settings.attemptTimeout)
        // Dividing a `Duration` is slow, and most calls have time enough.
        return deadline - (rest >= timeout + timeout ? timeout : rest / 2)
    }

    /// Tells overload from an outage, during which calls also pile up, and a leader without a
    /// quorum is "busy". Routes can't tell, since one slow answer makes them forget the leader.
    private func refusal(of kind: CallClass, by group: GroupID) -> ClusterError {
        let now = self.environment.now
        let isDown = self.state.withLock {
            $0.breaker.isSilent(group, at: now) ?? ($0.routes.leader(of: group) == nil)
        }
        return isDown
            ? .unavailable("cannot reach a leader of group \(group)") : .overloaded(kind.resource)
    }
}
