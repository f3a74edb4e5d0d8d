import OrderedStorage
import Primitives
import Wire

/// Returns the cluster's row, or `.absent` before bootstrap.
@Wire public struct ClusterQuery: Query {
    public static let rules = QueryRules(tag: 32, mayAnswerFromMemory: true)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Cluster> {
        QueryResult(try view.cluster())
    }

    public static func withoutSecrets(_ answer: Cluster) -> Cluster {
        answer.with(\.firstAccessKey, nil)
    }
}
