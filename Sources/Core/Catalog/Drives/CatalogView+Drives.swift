import OrderedStorage
import Primitives
import Wire

extension CatalogView {
    public func drive(_ name: BucketName) -> DriveView { DriveView(self, name) }

    public func indexBuild() throws(StoreError) -> IndexBuild? {
        try self.get(Tables.indexBuild.key)
    }

    /// Returns the coverage of the last `CoverNewDrives`.
    public func coverageOfNewDrives() throws(StoreError) -> Coverage {
        try self.get(Tables.coverage.key) ?? Coverage()
    }

    // MARK: Sharing

    /// Returns up to `limit` undelivered notices from the slots that the group owns.
    ///
    /// - Parameter skipsDrive: Whether to also skip the other notices of the drive of `last`.
    public func shareNotices(
        after last: ShareNotice? = nil, skipsDrive: Bool = false, limit: Int
    ) throws(StoreError) -> [ShareNotice] {
        let start = last.flatMap {
            skipsDrive ? Tables.shareNotices.prefix($0.item.drive).keys.end : $0.key.bytes + [0]
        }
        return try self.ownedValues(Tables.shareNotices.all.from(start), limit: limit)
    }

    /// Returns up to `limit` queued notifications from the slots that the group owns.
    public func queuedNotifications(
        after last: UserNotification? = nil, skipsDrive: Bool = false, limit: Int
    ) throws(StoreError) -> [UserNotification] {
        let start = last.flatMap {
            skipsDrive ? Tables.notifications.prefix($0.origin).keys.end : $0.topic.bytes + [0]
        }
        return try self.ownedValues(Tables.notifications.all.from(start), limit: limit)
    }

    /// Returns the first queued audit entries, after those with the slot and drive of `last`.
    public func queuedAudit(after last: QueuedAudit? = nil, limit: Int) throws(StoreError)
        -> [QueuedAudit]
    {
        let start = last.flatMap { Tables.queuedAudit.prefix($0.slot, $0.drive).keys.end }
        return try self.ownedValues(Tables.queuedAudit.all.from(start), limit: limit)
    }

    /// Returns the first mails in the group's outbox, by user.
    public func queuedMail(limit: Int) throws(StoreError) -> [QueuedMail] {
        try self.ownedValues(Tables.outbox.all, limit: limit)
    }

    public func isQueued(_ mail: QueuedMail) throws(StoreError) -> Bool {
        try self.owns(mail.user.slot) ? self.contains(mail.key) : false
    }

    func links(to item: DriveItem) throws(StoreError) -> [ShareLink] {
        try self.collect(Tables.linksByItem.prefix(item.drive, item.number)) {
            (row) throws(StoreError) in try self.link(indexedAs: row.key, in: item.drive)
        }
    }

    /// Returns the link that a key in the link index refers to.
    func link(indexedAs key: RowKey<Void>, in drive: BucketName) throws(StoreError) -> ShareLink {
        guard let link = try self.get(Tables.links[drive.slot, key.bytes.suffix(TokenHash.bytes)])
        else { throw .corrupt("the link index of \(drive) refers to a missing link") }
        return link
    }

    /// Returns up to `limit` users with a running job that has recorded no progress since `time`,
    /// which means that its edge has failed. It reads one page of the jobs.
    public func usersWithStalledJobs(
        since time: Timestamp, after last: DriveJob?, limit: Int
    ) throws(StoreError) -> Page<UserName, DriveJob> {
        let cursor = self.scan(Tables.jobs.all.after(last.map { ($0.user.drive, $0.id) }))
        var page = Page<UserName, DriveJob>()
        for _ in 0..<CatalogLimits.listPage where page.count < limit {
            page.next = try cursor.next()?.value()
            guard let job = page.next else { break }
            guard job.state == .running, job.updated < time, page.last != job.user,
                try self.owns(job.user.slot)
            else { continue }
            page.items.append(job.user)
        }
        return page
    }

    func jobs(of user: UserName) throws(StoreError) -> [DriveJob] {
        try self.values(Tables.jobs.prefix(user.drive))
    }

    // MARK: Mounts

    func mounts(of user: UserName) throws(StoreError) -> MountTable {
        try self.get(Tables.mounts[user])
            ?? MountTable(revision: VersionID(rawValue: 0), mounts: [])
    }

    /// Returns whether the root of the user's own drive contains an item with this name.
    func hasOwnItem(_ name: ItemName, of user: UserName) throws(StoreError) -> Bool {
        try self.drive(user.drive).item(at: .child(of: .root, key: name.key)) != nil
    }
}

/// The uploads of files.
extension CatalogView {
    func fileUpload(_ name: UploadName) throws(StoreError) -> FileUpload? {
        try self.get(Tables.fileUploads[name.bucket, name.id])
    }

    /// Returns a user's unfinished file uploads whose resume keys begin with `prefix`.
    func fileUploads(
        of user: UserName, in drive: BucketName, startingWith prefix: [UInt8] = []
    ) throws(StoreError) -> [FileUpload] {
        var uploads: [FileUpload] = []
        for kind in [ClaimKind.upload, .linkUpload] {
            let rows = kind.rows(of: user, in: drive, startingWith: prefix)
            uploads += try self.collect(rows, self.fileUpload(claimedBy:))
        }
        return uploads
    }

    func fileUpload(claimedBy row: ScannedRow<Tables.ClaimKey, Void>) throws(StoreError)
        -> FileUpload?
    {
        let (drive, _, (kind, _, id)) = try row.fields()
        return kind == .lock ? nil : try self.get(Tables.fileUploads[drive, UploadID(rawValue: id)])
    }
}
