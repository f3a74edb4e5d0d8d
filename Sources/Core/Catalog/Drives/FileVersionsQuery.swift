import OrderedStorage
import Primitives
import Wire

/// Returns one page of the old versions of a file that the subject may read, newest first.
@Wire package struct FileVersionsQuery: PagedQuery {
    package static let rules = QueryRules(tag: 67, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    @Limit(CatalogLimits.listPage) package let limit: Int
    /// Whether to fill in each version's `readers`, for a move to another drive.
    package let includesReaders: Bool
    package var after: KeySuffix?

    package init(
        of path: ItemPath, in drive: BucketName, for subject: some SubjectConvertible,
        limit: Int = CatalogLimits.listPage, includesReaders: Bool = false
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.limit = limit
        self.includesReaders = includesReaders
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<FileVersion, KeySuffix>> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        let found = try drive.find(self.path)
        guard let item = found.item,
            let access = try drive.access(of: self.subject, to: found.items, ownedBy: owner),
            found.isVisible(with: access)
        else { return .absent }
        let others =
            self.includesReaders
            ? try self.otherReaders(of: found.items, in: drive, ownedBy: owner) : nil
        let prefix = CatalogKeys.fileVersions(of: item.number, in: self.drive)
        return .found(
            try PageBudget(self.limit, in: view).page(at: prefix, after: self.after?.bytes) {
                (row) throws(StoreError) in
                var version = try row.decoded(as: FileVersion.self)
                guard version.isReadable(by: self.subject, with: access) else { return nil }
                guard let others, version.readers.isEmpty else { return version }
                let replaced = version.replacedChange
                version.readers =
                    [self.subject.user]
                    + others.filter { $0.access.seesHistory(at: replaced) }.map(\.name)
                return version
            })
    }

    /// Returns the owner and the grant recipients who may read a file, excluding the subject.
    ///
    /// - Parameter items: The file's ancestors from the root down, followed by the file.
    private func otherReaders(
        of items: [Item], in drive: DriveView, ownedBy owner: OwnerID
    ) throws(StoreError) -> [(name: UserName, access: ItemAccess)] {
        var names = UserName(owner.text).map { [$0] } ?? []
        for item in items {
            let prefix = CatalogKeys.grants(on: item.number, in: self.drive)
            let cursor = drive.view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
            while names.count < FileVersion.maxReaders - 1, let row = try cursor.next() {
                let name = try CatalogKeys.grant(ofKey: row.key).1
                if !names.contains(name) { names.append(name) }
            }
        }
        var readers: [(name: UserName, access: ItemAccess)] = []
        for name in names where name != self.subject.user {
            if let access = try drive.access(of: Subject(name), to: items, ownedBy: owner) {
                readers.append((name, access))
            }
        }
        return readers
    }
}
