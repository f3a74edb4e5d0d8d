import OrderedStorage
import Primitives
import Wire

/// Creates a folder in a drive.
@Wire public struct CreateFolder: ItemCommand {
    public static let rules = CommandRules(
        tag: 65, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    /// Whether to create missing parents and accept an existing folder, like `mkdir -p`.
    public private(set) var createsParents = false

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let found = try tree.view.find(self.path)
        try tree.view.require(.editor, of: self.subject, on: found.items)
        try found.requireSpelling(of: self.path)
        if let item = found.item {
            guard found.isPresent else { throw DriveRefusal.noSuchItem }
            guard self.createsParents, item.isFolder else { throw DriveRefusal.nameTaken }
            return try tree.report(item, in: found.folders, for: self.subject, as: nil)
        }
        try found.requireCreatable(createsParents: self.createsParents)
        let folders = try tree.createFolders(
            found.missing, in: found.folders, by: self.subject.user)
        guard let item = folders.last else {
            brokenInvariant("createFolders returns at least one folder")
        }
        return try tree.report(item, in: folders.dropLast(), for: self.subject, as: .created)
    }
}
