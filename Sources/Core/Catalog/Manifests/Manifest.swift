import Primitives
import Wire

/// The location of a version's data. A manifest is immutable and reference-counted, so copies of an
/// object can share it.
package enum Manifest: Equatable, Sendable {
    /// The encrypted data of a small object. No store has a chunk with this name, which serves only
    /// to derive a unique key, as it does for chunks.
    case inline(name: ChunkName, sealed: [UInt8])
    /// At most `CatalogLimits.chunksPerRow` chunks, in order.
    case chunks([ChunkReference])
    /// Parts stored in separate rows (`ManifestPart`), which readers fetch page by page. Rows that
    /// the table doesn't list aren't part of the manifest.
    case parts(PartTable)
}

extension Manifest {
    var isInline: Bool {
        switch self {
        case .inline: true
        case .chunks, .parts: false
        }
    }

    /// The chunks that the manifest lists directly, or `nil` if it is inline or multipart.
    var chunks: [ChunkReference]? {
        switch self {
        case .chunks(let chunks): chunks
        case .inline, .parts: nil
        }
    }
}

/// A manifest's reference to a chunk.
package struct ChunkReference: Equatable, Sendable {
    package let name: ChunkName
    /// The plaintext size in bytes.
    package let plainLength: UInt32
    /// The stored size in bytes, after compression and encryption.
    package let sealedLength: UInt32
    /// The checksum of the stored bytes, from those of the frames.
    package let checksum: UInt32
    /// The nodes that held a copy when the chunk was written. The chunk's row lists the current
    /// holders; readers fetch it only if neither these nodes nor the homes have a copy.
    package internal(set) var holders: [NodeID]
    /// The hashes of the block that ends with this chunk, if they were recorded.
    package var block: BlockDigest?

    package init(
        name: ChunkName, plainLength: UInt32, sealedLength: UInt32, checksum: UInt32 = 0,
        holders: [NodeID] = []
    ) {
        self.name = name
        self.plainLength = plainLength
        self.sealedLength = sealedLength
        self.checksum = checksum
        self.holders = holders
    }
}

extension Manifest: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        switch self {
        case .inline(let name, let sealed):
            writer.write(UInt8(1))
            writer.write(name)
            writer.writeBytes(sealed)
        case .chunks(let chunks):
            writer.write(UInt8(2))
            writer.writeMessages(chunks)
        case .parts(let table):
            writer.write(UInt8(3))
            writer.write(table)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            let name = try ChunkName(from: &reader)
            self = .inline(name: name, sealed: try reader.readInlineBytes())
        case 2:
            self = .chunks(
                try reader.readMessages(field: "chunks", limit: CatalogLimits.chunksPerRow))
        case 3: self = .parts(try PartTable(from: &reader))
        default: throw .invalid(field: "manifest", offset: at)
        }
    }
}

extension ChunkReference: WireMessage {
    /// Set in the encoded `plainLength`, whose values never have this bit, if `block` follows.
    private static let hasBlock: UInt32 = 1 << 31

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.block == nil ? self.plainLength : self.plainLength | Self.hasBlock)
        writer.write(self.sealedLength)
        writer.write(self.checksum)
        writer.writeNodes(self.holders)
        if let block { writer.write(block) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let name = try ChunkName(from: &reader)
        let at = reader.offset
        let flagged = try reader.read(UInt32.self)
        let plainLength = flagged & ~Self.hasBlock
        let sealedLength = try reader.read(UInt32.self)
        guard (1...CatalogLimits.chunkBytes).contains(plainLength),
            (1...CatalogLimits.chunkBytes + CatalogLimits.chunkSealBytes).contains(sealedLength)
        else { throw .invalid(field: "chunk length", offset: at) }
        self.init(
            name: name, plainLength: plainLength, sealedLength: sealedLength,
            checksum: try reader.read(),
            holders: try reader.readNodes(
                field: "holders", limit: CatalogLimits.holdersPerReference))
        if flagged != plainLength { self.block = try BlockDigest(from: &reader) }
    }
}

extension ByteReader {
    /// Reads the encrypted data of an inline object.
    mutating func readInlineBytes() throws(FormatError) -> [UInt8] {
        Array(
            try self.readBytes(
                field: "inline bytes",
                limit: CatalogLimits.inlineBytes + CatalogLimits.inlineSealBytes))
    }
}

extension ByteWriter {
    mutating func write(_ name: ChunkName) {
        self.write(name.high)
        self.write(name.low)
    }
}

extension ChunkName {
    init(from reader: inout ByteReader) throws(FormatError) {
        self.init(high: try reader.read(), low: try reader.read())
    }
}
