import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Moves each `QueuedAudit` of this group to its drive's audit log.
struct AuditDelivery: DeliveryQueue {
    static let name = "audit delivery"
    static let policy = ShareDelivery.policy
    private static let rowsPerPage = 512
    private static let timeout: Duration = .seconds(5)

    private let lead: LeaderContext
    /// The entry after whose queue the next page begins, so that a long queue blocks no other.
    private var last: QueuedAudit?

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func nextPage(errors: [String: DeliveryError]) async throws(StoreError)
        -> DeliveryPage<[QueuedAudit]>
    {
        let last = self.last
        let rows = try await self.lead.read { (view) throws(StoreError) in
            try view.queuedAudit(after: last, limit: Self.rowsPerPage)
        }
        guard let rows else { return DeliveryPage() }
        self.last = rows.count == Self.rowsPerPage ? rows.last : nil
        let batches = Dictionary(grouping: rows) { self.key(of: [$0]).id }.sorted {
            $0.key < $1.key
        }
        return DeliveryPage(items: batches.map(\.value), hasMore: last != nil || self.last != nil)
    }

    func key(of batch: [QueuedAudit]) -> (id: String, holder: String, target: String) {
        ("\(batch[0].slot.rawValue) to \(batch[0].drive)", batch[0].drive.text, "")
    }

    func deliver(_ batch: [QueuedAudit]) async throws {
        try await self.lead.cluster.deliver(batch, deadline: self.lead.now + Self.timeout)
    }
}
