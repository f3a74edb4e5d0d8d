import OrderedStorage
import Primitives
import Wire

/// A request for one page of the live chunks that list a node as a holder.
package struct ListHoldings: Equatable, Sendable {
    package let node: NodeID
    /// The previous page's `next`, or `nil` for the first page.
    package let after: ChunkKey?
    /// The number of rows to scan, whether or not they list the node. At most
    /// `CatalogLimits.chunksPerSweep`.
    package let limit: Int

    package init(node: NodeID, after: ChunkKey?, limit: Int) {
        self.node = node
        self.after = after
        self.limit = limit
    }
}

package typealias HoldingsPage = Page<ChunkKey, ChunkKey>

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
