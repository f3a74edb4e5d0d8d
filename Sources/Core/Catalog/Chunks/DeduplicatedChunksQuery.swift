import OrderedStorage
import Primitives
import Wire

/// Looks up a bucket's chunks by fingerprint. Only referenced chunks are found.
package struct DeduplicatedChunksQuery: Query {
    package static let rules = QueryRules(tag: 20, answerTag: 21, mayAnswerFromMemory: true)

    package let bucket: BucketName
    /// At most `CatalogLimits.fingerprintsPerQuery`.
    package let fingerprints: [ChunkFingerprint]

    package init(_ fingerprints: [ChunkFingerprint], in bucket: BucketName) {
        self.bucket = bucket
        self.fingerprints = fingerprints
    }

    package var slot: Slot? { self.bucket.slot }

    /// Returns the chunk for each fingerprint in order, or `nil` where there is none.
    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<[ChunkReference?]> {
        var chunks: [ChunkReference?] = []
        for fingerprint in self.fingerprints {
            chunks.append(try view.chunk(fingerprint, in: self.bucket.slot))
        }
        return .found(chunks)
    }

    package static func write(_ answer: [ChunkReference?], into writer: inout ByteWriter) {
        writer.writeArray(answer) { $0.writeOptionalMessage($1) }
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [ChunkReference?] {
        try reader.readArray(field: "chunks", limit: CatalogLimits.fingerprintsPerQuery) {
            (reader) throws(FormatError) in try reader.readOptionalMessage(ChunkReference.self)
        }
    }
}

extension DeduplicatedChunksQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.writeMessages(self.fingerprints)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        self.init(
            try reader.readMessages(
                field: "fingerprints", limit: CatalogLimits.fingerprintsPerQuery), in: bucket)
    }
}
