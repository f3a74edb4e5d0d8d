import Catalog
import IORuntime
import Primitives
import Synchronization

/// Counts the bytes of refused and aborted uploads against their senders, until the stores delete
/// their chunks. No quota covers them. Each edge counts on its own.
package final class DiscardedUploads: Sendable {
    /// A tenant, or one of its links, and the owner to whom it uploads.
    private struct Sender: Hashable {
        let path: [String]
        let owner: OwnerID
    }

    private typealias SentPart = (bytes: UInt64, tenant: Tenant, owner: OwnerID)

    /// A sender may discard twice the owner's quota, and at least this.
    static let minBytes: UInt64 = 256 << 20
    /// With the default grace periods, an orphaned chunk is deleted after this long.
    private static let lifetime: Duration = .seconds(12 * 3_600)
    private static let period: Duration = .seconds(3_600)
    private static let maxParts = 16_384

    private let periods = Mutex<[(end: Instant, bytes: [Sender: UInt64])]>([])
    /// The parts that this edge has stored recently.
    private let parts = Mutex<(count: Int, sent: [UploadName: [UInt16: SentPart]])>((0, [:]))

    package init() {}

    package func add(_ bytes: UInt64, by tenant: Tenant, to owner: OwnerID, at now: Instant) {
        guard bytes > 0, tenant != .system else { return }
        self.periods.withLock { periods in
            periods.removeAll { $0.end + Self.lifetime <= now }
            if periods.last?.end ?? now <= now { periods.append((now + Self.period, [:])) }
            // A link is charged double, so that it leaves half to the owner's other links.
            for (depth, sender) in Self.senders(tenant, owner).enumerated() {
                periods[periods.count - 1].bytes[sender, default: 0] &+= bytes << depth
            }
        }
    }

    /// Returns the bytes that count against a tenant's next upload to an owner.
    package func bytes(by tenant: Tenant, to owner: OwnerID, at now: Instant) -> UInt64 {
        let periods = self.periods.withLock { $0.filter { $0.end + Self.lifetime > now } }
        guard !periods.isEmpty else { return 0 }
        let sums = Self.senders(tenant, owner).map { sender in
            periods.reduce(UInt64(0)) { $0 &+ $1.bytes[sender, default: 0] }
        }
        return sums.max() ?? 0
    }

    /// Records a stored part, and charges the sender of the one that it replaces.
    package func notePart(
        _ number: PartNumber, of upload: UploadName, bytes: UInt64, by tenant: Tenant,
        to owner: OwnerID, at now: Instant
    ) {
        let old = self.parts.withLock { parts in
            if parts.count == Self.maxParts { parts = (0, [:]) }
            parts.count += 1
            return parts.sent[upload, default: [:]].updateValue(
                (bytes, tenant, owner), forKey: number.rawValue)
        }
        if let old { self.add(old.bytes, by: old.tenant, to: old.owner, at: now) }
    }

    /// Charges the senders of an upload's parts, whoever has aborted it.
    package func noteAbort(of upload: UploadName, at now: Instant) {
        let sent = self.parts.withLock { $0.sent.removeValue(forKey: upload) } ?? [:]
        for part in sent.values { self.add(part.bytes, by: part.tenant, to: part.owner, at: now) }
    }

    private static func senders(_ tenant: Tenant, _ owner: OwnerID) -> [Sender] {
        tenant.path.indices.prefix(2).map { Sender(path: Array(tenant.path[...$0]), owner: owner) }
    }
}

extension BodyWriter {
    /// Charges the current tenant for stored bytes that nothing will reference.
    package func discard(_ bytes: UInt64, sentTo owner: OwnerID) {
        self.discarded.add(
            bytes, by: TenantContext.current.tenant, to: owner, at: self.environment.now)
    }

    /// Refuses a body if its sender has discarded too much, or it exceeds a bucket's whole quota.
    func admit(_ declared: DeclaredBody, to bucket: Bucket, deadline: Instant) async throws {
        guard declared.sizeBytes ?? .max > self.inlineBytes else { return }
        let (context, size) = (TenantContext.current, declared.sizeBytes ?? 0)
        let bytes = self.discarded.bytes(
            by: context.tenant, to: bucket.owner, at: self.environment.now)
        let isWasteful = bytes > DiscardedUploads.minBytes
        // Only drives have a preflight.
        let isLarge = !bucket.isDrive && size > DiscardedUploads.minBytes
        guard isWasteful || isLarge, let owner = UserName(bucket.owner.text) else { return }
        let query = DriveQuery(bucket.isDrive ? bucket.name : owner.drive, for: owner)
        let drive = try await self.metadata.query(query, deadline: deadline).found
        guard let quota = drive?.row.quotaBytes else { return }
        if isLarge, size > quota { throw AccessError.quotaExceeded }
        guard isWasteful, bytes / 2 > quota else { return }
        context.meter?.record(.refused, of: .discardedUploads, by: context.tenant)
        // Not overload, which clients would retry for hours.
        throw AccessError.itemQuotaExceeded(
            "Too many of your uploads were canceled or have failed for this quota. Try again "
                + "tomorrow, or ask an administrator for more space")
    }
}
