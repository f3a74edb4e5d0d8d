import OrderedStorage
import Primitives
import Wire

/// Purges the tombstones of chunks deleted at least `CatalogLimits.tombstoneLifetime` ago.
package struct ForgetChunks: Command {
    package static let rules = CommandRules(
        tag: 131, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    /// At most `CatalogLimits.chunksPerSweep`.
    package let chunks: [ChunkKey]
    package init(_ chunks: [ChunkKey]) { self.chunks = chunks }

    package typealias Outcome = ChunkOutcome

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .chunks(
            try entry.chunks.decide(self.chunks) { (_, key) throws(StoreError) in
                guard let row = try entry.view.chunk(key.name, in: key.slot) else { return .done }
                guard case .deleted(let time) = row.lifecycle else { return .notMarked }
                guard entry.clock.age(of: time) >= CatalogLimits.tombstoneLifetime else {
                    return .tooEarly
                }
                try entry.chunks.setRow(of: key, to: nil, from: row)
                return .done
            })
    }
}

extension ForgetChunks: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeMessages(self.chunks) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try reader.readChunkKeys())
    }
}
