import OrderedStorage
import Placement
import Primitives
import Wire

/// Instructs the homes of chunks to create missing copies. Once none is missing, instructs other
/// nodes to delete theirs. See `ChunkRow.placed`.
package struct PlaceChunks: Command {
    package static let rules = CommandRules(
        tag: 135, scope: .dataGroups, proposer: .leader, isIdempotent: true, grows: true)

    /// The layout from which the homes come. It must be the one that the group follows.
    package let layout: LayoutVersion
    /// Nodes whose copies don't count.
    package let uncounted: [NodeID]
    /// At most `CatalogLimits.chunksPerSweep`.
    package let chunks: [PlacedChunk]

    package init(layout: LayoutVersion, uncounted: [NodeID], chunks: [PlacedChunk]) {
        self.layout = layout
        self.uncounted = uncounted
        self.chunks = chunks
    }

    package enum Outcome: CommandOutcome {
        /// One verdict per chunk, in the command's order.
        case chunks([ChunkVerdict])
        /// The group follows a different layout.
        case layoutChanged(current: LayoutVersion)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let layout = try entry.repairLedger().layout
        guard self.layout == layout else { return .layoutChanged(current: layout) }
        return .chunks(
            try entry.chunks.decide(self.chunks.map(\.key)) { (position, key) throws(StoreError) in
                guard let before = try entry.view.chunk(key.name, in: key.slot) else {
                    return .absent
                }
                // A chunk that is being deleted needs no placement.
                guard before.isLive else { return .done }
                let row = before.placed(
                    at: self.chunks[position].homes, without: self.uncounted,
                    index: entry.index, time: entry.now)
                guard row.nodes.count <= CatalogLimits.nodesPerChunk else { return .limitReached }
                if row != before { try entry.chunks.setRow(of: key, to: row, from: before) }
                return .done
            })
    }
}

extension PlaceChunks: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.layout.rawValue)
        writer.writeArray(self.uncounted) { $0.write($1.rawValue) }
        writer.writeMessages(self.chunks)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            layout: LayoutVersion(try reader.read()),
            uncounted: try reader.readArray(field: "nodes", limit: CatalogLimits.nodes) {
                (reader) throws(FormatError) in NodeID(try reader.read())
            },
            chunks: try reader.readMessages(
                field: "chunks", limit: CatalogLimits.chunksPerSweep))
    }
}

extension PlaceChunks.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .chunks(let verdicts): writer.write(ChunkOutcome.chunks(verdicts))
        case .layoutChanged(let version): writer.write(tag: 71) { $0.write(version.rawValue) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 129: self = .chunks(try reader.readVerdicts())
        case 71: self = .layoutChanged(current: LayoutVersion(try reader.read()))
        default: throw reader.unknownOutcome
        }
    }
}
