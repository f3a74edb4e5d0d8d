import OrderedStorage
import Primitives
import Wire

/// Returns one page of the group's access keys.
@Wire public struct AccessKeysQuery: Query {
    public static let rules = QueryRules(tag: 144, mayAnswerFromMemory: false)

    @Label("_") public let list: ListAccessKeys

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<AccessKeyPage> {
        .found(AccessKeyPage(try view.accessKeys(self.list), of: try view.ownedSlots()))
    }

    public static func withoutSecrets(_ answer: AccessKeyPage) -> AccessKeyPage {
        answer.map(\.withoutSecret)
    }
}

public typealias AccessKeyPage = GroupPage<AccessKey, AccessKeyID>
