import OrderedStorage
import Primitives
import Wire

/// Returns an access key.
@Wire package struct AccessKeyQuery: Query {
    package static let rules = QueryRules(tag: 6, mayAnswerFromMemory: true)

    @Label("_") package let id: AccessKeyID

    package var slot: Slot? { self.id.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<AccessKey> {
        try view.accessKey(self.id).map { .found($0) } ?? .absent
    }

    package static func withoutSecrets(_ answer: AccessKey) -> AccessKey {
        answer.withoutSecret
    }
}
