internal import OrderedStorage
package import Primitives
internal import Wire

/// The place of a copy in the order of those that a node owes. Chunks with the fewest copies come
/// first. Chunks without any copy come last, because there may be nothing to copy from.
package struct OwedPlace: Equatable, Sendable {
    /// The number of proven copies of the chunk. `.max` if there is none.
    package let copyCount: UInt8
    package let key: ChunkKey

    package init(copyCount: UInt8, key: ChunkKey) {
        self.copyCount = copyCount
        self.key = key
    }

    init(_ row: ChunkRow, _ key: ChunkKey) {
        self.init(
            copyCount: row.holders.isEmpty ? .max : UInt8(clamping: row.holders.count), key: key)
    }
}

/// Asks which copies a node must make or prove.
package struct ListOwedCopies: Equatable, Sendable {
    package let node: NodeID
    /// The `OwedCopyPage.next` of the previous page. Nil for the first page.
    package let after: OwedPlace?
    /// At most `CatalogLimits.chunksPerSweep`.
    package let limit: Int

    package init(node: NodeID, after: OwedPlace?, limit: Int) {
        self.node = node
        self.after = after
        self.limit = limit
    }
}

/// A copy that a node owes.
package struct OwedCopy: Equatable, Sendable {
    package let key: ChunkKey
    package let sealedLength: UInt32
    /// The other nodes that may have a copy. Those with a proven copy come first.
    package let sources: [NodeID]

    package init(key: ChunkKey, sealedLength: UInt32, sources: [NodeID]) {
        self.key = key
        self.sealedLength = sealedLength
        self.sources = sources
    }
}

package struct OwedCopyPage: Equatable, Sendable {
    /// The log index of the state that was read. `ConfirmCopies` must contain it.
    package let asOf: LogIndex
    package let copies: [OwedCopy]
    /// Where the next page begins; nil at the end.
    package let next: OwedPlace?

    package init(asOf: LogIndex, copies: [OwedCopy], next: OwedPlace?) {
        self.asOf = asOf
        self.copies = copies
        self.next = next
    }
}

/// One step of a walk over all chunks of a group.
package struct ChunkRowPage: Sendable {
    /// Only chunks whose slots the group owns.
    package var rows: [(key: ChunkKey, row: ChunkRow)] = []
    /// Where the walk continues. Nil at its end.
    package var next: ChunkKey?
}

extension OwedPlace: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.copyCount)
        writer.write(self.key)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(copyCount: try reader.read(), key: try ChunkKey(from: &reader))
    }
}

extension ListOwedCopies: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.node.rawValue)
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            node: NodeID(try reader.read()), after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.chunksPerSweep))
    }
}

extension OwedCopy: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.key)
        writer.write(self.sealedLength)
        writer.writeNodes(self.sources)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            key: try ChunkKey(from: &reader), sealedLength: try reader.read(),
            sources: try reader.readNodes(field: "sources", limit: CatalogLimits.nodesPerChunk))
    }
}

extension OwedCopyPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.asOf.rawValue)
        writer.writeMessages(self.copies)
        writer.writeOptionalMessage(self.next)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            asOf: LogIndex(try reader.read()),
            copies: try reader.readMessages(
                field: "copies", limit: CatalogLimits.chunksPerSweep),
            next: try reader.readOptionalMessage())
    }
}
