import OrderedStorage
import Primitives
import Wire

/// Replaces a folder's client-defined properties.
@Wire package struct SetProperties: ItemCommand {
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

    package func apply(to tree: DriveTree) throws -> DriveOutcome {
        let target = try tree.view.require(self.path, for: self.subject, as: .editor)
        guard target.item.isFolder else { throw DriveRefusal.wrongKind }
        return try tree.update("properties", of: target, if: self.precondition) {
            $0.properties = self.properties
        }
    }
}
