import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Synchronization

/// Runs a node's queries in the blocking pools. Tenants take turns, and are charged by rows.
///
/// A tenant's query is answered within its caller's `attemptTimeout`, if only with a short page or
/// "busy", so that a slow node isn't taken for a dead one.
final class QueryLanes: Sendable {
    private final class Cancellation: Sendable {
        let isRequested = Atomic(false)
    }

    private static let maxWait: Duration = .milliseconds(400)
    /// The running time after which a page ends, or a search whose drive others wait for.
    private static let pageTime: Duration = .milliseconds(250)
    /// The time after its arrival at which a query is aborted.
    private static let timeout: Duration = .milliseconds(900)

    let snapshots = ReaderSnapshots()
    let costs = CostProbe()
    private let lookups = FairBudget(capacity: 8, reserve: 8)
    private let scans = FairBudget(capacity: 3, reserve: 2)
    /// A scan can't be interrupted, so a tenant has one thread, and the reserve is for the others.
    private let searches = FairBudget(capacity: 1, reserve: BlockingLane.search.threadCount - 1)
    private let indexes: SearchIndexes

    /// When the first query began after the last one had ended.
    private let unanswered = Mutex<Instant?>(nil)
    var waitingSince: Instant? { self.unanswered.withLock { $0 } }

    init(searchIndexBytes: Int) {
        self.indexes = SearchIndexes(capacityBytes: searchIndexBytes)
    }

    /// Answers a query for the current tenant. Cancellation ends it, also while it runs.
    ///
    /// - Throws: `GroupRefusal` or `StoreError`.
    func answer(
        _ query: AnyQuery, from state: GroupState, applied: LogIndex, on meta: MetaNode,
        waitingOn loop: any EventLoop
    ) async throws -> QueryAnswer {
        let (kind, environment) = (CallClass(query), meta.environment)
        let lane: BlockingLane = kind == .lookups ? .lookup : kind == .scans ? .scan : .search
        let budget = kind == .lookups ? self.lookups : kind == .scans ? self.scans : self.searches
        let (arrival, isTenant) = (environment.now, TenantContext.current.tenant != .system)
        let permit = isTenant ? await budget.take(1, on: loop, by: arrival + Self.maxWait) : nil
        if isTenant, permit == nil { throw GroupRefusal.busy }
        var turn: SearchIndexes.Turn?
        if kind == .searches, let search = query.query as? SearchQuery {
            turn = await self.indexes.turn(at: search.drive, on: loop, by: arrival + Self.maxWait)
            guard turn != nil else {
                guard let permit else { throw GroupRefusal.busy }
                budget.release(permit)
                // A tenant's own excess waits for the permit, so others are to blame for this.
                return QueryAnswer(CatalogAnswer.skippedSearch, applied: applied, cost: 0)
            }
        }

        let (cancellation, start) = (Cancellation(), environment.now)
        let isOverdue: @Sendable () -> Bool = { [turn] in
            if cancellation.isRequested.load(ordering: .relaxed) { return true }
            guard isTenant else { return false }
            let now = environment.now
            if now - arrival > Self.timeout { return true }
            return now - start > Self.pageTime && turn?.isAwaited == true
        }
        let advise: @Sendable (Int) -> MeteredReader.Advice = { rows in
            if isTenant, rows > CatalogLimits.rowsPerQuery { return .abort }
            if isOverdue() {
                // An aborted search would lose its index.
                return kind == .searches ? .finish : .abort
            }
            return isTenant && environment.now - start > Self.pageTime ? .finish : .proceed
        }
        self.unanswered.withLock { $0 = $0 ?? start }
        let (result, rows) = await withTaskCancellationHandler {
            await environment.blocking(lane) { self.run(query, state, on: meta, advise, isOverdue) }
        } onCancel: {
            cancellation.isRequested.store(true, ordering: .relaxed)
        }
        self.unanswered.withLock { $0 = nil }
        if let turn { self.indexes.end(turn, charging: rows) }
        if let permit { budget.release(permit, charging: rows) }
        self.costs.answered(query, rows: rows)
        if case .failure(.aborted) = result {
            throw rows > CatalogLimits.rowsPerQuery ? GroupRefusal.overBudget : GroupRefusal.busy
        }
        return QueryAnswer(try result.get(), applied: applied, cost: rows)
    }

    /// Blocking. A search needs its drive's turn.
    private func run(
        _ query: AnyQuery, _ state: GroupState, on meta: MetaNode,
        _ advise: @escaping @Sendable (Int) -> MeteredReader.Advice,
        _ isOverdue: @escaping @Sendable () -> Bool
    ) -> (Result<CatalogAnswer, StoreError>, rows: Int) {
        let asked = query.query as? any SnapshotQuery
        var (query, kept) = (query, (any OrderedSnapshot)?.none)
        if var paged = asked, paged.snapshot != nil {
            do { kept = try self.snapshots.rows(for: &paged, of: state, on: meta) } catch {
                return (.failure(error), 0)
            }
            query = AnyQuery(paged)
        }
        let meter = MeteredReader(over: kept ?? state.store.snapshot(), advise: advise)
        let view = CatalogView(metering: meter)
        let result = Result { () throws(StoreError) -> CatalogAnswer in
            guard let search = query.query as? SearchQuery else { return try view.answer(query) }
            return try self.indexes.answer(search, from: view, isOverdue: isOverdue)
        }
        guard var asked, let id = (query.query as? any SnapshotQuery)?.snapshot, id != 0 else {
            return (result, meter.rowsRead)
        }
        self.snapshots.renew(id, afterReading: meter.rowsRead, at: meta.environment.now)
        // An old snapshot may name items that have left a share since. So its page is checked
        // against the current state, and those items are replaced with placeholders.
        guard id == asked.snapshot, !self.snapshots.isYoung(id, at: meta.environment.now),
            case .success(let answer) = result
        else { return (result, meter.rowsRead) }

        // A check that runs out of time ends the snapshot too, since a retry might do the same.
        let current = MeteredReader(over: state.store.snapshot(), advise: advise)
        if let filtered = try? asked.filtered(answer, current: CatalogView(metering: current)) {
            return (.success(filtered), meter.rowsRead + current.rowsRead)
        }
        self.snapshots.drop(id)
        asked.snapshot = 0
        let (fresh, rows) = self.run(AnyQuery(asked), state, on: meta, advise, isOverdue)
        return (fresh, meter.rowsRead + current.rowsRead + rows)
    }
}
