import OrderedStorage
import Primitives
import Wire

/// Replaces a file's attributes and modification time, or its executable bit, without creating a
/// new version.
@Wire package struct SetFileMetadata: DriveCommand {
    package static let rules = CommandRules(
        tag: 92, scope: .dataGroups, proposer: .edge, grows: true)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    package let attributes: ObjectAttributes
    /// See `FileDetails.modifiedNanoseconds`.
    package let modifiedNanoseconds: Int64?
    package let precondition: ItemPrecondition
    /// If set, only the executable bit changes.
    package private(set) var isExecutable: Bool?

    package init(
        _ path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible,
        attributes: ObjectAttributes, modifiedNanoseconds: Int64?,
        precondition: ItemPrecondition = .none
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.attributes = attributes
        self.modifiedNanoseconds = modifiedNanoseconds
        self.precondition = precondition
    }

    package init(
        _ path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible,
        isExecutable: Bool, precondition: ItemPrecondition = .none
    ) {
        self.init(
            path, in: drive, by: subject, attributes: ObjectAttributes(), modifiedNanoseconds: nil,
            precondition: precondition)
        self.isExecutable = isExecutable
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
        guard let file = item.file else { return .driveRefused(.wrongKind) }
        guard self.precondition.holds(for: item) else { return .driveRefused(.changed) }
        var (head, details) = (file.head, file.details)
        if let isExecutable {
            details.isExecutable = isExecutable
        } else {
            details.modifiedNanoseconds = self.modifiedNanoseconds
            head = head.copied(as: head.version, at: head.modified, self.attributes)
        }
        var changed = item
        changed.content = .file(StoredFile(head: head, details: details))
        changed.markUpdated(by: self.subject.user, entry)
        try tree.write(changed, from: item)
        let folders = tree.propagate(found.folders, FolderDelta())
        return try tree.report(
            changed, in: folders, for: self.subject, as: .changed, [.changed: "metadata"])
    }
}
