internal import OrderedStorage
package import Primitives
internal import Wire

/// Asks which living chunks name a node as a holder in their rows.
package struct ListHoldings: Equatable, Sendable {
    package let node: NodeID
    /// The `HoldingsPage.next` of the previous page. Nil for the first page.
    package let after: ChunkKey?
    /// The number of rows to read, including those that don't name the node. At most
    /// `CatalogLimits.chunksPerSweep`.
    package let limit: Int

    package init(node: NodeID, after: ChunkKey?, limit: Int) {
        self.node = node
        self.after = after
        self.limit = limit
    }
}

package struct HoldingsPage: Equatable, Sendable {
    /// May be empty although more pages follow.
    package let chunks: [ChunkKey]
    /// Where the next page begins; nil at the end.
    package let next: ChunkKey?

    package init(chunks: [ChunkKey], next: ChunkKey?) {
        self.chunks = chunks
        self.next = next
    }
}

extension ListHoldings: WireMessage {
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

extension HoldingsPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.chunks)
        writer.writeOptionalMessage(self.next)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(chunks: try reader.readChunkKeys(), next: try reader.readOptionalMessage())
    }
}
