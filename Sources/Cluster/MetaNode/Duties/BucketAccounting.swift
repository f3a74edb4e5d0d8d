import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Charges the group's buckets to their owners' drives, and updates their limits from the owners'
/// quotas. It proposes nothing unless something changed. See `BucketUsage`.
struct BucketAccounting: LeaderDuty {
    static let name = "bucket accounting"
    private let lead: LeaderContext
    /// The cursor for the next step, or `nil` between rounds.
    private var last: BucketUsage?

    private static let period: Duration = .seconds(5)
    private static let stepPause: Duration = .milliseconds(20)
    private static let bucketsPerStep = 500
    private static let timeout: Duration = .seconds(2)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.period }

    mutating func step() async throws(StoreError) -> Duration? {
        let last = self.last
        let usages =
            try await self.lead.read { (view) throws(StoreError) in
                try view.usages(after: last, limit: Self.bucketsPerStep)
            } ?? []
        for owner in Set(usages.map(\.owner)).sorted() {
            guard let user = UserName(owner.text) else { continue }
            do throws(ClusterError) {
                try await self.settle(usages.filter { $0.owner == owner }, with: user)
            } catch {
                // Keep the limits; the next round retries.
            }
        }
        self.last = usages.count == Self.bucketsPerStep ? usages.last : nil
        return self.last == nil ? nil : Self.stepPause
    }

    private func settle(_ usages: [BucketUsage], with owner: UserName) async throws(ClusterError) {
        let cluster = self.lead.cluster
        let drive = try await cluster.ownDrive(of: owner, deadline: self.lead.now + Self.timeout)
        for usage in usages {
            let charged = drive?.buckets.sizeBytes(of: usage.bucket) ?? 0
            let items = drive?.buckets.items(of: usage.bucket) ?? 0
            // Charge a bucket only while it has a limit, which keeps its row after deletion.
            if drive != nil, usage.limitBytes != nil,
                (charged, items) != (usage.sizeBytes, usage.items)
            {
                _ = try await cluster.submit(
                    ChargeBucket(
                        usage.bucket, sizeBytes: usage.sizeBytes, to: owner, items: usage.items),
                    deadline: self.lead.now + Self.timeout)
            }
            let limit = usage.isDeleted ? nil : drive?.limitBytes(for: usage.bucket)
            let maxItems = drive?.maxItems(for: usage.bucket) ?? .max
            guard limit != usage.limitBytes || maxItems != usage.maxItems else { continue }
            let set = SetBucketLimit(
                limit, of: usage.bucket, ownedBy: usage.owner, maxItems: maxItems)
            guard await self.lead.propose([AnyCommand(set)]) != nil else { return }
        }
    }
}
