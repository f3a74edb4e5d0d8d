import OrderedStorage
import Primitives
import Wire

/// Returns one page of the old versions of a file that the subject may read, newest first.
@Wire public struct FileVersionsQuery: SubjectQuery, PagedQuery {
    public static let rules = QueryRules(tag: 67, mayAnswerFromMemory: false)

    @Label("of") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    @Limit(CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage
    /// Whether to fill in each version's `readers`, for a move to another drive.
    public private(set) var includesReaders = false
    public var after: KeySuffix?
    /// Whether to add the versions that the subject may not read, to find out what a deletion would
    /// destroy. They must not be shown to anyone.
    public var includesHidden = false

    public func answer(
        in drive: DriveView, from view: CatalogView
    ) throws -> Page<FileVersion, KeySuffix> {
        let target = try drive.require(self.path, for: self.subject, trash: .visible)
        let item = target.item
        // Most files of a move have no old version, and so need no readers.
        var known: [(name: UserName, access: ItemAccess)]?
        let policy = try drive.scanPolicy()
        let prefix = Tables.fileVersions.prefix(self.drive, item.number)
        return try PageBudget(self.limit, in: view).page(at: prefix, after: self.after?.bytes) {
            (row) throws(StoreError) in
            var version = try row.value()
            guard self.includesHidden || version.isReadable(by: self.subject, with: target.access)
            else { return nil }
            version.file = version.file.with(try drive.scanStatus(of: version.file, under: policy))
            guard self.includesReaders, version.readers.isEmpty else { return version }
            if known == nil { known = try self.otherReaders(of: target.path.items, in: drive) }
            let others = known ?? []
            let replaced = version.replacedChange
            version.readers =
                [self.subject.user]
                + others.filter { $0.access.seesHistory(at: replaced) }.map(\.name)
            return version
        }
    }

    /// Returns the owner and the grant recipients who may read a file, excluding the subject.
    ///
    /// - Parameter items: The file's ancestors from the root down, followed by the file.
    private func otherReaders(
        of items: [Item], in drive: DriveView
    ) throws(StoreError) -> [(name: UserName, access: ItemAccess)] {
        var names = try drive.owner().flatMap { UserName($0.text) }.map { [$0] } ?? []
        for item in items {
            let cursor = drive.view.scan(Tables.grants.prefix(self.drive, item.number))
            while names.count < FileVersion.maxReaders - 1, let name = try cursor.next()?.fields().2
            {
                if !names.contains(name) { names.append(name) }
            }
        }
        var readers: [(name: UserName, access: ItemAccess)] = []
        for name in names where name != self.subject.user {
            if let access = try drive.access(of: Subject(name), to: items) {
                readers.append((name, access))
            }
        }
        return readers
    }
}
