import OrderedStorage
import Primitives
import Wire

/// Returns the group's applied position.
package struct AppliedQuery: Query {
    package static let rules = QueryRules(
        tag: 9, answerTag: 12, mayAnswerFromMemory: true)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<AppliedPosition> {
        .found(try view.applied() ?? .start)
    }
}

extension AppliedQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}
