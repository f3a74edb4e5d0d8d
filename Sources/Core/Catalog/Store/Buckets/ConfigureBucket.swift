import OrderedStorage
import Primitives
import Wire

/// Replaces settings in a bucket's row.
@Wire public struct ConfigureBucket: Command {
    public static let rules = CommandRules(tag: 117, scope: .dataGroups, proposer: .edge)

    @Wire public enum Change: WireMessage, Equatable {
        /// The policy, or `nil` to delete it, and its `BucketPolicy.isPublic`.
        @Tag(1) @Limit(BucketPolicy.maxBytes) case policy(String?, isPublic: Bool)
        @Tag(2) case publicAccessBlock(PublicAccessBlock?)
        @Tag(3) case ownership(ObjectOwnership?)
        @Tag(4) case acl(isPublic: Bool)
        @Tag(5) @Limit(LifecycleConfiguration.maxRules) case lifecycle([LifecycleRule])
        @Tag(6) case objectLock(ObjectLockConfiguration)
        /// Enables or suspends versioning.
        @Tag(7) case versioning(isEnabled: Bool)
        /// The CORS rules. The first that matches a request applies.
        @Tag(8) @Limit(CatalogLimits.crossOriginRules) case crossOrigin([CrossOriginRule])
        @Tag(9) @Limit(EventRule.maxPerBucket) case events([EventRule])
    }

    @Label("_") public let bucket: BucketName
    @Label("_") public let change: Change
    /// The owner for whom the change was authorized. The name may have passed to another since.
    public private(set) var owner: OwnerID?
    /// See `BucketUsage.epoch`.
    public var reservesQuota: Bool = false
    /// The entries to queue if the command succeeds. See `QueuedAudit`.
    @Limit(QueuedAudit.maxPerChange) public var audit: [AuditEntry] = []
    /// The `BucketSettings.digest` from which the changes were derived. If the bucket has another
    /// one, they are refused.
    public var basis: UInt64?
    /// Changes that follow `change`: all or none apply.
    @Limit(Self.maxFurtherChanges) public var furtherChanges: [Change] = []

    @Wire public enum Outcome: CommandOutcome {
        @Tag(113) case bucketConfigured
        @Tag(21) case noSuchBucket
        @Tag(112) case bucketRefused(BucketRefusal)
    }

    private static let maxFurtherChanges = QueuedAudit.maxPerChange - 1
    /// Leaves space in the row for a longer key or owner.
    private static let maxRowBytes = CatalogLimits.rowValueBytes - 1_024

    public var slot: Slot? { self.bucket.slot }

    private var changes: [Change] { [self.change] + self.furtherChanges }

    /// The other settings can revoke access or free space.
    public var grows: Bool {
        self.changes.contains { change in
            guard case .crossOrigin(let rules) = change else { return false }
            return !rules.isEmpty
        }
    }

    /// Whether the command ends public access or deletes the policy.
    var revokesAccess: Bool {
        self.change == .publicAccessBlock(.all) || self.changes == [.acl(isPublic: false)]
            || self.changes == [.policy(nil, isPublic: false)]
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var bucket = try entry.anyBucket(self.bucket),
            self.owner ?? bucket.owner == bucket.owner
        else { return .noSuchBucket }
        guard !bucket.isDrive else { return .bucketRefused(.isDrive) }
        let (rules, policy) = (bucket.settings.lifecycle, bucket.settings.policy)
        // The edge derived the changes from settings that it had read. Applying them now could undo
        // what somebody else has changed since.
        if let basis = self.basis, basis != bucket.settings.digest {
            return .bucketRefused(.settingsChanged)
        }
        // These change only a copy of the row, so a refusal leaves all settings as they were.
        for change in self.changes {
            if let refusal = Self.apply(change, to: &bucket, at: entry.now) {
                return .bucketRefused(refusal)
            }
        }
        guard bucket.encoded.count <= Self.maxRowBytes else {
            return .bucketRefused(.settingsTooLarge)
        }
        if bucket.settings.policy != policy {
            try entry.globalIndex.note(Tables.buckets[self.bucket].name, becoming: bucket.row)
        }
        entry.setBucket(self.bucket, bucket)
        // Leases that were issued under the old settings would otherwise keep allowing downloads.
        entry.invalidateAccess(to: self.bucket)
        if bucket.settings.lifecycle != rules { try LifecycleScan.start(in: self.bucket, entry) }
        if self.reservesQuota { try entry.quotas.requireReservations(in: bucket) }
        try entry.auditQueue.add(self.audit, about: bucket)
        return .bucketConfigured
    }

    private static func apply(_ change: Change, to bucket: inout Bucket, at now: Timestamp)
        -> BucketRefusal?
    {
        let old = bucket.settings
        switch change {
        case .policy(let text, let isPublic):
            if isPublic, old.publicAccessBlock?.blocksPolicy == true { return .publicAccessBlocked }
            bucket.settings.policy = text
        case .publicAccessBlock(let block): bucket.settings.publicAccessBlock = block
        case .ownership(let ownership):
            if ownership == .bucketOwnerEnforced, old.isListable { return .hasPublicACL }
            bucket.settings.ownership = ownership
        case .acl(let isPublic):
            if isPublic, let refusal = old.publicACLRefusal { return refusal }
            bucket.settings.isListable = isPublic
        case .lifecycle(let rules):
            // Putting the same rules again keeps their time of change, and starts no new scan.
            guard rules != old.lifecycle?.rules else { break }
            bucket.settings.lifecycle =
                rules.isEmpty ? nil : LifecycleConfiguration(rules: rules, changed: now)
        case .objectLock(let configuration):
            // A lock protects versions. Without versioning, a write would replace a locked object.
            guard bucket.versioning == .enabled else { return .lockNeedsVersioning }
            bucket.settings.objectLock = configuration
        case .versioning(let isEnabled):
            guard isEnabled || old.objectLock == nil else { return .lockNeedsVersioning }
            bucket.versioning = isEnabled ? .enabled : .suspended
        case .crossOrigin(let rules):
            guard CrossOriginRule.areWithinLimits(rules) else { return .settingsTooLarge }
            bucket.crossOrigin = rules
        case .events(let rules): bucket.settings.eventRules = rules
        }
        return nil
    }
}
