import OrderedStorage
import Primitives
import Wire

/// Returns the manifests that became unreferenced by `time` and await the sweep, oldest first.
package struct UnreferencedManifestsQuery: Query {
    package static let rules = QueryRules(
        tag: 22, answerTag: 23, mayAnswerFromMemory: false)

    package let time: Timestamp
    /// At most `CatalogLimits.sweepPage`.
    package let limit: Int

    package init(before time: Timestamp, limit: Int) {
        self.time = time
        self.limit = limit
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[UnreferencedManifest]> {
        .found(try view.unreferencedManifests(before: self.time, limit: self.limit))
    }

    package static func write(_ answer: [UnreferencedManifest], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [UnreferencedManifest] {
        try reader.readMessages(field: "manifests", limit: CatalogLimits.sweepPage)
    }
}

extension UnreferencedManifestsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.time)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            before: try reader.readTimestamp(),
            limit: try reader.readPageLimit(CatalogLimits.sweepPage))
    }
}
