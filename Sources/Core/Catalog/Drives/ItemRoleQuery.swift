import OrderedStorage
import Primitives
import Wire

/// Returns a subject's role on an item that isn't in the trash. Unlike `ItemQuery`, it also answers
/// uploaders.
@Wire public struct ItemRoleQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 22, mayAnswerFromMemory: true)

    @Label("_") public let item: DriveItem
    @Label("for") @Convertible public let subject: Subject

    public var drive: BucketName { self.item.drive }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> DriveRole {
        let found = try drive.find(ItemPath(from: self.item.number))
        guard found.item != nil, found.isPresent,
            let rights = try drive.rights(of: self.subject, to: found.items)
        else { throw DriveRefusal.noSuchItem }
        return rights.role
    }
}
