import Catalog
import ClusterClient
import Consensus
import Health
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry
import Wire

/// A view of a leader's rows, and a second opinion on what it contains.
///
/// **The problem.** Some steps conclude from the absence of a row. The recount frees a chunk that
/// no manifest names, and a backup or a slot move is complete when its scan ends. A store that
/// silently leaves rows out would make them destroy files that every other replica still has.
///
/// **The method.** The step reads `view`, and keeps a `RowDigest` of what it got. Meanwhile the
/// witness computes the digest that it should get. If the group has other voters, a log entry pins
/// the same view on each, and they vote on it page by page (`PageVote`). Otherwise, or while some
/// node can't vote yet, a `RowCrossCheck` looks for missing rows. The step goes on only if both
/// digests match.
///
/// **Invariants.**
///
/// - No digest is confirmed unless a second replica, or the cross-check, has covered all of it.
/// - A witness that is unavailable delays only its step. One that disagrees also fails
///   `replica_damaged`.
/// - Only the outvoted replica itself decides to give up its state (`RowPageCalls`).
///
/// **Example.** Node 1 leads, and its scans skip 20 of 40 manifests. Its recount wants to lower 20
/// counts, so it pins entry 900. Nodes 2 and 3 read another page there than node 1, which therefore
/// lowers nothing, sets its state aside, and fetches a snapshot.
final class Witness: Sendable {
    /// Why rows aren't confirmed.
    enum Objection: Error, CustomStringConvertible {
        case unavailable(String)
        case contradicted(String)

        var description: String {
            switch self {
            case .unavailable(let reason): "the rows have no witness, because \(reason)"
            case .contradicted(let reason): "the metadata is damaged: \(reason)"
            }
        }
    }

    private struct Progress {
        var pagesRead: UInt64 = 0
        var result: Result<RowDigest, Objection>?
        var hasDissent = false
        var unread: [RowInterval] = []
        /// The nodes that have had this replica's every page, or `nil` before the first vote.
        var supporters: Set<NodeID>?
        var crossCheck: RowCrossCheck?
    }

    /// How often a page is asked for that no other replica supplies, and the pause in between.
    private static let attempts = 3
    private static let retryPause = Duration.seconds(1)

    let view: any OrderedSnapshot
    let state: GroupState
    /// The entry that has pinned the view on the other replicas, or `nil` if they aren't asked.
    private let pin: LogIndex?
    private let intervals: [RowInterval]
    private let meta: MetaNode
    private let progress = Mutex(Progress())

    /// Returns whether other replicas are a group's witness.
    static func asksReplicas(of group: GroupID, on meta: isolated MetaNode) -> Bool {
        meta.groups[group]?.replica.members.voters.contains { $0 != meta.node } == true
            && meta.cluster.isSupportedByAllNodes(.release04)
    }

    /// Takes a view with every write that was acknowledged before. Call `run` next.
    ///
    /// - Throws: `GroupRefusal` unless this node leads the group.
    static func open(
        _ intervals: [RowInterval], of group: GroupID, on meta: isolated MetaNode
    ) async throws(GroupRefusal) -> Witness {
        var pin: LogIndex?
        if Self.asksReplicas(of: group, on: meta) {
            let request = ProposeRequest(group: group, [CatalogCommand(PinView())])
            guard let response = await meta.propose(request) else { throw .timedOut }
            pin = try response.get().index
        } else {
            _ = try await meta.readIndex(of: group).get()
        }
        guard let driver = meta.groups[group], !driver.isFenced, let state = meta.states[group]
        else { throw .notLeader(hint: nil) }
        let view: (any OrderedSnapshot)? =
            if let pin {
                driver.rows.pins.view(at: pin, now: meta.environment.now)
            } else {
                await meta.environment.blocking(.scan) { state.store.snapshot() }
            }
        guard let view else { throw .overloaded }
        return Witness(view, of: state, at: pin, intervals, meta)
    }

    private init(
        _ view: any OrderedSnapshot, of state: GroupState, at pin: LogIndex?,
        _ intervals: [RowInterval], _ meta: MetaNode
    ) {
        (self.view, self.state, self.pin) = (view, state, pin)
        (self.intervals, self.meta) = (intervals, meta)
    }

    var pagesRead: UInt64 { self.progress.withLock { $0.pagesRead } }
    /// Whether any replica has read other rows than this one, even if it was outvoted.
    var hasDissent: Bool { self.progress.withLock { $0.hasDissent } }
    /// The replicas that are known to have these rows, including this one.
    var supporters: Set<NodeID> { self.progress.withLock { $0.supporters ?? [self.meta.node] } }
    /// What `run` has left for another view, because its time was up.
    var unread: [RowInterval] { self.progress.withLock { $0.unread } }
    /// The digest of the view's rows, or why there is none. It is `nil` until `run` has ended.
    var result: Result<RowDigest, Objection>? { self.progress.withLock { $0.result } }

    // MARK: The verdict

    /// Returns whether a reader has got the view's rows, or `false` if `run` hasn't ended yet.
    ///
    /// - Parameter families: Those in which the reader has scanned all of the intervals.
    /// - Throws: `Objection` if they can't be confirmed.
    func confirms(
        _ read: RowDigest, in families: [Family] = CatalogFamilies.all
    ) async throws(Objection) -> Bool {
        guard let digest = try self.result?.get() else { return false }
        if digest.matches(read, in: families) { return true }
        throw await self.contradict("two scans of one view have returned different rows")
    }

    /// Makes `run` end soon.
    func cancel() {
        self.progress.withLock { $0.result = $0.result ?? .failure(.unavailable("it was closed")) }
    }

    // MARK: Reading

    /// Reads the intervals, and sets `result`.
    ///
    /// - Parameters:
    ///   - restFactor: After a page, it rests this many times as long as that took here.
    ///   - timeout: How long a replica may take for a page, before the others go on without it.
    ///   - end: When replicas stop voting, and leave the rest `unread`. A cross-check can't stop.
    func run(
        restFactor: Int = 1, timeout: Duration = RowPageCalls.timeout, until end: Instant? = nil
    ) async {
        let result: Result<RowDigest, Objection>
        do throws(Objection) {
            if let pin {
                result = .success(try await self.vote(at: pin, restFactor, timeout, until: end))
            } else {
                result = .success(try await self.crossCheck(restFactor))
            }
        } catch { result = .failure(error) }
        self.progress.withLock { ($0.result, $0.crossCheck) = ($0.result ?? result, nil) }
    }

    private func crossCheck(_ restFactor: Int) async throws(Objection) -> RowDigest {
        self.progress.withLock { $0.crossCheck = RowCrossCheck(of: self.intervals) }
        while true {
            let (finished, time) = try await self.read { () throws(StoreError) -> RowCrossCheck? in
                // It is taken out, so that nobody waits for the lock while the disk is read.
                var check = self.progress.withLock { $0.crossCheck.take() }
                try check?.step(over: self.view)
                if check?.isFinished == true { return check }
                self.progress.withLock { $0.crossCheck = check }
                return nil
            }
            if let finding = finished?.finding { throw await self.contradict(finding) }
            if let finished { return finished.digest }
            try await self.rest(time * restFactor)
        }
    }

    private func vote(at pin: LogIndex, _ restFactor: Int, _ timeout: Duration, until end: Instant?)
        async throws(Objection) -> RowDigest
    {
        var (rest, digest) = (self.intervals, RowDigest())
        var (absent, attempt): (Set<NodeID>, Int) = ([], 1)
        defer { self.progress.withLock { [rest] in $0.unread = rest } }
        while !rest.isEmpty, end.map({ self.meta.environment.now < $0 }) ?? true {
            var request = RowPageRequest(
                group: self.state.group, pin: pin,
                intervals: Array(rest.prefix(RowPage.maxIntervals)))
            let (own, time) = try await self.read { [request] () throws(StoreError) in
                try RowPage(of: request.intervals, in: self.view)
            }
            let (voters, active) = await self.voters(keeping: pin, on: self.meta)
            let asked = active.filter { !absent.contains($0) }
            var answers = await RowPageCalls.ask(asked, request, within: timeout, on: self.meta)
            // A node that hangs or lags would otherwise delay every page.
            absent.formUnion(asked.filter { answers[$0] ?? .noView == .noView })
            answers[self.meta.node] = .page(own)
            let vote = PageVote(answers, voters: voters)
            if let opponent = vote.opponents(of: own).first {
                self.progress.withLock { $0.hasDissent = true }
                let objection = await self.contradict("its rows differ from node \(opponent)'s")
                request.isDisputed = true
                _ = await RowPageCalls.ask(
                    [vote.outvoted].compactMap { $0 }, request, on: self.meta)
                guard vote.isWitnessed(own) else { throw objection }
            } else if !vote.isWitnessed(own) {
                guard attempt < Self.attempts else {
                    throw .unavailable("no other replica answers")
                }
                (absent, attempt) = ([], attempt + 1)
                try await self.rest(Self.retryPause)
                continue
            }
            digest.add(own.digest)
            let supporters = Set(vote.supporters(of: own))
            self.progress.withLock {
                $0.supporters = supporters.intersection($0.supporters ?? supporters)
            }
            (rest, attempt) = (own.rest(of: rest), 1)
            if !rest.isEmpty { try await self.rest(time * restFactor) }
        }
        return digest
    }

    /// Returns all voters, and the others that are worth asking. It also renews this node's pin,
    /// which `RowPageCalls` needs if this replica is outvoted.
    private func voters(
        keeping pin: LogIndex, on meta: isolated MetaNode
    ) -> (all: [NodeID], active: [NodeID]) {
        guard let driver = meta.groups[self.state.group] else { return ([], []) }
        _ = driver.rows.pins.view(at: pin, now: meta.environment.now)
        return (driver.replica.members.voters, driver.activeVoters.filter { $0 != meta.node })
    }

    /// Runs one step in the blocking pool, and also returns how long it took there.
    private func read<Value: Sendable>(
        _ step: @escaping @Sendable () throws(StoreError) -> Value
    ) async throws(Objection) -> (Value, Duration) {
        let environment = self.meta.environment
        do throws(StoreError) {
            let result = try await environment.blocking(.scan) {
                () throws(StoreError) -> (Value, Duration) in
                let began = environment.now
                return (try step(), environment.now - began)
            }
            self.progress.withLock { $0.pagesRead += 1 }
            return result
        } catch { throw .unavailable("node \(self.meta.node) can't read them: \(error)") }
    }

    /// Sleeps, and throws if the view is no longer wanted, or its state no longer in use.
    private func rest(_ time: Duration) async throws(Objection) {
        let (meta, group) = (self.meta, self.state.group)
        do { try await meta.loop.sleep(for: min(time, ReplicaPins.idleTimeout / 2)) } catch {
            throw .unavailable("it was cancelled")
        }
        guard self.result == nil, await meta.isRunning, !meta.isFenced(group),
            meta.states[group]?.feed === self.state.feed
        else { throw .unavailable("its view is gone") }
    }

    /// Reports a disagreement to the log and the health check.
    private func contradict(_ reason: String) async -> Objection {
        await self.report(reason, on: self.meta)
        return .contradicted(reason)
    }

    private func report(_ reason: String, on meta: isolated MetaNode) {
        guard let driver = meta.groups[self.state.group], driver.state.feed === self.state.feed
        else { return }
        meta.dutyReports.comparison.disagreements.add()
        guard driver.rows.disagreement != NodeReport.text(reason) else { return }
        driver.rows.disagreement = NodeReport.text(reason)
        meta.logger.error(
            "a witness contradicts the rows", ["group": "\(driver.group)", "reason": reason])
    }
}
