import OrderedStorage
import Primitives
import Wire

/// Returns the group's `MasterKeys`.
package struct MasterKeysQuery: Query {
    package static let rules = QueryRules(
        tag: 192, answerTag: 192, mayAnswerFromMemory: true)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<MasterKeys> {
        .found(try view.masterKeys())
    }
}

extension MasterKeysQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}
