import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Wire

/// Sends each store the names of its chunks, so that it notices those that it has lost.
///
/// A scan starts when any store asks for one, and serves all of them, so the rows are read once a
/// day however many stores there are. A store asks until it has seen a whole scan.
struct HoldingsScan: LeaderDuty {
    static let name = "holdings"
    private static let callTimeout: Duration = .seconds(10)
    /// The calls per batch, after which a store is left out of the scan.
    private static let maxAttempts = 3

    private let lead: LeaderContext
    /// The stores that have checked every batch of the running scan.
    private var stores: Set<NodeID> = []
    /// The last row of the running scan, or `nil` between scans.
    private var after: ChunkKey?
    private let elected: Instant

    init(_ lead: LeaderContext) { (self.lead, self.elected) = (lead, lead.now) }

    /// A store is in doubt while it waits, and a step without a request reads nothing. When a
    /// cluster starts, all stores ask just after the election.
    func defaultPause() -> Duration {
        let period = self.lead.settings.placement.period
        return min(period, self.lead.now - self.elected < period ? period / 20 : .seconds(1))
    }

    mutating func step() async throws(StoreError) -> Duration? {
        let (lead, after) = (self.lead, self.after)
        let waiting = lead.activity.storesWantingHoldings(of: lead.group)
        if after == nil {
            let stores = lead.cluster.nodes.filter { $0.roles.contains(.store) && !$0.isRemoved }
            self.stores = Set(stores.map(\.id).filter(lead.cluster.isLive))
        }
        // If this step returns early or throws, the next one starts the scan over.
        self.after = nil
        guard !waiting.isDisjoint(with: self.stores) else { return nil }
        let found = try await lead.read { (view) throws(StoreError) in
            let page = try view.chunkRows(after: after, limit: HoldingsBatch.maxChunks)
            var held: [NodeID: [ChunkKey]] = [:]
            for (key, row) in page where row.isLive {
                for record in row.records {
                    for node in record.holders {
                        held[node, default: []].append(key.with(record.fragment))
                    }
                }
            }
            return (held, page.next)
        }
        guard let (held, next) = found else { return nil }
        // A scan that fails at its first page every time makes no progress.
        if after != nil { lead.reports.noteHoldingsPage() }
        let stores = self.stores.sorted()
        let reached = await stores.concurrentMap { store -> NodeID? in
            let batch = HoldingsBatch(
                group: lead.group, after: after, next: next, chunks: held[store] ?? [])
            return await Self.send(batch, to: store, lead) ? store : nil
        }
        self.stores = Set(reached.compactMap { $0 })
        for store in stores where next == nil || !self.stores.contains(store) {
            lead.activity.note(store, wantsHoldings: false, of: lead.group)
        }
        self.after = next
        return next == nil ? nil : lead.settings.placement.busyPause
    }

    private static func send(
        _ batch: HoldingsBatch, to store: NodeID, _ lead: LeaderContext
    ) async -> Bool {
        let request = PeerRequest(kind: StoreCallKind.holdings, head: batch.encoded)
        for _ in 0..<Self.maxAttempts {
            do throws(CallError) {
                let response = try await lead.cluster.peers.call(
                    store, request, deadline: lead.now + Self.callTimeout)
                // The store answers 1 if it has checked the batch, and 0 if it couldn't.
                if response.head == [1] { return true }
            } catch {}
            guard await lead.isLeading(after: lead.settings.placement.repairPause) else { break }
        }
        return false
    }
}
