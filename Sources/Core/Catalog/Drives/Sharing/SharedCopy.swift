import OrderedStorage
import Primitives
import Wire

/// Ties a file that Share in Photos has published to its original. See `SharedCopySweep`.
@Wire public struct SharedCopy: WireMessage, Equatable {
    public let copy: ItemNumber
    public let original: DriveItem
    /// The drive's owner at the time, in whose name the copy is deleted.
    let user: UserName
    /// The change number at which the tie was recorded.
    let recorded: VersionID

    /// Returns the copy, or `nil` if it is no longer tied: it has been changed, renamed, moved or
    /// deleted, or a folder above it has been moved or deleted. Restoring doesn't tie it again.
    func tiedCopy(in drive: DriveView) throws(StoreError) -> (item: Item, folders: [Item])? {
        let found = try drive.find(ItemPath(from: self.copy))
        guard let item = found.item, found.isPresent, item.revision < self.recorded,
            found.folders.compactMap(\.arrivedChange).allSatisfy({ $0 < self.recorded })
        else { return nil }
        return (item, found.folders)
    }
}

/// Records a `SharedCopy`. The edge has checked that the user can read the original.
///
/// Only the drive's owner may, without a scope. The copy is deleted long after this command, when
/// anybody else could have lost their role.
@Wire public struct RecordSharedCopy: ItemCommand {
    public static let rules = CommandRules(
        tag: 290, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("of") public let original: DriveItem
    @Label("by") @Convertible public let subject: Subject

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let (entry, user) = (tree.entry, self.subject.user)
        guard user.owner == tree.owner else { throw DriveRefusal.noSuchItem }
        guard try entry.view.clusterVersion() >= .release04 else { throw DriveRefusal.forbidden }
        let target = try tree.view.require(self.path, for: self.subject, as: .manager)
        guard !target.item.isFolder else { throw DriveRefusal.wrongKind }
        let row = SharedCopy(
            copy: target.item.number, original: self.original, user: user, recorded: entry.version)
        try entry.set(Tables.sharedCopies[self.drive, row.copy], to: row)
        tree.drive.derived.hasSharedCopies = true
        // The original may have been deleted while it was being copied.
        try SharedCopySweep.schedule(in: tree)
        return try tree.report(target, as: nil)
    }
}

/// Returns one page of the copies that are tied to their originals, to the drive's owner.
@Wire public struct SharedCopiesQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 156, mayAnswerFromMemory: false)

    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    @Limit(CatalogLimits.listPage) public let limit: Int
    public let after: KeySuffix?

    public func answer(
        in drive: DriveView, from view: CatalogView
    ) throws -> Page<SharedCopy, KeySuffix> {
        guard try drive.owner() == self.subject.user.owner else { throw DriveRefusal.noSuchItem }
        _ = try drive.require(ItemPath(), for: self.subject)
        let rows = Tables.sharedCopies.prefix(self.drive)
        return try PageBudget(self.limit, in: view).page(at: rows, after: self.after?.bytes) {
            (row) throws(StoreError) in
            let tie = try row.value()
            return try tie.tiedCopy(in: drive) == nil ? nil : tie
        }
    }
}
