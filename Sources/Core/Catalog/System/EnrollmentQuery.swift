import OrderedStorage
import Primitives
import Wire

/// Returns a node's record and enrollment. Either may be missing.
@Wire package struct EnrollmentQuery: Query {
    package static let rules = QueryRules(tag: 154, mayAnswerFromMemory: false)

    @Wire package struct Answer: WireMessage, Equatable {
        package let record: NodeRecord?
        package let enrollment: Enrollment?
    }

    @Label("_") package let node: NodeID

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Answer> {
        let key = Tables.enrollments[self.node]
        return .found(
            Answer(
                record: try view.node(self.node),
                enrollment: try view.get(key)))
    }
}
