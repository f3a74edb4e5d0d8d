import OrderedStorage
import Primitives
import Wire

/// Returns the group's encoded Raft configuration, or `.absent` if it still has its initial one.
package struct ConfigurationQuery: Query {
    package static let rules = QueryRules(
        tag: 10, answerTag: 13, mayAnswerFromMemory: true)

    package init() {}

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[UInt8]> {
        try view.configuration().map { .found($0) } ?? .absent
    }

    package static func write(_ answer: [UInt8], into writer: inout ByteWriter) {
        writer.writeBytes(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [UInt8] {
        Array(
            try reader.readBytes(
                field: "configuration", limit: CatalogLimits.configurationBytes))
    }
}

extension ConfigurationQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init()
    }
}
