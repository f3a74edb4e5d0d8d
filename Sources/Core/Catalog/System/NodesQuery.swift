import OrderedStorage
import Primitives
import Wire

/// Returns all nodes.
package struct NodesQuery: Query {
    package static let rules = QueryRules(
        tag: 34, answerTag: 35, mayAnswerFromMemory: false)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[NodeRecord]> {
        .found(try view.nodes())
    }

    package static func write(_ answer: [NodeRecord], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [NodeRecord] {
        try reader.readMessages(field: "nodes", limit: CatalogLimits.nodes)
    }
}

extension NodesQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}
