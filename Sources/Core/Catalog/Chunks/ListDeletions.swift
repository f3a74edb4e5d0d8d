import OrderedStorage
import Primitives
import Wire

/// A request for one page of the chunks that a node must delete.
package struct ListDeletions: Equatable, Sendable {
    package let node: NodeID
    /// The previous page's `next`, or `nil` for the first page.
    package let after: ChunkKey?
    /// At most `CatalogLimits.chunksPerSweep`.
    package let limit: Int
    /// Whether the node's disk is full, in which case leaders shorten the grace period.
    package let isDiskFull: Bool

    package init(node: NodeID, after: ChunkKey?, limit: Int, isDiskFull: Bool) {
        self.node = node
        self.after = after
        self.limit = limit
        self.isDiskFull = isDiskFull
    }
}

/// One page of the chunks that a node must delete.
package struct DeletionPage: Equatable, Sendable {
    package let chunks: Page<ChunkKey, ChunkKey>
    /// Whether the node also has pending copies; see `PendingCopiesQuery`.
    package let hasPendingCopies: Bool

    package init(chunks: Page<ChunkKey, ChunkKey>, hasPendingCopies: Bool = false) {
        self.chunks = chunks
        self.hasPendingCopies = hasPendingCopies
    }
}

/// A group's answer about one chunk.
package enum ChunkState: Equatable, Sendable {
    /// The group doesn't own the chunk's slot.
    case slotNotOwned
    /// The chunk has no row: it was never referenced, or its tombstone was purged.
    case absent
    case present(ChunkRow)
}

extension ListDeletions: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.node.rawValue)
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
        writer.write(self.isDiskFull)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let node = NodeID(try reader.read())
        let after = try reader.readOptionalMessage(ChunkKey.self)
        let at = reader.offset
        let limit = Int(try reader.read(UInt32.self))
        guard (1...CatalogLimits.chunksPerSweep).contains(limit) else {
            throw .invalid(field: "limit", offset: at)
        }
        self.init(
            node: node, after: after, limit: limit,
            isDiskFull: try reader.readBool(field: "disk full"))
    }
}

extension DeletionPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.chunks)
        writer.write(self.hasPendingCopies)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            chunks: try Page(from: &reader),
            hasPendingCopies: try reader.readBool(field: "has pending copies"))
    }
}

extension ChunkState: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .slotNotOwned: writer.write(UInt8(1))
        case .absent: writer.write(UInt8(2))
        case .present(let row): writer.write(tag: 3) { $0.write(row) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .slotNotOwned
        case 2: self = .absent
        case 3: self = .present(try ChunkRow(from: &reader))
        default: throw .invalid(field: "chunk state", offset: at)
        }
    }
}
