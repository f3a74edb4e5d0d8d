import OrderedStorage
import Primitives
import Wire

/// Creates a bucket if its name is available.
@Wire public struct CreateBucket: Command {
    public static let rules = CommandRules(tag: 4, scope: .dataGroups, proposer: .edge, grows: true)

    public let name: BucketName
    public let owner: OwnerID
    /// The bucket's key, wrapped by the master key.
    @Limit(CatalogLimits.wrappedBytes) public let wrappedKey: [UInt8]
    /// See `BucketUsage.limitBytes`.
    public private(set) var limitBytes: UInt64?
    public private(set) var maxItems: UInt64 = .max
    /// With object lock, versioning is enabled too.
    public private(set) var settings = BucketSettings()
    /// See `BucketUsage.epoch`.
    public var reservesQuota: Bool = false
    /// The entries to queue if the command succeeds. See `QueuedAudit`.
    @Limit(QueuedAudit.maxPerChange) public var audit: [AuditEntry] = []

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case bucketCreated = 16
        /// The owner already has this bucket. Nothing changed.
        case bucketAlreadyOwned = 17
        /// The name belongs to another owner's bucket or to a drive.
        case bucketTaken = 18
        case wrongMasterKey = 192
        case limitReached = 5
    }

    public var slot: Slot? { self.name.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.anyBucket(self.name) {
            return present.owner == self.owner && !present.isDrive
                ? .bucketAlreadyOwned : .bucketTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        let bucket = Bucket(
            name: self.name, version: entry.version, owner: self.owner, created: entry.now,
            wrappedKey: self.wrappedKey,
            versioning: self.settings.objectLock == nil ? .never : .enabled, settings: self.settings
        )
        try entry.add(Tables.buckets[self.name], bucket)
        entry.quotas.set(
            BucketUsage(
                bucket: self.name, owner: self.owner, limitBytes: self.limitBytes,
                maxItems: self.maxItems))
        if self.reservesQuota { try entry.quotas.requireReservations(in: bucket) }
        entry.invalidate(.bucket(self.name))
        try entry.auditQueue.add(self.audit, about: bucket)
        return .bucketCreated
    }
}
