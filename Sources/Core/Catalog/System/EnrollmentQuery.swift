import OrderedStorage
import Primitives
import Wire

/// Returns a node's record and enrollment. Either may be missing.
@Wire public struct EnrollmentQuery: Query {
    public static let rules = QueryRules(tag: 154, mayAnswerFromMemory: false)

    @Wire public struct Answer: WireMessage, Equatable {
        public let record: NodeRecord?
        public let enrollment: Enrollment?
    }

    @Label("_") public let node: NodeID

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Answer> {
        let key = Tables.enrollments[self.node]
        return .found(
            Answer(
                record: try view.node(self.node),
                enrollment: try view.get(key)))
    }
}
