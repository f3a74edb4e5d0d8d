import OrderedStorage
import Primitives
import Wire

extension CatalogView {
    /// Returns up to `limit` undelivered notices from the slots that the group owns.
    package func shareNotices(
        after last: ShareNotice? = nil, limit: Int
    ) throws(StoreError) -> [ShareNotice] {
        let key = last.map { CatalogKeys.shareNotice($0) }
        return try self.ownedRows(.shareNotice, after: key, limit: limit) { $0.item.drive.slot }
    }

    /// Returns up to `limit` queued notifications from the slots that the group owns.
    package func queuedNotifications(
        after last: UserNotification? = nil, limit: Int
    ) throws(StoreError) -> [UserNotification] {
        try self.ownedRows(.notification, after: last?.topic, limit: limit) { $0.origin.slot }
    }

    private func ownedRows<Row: WireMessage>(
        _ kind: CatalogKeys.Kind, after key: [UInt8]?, limit: Int, slot: (Row) -> Slot
    ) throws(StoreError) -> [Row] {
        let cursor = self.scan([kind.rawValue], after: key)
        var rows: [Row] = []
        while rows.count < limit, let pair = try cursor.next() {
            let row: Row = try Self.decode(pair.value, of: CatalogFamilies.rows, pair.key)
            if case .owned = try self.ownership(of: slot(row)) { rows.append(row) }
        }
        return rows
    }

    func links(to item: DriveItem) throws(StoreError) -> [DriveLink] {
        let cursor = self.scan(CatalogKeys.links(to: item), after: nil)
        var links: [DriveLink] = []
        while let row = try cursor.next() {
            links.append(try self.link(indexedAs: row.key, in: item.drive))
        }
        return links
    }

    /// Returns the link that a key in the link index refers to.
    func link(indexedAs key: [UInt8], in drive: BucketName) throws(StoreError) -> DriveLink {
        guard let token = TokenHash(sha256: Array(key.suffix(TokenHash.bytes))),
            let link = try self.row(
                CatalogFamilies.rows, CatalogKeys.driveLink(token, in: drive.slot),
                as: DriveLink.self)
        else { throw .corrupt("the link index of \(drive) refers to a missing link") }
        return link
    }

    /// Returns up to `limit` users with a running job that has recorded no progress since `time`,
    /// which means that its edge has failed.
    package func usersWithStalledJobs(
        since time: Timestamp, limit: Int
    ) throws(StoreError) -> [UserName] {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: [CatalogKeys.Kind.driveJob.rawValue]))
        var users: [UserName] = []
        while users.count < limit, let row = try cursor.next() {
            let job: DriveJob = try Self.decode(row.value, of: CatalogFamilies.rows, row.key)
            guard job.state == .running, job.updated < time, users.last != job.user,
                case .owned = try self.ownership(of: job.user.slot)
            else { continue }
            users.append(job.user)
        }
        return users
    }

    func jobs(of user: UserName) throws(StoreError) -> [DriveJob] {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.jobs(of: user)))
        var jobs: [DriveJob] = []
        while let row = try cursor.next() {
            jobs.append(try Self.decode(row.value, of: CatalogFamilies.rows, row.key))
        }
        return jobs
    }

    // MARK: Mounts

    func mounts(of user: UserName) throws(StoreError) -> MountTable {
        try self.row(CatalogFamilies.rows, CatalogKeys.mounts(of: user), as: MountTable.self)
            ?? MountTable(revision: VersionID(rawValue: 0), mounts: [])
    }

    /// Returns whether the root of the user's own drive contains an item with this name.
    func hasOwnItem(_ name: ItemName, of user: UserName) throws(StoreError) -> Bool {
        try self.drive(user.drive).item(at: .child(of: .root, key: name.key)) != nil
    }
}
