import OrderedStorage
import Primitives
import Wire

/// Replaces a folder's client-defined properties.
@Wire public struct SetProperties: ItemCommand {
    public static let rules = CommandRules(
        tag: 88, scope: .dataGroups, proposer: .edge, grows: true)

    /// At most `CatalogLimits.folderPropertyBytes` bytes. An empty value removes the properties.
    @Label("_") @Limit(CatalogLimits.folderPropertyBytes) public let properties: [UInt8]
    @Label("of") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    public private(set) var precondition: ItemPrecondition = .none

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let target = try tree.view.require(self.path, for: self.subject, as: .editor)
        guard target.item.isFolder else { throw DriveRefusal.wrongKind }
        return try tree.update("properties", of: target, if: self.precondition) {
            $0.properties = self.properties
        }
    }
}
