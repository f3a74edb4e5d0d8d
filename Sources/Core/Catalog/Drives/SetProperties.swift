import OrderedStorage
import Primitives
import Wire

/// Replaces a folder's client-defined properties.
@Wire package struct SetProperties: DriveCommand {
    package static let rules = CommandRules(
        tag: 88, scope: .dataGroups, proposer: .edge, grows: true)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    /// At most `CatalogLimits.folderPropertyBytes` bytes. An empty value removes the properties.
    @Limit(CatalogLimits.folderPropertyBytes) package let properties: [UInt8]
    package let precondition: ItemPrecondition

    package init(
        _ properties: [UInt8], of path: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible, precondition: ItemPrecondition = .none
    ) {
        self.properties = properties
        self.path = path
        self.drive = drive
        self.subject = subject.subject
        self.precondition = precondition
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let found = try tree.view.find(self.path)
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: found.items) {
            return .driveRefused(refusal)
        }
        guard let item = found.item, found.isPresent else { return .driveRefused(.noSuchItem) }
        guard item.isFolder else { return .driveRefused(.wrongKind) }
        guard self.precondition.holds(for: item) else { return .driveRefused(.changed) }
        var changed = item
        changed.properties = self.properties
        changed.markUpdated(by: self.subject.user, entry)
        try tree.write(changed, from: item)
        let folders = tree.propagate(found.folders, FolderDelta())
        return try tree.report(
            changed, in: folders, for: self.subject, as: .changed, [.changed: "properties"])
    }
}
