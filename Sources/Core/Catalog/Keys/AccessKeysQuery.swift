import OrderedStorage
import Primitives
import Wire

/// Returns one page of the group's access keys.
@Wire package struct AccessKeysQuery: Query {
    package static let rules = QueryRules(tag: 144, mayAnswerFromMemory: false)

    @Label("_") package let list: ListAccessKeys

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<AccessKeyPage> {
        .found(AccessKeyPage(try view.accessKeys(self.list), of: try view.ownedSlots()))
    }

    package static func withoutSecrets(_ answer: AccessKeyPage) -> AccessKeyPage {
        answer.map(\.withoutSecret)
    }
}

package typealias AccessKeyPage = GroupPage<AccessKey, AccessKeyID>
