import OrderedStorage
import Primitives
import Wire

/// Returns all keys for signing links.
@Wire package struct LinkKeysQuery: Query {
    package static let rules = QueryRules(tag: 36, mayAnswerFromMemory: false)

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[LinkKey]> {
        .found(try view.linkKeys())
    }

    package static func withoutSecrets(_ answer: [LinkKey]) -> [LinkKey] {
        answer.map(\.withoutPrivateKey)
    }
}
