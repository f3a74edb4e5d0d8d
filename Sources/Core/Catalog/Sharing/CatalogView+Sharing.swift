package import OrderedStorage
package import Primitives
internal import Wire

extension CatalogView {
    /// Notices that are still to be told, of slots that the group owns.
    package func shareNotices(limit: Int) throws(StoreFault) -> [ShareNotice] {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: [CatalogKeys.Kind.shareNotice.rawValue]))
        var notices: [ShareNotice] = []
        while notices.count < limit, let row = try cursor.next() {
            let notice: ShareNotice = try Self.decode(row.value, of: CatalogFamilies.rows, row.key)
            if case .owned = try self.ownership(of: notice.item.drive.slot) {
                notices.append(notice)
            }
        }
        return notices
    }

    func links(to item: DriveItem) throws(StoreFault) -> [DriveLink] {
        try self.links(CatalogKeys.links(to: item), in: item.drive, limit: .max)
    }

    /// The links to any item of a drive.
    func links(in drive: BucketName, limit: Int) throws(StoreFault) -> [DriveLink] {
        try self.links(CatalogKeys.links(in: drive), in: drive, limit: limit)
    }

    private func links(
        _ prefix: [UInt8], in drive: BucketName, limit: Int
    ) throws(StoreFault) -> [DriveLink] {
        let cursor = self.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        var links: [DriveLink] = []
        while links.count < limit, let row = try cursor.next() {
            links.append(try self.link(indexedAs: row.key, in: drive))
        }
        return links
    }

    /// The link that a key of the index by item names.
    func link(indexedAs key: [UInt8], in drive: BucketName) throws(StoreFault) -> DriveLink {
        guard let token = SessionToken(sha256: Array(key.suffix(SessionToken.bytes))),
            let link = try self.row(
                CatalogFamilies.rows, CatalogKeys.driveLink(token, in: drive.slot),
                as: DriveLink.self)
        else { throw .corrupt("a link in \(drive) is indexed and not there") }
        return link
    }

    /// People with a job of which nothing was written down since a time: its edge has died.
    package func peopleWithSilentJobs(
        since time: Timestamp, limit: Int
    ) throws(StoreFault) -> [PersonName] {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: [CatalogKeys.Kind.driveJob.rawValue]))
        var people: [PersonName] = []
        while people.count < limit, let row = try cursor.next() {
            let job: DriveJob = try Self.decode(row.value, of: CatalogFamilies.rows, row.key)
            guard job.state == .running, job.updated < time, people.last != job.person,
                case .owned = try self.ownership(of: job.person.slot)
            else { continue }
            people.append(job.person)
        }
        return people
    }

    func jobs(of person: PersonName) throws(StoreFault) -> [DriveJob] {
        let cursor = self.scan(
            CatalogFamilies.rows, KeyRange(prefix: CatalogKeys.jobs(of: person)))
        var jobs: [DriveJob] = []
        while let row = try cursor.next() {
            jobs.append(try Self.decode(row.value, of: CatalogFamilies.rows, row.key))
        }
        return jobs
    }

    // MARK: Mounts

    func mounts(of person: PersonName) throws(StoreFault) -> MountTable {
        try self.row(CatalogFamilies.rows, CatalogKeys.mounts(of: person), as: MountTable.self)
            ?? MountTable(revision: VersionID(rawValue: 0), mounts: [])
    }

    /// Whether the root of the person's drive has an item of this name.
    func hasOwnItem(_ name: ItemName, of person: PersonName) throws(StoreFault) -> Bool {
        try self.drive(person.drive).item(at: .child(of: .root, key: name.key)) != nil
    }
}
