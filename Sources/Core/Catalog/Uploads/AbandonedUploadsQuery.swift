import OrderedStorage
import Primitives
import Wire

/// Returns the uploads that have received no part since `time`, longest idle first.
package struct AbandonedUploadsQuery: Query {
    package static let rules = QueryRules(
        tag: 21, answerTag: 22, mayAnswerFromMemory: false)

    package let time: Timestamp
    /// At most `CatalogLimits.sweepPage`.
    package let limit: Int

    package init(untouchedSince time: Timestamp, limit: Int) {
        self.time = time
        self.limit = limit
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[UploadName]> {
        .found(try view.abandonedUploads(untouchedSince: self.time, limit: self.limit))
    }

    package static func write(_ answer: [UploadName], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [UploadName] {
        try reader.readMessages(field: "uploads", limit: CatalogLimits.sweepPage)
    }
}

extension AbandonedUploadsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.time)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            untouchedSince: try reader.readTimestamp(),
            limit: try reader.readPageLimit(CatalogLimits.sweepPage))
    }
}
