import OrderedStorage
import Primitives
import Wire

/// A position in a node's pending copies. Chunks with the fewest copies come first. Those with none
/// come last, because there may be no source to copy from.
package struct PendingCopyCursor: Equatable, Sendable {
    /// The chunk's number of verified copies, or `.max` if it has none.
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

/// A request for one page of the copies that a node must create or verify.
package struct ListPendingCopies: Equatable, Sendable {
    package let node: NodeID
    /// The previous page's `next`, or `nil` for the first page.
    package let after: PendingCopyCursor?
    /// At most `CatalogLimits.chunksPerSweep`.
    package let limit: Int

    package init(node: NodeID, after: PendingCopyCursor?, limit: Int) {
        self.node = node
        self.after = after
        self.limit = limit
    }
}

/// A copy that a node must create or verify.
package struct PendingCopy: Equatable, Sendable {
    package let key: ChunkKey
    package let sealedLength: UInt32
    /// The other nodes that may have a copy, starting with the verified holders.
    package let sources: [NodeID]

    package init(key: ChunkKey, sealedLength: UInt32, sources: [NodeID]) {
        self.key = key
        self.sealedLength = sealedLength
        self.sources = sources
    }
}

/// One page of a node's pending copies.
package struct PendingCopyPage: Equatable, Sendable {
    /// The log index of the state that was read. Pass it to `ConfirmCopies`.
    package let asOf: LogIndex
    package let copies: Page<PendingCopy, PendingCopyCursor>

    package init(asOf: LogIndex, copies: Page<PendingCopy, PendingCopyCursor>) {
        self.asOf = asOf
        self.copies = copies
    }
}

/// One page of a scan over the chunks in the slots that a group owns.
package typealias ChunkRowPage = Page<(key: ChunkKey, row: ChunkRow), ChunkKey>

extension PendingCopyCursor: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.copyCount)
        writer.write(self.key)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(copyCount: try reader.read(), key: try ChunkKey(from: &reader))
    }
}

extension ListPendingCopies: WireMessage {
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

extension PendingCopy: WireMessage {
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

extension PendingCopyPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.asOf.rawValue)
        writer.write(self.copies)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(asOf: LogIndex(try reader.read()), copies: try Page(from: &reader))
    }
}
