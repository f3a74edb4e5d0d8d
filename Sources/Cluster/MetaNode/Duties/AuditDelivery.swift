import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Moves each `QueuedAudit` of this group to its drive's audit log.
struct AuditDelivery: DeliveryQueue {
    static let name = "audit delivery"
    static let policy = ShareDelivery.policy
    private static let timeout: Duration = .seconds(5)

    private let lead: LeaderContext
    /// Each page begins at another drive's queue, so that a long queue blocks no other.
    private var scan = QueueScan<QueuedAudit>(rowsPerPage: 512)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func nextPage(errors: [String: DeliveryError]) async throws(StoreError)
        -> DeliveryPage<[QueuedAudit]>
    {
        let page = try await self.scan.next(on: self.lead) {
            (view, last, limit) throws(StoreError) in
            try view.queuedAudit(after: last, limit: limit)
        }
        return page.batched { self.key(of: [$0]).id }
    }

    func key(of batch: [QueuedAudit]) -> (id: String, holder: String, target: String) {
        ("\(batch[0].slot.rawValue) to \(batch[0].drive)", batch[0].drive.text, "")
    }

    func deliver(_ batch: [QueuedAudit]) async throws {
        try await self.lead.cluster.deliver(batch, deadline: self.lead.now + Self.timeout)
    }
}
