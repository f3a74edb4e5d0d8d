import OrderedStorage
import Primitives
import Wire

/// Returns the state of each given chunk, in the same order.
package struct ChunkStatesQuery: Query {
    package static let rules = QueryRules(
        tag: 129, answerTag: 129, mayAnswerFromMemory: false)

    /// At most `CatalogLimits.chunksPerSweep`.
    package let chunks: [ChunkKey]

    package init(_ chunks: [ChunkKey]) {
        self.chunks = chunks
    }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[ChunkState]> {
        var states: [ChunkState] = []
        states.reserveCapacity(self.chunks.count)
        for key in self.chunks { states.append(try view.state(of: key)) }
        return .found(states)
    }

    package static func write(_ answer: [ChunkState], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [ChunkState] {
        try reader.readMessages(field: "chunks", limit: CatalogLimits.chunksPerSweep)
    }
}

extension ChunkStatesQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.chunks)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try reader.readChunkKeys())
    }
}
