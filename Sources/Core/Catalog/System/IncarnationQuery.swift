package import OrderedStorage
package import Primitives
internal import Wire

/// Returns the highest incarnation allocated so far.
package struct IncarnationQuery: Query {
    package static let rules = QueryRules(
        tag: 37, answerTag: 38, mayAnswerFromMemory: true)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<UInt64> {
        .found(try view.maxIncarnation())
    }

    package static func write(_ answer: UInt64, into writer: inout ByteWriter) {
        writer.write(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> UInt64 {
        try reader.read()
    }
}

extension IncarnationQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}
