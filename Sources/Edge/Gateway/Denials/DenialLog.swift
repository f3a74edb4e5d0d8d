import CachePolicy
import Catalog
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry

/// Records why requests were denied: in a counter, in the log, and in memory for the operator.
///
/// Anyone can cause denials, so nothing here reaches a disk or a Raft group, and each *share* has a
/// budget of lines and a fair part of the memory. A share is a tenant. Unauthenticated clients are
/// spread over many shares by their network, since most denials happen before authentication: with
/// only one, a scanner would evict the record of every expired URL. The hash is keyed, so that
/// nobody can choose whose share they join.
package final class DenialLog: Sendable {
    private struct State: Sendable {
        /// The records by their order of arrival. `shares` decides which of them stay.
        var records: [UInt64: DenialRecord] = [:]
        var shares = FairCache<UInt64, UInt64>(capacityBytes: DenialLog.capacityBytes)
        var count: UInt64 = 0
        var lines = Budget()
        var queries = Budget()
        /// Whether a task will renew the budgets.
        var isWindowOpen = false
    }

    /// What the shares have used in the current window.
    private struct Budget: Sendable {
        private static let maxPerShare = 60
        /// The limit for all tenants together, and once more for all unauthenticated clients.
        private static let maxTotal = 1_000

        private var shares: [String: Int] = [:]
        private var totals = [0, 0]
        private(set) var refused = 0

        mutating func take(for share: String) -> Bool {
            // Separate totals keep a flood of unauthenticated requests from using up the tenants'
            // budget.
            let pool = share.hasBytePrefix(DenialLog.networkPrefix) ? 1 : 0
            guard self.totals[pool] < Self.maxTotal, self.shares[share] ?? 0 < Self.maxPerShare
            else {
                self.refused += 1
                return false
            }
            self.shares[share, default: 0] += 1
            self.totals[pool] += 1
            return true
        }
    }

    private static let capacityBytes = 4 << 20
    /// An allowance for a record's short fields and its entries in the indexes.
    private static let overheadBytes = 640
    private static let window: Duration = .seconds(60)
    /// Few enough that an eviction can compare them all.
    private static let networkShares: UInt64 = 256
    private static let sharesPerCacheNode: UInt64 = 16
    private static let networkPrefix = "(network "
    private static let unauthenticated = Tenant.unauthenticated(from: "").name

    private let environment: any Environment
    private let node: NodeID
    private let logger: Logger
    private let counter: Counter
    private let hashKey: UInt64
    /// The edge's drives, or `nil` on a cache node.
    private let drives: DriveAccess?
    private let state = Mutex(State())

    package init(
        _ environment: any Environment, node: NodeID,
        registry: MetricsRegistry, logger: Logger, drives: DriveAccess?
    ) {
        (self.environment, self.node, self.hashKey) = (
            environment, node, environment.randomNumber()
        )
        (self.logger, self.drives) = (logger, drives)
        self.counter = registry.counter(
            "holdfast_denials_total",
            help: "Requests that were refused, or cut, because they had no access.")
    }

    // MARK: Recording

    /// Records the denial of a request that has ended, if it has one. Call it in the request's
    /// `TenantContext`.
    package func record(_ exchange: APIExchange) {
        guard let status = exchange.status else { return }
        guard let (denial, target) = exchange.finalDenial else {
            guard status == .unauthorized || status == .forbidden else { return }
            return self.logger.error(
                "refusal without a reason",
                ["request": exchange.id, "status": status.rawValue])
        }
        let (short, long) = (DenialRecord.maxTextBytes, DenialRecord.maxLongTextBytes)
        var record = self.makeRecord(
            exchange.id.text,
            rule: "\(denial)"
                + (target.map { ", " + RequestHead.redacting(Array("\($0)".utf8)[...]) } ?? ""))
        record.client = exchange.clientAddress.prefix(bytes: short)
        record.user = exchange.user?.prefix(bytes: short) ?? "-"
        record.method = exchange.head.method.description.prefix(bytes: short)
        record.path = (String(repairing: exchange.bucketPrefix) + exchange.head.redactedPath)
            .prefix(bytes: long)
        record.status = status.rawValue
        if case .endedByEdge(let cause) = denial.rule { record.cause = cause.prefix(bytes: short) }
        let tenant = TenantContext.current.tenant.name
        let share =
            tenant == Self.unauthenticated
            ? "\(Self.networkPrefix)\(self.hash(ofClient: record) % Self.networkShares))" : tenant
        guard let drives, let target, !target.paths.isEmpty else {
            return self.add(record, of: denial, to: share)
        }
        guard self.take(\.queries, for: share) else {
            // Most 404s hide nothing. A client that probes for names mustn't use up its lines.
            return denial == .invisibleItem
                ? self.keep(record, in: share) : self.add(record, of: denial, to: share)
        }
        exchange.loop.spawn { [record] in
            var record = record
            do {
                guard let found = try await Self.explain(denial, target, drives) else { return }
                record.rule = "\(record.rule): \(found)".prefix(bytes: long)
            } catch {
                // The drive is gone or doesn't answer, so the rule stays as vague as it is.
            }
            self.add(record, of: denial, to: share)
        }
    }

    /// Asks a drive which role the subject has, or what it has hidden. It runs after the response,
    /// so that its duration reveals nothing.
    ///
    /// - Returns: `nil` if the item was simply missing, which is no denial.
    private static func explain(
        _ denial: Denial, _ target: Denial.Target, _ drives: DriveAccess
    ) async throws -> String? {
        var reports: [ItemAccessReport] = []
        for path in target.paths.prefix(2) {
            reports.append(
                try await drives.explain(
                    path, in: target.drive, for: target.subject,
                    deadline: drives.objects.callDeadline))
        }
        // Without a role, the user can't tell a missing item from one that exists.
        let isHidden = reports.contains { $0.isHidden || $0.role ?? .uploader < .viewer }
        if denial == .invisibleItem, !isHidden { return nil }
        return reports.map(\.description).joined(separator: "; at the destination, ")
    }

    /// Records why a cache node's transfers may no longer use a lease, if a rule says so.
    func recordRevocation(of lease: IssuedLease) {
        guard case .token(let token, _) = lease.key, let denial = lease.access.denial else {
            return
        }
        let record = self.makeRecord(token.id.recordName, rule: "\(denial)")
        self.add(record, of: denial, to: lease.tenant.name)
    }

    /// Keeps the records that a cache node has reported. It isn't trusted, so they get its name and
    /// a few shares of its own.
    package func adopt(_ list: DenialList, of node: NodeID) {
        for var record in list.records {
            record.node = node
            // Reports keep the newest records, so future ones would push out all others.
            record.time = min(record.time, self.environment.wallClock)
            let part = self.hash(ofClient: record) % Self.sharesPerCacheNode
            self.keep(record, in: "(node \(node), \(part))")
        }
    }

    private func makeRecord(_ request: String, rule: String) -> DenialRecord {
        DenialRecord(
            time: self.environment.wallClock, node: self.node, request: request,
            rule: rule.prefix(bytes: DenialRecord.maxLongTextBytes))
    }

    private func hash(ofClient record: DenialRecord) -> UInt64 {
        StableHash.mix(StableHash.of(ClientNetwork(record.client).site.utf8) ^ self.hashKey)
    }

    /// The record's path and rule name files, so only the operator's lookup shows them.
    private func add(_ record: DenialRecord, of denial: Denial, to share: String) {
        let isLogged = self.take(\.lines, for: share)
        self.counter.add()
        // A cache node shields the cluster from floods, so it reports only what it has logged.
        if isLogged || self.drives != nil { self.keep(record, in: share) }
        guard isLogged else { return }
        self.logger.info(
            "request denied",
            [
                "request": record.request, "client": record.client, "user": record.user,
                "method": record.method, "status": record.status,
                "rule": "\(denial)".prefix(bytes: DenialRecord.maxLongTextBytes),
            ])
    }

    private func keep(_ record: DenialRecord, in share: String) {
        let now = self.environment.now
        let sizeBytes = Self.overheadBytes + record.path.utf8.count + record.rule.utf8.count
        self.state.withLock { state in
            state.count += 1
            let number = state.count
            state.records[number] = record
            let evicted = state.shares.insert(
                number, for: number, sizeBytes: sizeBytes, of: share, at: now)
            for old in evicted { state.records[old] = nil }
        }
    }

    /// Returns whether a share may have another line or query. The first one opens a window, at
    /// whose end the lines that were refused are logged as a count.
    private func take(_ budget: any WritableKeyPath<State, Budget> & Sendable, for share: String)
        -> Bool
    {
        let (isGranted, wasOpen) = self.state.withLock { state in
            defer { state.isWindowOpen = true }
            return (state[keyPath: budget].take(for: share), state.isWindowOpen)
        }
        guard !wasOpen else { return isGranted }
        let loop = self.environment.loopRoles.background
        loop.spawn {
            do { try await loop.sleep(for: Self.window) } catch { return }
            let refused = self.state.withLock { state in
                defer {
                    (state.lines, state.queries, state.isWindowOpen) = (Budget(), Budget(), false)
                }
                return state.lines.refused
            }
            if refused > 0 { self.logger.warning("denials not logged", ["count": refused]) }
        }
        return isGranted
    }

    // MARK: Reading

    /// Returns the newest records, oldest first: those of one request, or all if `request` is
    /// empty.
    package func find(_ request: String) -> DenialList {
        let records = self.state.withLock { $0.records }
            .filter { request.isEmpty || $0.value.request == request }
        return DenialList(
            records.keys.sorted().suffix(DenialList.maxCount).compactMap { records[$0] })
    }

    /// Removes and returns the records that a cache node has yet to report to its edge.
    package func takeUnreported() -> DenialList {
        self.state.withLock { state in
            let numbers = state.records.keys.sorted().prefix(DenialList.maxCount)
            for number in numbers { state.shares.remove(number) }
            return DenialList(numbers.compactMap { state.records.removeValue(forKey: $0) })
        }
    }
}
