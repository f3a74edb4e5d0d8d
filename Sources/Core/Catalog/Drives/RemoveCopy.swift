import OrderedStorage
import Primitives
import Wire

/// Shows that a job has created an item, and that nobody else has changed the item itself.
///
/// `DriveTree` sets it on each item that is created for a `Subject.job`. It takes the mark off when
/// another subject writes, renames, moves or deletes the item, and nothing ever puts it back.
@Wire public struct JobMark: WireMessage, Equatable {
    public let id: UInt64
    /// Whether nobody else has changed anything below the item either.
    public internal(set) var isIntact = true
}

/// Removes an item that a failed job has created, if its `JobMark` is intact.
///
/// The mark decides, and not the user's role or the path. Suppose that ben, an editor, copies a
/// folder to ada's shared/copy, renames that, and gives its name to her folder contracts. The path
/// now leads to her folder, which has no mark, so the command is refused as `changed`. On the other
/// hand, it removes what his job has left there even after she has revoked his share.
@Wire public struct RemoveCopy: ItemCommand {
    public static let rules = CommandRules(tag: 260, scope: .dataGroups, proposer: .edge)

    @Label("_") public let path: ItemPath
    @Label("in") public let drive: BucketName
    /// The job's user, with `Subject.job`.
    @Label("by") public let subject: Subject
    /// Whether to delete the item permanently, instead of moving it to the trash.
    public let purges: Bool

    /// Returns whether the command may remove an item.
    func covers(_ item: Item?) -> Bool {
        self.subject.job.map {
            item?.job == JobMark(id: $0) || PlantedBug.cleanUpOthersItems.isPlanted
        } ?? false
    }

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let found = try tree.view.find(self.path)
        guard let item = found.item, found.isPresent else { throw DriveRefusal.noSuchItem }
        guard self.covers(item) else { throw DriveRefusal.changed }
        let deleted = try tree.delete(item, in: found.folders, by: self.subject.user)
        if self.purges { try tree.purge(deleted) }
        return try tree.report(
            deleted, in: found.folders, for: self.subject,
            as: self.purges ? .permanentlyDeleted : .deleted)
    }
}
