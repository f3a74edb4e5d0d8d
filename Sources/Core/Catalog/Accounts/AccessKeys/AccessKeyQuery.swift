import OrderedStorage
import Primitives
import Wire

/// Returns an access key.
@Wire public struct AccessKeyQuery: Query {
    public static let rules = QueryRules(tag: 6, mayAnswerFromMemory: true)

    @Label("_") public let id: AccessKeyID

    public var slot: Slot? { self.id.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<AccessKey> {
        QueryResult(try view.accessKey(self.id))
    }

    public static func withoutSecrets(_ answer: AccessKey) -> AccessKey {
        answer.withoutSecret
    }
}
