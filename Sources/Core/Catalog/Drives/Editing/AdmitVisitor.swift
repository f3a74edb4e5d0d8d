import OrderedStorage
import Primitives
import Wire

/// Records that a link's visitor is about to join a file's editors.
///
/// What the visitor types reaches users' browsers through the relay, and any of those may save it.
/// So from now on, each `SaveText` of the file counts as a stranger's upload for virus scanning.
/// That never ends, since a browser may keep the text in a draft long after the link has gone.
@Wire public struct AdmitVisitor: ItemCommand {
    public static let rules = CommandRules(
        tag: 29, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("to") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let target = try tree.view.require(self.path, for: self.subject, as: .editor)
        guard !target.item.isFolder else { throw DriveRefusal.wrongKind }
        let key = Tables.editing[self.drive, target.item.number]
        var row = try tree.entry.view.get(key) ?? EditingRow(updated: tree.entry.now)
        if !row.hadVisitor {
            row.hadVisitor = true
            tree.drive.derived.wasEdited = true
            try tree.entry.set(key, to: row)
        }
        return .itemChanged(target.located)
    }
}
