import OrderedStorage
import Placement
import Primitives
import Wire

/// Rewrites a backup's slot rows for a new cluster. A kind of row that isn't named here is restored
/// unchanged. The result depends only on the arguments, so an interrupted restore can resume.
public struct RestorePlan: Sendable {
    private let survey: RestoreSurvey
    private let started: Timestamp
    /// The number of log indexes to skip, so that change numbers follow those that the old cluster
    /// issued after the backup.
    private let skippedIDs: UInt64
    /// Each drive's grants whose recipients the backup lacks.
    private var droppedGrants: [BucketName: [Grant]] = [:]

    /// A group has fewer log entries than this on average.
    private static let maxIDsPerMillisecond: UInt64 = 10
    /// The minimum allows for wrong clocks.
    private static let skippedIDsRange: ClosedRange<UInt64> = (1 << 24)...(1 << 36)

    /// - Parameters:
    ///   - survey: A survey of all the backup's groups.
    ///   - backupTime: When the backup began.
    ///   - started: When the restore began. It becomes the restore generation of every drive.
    public init(_ survey: RestoreSurvey, backupTime: Timestamp, started: Timestamp) {
        self.survey = survey
        self.started = started
        let range = Self.skippedIDsRange
        let age = UInt64(clamping: started.milliseconds &- backupTime.milliseconds)
        self.skippedIDs = min(
            range.lowerBound + min(age, range.upperBound) * Self.maxIDsPerMillisecond,
            range.upperBound)
        for (item, grants) in survey.grants {
            self.droppedGrants[item.drive, default: []] +=
                grants.filter { !survey.names.contains($0.key) }.values
        }
    }

    /// The `AdoptSlots.versionFloor` of all slots.
    public var versionFloor: UInt64 { self.survey.maxVersionIndex &+ self.skippedIDs }

    /// Returns whether content is from the backup, and wasn't stored after the restore.
    public func isRestored(_ id: ManifestID) -> Bool {
        id.version.entry <= self.survey.maxVersionIndex
    }

    /// Returns the rows that replace a row of the backup. They are all in its slot.
    ///
    /// - Throws: `FormatError` if the row can't be decoded.
    public func rows(for name: SlotRowName, _ value: [UInt8]) throws(FormatError) -> [RestoredRow] {
        func row(_ content: RestoredRow.Content?) -> [RestoredRow] {
            content.map { [RestoredRow(name: name, content: $0, valueBytes: value.count)] } ?? []
        }
        guard name.section.kind.isRestored else { return [] }
        switch name.section {
        case Tables.buckets.section: return row(self.content(of: try Bucket(decoding: value)))
        case Tables.accessKeys.section:
            let key = try AccessKey(decoding: value)
            let secret = StoredSecret(place: .accessKey(key.id), envelope: key.wrappedSecret)
            return row(.secret(secret) { key.with(\.wrappedSecret, $0).encoded })
        case Tables.twoFactors.section:
            let factor = try TwoFactor(decoding: value)
            let user = try Tables.twoFactors.fields(ofKey: name.key)
            let secret = StoredSecret(place: .twoFactor(user), envelope: factor.wrappedSecret)
            return row(.secret(secret) { factor.with(\.wrappedSecret, $0).encoded })
        case Tables.configSections.section:
            let config = try ConfigRow(decoding: value)
            let secret = try name.section.kind.indexEntries(of: name.key, value).secret
            guard let secret else { return row(.value(value)) }
            return row(.secret(secret) { config.with(\.wrappedSecret, $0).encoded })
        case Tables.webhooks.section:
            let hook = try Webhook(decoding: value).restored(
                after: .last(ofEntry: self.versionFloor))
            let secret = StoredSecret(place: .webhook(hook.id), envelope: hook.wrappedSecret)
            return row(.secret(secret) { hook.with(\.wrappedSecret, $0).encoded })
        case Tables.chunks.section:
            let key = try Tables.chunks.fields(ofKey: name.key)
            return row(self.content(of: try ChunkRow(decoding: value), key))
        case Tables.items.section:
            var item = try Item(decoding: value)
            let notices = self.notices(for: item, in: try Tables.items.fields(ofKey: name.key).0)
            guard item.number == .root else { return row(.value(value)) + notices }
            item.created = self.started
            return row(.value(item.encoded)) + notices
        case _: return row(try self.value(of: name, value).map { .value($0) })
        }
    }

    /// Returns a row's new value, or `nil` to omit the row.
    private func value(of name: SlotRowName, _ value: [UInt8]) throws(FormatError) -> [UInt8]? {
        switch name.section {
        case Tables.drives.section:
            var drive = try Drive(decoding: value)
            let bucket = try Tables.drives.fields(ofKey: name.key)
            let charged = self.survey.chargedBytes[bucket] ?? 0
            drive.reservedBytes -= min(drive.reservedBytes, charged)
            drive.bucketItems = 0
            for grant in self.droppedGrants[bucket] ?? [] {
                drive.addAuxiliaryItems(-1, paidBy: grant.payer)
            }
            return drive.encoded
        case Tables.usageSamples.section:
            // The backup's copy for administrators may be older or newer. This one supersedes it.
            var sample = try UsageSample(decoding: value)
            (sample.version, sample.isDelivered) = (
                VersionID.last(ofEntry: self.versionFloor), false
            )
            return sample.encoded
        case Tables.manifests.section:
            return try ManifestRow(decoding: value).withoutHolders.encoded
        case Tables.chunksByMAC.section:
            let chunk = try ChunkReference(decoding: value)
            return self.survey.unreferenced.contains(chunk.name)
                ? nil : chunk.withoutHolders.encoded
        case Tables.users.section: return self.reconciled(try User(decoding: value)).encoded
        case Tables.teams.section: return self.reconciled(try Team(decoding: value)).encoded
        case Tables.grants.section:
            // Otherwise whoever gets the name later would inherit the grant.
            let recipient = try Tables.grants.fields(ofKey: name.key).2
            return self.survey.names.contains(recipient) ? value : nil
        case Tables.shares.section:
            let notice = try Share(decoding: value).notice
            let isValid =
                notice.role == nil || self.survey.grants[notice.item]?[notice.recipient] != nil
                || self.survey.driveOwners[notice.item.drive] == notice.recipient.owner
            return isValid ? value : nil
        case Tables.shareNotices.section:
            let notice = try ShareNotice(decoding: value)
            return self.unlistedGrant(on: notice.item, to: notice.recipient) == nil ? value : nil
        case Tables.jobs.section:
            // A move that resumed could delete its source although the copy is incomplete.
            var job = try DriveJob(decoding: value)
            if job.state == .running {
                let rest = job.rewind == nil ? "A partial copy may remain" : "Rewind again"
                job.state = .failed(reason: "The server was restored from a backup. \(rest)")
            }
            return job.encoded
        case _: return value
        }
    }

    // MARK: Secrets and chunks

    private func content(of old: Bucket) -> RestoredRow.Content {
        var bucket = old
        if bucket.isDrive { bucket.created = self.started }
        let secret = StoredSecret(place: .bucket(bucket.name), envelope: bucket.wrappedKey)
        return .secret(secret) { [bucket] in bucket.with(\.wrappedKey, $0).encoded }
    }

    private func content(of old: ChunkRow, _ key: ChunkKey) -> RestoredRow.Content? {
        guard old.references > 0 else { return nil }
        // A group checks all chunks against the layout when it adopts slots.
        let row = ChunkRow(
            lifecycle: old.lifecycle, sealedLength: old.sealedLength, checksum: old.checksum,
            holders: [], mac: old.mac)
        return .chunk(key, row, formerCode: old.coding?.code)
    }

    // MARK: Memberships and shares

    /// Keeps the memberships that the teams list too. The others began or ended during the backup.
    private func reconciled(_ old: User) -> User {
        var user = old
        user.teams.removeAll { !self.survey.listed.contains(.init(user: old.name, team: $0.team)) }
        return user
    }

    private func reconciled(_ old: Team) -> Team {
        var team = old
        team.members = old.members.compactMap { member in
            self.survey.roles[.init(user: member.user, team: old.name)].map {
                TeamMember(member.user, $0)
            }
        }
        return team
    }

    /// Returns a grant if its recipient's list of shares lacks it, or shows another role.
    private func unlistedGrant(on item: DriveItem, to name: UserName) -> Grant? {
        guard let grant = self.survey.grants[item]?[name], self.survey.names.contains(name),
            self.survey.shares[.init(name: name, item: item)] != grant.role
        else { return nil }
        return grant
    }

    /// Returns notices for an item's unlisted grants. They supersede anything in the backup.
    private func notices(for item: Item, in drive: BucketName) -> [RestoredRow] {
        let place = DriveItem(item.number, in: drive)
        return (self.survey.grants[place] ?? [:]).keys.sorted().compactMap { name in
            guard let grant = self.unlistedGrant(on: place, to: name) else { return nil }
            let notice = ShareNotice(
                item: place, recipient: name, role: grant.role,
                name: item.number == .root ? drive.text : item.name.description,
                isFolder: item.isFolder, sharedBy: grant.grantedBy,
                change: .last(ofEntry: self.versionFloor))
            return RestoredRow(
                name: notice.key.name, content: .value(notice.encoded),
                valueBytes: notice.encoded.count)
        }
    }
}

/// A row to import, whose value may still depend on the new cluster.
public struct RestoredRow: Sendable {
    public let name: SlotRowName
    public let content: Content
    /// The approximate size of the value.
    public let valueBytes: Int

    public enum Content: Sendable {
        case value([UInt8])
        /// The closure returns the value, given the secret wrapped by the new master key.
        case secret(StoredSecret, @Sendable (_ envelope: [UInt8]) -> [UInt8])
        /// The row lacks the new nodes that store the chunk.
        case chunk(ChunkKey, ChunkRow, formerCode: ErasureCode?)
    }
}

extension ChunkReference {
    /// The reference without the old cluster's node IDs. Readers then ask the chunk's homes.
    fileprivate var withoutHolders: ChunkReference { self.with(\.holders, []) }
}

extension ManifestRow {
    fileprivate var withoutHolders: ManifestRow {
        let chunks = self.chunks.map(\.withoutHolders)
        guard !chunks.isEmpty else { return self }
        guard case .part(var part) = self else { return .root(.chunks(chunks)) }
        part.content = .chunks(chunks)
        return .part(part)
    }
}
