import OrderedStorage
import Primitives
import Wire

/// The grants, shares and charges in a backup. Each has a counterpart in another group.
struct DriveSurvey: AreaSurvey {
    /// A user or team, and an item that is shared with them.
    struct Recipient: Hashable {
        let name: UserName
        let item: DriveItem
    }

    private(set) var driveOwners: [BucketName: OwnerID] = [:]
    /// The grants by drive, item and recipient.
    private(set) var grants: [BucketName: [ItemNumber: [UserName: Grant]]] = [:]
    /// The roles in recipients' lists of shares.
    private(set) var shares: [Recipient: DriveRole] = [:]
    /// The bytes that buckets have charged to each drive.
    private(set) var chargedBytes: [BucketName: UInt64] = [:]

    mutating func note(_ row: SlotRowName, _ value: [UInt8]) throws(FormatError) {
        switch row.section {
        case Tables.buckets.section:
            let bucket = try Bucket(decoding: value)
            if bucket.isDrive { self.driveOwners[bucket.name] = bucket.owner }
        case Tables.grants.section:
            let (drive, item, name) = try Tables.grants.fields(ofKey: row.key)
            let grant = try Grant(decoding: value)
            self.grants[drive, default: [:]][item, default: [:]][name] = grant
        case Tables.shares.section:
            let notice = try Share(decoding: value).notice
            self.shares[Recipient(name: notice.recipient, item: notice.item)] = notice.role
        case Tables.charges.section:
            let drive = try Tables.charges.fields(ofKey: row.key)
            self.chargedBytes[drive] = try BucketCharges(decoding: value).totalBytes
        case _: break
        }
    }
}

extension RestoreContext {
    fileprivate var drives: DriveSurvey { self.survey(DriveSurvey.self) }

    fileprivate func hasAccount(_ name: UserName) -> Bool {
        self.survey(AccountSurvey.self).names.contains(name)
    }

    fileprivate func grants(on item: DriveItem) -> [UserName: Grant] {
        self.drives.grants[item.drive]?[item.number] ?? [:]
    }

    /// Returns a grant if its recipient's list of shares lacks it, or shows another role.
    fileprivate func unlistedGrant(on item: DriveItem, to name: UserName) -> Grant? {
        guard let grant = self.grants(on: item)[name], self.hasAccount(name),
            self.drives.shares[.init(name: name, item: item)] != grant.role
        else { return nil }
        return grant
    }

    /// Returns notices for an item's unlisted grants. They supersede anything in the backup.
    fileprivate func notices(for item: Item, in drive: BucketName) -> [ImportedRow] {
        let place = DriveItem(item.number, in: drive)
        return self.grants(on: place).keys.sorted().compactMap { name in
            guard let grant = self.unlistedGrant(on: place, to: name) else { return nil }
            let notice = ShareNotice(
                item: place, recipient: name, role: grant.role,
                name: item.number == .root ? drive.text : item.name.description,
                isFolder: item.isFolder, sharedBy: grant.grantedBy, change: self.lastChange)
            return ImportedRow(name: notice.key.name, value: notice.encoded)
        }
    }
}

extension RestoreRule where Key == InBucket, Value == Drive {
    /// Gives back what omitted rows had charged: those of buckets, and grants without a recipient.
    static var withoutDroppedCharges: Self {
        Self.rewritten { name, old, context in
            var drive = old
            let charged = context.drives.chargedBytes[name] ?? 0
            drive.reservedBytes -= min(drive.reservedBytes, charged)
            drive.bucketItems = 0
            for (_, grants) in context.drives.grants[name] ?? [:] {
                for (recipient, grant) in grants where !context.hasAccount(recipient) {
                    drive.addAuxiliaryItems(-1, paidBy: grant.payer)
                }
            }
            return drive
        }
    }
}

extension RestoreRule where Key == Tables.ItemKey, Value == Item {
    /// Gives the root the new restore generation, and requeues the notices of unlisted grants.
    static var withUnlistedGrants: Self {
        let rule = Self.rewritten { _, old, context in
            var item = old
            if item.number == .root { item.created = context.started }
            return item
        }
        return rule.adding { key, item, context in context.notices(for: item, in: key.0) }
    }
}

extension RestoreRule where Key == Tables.GrantKey, Value == Grant {
    /// Omits a grant to a missing user or team. Whoever gets the name later would inherit it.
    static var ifRecipientExists: Self {
        Self.rewritten { key, grant, context in context.hasAccount(key.2) ? grant : nil }
    }
}

extension RestoreRule where Value == Share {
    /// Omits a share that gives a role which the drive doesn't grant.
    static var ifStillGranted: Self {
        Self.rewritten { _, share, context in
            let notice = share.notice
            let isGranted = context.grants(on: notice.item)[notice.recipient] != nil
            let isOwner = context.drives.driveOwners[notice.item.drive] == notice.recipient.owner
            return notice.role == nil || isGranted || isOwner ? share : nil
        }
    }
}

extension RestoreRule where Value == ShareNotice {
    /// Omits a notice for which `withUnlistedGrants` adds a newer one.
    static var unlessSuperseded: Self {
        Self.rewritten { _, notice, context in
            context.unlistedGrant(on: notice.item, to: notice.recipient) == nil ? notice : nil
        }
    }
}

extension RestoreRule where Value == DriveJob {
    /// Fails a job, because a move that resumed could delete the source of an incomplete copy.
    static var failedIfRunning: Self {
        Self.rewritten { _, old, _ in
            var job = old
            if job.state == .running {
                let rest = job.rewind == nil ? "A partial copy may remain" : "Rewind again"
                job.state = .failed(reason: "The server was restored from a backup. \(rest)")
            }
            return job
        }
    }
}

extension RestoreRule where Value == Webhook {
    /// Skips the undelivered changes, which the old cluster may have sent, and rewraps the secret.
    static var withoutBacklog: Self {
        let rule = Self.rewritten { _, hook, context in hook.restored(after: context.lastChange) }
        return rule.rewrapping { $0.with(\.wrappedSecret, $1) }
    }
}

extension RestoreRule where Value == UsageSample {
    /// Delivers the sample again. The backup's copy for administrators may be older or newer, and
    /// this one supersedes it.
    static var undelivered: Self {
        Self.rewritten { _, old, context in
            var sample = old
            (sample.version, sample.isDelivered) = (context.lastChange, false)
            return sample
        }
    }
}
