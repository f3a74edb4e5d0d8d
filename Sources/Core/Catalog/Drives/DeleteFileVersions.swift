import OrderedStorage
import Primitives
import Wire

/// Permanently deletes old versions of a file, newest first. Requires the manager role.
///
/// Versions that were replaced before the manager got access to the file are kept.
@Wire public struct DeleteFileVersions: DriveCommand {
    public static let rules = CommandRules(
        tag: 221, scope: .dataGroups, proposer: .edge, destroysHistory: true)

    /// The maximum number of rows that one command reads and writes for the versions.
    private static let maxRows = 1_024

    public let drive: BucketName
    public let subject: Subject
    public let path: ItemPath
    /// The first and the last of the versions to delete. The current version is never deleted.
    private let oldest: VersionID
    private let latest: VersionID

    public init(
        _ versions: ClosedRange<VersionID>, of path: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        (self.oldest, self.latest) = (versions.lowerBound, versions.upperBound)
    }

    @Wire public enum Outcome: CommandOutcome {
        /// `next` is the newest version that is still to be examined, or `nil` if none is left.
        @Tag(221) case fileVersionsDeleted(count: UInt32, next: VersionID?)
        @Tag(85) case driveRefused(DriveRefusal)
    }

    private var isWellFormed: Bool { self.oldest <= self.latest }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .driveRefused(reason) }

    public func apply(to tree: DriveTree) throws -> Outcome {
        let entry = tree.entry
        let target = try tree.view.require(self.path, for: self.subject, trash: .visible)
        let item = target.item
        let access = target.access
        guard access.role >= .manager else { throw DriveRefusal.forbidden }
        guard !item.isFolder else { throw DriveRefusal.wrongKind }
        let saves = try RetainedSaves(tree: tree).delete(
            self.oldest...self.latest, of: item.number, seenWith: access)
        guard let saves else { return .fileVersionsDeleted(count: 0, next: self.latest) }
        let cursor = tree.entry.view.scan(Tables.fileVersions.prefix(tree.name, item.number))
        cursor.seek(Tables.fileVersions[self.drive, item.number, self.latest])
        // Replaced saves aren't listed, so they count only if one was asked for.
        var (count, rowsLeft) = (self.oldest == self.latest ? saves : 0, Self.maxRows)
        var next: VersionID?
        while let row = try cursor.next() {
            let version = try row.value()
            guard (self.oldest...self.latest).contains(version.file.head.version) else { break }
            guard rowsLeft > 0 else {
                next = version.file.head.version
                break
            }
            rowsLeft -= version.rowsToDelete
            // Hidden versions from another drive count against this drive's allowance, so delete
            // them too.
            guard
                access.seesHistory(at: version.replacedChange)
                    || version.isReadable(by: self.subject, with: access)
            else { continue }
            try tree.allowance.deleteVersion(at: row.key)
            count += 1
        }
        if count > 0 {
            try entry.audit(
                .versionsDeleted, by: self.subject, item: item.number, name: tree.title(of: item),
                in: self.drive, count: count)
        }
        return .fileVersionsDeleted(count: count, next: next)
    }
}
