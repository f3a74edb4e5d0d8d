import OrderedStorage
import Primitives
import Wire

/// Instructs nodes to delete marked chunks whose grace period has elapsed, unless a
/// `BackupLease` is valid.
package struct AuthoriseDeletions: Command {
    package static let rules = CommandRules(
        tag: 129, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    /// The log time that must have elapsed since a chunk's last reference was removed.
    package let grace: Duration
    /// At most `CatalogLimits.chunksPerSweep` chunks with their homes, which may hold copies that
    /// the row doesn't list.
    package let chunks: [PlacedChunk]

    package init(grace: Duration, chunks: [PlacedChunk]) {
        self.grace = grace
        self.chunks = chunks
    }

    package typealias Outcome = ChunkOutcome

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let isSuspended = try entry.view.isDeletionSuspended(by: entry.clock)
        return .chunks(
            try entry.chunks.decide(self.chunks.map(\.key)) { (position, key) throws(StoreError) in
                guard let before = try entry.view.chunk(key.name, in: key.slot) else {
                    return .absent
                }
                switch before.lifecycle {
                case .referenced, .unreferenced: return .notMarked
                case .authorised, .deleted: return .done
                case .markedForDeletion(let since):
                    guard !isSuspended, entry.clock.age(of: since.time) >= self.grace else {
                        return .tooEarly
                    }
                    var row = before
                    row.lifecycle = .authorised(
                        Set(self.chunks[position].homes + before.nodes).sorted())
                    row.holders = []
                    row.repair = nil
                    try entry.chunks.setRow(of: key, to: row, from: before)
                    return .done
                }
            })
    }
}

extension AuthoriseDeletions: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(Timestamp(milliseconds: 0) + self.grace)
        writer.writeMessages(self.chunks)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let milliseconds = try reader.read(Int64.self)
        guard (0...Self.maxGraceMilliseconds).contains(milliseconds) else {
            throw .invalid(field: "grace", offset: at)
        }
        self.init(
            grace: .milliseconds(milliseconds),
            chunks: try reader.readMessages(
                field: "chunks", limit: CatalogLimits.chunksPerSweep))
    }

    /// 1,000 days.
    private static let maxGraceMilliseconds: Int64 = 86_400_000_000
}
