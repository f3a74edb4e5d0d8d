internal import OrderedStorage
package import Primitives
internal import Wire

/// Asks which chunks a node was told to delete.
package struct ListDeletions: Equatable, Sendable {
    package let node: NodeID
    /// The `DeletionPage.next` of the previous page. Nil for the first page.
    package let after: ChunkKey?
    /// At most `CatalogLimits.chunksPerSweep`.
    package let limit: Int
    /// Whether the node's disk is full. Leaders then have chunks deleted after a shorter grace.
    package let isDiskFull: Bool

    package init(node: NodeID, after: ChunkKey?, limit: Int, isDiskFull: Bool) {
        self.node = node
        self.after = after
        self.limit = limit
        self.isDiskFull = isDiskFull
    }
}

package struct DeletionPage: Equatable, Sendable {
    package let chunks: [ChunkKey]
    /// Where the next page begins; nil at the end.
    package let next: ChunkKey?
    /// Whether the node owes copies too. `ListOwedCopies` lists them.
    package let owesCopies: Bool

    package init(chunks: [ChunkKey], next: ChunkKey?, owesCopies: Bool = false) {
        self.chunks = chunks
        self.next = next
        self.owesCopies = owesCopies
    }
}

/// What a group knows of a chunk that a store holds.
package enum ChunkState: Equatable, Sendable {
    /// The group does not own its slot.
    case slotNotOwned
    /// No row: no manifest ever named it, or it was deleted long ago.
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
        writer.writeMessages(self.chunks)
        writer.writeOptionalMessage(self.next)
        writer.write(self.owesCopies)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            chunks: try reader.readChunkKeys(), next: try reader.readOptionalMessage(),
            owesCopies: try reader.readBool(field: "owes copies"))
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
