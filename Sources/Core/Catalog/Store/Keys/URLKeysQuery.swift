import OrderedStorage
import Primitives
import Wire

/// Returns all keys for signing URLs.
@Wire public struct URLKeysQuery: Query {
    public static let rules = QueryRules(tag: 36, mayAnswerFromMemory: false)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[URLKey]> {
        .found(try view.urlKeys())
    }

    public static func withoutSecrets(_ answer: [URLKey]) -> [URLKey] {
        answer.map(\.withoutPrivateKey)
    }
}
