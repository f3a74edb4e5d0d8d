import OrderedStorage
import Primitives
import Wire

/// Returns all keys for signing links.
package struct LinkKeysQuery: Query {
    package static let rules = QueryRules(
        tag: 36, answerTag: 37, mayAnswerFromMemory: false)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[LinkKey]> {
        .found(try view.linkKeys())
    }

    package static func withoutSecrets(_ answer: [LinkKey]) -> [LinkKey] {
        answer.map(\.withoutPrivateKey)
    }

    package static func write(_ answer: [LinkKey], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [LinkKey] {
        try reader.readMessages(field: "link keys", limit: CatalogLimits.linkKeys)
    }
}

extension LinkKeysQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}
