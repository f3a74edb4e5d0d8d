import Catalog
import ClusterClient
import Formats
import IORuntime
import ObjectAccess
import Primitives

/// Carries out authorized changes to who may use a bucket and how long its objects last. It applies
/// the administrators' rules to them, and records them in the owner's audit log.
///
/// Each command carries its audit entries, so that a crash keeps both or neither.
@Memberwise package struct BucketChanges {
    package let authorizer: BucketAuthorizer
    package let directory: UserDirectory
    /// The sender, or `nil` if the request is anonymous.
    package let principal: Principal?
    package let exchange: APIExchange

    private func handle(_ bucket: Bucket) -> BucketHandle {
        let access = ObjectAccess(
            self.authorizer.access, authorization: self.exchange.authorization)
        return BucketHandle(bucket.name, of: access, deadline: self.exchange.deadline)
    }

    /// Changes a setting of a bucket.
    ///
    /// - Throws: `BucketRefusal`, or 403 if an administrator's rule forbids it.
    package func apply(_ change: ConfigureBucket.Change, to bucket: Bucket) async throws {
        try await self.check(change, from: bucket.settings)
        let entries = self.entries([change.summary], in: bucket.name, ownedBy: bucket.owner)
        try await self.handle(bucket).configure(change, ownedBy: bucket.owner, audit: entries)
        self.authorizer.accessChanged(in: bucket.name)
    }

    /// Applies all or none of the changes that were derived from a bucket's settings.
    ///
    /// - Throws: The same errors, and `BucketRefusal.settingsChanged` if `bucket` is outdated.
    package func apply(_ changes: [ConfigureBucket.Change], derivedFrom bucket: Bucket) async throws
    {
        for change in changes { try await self.check(change, from: bucket.settings) }
        guard let first = changes.first else { return }
        // The log is newest first, but keeps the order of one command's entries.
        let summaries = changes.reversed().map(\.summary)
        try await self.handle(bucket).configure(
            first, then: Array(changes.dropFirst()), ownedBy: bucket.owner, basis: bucket.settings,
            audit: self.entries(summaries, in: bucket.name, ownedBy: bucket.owner))
        self.authorizer.accessChanged(in: bucket.name)
    }

    /// Changes the tags, ACL or lock of a version. It throws the same errors.
    package func apply(
        _ change: ChangeObject.Change, to key: ObjectKey, _ version: VersionID, in bucket: Bucket
    ) async throws {
        let summaries = change.summary.map { [$0] } ?? []
        let entries = self.entries(summaries, of: key, in: bucket.name, ownedBy: bucket.owner)
        try await self.handle(bucket).change(key, version: version, change, audit: entries.first)
    }

    /// Throws 403 if an administrator's rule forbids a change.
    package func check(_ change: ConfigureBucket.Change, from settings: BucketSettings) async throws
    {
        switch change {
        case .policy(_, isPublic: true), .acl(isPublic: true): try await self.requirePublicAccess()
        case .objectLock(let lock):
            let isAllowed = try await self.directory.config()[.objectLock].flag("allow")
            guard isAllowed || settings.objectLock != nil else {
                throw Refusal(
                    .setting("object_lock allow"), "Ask an administrator to allow object lock")
            }
            try await self.checkRetention(lock.defaultRetention?.period ?? .zero)
        case .events(let rules):
            // Not from the cache, which may lack a target that was just added.
            let config = try await self.authorizer.access.metadata.cluster.config(
                deadline: self.exchange.deadline)
            let known = EventTarget.all(in: config[.bucketEvents]).map { $0.name }
            if let name = rules.map(\.arn.target).first(where: { !known.contains($0) }) {
                throw Refusal(.invalidArgument, "The operator has defined no target \(name.text)")
            }
        case .policy, .acl, .publicAccessBlock, .ownership, .lifecycle, .versioning, .crossOrigin:
            break
        }
    }

    /// Throws unless the bucket and the administrators allow a version to get these controls.
    package func check(_ controls: ObjectControls, in bucket: Bucket) async throws {
        guard !controls.isEmpty else { return }
        guard !bucket.isDrive else { throw BucketRefusal.isDrive }
        // The cached bucket may be from before the setting that allows them.
        if controls.refusal(by: bucket.settings) != nil,
            let refusal = controls.refusal(by: try await self.handle(bucket).read().settings)
        {
            throw refusal
        }
        if controls.isPublic { try await self.requirePublicAccess() }
        guard let retention = controls.retention else { return }
        guard retention.until > retention.since else {
            throw Refusal(.invalidArgument, "The retain until date must be in the future")
        }
        try await self.checkRetention(retention.until - retention.since)
    }

    private func requirePublicAccess() async throws {
        guard try await self.authorizer.allowsPublicAccess(deadline: self.exchange.deadline) else {
            throw Refusal(
                .setting("links"),
                "An administrator has restricted links, which includes public buckets")
        }
    }

    private func checkRetention(_ period: Duration) async throws {
        let values = try await self.directory.config()[.objectLock]
        guard period - ObjectRetention.clockAllowance <= values.days("max_retention") ?? .zero
        else {
            throw Refusal(
                .setting("object_lock max_retention"),
                "An administrator limits retention to \(values["max_retention"]) days")
        }
    }

    // MARK: Auditing

    /// Describes changes to a bucket or an object. Returns nothing if the owner can't have a log.
    package func entries(
        _ summaries: [String], of key: ObjectKey? = nil, in bucket: BucketName,
        ownedBy owner: OwnerID
    ) -> [AuditEntry] {
        guard let owner = UserName(owner.text), !UserName.reserved.contains(owner.text)
        else { return [] }
        let name = "\(bucket)" + (key.map { "/\($0)" } ?? "")
        let user = self.principal.flatMap { UserName($0.owner.text) } ?? owner
        let origin = RequestOrigin(
            address: self.exchange.auditAddress,
            label: self.principal?.label ?? "")
        return summaries.map { summary in
            AuditEntry(
                key == nil ? .bucketChanged : .objectChanged, by: user, from: origin,
                at: self.authorizer.access.environment.wallClock,
                name: name.prefix(bytes: CatalogLimits.itemNameBytes.upperBound),
                details: [.changed: summary])
        }
    }

    /// Describes the deletion of a version under governance retention.
    package func bypassEntries(of key: ObjectKey?, in bucket: Bucket) -> [AuditEntry] {
        self.entries(
            ["version deleted" + ChangeObject.bypassNote], of: key, in: bucket.name,
            ownedBy: bucket.owner)
    }
}

extension ConfigureBucket.Change {
    /// The change in the words of the audit log.
    package var summary: String {
        switch self {
        case .policy(nil, _): "policy deleted"
        case .policy(_, let isPublic): isPublic ? "public policy" : "policy"
        case .publicAccessBlock(let block):
            "public policies \(block?.restrictsPolicy == true ? "blocked" : "allowed"), "
                + "public ACLs \(block?.ignoresACLs == true ? "blocked" : "allowed")"
        case .ownership(let ownership):
            ownership == .bucketOwnerEnforced ? "ACLs disabled" : "ACLs allowed"
        case .acl(let isPublic): isPublic ? "public ACL" : "private ACL"
        case .lifecycle(let rules): "lifecycle rules" + (rules.isEmpty ? " deleted" : "")
        case .objectLock(let lock):
            lock.defaultRetention.map {
                "object lock, \($0.mode) for \($0.count) \($0.isInYears ? "years" : "days")"
            }
                ?? "object lock without a default retention"
        case .versioning(let isEnabled): isEnabled ? "versioning enabled" : "versioning suspended"
        case .crossOrigin: "CORS rules"
        case .events(let rules): "event notifications" + (rules.isEmpty ? " deleted" : "")
        }
    }
}

extension ChangeObject.Change {
    fileprivate var summary: String? {
        switch self {
        case .tags: nil
        case .acl(let isPublic): ConfigureBucket.Change.acl(isPublic: isPublic).summary
        case .legalHold(let isOn): isOn ? "legal hold on" : "legal hold off"
        case .retention(let retention, _):
            retention.map { "\($0.mode) retention until \(ISOTime.textInSeconds($0.until))" }
                ?? "retention removed"
        }
    }
}
