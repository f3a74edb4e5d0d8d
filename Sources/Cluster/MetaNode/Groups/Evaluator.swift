import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Turns the commands that a group's leader receives into log entries. Confined to the `MetaNode`
/// actor.
///
/// It evaluates one entry at a time in the blocking pool, against a `LogOverlay`. Commands that
/// arrive meanwhile share the next entry. The rows are proposed only if they would get the log
/// position for which they were evaluated; otherwise the commands are refused, and sent again.
/// `ProposalOrder` shares the entries among tenants.
///
/// The overlay shows the state with the leader's unapplied entries on top. For example, if entry 11
/// creates a bucket and isn't applied yet, the commands for entry 12 already see that bucket, and
/// needn't wait for the commit.
final class Evaluator {
    /// Commands that must share an entry, and their caller.
    struct Proposal {
        let request: ProposeRequest
        /// Identifies the call, which proposals of any tenants may share.
        let requestID: UInt64
        let tenant: Tenant
        let arrival: Instant
        /// See `CommandTable.urgentTags`.
        let isUrgent: Bool
        /// `nil` once it has been answered.
        var reply: ProposalReply?

        var sizeBytes: Int { self.request.commands.reduce(0) { $0 + $1.sizeBytes } }

        mutating func refuse(_ refusal: GroupRefusal) { self.reply.take()?.send(.refused(refusal)) }
    }

    /// The result of the work in the pool.
    struct Outcome: Sendable {
        let evaluation: Evaluation
        let overlay: LogOverlay
    }

    private struct Running {
        let position: LogPosition
        let since: Instant
        /// Empty if the proposals have been refused meanwhile.
        var proposals: [Proposal]
        var outcome: Outcome?
    }

    /// The maximum number of waiting proposals. Further ones are refused.
    private static let maxWaiting = 16_384
    /// How long a tenant's proposal waits, whatever its deadline, and how often that is checked.
    private static let maxWait = CommandDeadline.lifetimes[0]
    private static let expiryPeriod: Duration = .milliseconds(50)
    /// A leader that hasn't begun an entry for this long is stuck, not busy.
    private static let progressTimeout: Duration = .seconds(4)
    /// The size of commands that costs as much as a row.
    private static let bytesPerRow = 128
    /// The unapplied bytes that one tenant may put before another's entry.
    private static let sharedOverlayBytes = 2 << 20

    private var order = ProposalOrder()
    private var lastStart: Instant?
    private var lastExpiry: Instant?
    /// Whether the last entry ended before its last proposal.
    private var wasFull = false
    private var waiting: [Proposal] = []
    private var running: Running?
    private var overlay = LogOverlay()

    /// When the evaluation in progress began, or `nil` if there is none.
    var runningSince: Instant? { self.running?.since }

    var isIdle: Bool { self.running == nil && self.waiting.isEmpty }

    /// Returns whether the replica may apply entries. Once another leader's entries can be among
    /// them, they would change the state under an evaluation.
    func allowsApplying(before next: LogPosition?) -> Bool {
        self.running == nil || self.running?.position == next
    }

    // MARK: Events

    func received(_ proposal: consuming Proposal) {
        guard self.waiting.count < Self.maxWaiting else {
            let refusal: GroupRefusal = proposal.tenant == .system ? .overloaded : .busy
            return proposal.refuse(refusal)
        }
        self.order.received(from: proposal.tenant, at: proposal.arrival)
        self.waiting.append(proposal)
    }

    func evaluated(_ outcome: Outcome) { self.running?.outcome = outcome }

    /// Cancels one call. Commands that are being evaluated may still be logged.
    func giveUp(_ requestID: UInt64) {
        for proposal in self.waiting where proposal.requestID == requestID {
            proposal.reply?.send(nil)
        }
        self.waiting.removeAll { $0.requestID == requestID }
        for place in self.running?.proposals.indices ?? 0..<0
        where self.running?.proposals[place].requestID == requestID {
            self.running?.proposals[place].reply.take()?.send(nil)
        }
    }

    /// Refuses every proposal that isn't in the log. None of them ever will be.
    func refuseAll(_ refusal: GroupRefusal) {
        Self.refuse(self.running?.proposals ?? [], refusal)
        Self.refuse(self.waiting, refusal)
        self.running?.proposals = []
        self.waiting = []
    }

    static func refuse(_ proposals: some Sequence<Proposal>, _ refusal: GroupRefusal) {
        for var proposal in proposals { proposal.refuse(refusal) }
    }

    // MARK: A turn

    /// Proposes a finished evaluation, and starts the next one.
    func advance(_ driver: GroupDriver, on meta: isolated MetaNode) {
        if driver.isHalted || driver.isFenced {
            self.refuseAll(.notLeader(hint: nil))
        } else if driver.replica.role != .leader {
            self.refuseAll(.notLeader(hint: driver.replica.leader))
        }
        if let running = self.running, let outcome = running.outcome {
            self.running = nil
            self.overlay = outcome.overlay
            self.propose(outcome.evaluation, of: running, driver, on: meta)
        }
        let now = meta.environment.now
        self.expire(at: now, meta.clock)
        guard self.running == nil else { return }
        guard let position = driver.replica.nextPosition else { return self.overlay = LogOverlay() }
        let unapplied = driver.replica.unappliedSize
        if unapplied.count == 0 { self.overlay = LogOverlay() }
        guard !self.waiting.isEmpty, unapplied.count < meta.settings.log.overlayEntries,
            unapplied.bytes < meta.settings.log.overlayBytes,
            unapplied.bytes < Self.sharedOverlayBytes || !self.order.isShared(at: now),
            !driver.replica.hasUncommittedEntries || self.hasBatch(by: meta.settings)
        else { return }
        self.start(at: position, driver, on: meta)
    }

    /// Returns tenants' proposals to their edges, which confirm access before they try again.
    private func expire(at now: Instant, _ clock: ClockView) {
        if let last = self.lastExpiry, now - last < Self.expiryPeriod { return }
        self.lastExpiry = now
        for index in self.waiting.indices {
            let proposal = self.waiting[index]
            guard now - proposal.arrival > Self.maxWait, proposal.tenant != .system else {
                continue
            }
            let refusal = self.refusal(ofLate: proposal, at: now, clock)
            self.waiting[index].refuse(refusal)
        }
        self.waiting.removeAll { $0.reply == nil }
    }

    /// `.timedOut` earns a later deadline, so a tenant gets it only if the proposal arrived late.
    private func refusal(ofLate proposal: Proposal, at now: Instant, _ clock: ClockView)
        -> GroupRefusal
    {
        let deadline = proposal.request.deadline.map { $0 + (now - proposal.arrival) }
        if proposal.tenant == .system || clock.hasPassed(deadline) { return .timedOut }
        return now - (self.lastStart ?? now) < Self.progressTimeout ? .busy : .overloaded
    }

    /// Returns whether enough is waiting to be worth an entry, which costs the replicas several
    /// times as much as a small command. Less waits for the commit, as in Nagle's algorithm.
    private func hasBatch(by settings: MetaSettings) -> Bool {
        self.wasFull || self.waiting.count >= settings.log.minBatch
            || self.waiting.reduce(0) { $0 + $1.sizeBytes } >= settings.entryBytes
    }

    private func propose(
        _ evaluation: Evaluation, of running: Running, _ driver: GroupDriver,
        on meta: isolated MetaNode
    ) {
        guard !running.proposals.isEmpty,
            running.position == driver.replica.nextPosition
        else { return Self.refuse(running.proposals, .overloaded) }
        var (results, rest) = (evaluation.results[...], running.proposals[...])
        var batch = ProposedBatch(waiters: [])
        var costs: [(tenant: Tenant, isUrgent: Bool, rows: Int)] = []
        while let next = rest.first, next.request.commands.count <= results.count {
            let own = Array(results.prefix(next.request.commands.count))
            let rows = evaluation.rowCounts[results.startIndex...].prefix(own.count)
            meta.costs.proposed(next.request.commands, for: next.tenant, rows: rows)
            let cost = rows.reduce(next.sizeBytes / Self.bytesPerRow, +)
            costs.append((next.tenant, next.isUrgent, cost))
            batch.waiters.append(
                .init(requestID: next.requestID, results: own, cost: cost, reply: next.reply))
            (results, rest) = (results.dropFirst(own.count), rest.dropFirst())
        }
        let now = meta.environment.now
        self.order.evaluated(costs, in: now - running.since, at: now)
        self.wasFull = !rest.isEmpty
        self.waiting.insert(contentsOf: rest.filter { $0.reply != nil }, at: 0)
        self.splitCalls(after: batch)
        let requestID = meta.makeRequestID()
        driver.waiters.proposed(batch, requestID: requestID)
        meta.counters.commandsProposed.add(UInt64(evaluation.results.count))
        meta.counters.duplicateCommands.add(UInt64(evaluation.duplicateCommands))
        meta.counters.entriesProposed.add()
        meta.step(driver.group, .propose(payloads: [evaluation.payload], requestID: requestID))
    }

    /// Returns the waiting proposals whose calls have results, which must not wait for them.
    private func splitCalls(after batch: ProposedBatch) {
        guard !self.waiting.isEmpty, !PlantedBug.waitForWholeCall.isPlanted else { return }
        let logged = Set(batch.waiters.lazy.map(\.requestID))
        for index in self.waiting.indices {
            guard let reply = self.waiting[index].reply, reply.isShared,
                reply.isAwaited || logged.contains(self.waiting[index].requestID)
            else { continue }
            self.waiting[index].refuse(.split)
        }
        self.waiting.removeAll { $0.reply == nil }
    }

    private func start(at position: LogPosition, _ driver: GroupDriver, on meta: isolated MetaNode)
    {
        guard let clock = meta.clockWatch.reading(of: driver) else {
            return self.refuseAll(.overloaded)
        }
        let proposals = self.takeProposals(driver, on: meta)
        guard !proposals.isEmpty else { return }
        self.lastStart = meta.environment.now
        self.running = Running(
            position: position, since: meta.environment.now, proposals: proposals)
        let (state, unapplied) = (driver.state, driver.replica.unappliedEntries)
        let (requests, overlay) = (proposals.map(\.request), self.overlay)
        let maxRows = self.order.entryRows(at: meta.environment.now)
        let history = meta.environment.randomNumber()
        meta.startStoreWork(onStateOf: state.group) { () throws(StoreError) in
            var overlay = overlay
            let reader = try overlay.reader(
                of: state.cachedRows, after: unapplied, evaluations: state.evaluations)
            let evaluation = try state.catalog.evaluate(
                requests.map { $0.commands.map(\.command) },
                at: position.index, clock: clock, history: history, maxRows: maxRows,
                reading: reader)
            state.evaluations.add(evaluation, at: position.index)
            return .evaluated(state.group, Outcome(evaluation: evaluation, overlay: overlay))
        }
    }

    /// Removes the waiting proposals that fit into one entry, and refuses those among them that are
    /// late, must rest or need more disk space.
    private func takeProposals(_ driver: GroupDriver, on meta: isolated MetaNode) -> [Proposal] {
        var (taken, seen) = ([Proposal](), 0)
        var (commandCount, sizeBytes) = (0, 0)
        let (now, waiting) = (meta.environment.now, self.waiting)
        self.waiting = self.order.arrange(waiting.map { ($0.tenant, $0.isUrgent) }, at: now).map {
            waiting[$0]
        }
        for var proposal in self.waiting {
            let (request, size) = (proposal.request, proposal.sizeBytes)
            guard
                taken.isEmpty
                    || commandCount + request.commands.count <= meta.settings.commandsPerEntry
                        && sizeBytes + size <= meta.settings.entryBytes
            else { break }
            seen += 1
            if meta.clock.hasPassed(request.deadline) {
                proposal.refuse(self.refusal(ofLate: proposal, at: now, meta.clock))
            } else if self.order.mustRest(proposal.tenant, isUrgent: proposal.isUrgent, at: now) {
                proposal.refuse(.busy)
            } else if let refusal = meta.disk.refusal(of: request, on: meta) {
                proposal.refuse(refusal)
            } else {
                taken.append(proposal)
                commandCount += request.commands.count
                sizeBytes += size
            }
        }
        self.waiting.removeFirst(seen)
        return taken
    }
}
