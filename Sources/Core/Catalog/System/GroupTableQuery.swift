import OrderedStorage
import Primitives
import Wire

/// Returns the group table, or `.absent` before bootstrap.
package struct GroupTableQuery: Query {
    package static let rules = QueryRules(
        tag: 35, answerTag: 36, mayAnswerFromMemory: true)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<GroupTable> {
        try view.groupTable().map { .found($0) } ?? .absent
    }
}

extension GroupTableQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}
