import OrderedStorage
import Primitives

/// Applies a bucket's current lifecycle rules to one key, in a bounded step.
struct LifecycleVisit {
    /// The older versions that one step examines, after the newest ones.
    private static let versionsPerStep = 64
    /// Comparing the prefixes of so many rules costs as much as a row, or as applying one rule.
    private static let rulesPerRow = 16

    private let key: ObjectKey
    private let bucket: Bucket
    private let configuration: LifecycleConfiguration
    private let rules: [LifecycleRule]
    /// If `false`, the visit only finds out when the newest versions are due.
    private let deletes: Bool
    private let entry: OpenEntry
    /// What is left to do.
    var state = ObjectExpiry()

    /// Returns `nil` if no rule concerns the key.
    init?(_ key: ObjectKey, in bucket: Bucket, deletes: Bool, _ entry: OpenEntry) {
        guard let configuration = bucket.settings.lifecycle else { return nil }
        entry.meter.remainingRows -= configuration.rules.count / Self.rulesPerRow
        self.rules = configuration.rules(for: key)
        guard !self.rules.isEmpty else { return nil }
        entry.meter.remainingRows -= self.rules.count
        (self.key, self.bucket, self.configuration) = (key, bucket, configuration)
        (self.deletes, self.entry) = (deletes, entry)
    }

    /// - Parameter cursor: Where an earlier step has stopped.
    mutating func run(from cursor: UInt64? = nil) throws(StoreError) {
        let (view, name) = (self.entry.view, self.bucket.name)
        var head = try view.head(self.key, in: name)
        if let current = head, self.isDue(self.lifespan(ofLatest: .object(current))) {
            guard self.entry.hasVersions(for: 1) else { return self.state.queued = self.entry.now }
            self.entry.takeNextVersion()
            let marker = try self.entry.objects.deleteCurrent(
                current, of: self.key, in: self.bucket)
            try self.record(marker == nil ? .expiry : .expiryMarker, of: marker)
            head = nil
        }
        if self.bucket.versioning != .never {
            try self.visitNoncurrent(below: head, from: cursor)
            let rest =
                head == nil
                ? try view.values(Tables.versions.prefix(name, self.key.utf8), limit: 2) : []
            // A delete marker expires only once it is the key's last version. Deleting it earlier
            // would make the version below it current again.
            if rest.count == 1, self.isDue(self.lifespan(ofLatest: rest[0])) {
                try self.delete(rest[0])
            }
        }
        try self.visitUploads()
    }

    private mutating func visitNoncurrent(below head: ObjectHead?, from cursor: UInt64?)
        throws(StoreError)
    {
        let rules = self.rules.filter { $0.noncurrentAge != nil }
        guard let kept = rules.map(\.keptVersions).max() else { return }
        let rows = Tables.versions.prefix(self.bucket.name, self.key.utf8)
        // Every step counts the newest versions again, since some may have been deleted meanwhile.
        // They are the latest delete marker, those that are kept, and the first that isn't.
        let newest = Int(kept) + 2
        var versions = try self.entry.view.values(rows, limit: newest)
        var hasMore = versions.count == newest
        if hasMore, self.deletes, let last = versions.last?.id.place {
            let start = (self.bucket.name, self.key.utf8, min(last - 1, cursor ?? .max))
            versions += try self.entry.view.values(rows.from(start), limit: Self.versionsPerStep)
            hasMore = versions.count == newest + Self.versionsPerStep
        }
        // A noncurrent version's age counts from when the next newer one was created, not from its
        // own creation.
        var (superseded, newer) = (head?.modified, 0)
        let selector = RuleSelector(rules)
        for version in versions {
            defer { superseded = version.created }
            guard let start = superseded else { continue }
            self.entry.meter.remainingRows -= rules.count / 2
            let age = selector.rules(selecting: version).filter { $0.keptVersions <= newer }
                .compactMap(\.noncurrentAge).min()
            guard let age,
                self.isDue(self.delay(Lifespan(from: start, roundingUp: age), forLockOf: version))
            else {
                newer += 1
                continue
            }
            try self.delete(version)
            guard self.entry.hasSpareRows else {
                return (self.state.queued, self.state.cursor) = (self.entry.now, version.id.place)
            }
        }
        if hasMore {
            (self.state.queued, self.state.cursor) = (self.entry.now, versions.last?.id.place)
        }
    }

    private mutating func visitUploads() throws(StoreError) {
        guard let age = self.rules.compactMap(\.uploadAge).min() else { return }
        let rows = Tables.listedUploads.prefix(self.bucket.name, self.key.utf8)
        guard let oldest = try self.entry.view.values(rows, limit: 1).first,
            self.isDue(Lifespan(from: oldest.opened, roundingUp: age))
        else { return }
        try self.entry.uploads.abort(UploadName(bucket: self.bucket.name, id: oldest.id))
        self.state.queued = self.entry.now
    }

    private func lifespan(ofLatest version: ObjectVersion) -> Lifespan? {
        self.earliest(self.rules.map { self.configuration.lifespan(ofLatest: version, by: $0) })
    }

    /// Returns when a version is both due and unlocked, or `nil` under a legal hold.
    private func delay(_ span: Lifespan, forLockOf version: ObjectVersion) -> Lifespan? {
        guard case .object(let head) = version else { return span }
        let (controls, clock) = (head.attributes.controls, self.entry.clock)
        guard controls.hasLegalHold != true else { return nil }
        guard let lock = controls.retention?.lifespan, clock.end(of: lock) > clock.end(of: span)
        else { return span }
        // Rounding keeps a key with many locked versions to one visit a day.
        return Lifespan(from: lock.start, roundingUp: lock.end - lock.start)
    }

    func earliest(_ spans: [Lifespan?]) -> Lifespan? {
        spans.compactMap { $0 }.min { self.entry.clock.end(of: $0) < self.entry.clock.end(of: $1) }
    }

    /// Returns whether to delete something now, and otherwise notes when.
    private mutating func isDue(_ span: Lifespan?) -> Bool {
        guard let span else { return false }
        let (now, end) = (self.entry.now, self.entry.clock.end(of: span))
        if self.deletes, end <= now { return true }
        // The queue goes by dates alone. What is overdue but too young, as after downtime, moves
        // back, or it would hold up the rest. A day is the limit, as the age clock may be advanced.
        let next =
            span.end > now
            ? Lifespan(from: span.end, for: .zero)
            : Lifespan(from: min(max(end, now), now + .days(1)), for: .zero).stamped(now)
        self.state.next = self.earliest([self.state.next, next])
        return false
    }

    private func delete(_ version: ObjectVersion) throws(StoreError) {
        try self.entry.objects.delete(version, of: self.key, in: self.bucket.name)
        try self.record(.expiry, of: version.id)
    }

    private func record(_ kind: BucketEvent.Kind, of version: VersionID?) throws(StoreError) {
        try self.entry.objects.queueEvent(kind, version: version, of: self.key, in: self.bucket)
        var usage = try self.entry.view.usage(of: self.bucket.name, ownedBy: self.bucket.owner)
        (usage.expiredCount, usage.lastExpired) = (usage.expiredCount &+ 1, self.entry.now)
        self.entry.quotas.set(usage)
    }
}
