import OrderedStorage
import Primitives
import Wire

/// Returns the cluster's row, or `.absent` before bootstrap.
@Wire package struct ClusterQuery: Query {
    package static let rules = QueryRules(tag: 32, mayAnswerFromMemory: true)

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Cluster> {
        try view.cluster().map { .found($0) } ?? .absent
    }

    package static func withoutSecrets(_ answer: Cluster) -> Cluster {
        Cluster(id: answer.id, created: answer.created, firstAccessKey: nil)
    }
}
