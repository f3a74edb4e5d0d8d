import OrderedStorage
import Primitives
import Wire

/// Returns a client session.
package struct SessionQuery: Query {
    package static let rules = QueryRules(
        tag: 8, answerTag: 11, mayAnswerFromMemory: true)

    package let session: SessionID

    package init(_ session: SessionID) {
        self.session = session
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Session> {
        try view.session(self.session).map { .found($0) } ?? .absent
    }
}

extension SessionQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.session.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try SessionID(reader.read()))
    }
}
