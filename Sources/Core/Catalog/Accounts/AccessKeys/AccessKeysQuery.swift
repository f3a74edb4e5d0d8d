import OrderedStorage
import Primitives
import Wire

/// Returns one page of the group's access keys, ordered by slot and ID.
@Wire public struct AccessKeysQuery: Query {
    public static let rules = QueryRules(tag: 144, mayAnswerFromMemory: false)

    /// The page begins after this key.
    public private(set) var after: AccessKeyID?
    @Limit(CatalogLimits.accessKeyPage)
    public private(set) var limit: Int = CatalogLimits.accessKeyPage

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<AccessKeyPage> {
        .found(AccessKeyPage(try self.page(in: view), of: try view.ownedSlots()))
    }

    /// Skips slots that the group doesn't own, whose rows may still be being imported.
    public func page(in view: CatalogView) throws(StoreError) -> Page<AccessKey, AccessKeyID> {
        try view.ownedPage(of: Tables.accessKeys, after: self.after, limit: self.limit)
    }

    public static func withoutSecrets(_ answer: AccessKeyPage) -> AccessKeyPage {
        answer.map(\.withoutSecret)
    }
}

public typealias AccessKeyPage = GroupPage<AccessKey, AccessKeyID>
