import OrderedStorage
import Primitives
import Wire

/// Replaces a folder's client-defined properties.
package struct SetProperties: DriveCommand {
    package static let rules = CommandRules(
        tag: 88, scope: .dataGroups, proposer: .edge, grows: true)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    /// At most `CatalogLimits.folderPropertyBytes` bytes. An empty value removes the properties.
    package let properties: [UInt8]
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

extension SetProperties: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.writeBytes(self.properties)
        writer.write(self.precondition)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let path = try ItemPath(from: &reader)
        let properties = Array(
            try reader.readBytes(field: "properties", limit: CatalogLimits.folderPropertyBytes))
        self.init(
            properties, of: path, in: drive, by: subject,
            precondition: try ItemPrecondition(from: &reader))
    }
}
