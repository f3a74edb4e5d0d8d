import OrderedStorage
import Primitives
import Wire

/// Creates a folder in a drive.
@Wire package struct CreateFolder: DriveCommand {
    package static let rules = CommandRules(
        tag: 65, scope: .dataGroups, proposer: .edge, grows: true)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    /// Whether to create missing parents and accept an existing folder, like `mkdir -p`.
    package let createsParents: Bool

    package init(
        _ path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible,
        createsParents: Bool = false
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.createsParents = createsParents
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let found = try tree.view.find(self.path)
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: found.items) {
            return .driveRefused(refusal)
        }
        if let item = found.item {
            guard found.isPresent else { return .driveRefused(.noSuchItem) }
            return self.createsParents && item.isFolder
                ? try tree.report(item, in: found.folders, for: self.subject, as: nil)
                : .driveRefused(.nameTaken)
        }
        if let refusal = found.refusalToCreate(createsParents: self.createsParents) {
            return .driveRefused(refusal)
        }
        let folders = try tree.createFolders(
            found.missing, in: found.folders, by: self.subject.user)
        guard let item = folders.last else {
            brokenInvariant("createFolders returns at least one folder")
        }
        return try tree.report(item, in: folders.dropLast(), for: self.subject, as: .created)
    }
}
