import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Charges the group's buckets to their owners' drives, and updates their limits from the owners'
/// quotas. It proposes nothing unless something changed. See `BucketUsage`.
///
/// Each owner has a task, and the next round doesn't wait for one who has many buckets. A round
/// covers one page of the buckets, so a group that has more takes several.
struct BucketAccounting: LeaderDuty {
    static let name = "bucket accounting"
    private let lead: LeaderContext
    private let permits = DeliveryPermits<Turn, OwnerID>(capacity: 16, reserve: 0, maxPerHolder: 1)
    /// The buckets of each owner who still waits for a permit in this round.
    private var waiting: [[BucketUsage]] = []
    /// The number of this round's page, and its last row unless it ends the pass.
    private var page: (number: Int, last: BucketUsage?) = (0, nil)

    /// An owner's buckets on one page.
    private struct Turn: Hashable {
        let owner: OwnerID
        let page: Int
    }

    private static let period: Duration = .seconds(5)
    private static let stepPause: Duration = .milliseconds(20)
    private static let bucketsPerPage = 4_000
    private static let timeout: Duration = .seconds(2)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.period }

    mutating func step() async throws(StoreError) -> Duration? {
        if self.waiting.isEmpty { self.waiting = try await self.bucketsByOwner() }
        let (permits, page) = (self.permits, self.page.number)
        let started = permits.take(self.waiting) {
            (Turn(owner: $0[0].owner, page: page), $0[0].owner)
        }
        let running = permits.running
        self.waiting.removeAll { running.contains(Turn(owner: $0[0].owner, page: page)) }
        for usages in started {
            self.lead.spawn { [duty = self] in
                do { try await duty.settle(usages) } catch {
                    // Keep the limits; the next round retries.
                }
                permits.release(Turn(owner: usages[0].owner, page: page))
            }
        }
        return self.waiting.isEmpty ? nil : Self.stepPause
    }

    /// Reads the next page.
    private mutating func bucketsByOwner() async throws(StoreError) -> [[BucketUsage]] {
        let last = self.page.last
        let rows =
            try await self.lead.read { (view) throws(StoreError) in
                try view.usages(after: last, limit: Self.bucketsPerPage)
            } ?? []
        self.page.number = last == nil ? 0 : self.page.number + 1
        self.page.last = rows.count == Self.bucketsPerPage ? rows.last : nil
        return Dictionary(grouping: rows, by: \.owner).values.sorted { $0[0].owner < $1[0].owner }
    }

    private func settle(_ usages: [BucketUsage]) async throws {
        guard let user = UserName(usages[0].owner.text) else { return }
        // Such buckets got their object lock before the cluster could reserve quota.
        let unconverted =
            try await self.lead.read { (view) throws(StoreError) -> Set<BucketName> in
                var names: Set<BucketName> = []
                for usage in usages where usage.epoch == 0 && usage.limitBytes != nil {
                    let lock = try view.bucket(usage.bucket)?.settings.objectLock
                    if lock != nil { names.insert(usage.bucket) }
                }
                return names
            } ?? []
        try await self.settle(usages, with: user, converting: unconverted)
    }

    private func settle(_ usages: [BucketUsage], with owner: UserName, converting: Set<BucketName>)
        async throws(ClusterError)
    {
        let cluster = self.lead.cluster
        let drive = try await cluster.ownDrive(of: owner, deadline: self.lead.now + Self.timeout)
        for usage in usages {
            let charge = drive?.buckets[usage.bucket]
            let isCharged =
                charge.map { $0.sizeBytes == usage.sizeBytes && $0.items == usage.items } ?? true
            let maxItems = drive?.maxItems(for: usage.bucket) ?? .max
            // A bucket with object lock reserves quota before it grows (`BucketUsage.epoch`).
            // Ending its reservations returns the unused part to the owner, and isn't needed if it
            // is idle. The charge's epoch may be that of an earlier bucket with this name.
            let reserves =
                max(usage.epoch, charge?.epoch ?? 0) > 0 || converting.contains(usage.bucket)
            if reserves, !(usage.isDeleted && isCharged) {
                let isIdle =
                    usage.epoch >= max(charge?.epoch ?? 0, 1) && usage.limitBytes == 0
                    && usage.reservedItems == 0
                if !isIdle || !isCharged || maxItems != usage.maxItems {
                    try await self.endReservations(of: usage.bucket, owner, maxItems: maxItems)
                }
                continue
            }
            // Charge a bucket only while it has a limit, which keeps its row after deletion.
            if !isCharged, usage.limitBytes != nil { try await self.charge(usage, to: owner) }
            let limit = usage.isDeleted ? nil : drive?.limitBytes(for: usage.bucket)
            guard limit != usage.limitBytes || maxItems != usage.maxItems else { continue }
            let set = SetBucketLimit(
                limit, of: usage.bucket, ownedBy: usage.owner, maxItems: maxItems)
            guard await self.lead.propose([AnyCommand(set)]) != nil else { return }
        }
    }

    private func endReservations(of bucket: BucketName, _ owner: UserName, maxItems: UInt64)
        async throws(ClusterError)
    {
        let end = EndReservations(of: bucket, ownedBy: owner.owner, maxItems: maxItems)
        let result = await self.lead.propose([AnyCommand(end)])?.first
        if case .reservationsEnded(let usage) = result?.read(as: EndReservations.Outcome.self) {
            try await self.charge(usage, to: owner)
        }
    }

    private func charge(_ usage: BucketUsage, to owner: UserName) async throws(ClusterError) {
        let charge = ChargeBucket(
            usage.bucket, sizeBytes: usage.sizeBytes, to: owner, items: usage.items,
            epoch: usage.epoch)
        _ = try await self.lead.cluster.submit(charge, deadline: self.lead.now + Self.timeout)
    }
}
