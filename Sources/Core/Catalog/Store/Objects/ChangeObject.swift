import OrderedStorage
import Primitives
import Wire

/// Changes one of a version's `ObjectControls`. Its ETag and date stay the same.
@Wire public struct ChangeObject: Command {
    public static let rules = CommandRules(tag: 118, scope: .dataGroups, proposer: .edge)

    @Wire public enum Change: WireMessage, Equatable {
        @Tag(1) @Limit(ObjectControls.maxTags) case tags([ObjectTag])
        @Tag(2) case acl(isPublic: Bool)
        @Tag(3) case retention(ObjectRetention?, bypassesGovernance: Bool)
        @Tag(4) case legalHold(Bool)
    }

    public let bucket: BucketName
    public let key: ObjectKey
    /// The version for which the change was authorized.
    public let version: VersionID
    @Label("_") public let change: Change
    /// The entry to queue if the command succeeds. See `QueuedAudit`.
    public private(set) var audit: AuditEntry?

    /// Ends the audit log's summary of a change that governance retention would have prevented.
    public static let bypassNote = ", bypassing governance"

    @Wire public enum Outcome: CommandOutcome {
        @Tag(116) case objectChanged
        @Tag(21) case noSuchBucket
        @Tag(24) case noSuchKey
        @Tag(238) case tooManyFiles
        @Tag(237) case quotaExceeded
        @Tag(112) case bucketRefused(BucketRefusal)
    }

    public var slot: Slot? { self.bucket.slot }

    public var grows: Bool {
        if case .tags(let tags) = self.change { !tags.isEmpty } else { false }
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.bucket(self.bucket) else { return .noSuchBucket }
        guard var head = try entry.view.object(self.key, in: self.bucket, version: self.version)
        else { return .noSuchKey }
        let weight = Int64(head.attributes.weight(with: self.key))
        let oldRetention = head.attributes.controls.retention
        let wasLocked = head.attributes.controls.isLocked(by: entry.clock)
        if let refusal = self.change(&head.attributes.controls, bucket.settings, entry.clock) {
            return .bucketRefused(refusal)
        }
        // A locked version can't be deleted to free space. So a lock needs quota although nothing
        // grows, or a user could make data beyond their quota permanent.
        if !wasLocked, head.attributes.controls.isLocked(by: entry.clock) {
            guard try entry.quotas.hasQuota(for: 0, in: bucket) else { return .quotaExceeded }
        }
        try entry.quotas.addUsage(
            0, items: Int64(head.attributes.weight(with: self.key)) - weight, to: self.bucket)
        if try entry.view.head(self.key, in: self.bucket)?.version == self.version {
            entry.put(Tables.heads[self.bucket, self.key.utf8], head)
            entry.invalidate(.object(self.bucket, self.key))
            try ObjectExpiry.schedule(self.key, in: bucket, entry)
        } else {
            entry.objects.keep(.object(head), of: self.key, in: self.bucket)
            try ObjectExpiry.review(self.key, in: bucket, entry)
        }
        if case .tags(let tags) = self.change {
            try entry.objects.queueEvent(
                tags.isEmpty ? .deleteTags : .putTags, head, of: self.key, in: bucket)
        }
        if var event = self.audit {
            if let old = oldRetention, old.binds(by: entry.clock),
                !old.isKept(by: head.attributes.controls.retention)
            {
                event.details[.changed]?.append(Self.bypassNote)
            }
            try entry.auditQueue.add([event], about: bucket)
        }
        return .objectChanged
    }

    private func change(
        _ controls: inout ObjectControls, _ settings: BucketSettings, _ clock: GroupClock
    ) -> BucketRefusal? {
        switch self.change {
        case .tags(let tags): controls.tags = tags
        case .acl(let isPublic):
            if isPublic, let refusal = settings.publicACLRefusal { return refusal }
            controls.isPublic = isPublic
        case .legalHold(let isOn):
            guard settings.objectLock != nil else { return .lockNotEnabled }
            controls.hasLegalHold = isOn
        case .retention(var new, let bypassesGovernance):
            guard settings.objectLock != nil else { return .lockNotEnabled }
            new?.since = clock.time
            if let old = controls.retention, old.binds(by: clock, bypassesGovernance) {
                guard old.isKept(by: new) else { return .versionLocked }
                // Otherwise an extension by a second would end the lock while the clock is ahead.
                new?.since = min(old.since, clock.time)
            }
            controls.retention = new
        }
        return nil
    }
}
