import OrderedStorage
import Primitives
import Wire

/// Returns the cluster's row, or `.absent` before bootstrap.
@Wire public struct ClusterQuery: Query {
    public static let rules = QueryRules(tag: 32, mayAnswerFromMemory: true)

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Cluster> {
        try view.cluster().map { .found($0) } ?? .absent
    }

    public static func withoutSecrets(_ answer: Cluster) -> Cluster {
        Cluster(id: answer.id, created: answer.created, firstAccessKey: nil)
    }
}
