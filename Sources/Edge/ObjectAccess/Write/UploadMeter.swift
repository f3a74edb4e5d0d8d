import CachePolicy
import Catalog
import ClusterClient
import IORuntime
import Primitives
import Synchronization

/// Counts what tenants write through this edge, and enforces the limit of their `UploadVolume`.
///
/// A quota counts only what is kept, but the chunks of an aborted upload or an overwritten file
/// stay on the stores for hours. A user who uploads and aborts in a loop could fill the cluster
/// without ever exceeding their quota. So each sender has two leaky buckets for each owner: one for
/// all that they write, and a smaller, slower one for uploads that were discarded.
///
/// The totals are in the row of the owner's drive. A command for every write would cost too much,
/// so the meter reports in batches, and there learns of the other edges. While it can't, it counts
/// on its own, so a bucket's writes don't depend on the drive's group.
///
/// The limit is therefore approximate. It is checked only before a body, and other edges' bytes
/// show only after a refresh. Counts may be lost, with an evicted account or a report whose outcome
/// is unknown, but no batch is added to the drive twice. An owner without a quota has no limit.
///
/// For example, ada's quota is 1 GiB, so she may write 4 GiB at once, and regains that in an hour.
/// Of discarded uploads she may have 2 GiB, which she regains in 12 hours. After she has aborted
/// three uploads of 800 MiB, `admit` refuses her next body.
final class UploadMeter: Sendable {
    private struct Key: Hashable, Sendable {
        let tenant: String
        let owner: UserName
        /// The drive whose quota applies: the one that is written, or that of the bucket's owner.
        let drive: BucketName

        init?(_ tenant: Tenant, _ bucket: Bucket) {
            guard tenant != .system, let owner = UserName(bucket.owner.text) else { return nil }
            self.tenant = tenant.name
            self.owner = owner
            self.drive = bucket.isDrive ? bucket.name : owner.drive
        }

        func hash(into hasher: inout Hasher) {
            hasher.combine(self.tenant)
            hasher.combine(self.drive)
        }
    }

    private struct Account: Sendable {
        /// What this edge has counted, but not yet sent to the drive.
        var unreported: UploadVolume
        /// The drive's volume at the last refresh, plus the batch that was sent then. Its sum with
        /// `unreported` is what this edge knows.
        var reported: UploadVolume?
        /// The drive's quota at the last refresh, or `nil` if it has none or hasn't been read.
        var quotaBytes: UInt64?
        var refreshed: Instant?
        var bytesSinceRefresh: UInt64 = 0

        /// Returns whether enough was written, or is about to be, to justify a call to the drive's
        /// group.
        func needsRefresh(adding size: UInt64, at now: Instant) -> Bool {
            if self.quotaBytes != nil, self.bytesSinceRefresh >= UploadMeter.batchBytes.upperBound {
                return true
            }
            return max(self.bytesSinceRefresh, size) >= UploadMeter.batchBytes.lowerBound
                && self.refreshed.map { now - $0 >= UploadMeter.refreshPeriod } != false
        }

        /// Returns whether the tenant or its link is over the limit of either leaky bucket.
        func isUsedUp(by tenant: Tenant) -> Bool {
            guard let quotaBytes else { return false }
            let senders = UploadMeter.senders(of: tenant)
            return (senders + senders.map { $0 | UploadVolume.discarded }).contains {
                self.unreported.bytes(of: $0) &+ (self.reported?.bytes(of: $0) ?? 0)
                    > UploadVolume.limit(forQuota: quotaBytes, of: $0)
            }
        }
    }

    private typealias Parts = [UInt16: (bytes: UInt64, tenant: Tenant, key: Key)]

    /// A batch of the lower size waits for `refreshPeriod`, and one of the upper size doesn't.
    private static let batchBytes: ClosedRange<UInt64> = (1 << 20)...(16 << 20)
    private static let refreshPeriod: Duration = .seconds(5)
    private static let maxAccounts = 4_096
    private static let maxParts = 16_384
    /// The least that a chunk or an empty part counts, since its rows outlast it too.
    fileprivate static let minChunkBytes: UInt64 = 4 << 10

    private let cluster: ClusterClient
    private let environment: any Environment
    private let accounts = Mutex(FairCache<Key, Account>(capacityBytes: UploadMeter.maxAccounts))
    /// The parts that this edge has stored recently, with their senders. Whoever replaces or aborts
    /// them may be someone else, and must not pay for them.
    private let parts = Mutex(FairCache<UploadName, Parts>(capacityBytes: UploadMeter.maxParts))

    init(cluster: ClusterClient, environment: any Environment) {
        self.cluster = cluster
        self.environment = environment
    }

    /// Refuses a body if its sender has written too much, or it exceeds a bucket's whole quota.
    func admit(sizeBytes: UInt64, to bucket: Bucket) async throws {
        let context = TenantContext.current
        guard let key = Key(context.tenant, bucket) else { return }
        // Only drives have a preflight. Without this check, a body for a bucket could be stored in
        // full before its commit finds that it can never fit. A small one isn't worth the call.
        let isLarge = !bucket.isDrive && sizeBytes > UploadVolume.minSpareBytes
        let known = self.accounts.withLock { $0.value(for: key) } ?? self.update(key) { $0 }
        guard
            isLarge || known.isUsedUp(by: context.tenant)
                || known.needsRefresh(adding: sizeBytes, at: self.environment.now)
        else { return }
        // Never refuse without trying to refresh: only that drains the counts, or finds a raised
        // quota.
        await self.refresh(key, within: MetadataOutage.timeout)
        let account = self.update(key) { $0 }
        if isLarge, sizeBytes > account.quotaBytes ?? .max { throw AccessError.quotaExceeded }
        guard account.isUsedUp(by: context.tenant) else { return }
        context.meter?.record(.refused, of: .discardedUploads, by: context.tenant)
        // Not overload, which clients would retry for hours.
        throw AccessError.itemQuotaExceeded(
            "You have recently uploaded several times as much as this quota holds. Try again "
                + "later, or ask an administrator for more space")
    }

    /// See `BodyWriter.charge`.
    func add(_ bytes: UInt64, to bucket: Bucket, creditBytes: UInt64 = 0, isDiscarded: Bool) {
        let tenant = TenantContext.current.tenant
        guard bytes > 0, let key = Key(tenant, bucket) else { return }
        self.add(bytes, of: tenant, key, creditBytes: creditBytes, isDiscarded: isDiscarded)
    }

    /// Records a stored part, and charges the sender of the one that it replaces.
    func notePart(_ number: PartNumber, of id: UploadID, bytes: UInt64, in bucket: Bucket) {
        let (tenant, now) = (TenantContext.current.tenant, self.environment.now)
        guard let key = Key(tenant, bucket) else { return }
        // An empty part has no chunk that `charge` would have counted, but it has a row.
        if bytes == 0 { self.add(Self.minChunkBytes, of: tenant, key, isDiscarded: false) }
        let name = UploadName(bucket: bucket.name, id: id)
        let old = self.parts.withLock { uploads -> Parts.Value? in
            var parts = uploads.remove(name) ?? [:]
            let replaced = parts.updateValue((bytes, tenant, key), forKey: number.rawValue)
            uploads.insert(parts, for: name, sizeBytes: parts.count, of: key.tenant, at: now)
            return replaced
        }
        if let old { self.add(old.bytes, of: old.tenant, old.key, isDiscarded: true) }
    }

    /// Charges the senders of an upload's parts, whoever has aborted it.
    func noteAbort(of upload: UploadName) {
        var totals: [String: Parts.Value] = [:]
        let parts = self.parts.withLock { $0.remove(upload) } ?? [:]
        for part in parts.values {
            let path = part.tenant.path.prefix(2).joined(separator: "/")
            totals[path, default: (0, part.tenant, part.key)].bytes += part.bytes
        }
        for (_, total) in totals.sorted(by: { $0.key < $1.key }) {
            self.add(total.bytes, of: total.tenant, total.key, isDiscarded: true)
        }
    }

    private func add(
        _ bytes: UInt64, of tenant: Tenant, _ key: Key, creditBytes: UInt64 = 0, isDiscarded: Bool
    ) {
        let now = self.environment.now
        let kind: UInt64 = isDiscarded ? UploadVolume.discarded : 0
        let isDue = self.update(key) { account in
            // A part may be meant for a larger drive than the one that holds it. If that one's
            // limit is ten times as high, a byte counts a tenth. Without credit, the share is 1.
            let own = UploadVolume.limit(forQuota: account.quotaBytes ?? .max)
            let share = min(1, Double(own) / Double(UploadVolume.limit(forQuota: creditBytes)))
            // A link is charged double, so that it leaves half to the owner's other links.
            for (depth, sender) in Self.senders(of: tenant).enumerated() {
                account.unreported.add(UInt64(Double(bytes) * share) << depth, of: sender | kind)
            }
            account.bytesSinceRefresh &+= bytes
            guard account.needsRefresh(adding: 0, at: now) else { return false }
            // Reset these under the lock, or each write until the task runs would start another.
            (account.refreshed, account.bytesSinceRefresh) = (now, 0)
            return true
        }
        guard isDue else { return }
        self.environment.loopRoles.background.spawn {
            await self.refresh(key, within: Self.refreshPeriod)
        }
    }

    /// Reads the drive's quota and volume, and adds this edge's counts to that.
    private func refresh(_ key: Key, within timeout: Duration) async {
        let (metadata, now) = (Metadata.system(self.cluster), self.environment.now)
        self.update(key) { ($0.refreshed, $0.bytesSinceRefresh) = (now, 0) }
        do {
            let query = DriveQuery(key.drive, for: key.owner)
            let drive = try await metadata.query(query, deadline: now + timeout).found?.row
            let time = self.cluster.clock.time
            let batch = self.update(key) { account -> UploadVolume? in
                let empty = UploadVolume(at: time)
                account.quotaBytes = drive?.quotaBytes
                guard let quota = account.quotaBytes else {
                    account.unreported = empty
                    return nil
                }
                account.reported = drive?.uploadVolume ?? empty
                account.reported?.drain(quotaBytes: quota, at: time)
                let batch = exchange(&account.unreported, with: empty)
                // The row that was just read lacks this batch. It must still count until the next
                // refresh reads it back.
                account.reported?.add(batch)
                return batch
            }
            guard let batch, !batch.isEmpty else { return }
            self.environment.loopRoles.background.spawn {
                await self.report(batch, of: key)
            }
        } catch {
            // The last quota stays in force, and the next refresh reports the counts.
            let time = self.cluster.clock.time
            self.update(key) { account -> Void in
                guard let quota = account.quotaBytes else { return }
                account.reported?.drain(quotaBytes: quota, at: time)
                account.unreported.drain(quotaBytes: quota, at: time)
            }
        }
    }

    /// Adds a batch to the drive's row. If that certainly failed, the next refresh sends it again.
    private func report(_ batch: UploadVolume, of key: Key) async {
        do {
            _ = try await self.cluster.submit(
                RecordUploadVolume(batch, in: key.drive),
                deadline: self.environment.now + Self.refreshPeriod)
        } catch ClusterError.outcomeUnknown {
            // Sending it again could count it twice.
        } catch { self.update(key) { $0.unreported.add(batch) } }
    }

    private func update<Value: Sendable>(_ key: Key, _ change: (inout Account) -> Value) -> Value {
        let now = self.environment.now
        return self.accounts.withLock { accounts in
            if let value = accounts.update(key, at: now, change) { return value }
            var account = Account(unreported: UploadVolume(at: self.cluster.clock.time))
            defer { accounts.insert(account, for: key, of: key.tenant, at: now) }
            return change(&account)
        }
    }

    /// Identifies a tenant and, for a visitor, also the link. The `UploadVolume.discarded` bit is
    /// left clear, because setting it gives the key of the same sender's second leaky bucket.
    private static func senders(of tenant: Tenant) -> [UInt64] {
        tenant.path.indices.prefix(2).map {
            StableHash.of(tenant.path[...$0].joined(separator: "/").utf8) & ~UploadVolume.discarded
        }
    }
}

extension BodyWriter {
    /// Charges the current tenant for a chunk that the stores have accepted.
    ///
    /// - Parameter creditBytes: See `PutPart.creditBytes`. Parts that may be meant for a larger
    ///   drive count in proportion.
    package func charge(
        _ bytes: Int, to bucket: Bucket, creditBytes: UInt64 = 0
    ) {
        let counted = max(UInt64(bytes), UploadMeter.minChunkBytes)
        self.meter.add(counted, to: bucket, creditBytes: creditBytes, isDiscarded: false)
    }

    /// Charges the current tenant for parts that reuse stored chunks. Each costs a row, which
    /// outlasts its upload until the sweep.
    ///
    /// - Throws: If the tenant's upload volume is used up.
    package func admit(reusedParts count: Int, to bucket: Bucket) async throws {
        try await self.meter.admit(sizeBytes: 0, to: bucket)
        self.charge(count * Int(UploadMeter.minChunkBytes), to: bucket)
    }

    /// Charges the current tenant for stored bytes that nothing will reference.
    package func discard(_ bytes: UInt64, sentTo bucket: Bucket) {
        self.meter.add(bytes, to: bucket, isDiscarded: true)
    }

    /// - Parameter allowsInline: Whether a small body stays in its row, and so counts nothing.
    func admit(_ declared: DeclaredBody, to bucket: Bucket, allowsInline: Bool = true) async throws
    {
        guard !allowsInline || declared.sizeBytes ?? .max > self.inlineBytes else { return }
        try await self.meter.admit(sizeBytes: declared.sizeBytes ?? 0, to: bucket)
    }
}
