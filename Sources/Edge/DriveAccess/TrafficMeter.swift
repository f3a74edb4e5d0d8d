import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Counts an edge's traffic by user and the uses of links, and commits them in batches.
///
/// Counting never fails or delays a request. A crash loses what isn't committed, and a batch whose
/// outcome is unknown isn't sent again, so reports may be too low, but never count twice.
///
/// A report costs a command in each group that it concerns, and two or three more when the leader
/// passes it on to the cluster's totals. For a few open tabs, that would be more than all their
/// users' writes. So a report that says little waits for further periods.
package final class TrafficMeter: Sendable {
    private struct State: Sendable {
        var total = TransferredBytes()
        /// Each tenant's traffic, by its name.
        var tenants: [String: TransferredBytes] = [:]
        var links: [TokenHash: (drive: BucketName, visits: LinkVisits)] = [:]
        var isFlushScheduled = false
    }

    private static let period: Duration = .seconds(30)
    /// A report may wait if it has less traffic than this, no link's visit, and no new tenant.
    private static let minPromptBytes: UInt64 = 1 << 20
    /// How many periods it waits at most.
    private static let maxPeriods = 10
    /// How many tenants are remembered as reported. Beyond that, all count as new again.
    private static let maxReportedTenants = 10_000
    private static let timeout: Duration = .seconds(10)
    /// The most tenants, and the most links, in a period. Further traffic counts only in the total.
    private static let maxEntries = 100_000
    /// How often a count is sent, if its slot has moved.
    private static let maxAttempts = 3
    private static let retryPause: Duration = .seconds(1)

    private let cluster: ClusterClient
    private let dropped: Counter
    private let state = Mutex(State())
    private let reportedTenants = Mutex<Set<String>>([])

    init(_ cluster: ClusterClient, registry: MetricsRegistry) {
        self.cluster = cluster
        self.dropped = registry.counter(
            "holdfast_usage_counts_dropped_total",
            help: "Counts of traffic and link visits that were dropped, or not confirmed.")
    }

    /// Counts the bodies of a request, unless it was unauthenticated or the cluster's own.
    package func add(
        uploaded: UInt64 = 0, downloaded: UInt64, for tenant: Tenant, on loop: any EventLoop
    ) {
        let name = tenant.name
        guard name.utf8.first != UInt8(ascii: "(") else { return }
        let bytes = TransferredBytes(uploaded: uploaded, downloaded: downloaded)
        self.update(on: loop) { state in
            state.total.add(bytes)
            guard state.tenants.count < Self.maxEntries || state.tenants[name] != nil else {
                return self.dropped.add()
            }
            state.tenants[name, default: TransferredBytes()].add(bytes)
        }
    }

    /// Counts bytes that a cache node has served from its cache. It doesn't say to whom.
    package func add(cachedBytes: UInt64, on loop: any EventLoop) {
        guard cachedBytes > 0 else { return }
        self.update(on: loop) { $0.total.add(TransferredBytes(downloaded: cachedBytes)) }
    }

    package func add(
        _ visits: LinkVisits, to link: TokenHash, in drive: BucketName, on loop: any EventLoop
    ) {
        self.update(on: loop) { state in
            guard state.links.count < Self.maxEntries || state.links[link] != nil else {
                return self.dropped.add()
            }
            state.links[link, default: (drive: drive, visits: LinkVisits())].visits.add(visits)
        }
    }

    private func update(on loop: any EventLoop, _ change: (inout State) -> Void) {
        let wasScheduled = self.state.withLock { state in
            change(&state)
            return exchange(&state.isFlushScheduled, with: true)
        }
        guard !wasScheduled else { return }
        loop.spawn {
            for _ in 0..<Self.maxPeriods {
                do { try await loop.sleep(for: Self.period) } catch { return }
                guard self.mayWait else { break }
            }
            await self.flush(on: loop, by: loop.now + Self.timeout)
        }
    }

    private var mayWait: Bool {
        let reported = self.reportedTenants.withLock { $0 }
        return self.state.withLock { state in
            max(state.total.uploaded, state.total.downloaded) < Self.minPromptBytes
                && state.links.isEmpty && state.tenants.keys.allSatisfy { reported.contains($0) }
        }
    }

    /// Commits all counts.
    package func flush(on loop: any EventLoop, by deadline: Instant) async {
        let state = self.state.withLock { exchange(&$0, with: State()) }
        self.reportedTenants.withLock { reported in
            reported.formUnion(state.tenants.keys)
            if reported.count > Self.maxReportedTenants { reported = [] }
        }
        var counts = Self.counts(in: state)
        for attempt in 1...Self.maxAttempts where !counts.isEmpty {
            if attempt > 1 {
                do {
                    try await loop.sleep(for: Self.retryPause)
                    try await self.cluster.refreshTables(by: deadline)
                } catch { break }
            }
            let groups = Dictionary(grouping: counts) {
                self.cluster.group(owning: $0.slot) ?? .system
            }
            .sorted { $0.key < $1.key }.map(\.value)
            let moved = await groups.concurrentMap(limit: CatalogLimits.groups) {
                await self.commit($0, by: deadline)
            }
            counts = Array(moved.joined())
        }
        self.dropped.add(UInt64(counts.count))
    }

    /// Commits the counts of one group, and returns those whose slots have left it.
    private func commit(_ counts: [RecordTraffic.Count], by deadline: Instant) async
        -> [RecordTraffic.Count]
    {
        var moved: [RecordTraffic.Count] = []
        for batch in counts.batches(of: RecordTraffic.maxCounts) {
            do {
                switch try await self.cluster.submit(RecordTraffic(batch), deadline: deadline) {
                case .trafficRecorded(let skipped):
                    for (index, count) in batch.enumerated()
                    where (skipped >> UInt64(index)) & 1 == 1 {
                        moved.append(count)
                    }
                }
            } catch { self.dropped.add(UInt64(batch.count)) }
        }
        return moved
    }

    private static func counts(in state: State) -> [RecordTraffic.Count] {
        var counts: [RecordTraffic.Count] =
            state.total == TransferredBytes() ? [] : [.cluster(state.total)]
        for (tenant, bytes) in state.tenants.sorted(by: { $0.key < $1.key }) {
            // A user's visitors are the tenant `USER (anonymous)`.
            let words = tenant.splitBytes(separator: " ")
            guard let user = words.first.flatMap({ UserName(String($0)) }) else { continue }
            counts.append(.user(user, bytes, isActive: words.count == 1))
        }
        let links = state.links.sorted { $0.key.sha256.lexicographicallyPrecedes($1.key.sha256) }
        for (token, link) in links { counts.append(.link(token, drive: link.drive, link.visits)) }
        return counts
    }
}
