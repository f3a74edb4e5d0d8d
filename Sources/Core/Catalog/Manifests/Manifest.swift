package import Primitives
internal import Wire

/// Says where the bytes of a version are. A manifest never changes. Copies of an object share it,
/// and its references are counted.
package enum Manifest: Equatable, Sendable {
    /// The sealed bytes of a small object. No store has a chunk of this name. The name gives the
    /// bytes a key of their own, as it does for a chunk.
    case inline(name: ChunkName, sealed: [UInt8])
    /// Chunks, in the order of the bytes, at most `CatalogLimits.chunksPerRow`.
    case chunks([ChunkReference])
    /// Parts, each in a row of its own (`ManifestPart`). Readers ask for these rows page by page.
    /// Rows that the table doesn't name are not part of the manifest.
    case parts(PartTable)
}

extension Manifest {
    var isInline: Bool {
        switch self {
        case .inline: true
        case .chunks, .parts: false
        }
    }

    /// Nil unless the manifest itself names chunks.
    var chunks: [ChunkReference]? {
        switch self {
        case .chunks(let chunks): chunks
        case .inline, .parts: nil
        }
    }
}

/// A chunk as a manifest names it.
package struct ChunkReference: Equatable, Sendable {
    package let name: ChunkName
    /// Bytes of the object that the chunk holds.
    package let plainLength: UInt32
    /// Bytes that a store holds.
    package let sealedLength: UInt32
    /// Nodes that held a copy when the chunk was written. The chunk's own row names the current
    /// holders. A reader asks for that row only if neither these nodes nor the homes have a copy.
    package let holders: [NodeID]

    package init(
        name: ChunkName, plainLength: UInt32, sealedLength: UInt32, holders: [NodeID] = []
    ) {
        self.name = name
        self.plainLength = plainLength
        self.sealedLength = sealedLength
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
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.plainLength)
        writer.write(self.sealedLength)
        writer.writeNodes(self.holders)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let name = try ChunkName(from: &reader)
        let at = reader.offset
        let plainLength = try reader.read(UInt32.self)
        let sealedLength = try reader.read(UInt32.self)
        guard (1...CatalogLimits.chunkBytes).contains(plainLength),
            (1...CatalogLimits.chunkBytes + CatalogLimits.chunkSealBytes).contains(sealedLength)
        else { throw .invalid(field: "chunk length", offset: at) }
        self.init(
            name: name, plainLength: plainLength, sealedLength: sealedLength,
            holders: try reader.readNodes(
                field: "holders", limit: CatalogLimits.holdersPerReference))
    }
}

extension ByteReader {
    /// The sealed bytes of a small object.
    mutating func readInlineBytes() throws(FormatError) -> [UInt8] {
        Array(
            try self.readBytes(
                field: "inline bytes",
                limit: CatalogLimits.inlineBytes + CatalogLimits.inlineSealBytes))
    }
}

extension ByteWriter {
    mutating func write(_ name: ChunkName) {
        self.write(name.incarnation)
        self.write(name.counter)
    }
}

extension ChunkName {
    init(from reader: inout ByteReader) throws(FormatError) {
        self.init(incarnation: try reader.read(), counter: try reader.read())
    }
}
