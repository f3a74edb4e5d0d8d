import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Moves each `QueuedAudit` of this group to its drive's audit log. Whatever fails stays queued.
struct AuditDelivery: LeaderDuty {
    static let name = "audit delivery"
    private let lead: LeaderContext
    /// The bucket after which the next step continues, so that a long queue blocks no other.
    private var last: BucketName?

    private static let rowsPerStep = 256
    private static let busyPause: Duration = .milliseconds(10)
    private static let timeout: Duration = .seconds(5)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { .seconds(1) }

    mutating func step() async throws(StoreError) -> Duration? {
        let last = self.last
        let queued = try await self.lead.read { (view) throws(StoreError) in
            try view.queuedAudit(after: last, limit: Self.rowsPerStep)
        }
        guard let queued else { return nil }
        self.last = queued.count == Self.rowsPerStep ? queued.last?.bucket : nil
        // A bucket has entries for several drives if its owner has changed.
        let byRoute = Dictionary(grouping: queued) { "\($0.bucket)/\($0.drive)" }
        let batches = byRoute.sorted { $0.key < $1.key }.map { $0.value }
        let cluster = self.lead.cluster
        let deadline = self.lead.now + Self.timeout
        let results = await batches.concurrentResults { (batch) throws(ClusterError) in
            _ = try await cluster.submit(
                DeliverAudit(batch, to: batch[0].drive), deadline: deadline)
            _ = try await cluster.submit(
                ConfirmAudit(batch, of: batch[0].bucket), deadline: deadline)
        }
        for case .failure(let error) in results {
            self.lead.logger.warning(
                "cannot deliver audit entries; will retry", ["reason": "\(error)"])
            return nil
        }
        return last == nil && self.last == nil ? nil : Self.busyPause
    }
}
