import OrderedStorage
import Primitives
import Wire

/// Returns all keys for signing URLs.
@Wire package struct URLKeysQuery: Query {
    package static let rules = QueryRules(tag: 36, mayAnswerFromMemory: false)

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[URLKey]> {
        .found(try view.urlKeys())
    }

    package static func withoutSecrets(_ answer: [URLKey]) -> [URLKey] {
        answer.map(\.withoutPrivateKey)
    }
}
