import Primitives
import Wire

/// One part of a multipart manifest. Its row is written when the part is uploaded.
package struct ManifestPart: Equatable, Sendable {
    package let number: PartNumber
    package let size: UInt64
    /// The part's MD5 in hexadecimal, as in S3.
    package let etag: ObjectETag
    package let sha256: [UInt8]?
    package let checksums: [ObjectChecksum]
    package let modified: Timestamp
    package internal(set) var content: PartContent

    package init(
        number: PartNumber, size: UInt64, etag: ObjectETag, sha256: [UInt8]?,
        checksums: [ObjectChecksum], modified: Timestamp, content: PartContent
    ) {
        self.number = number
        self.size = size
        self.etag = etag
        self.sha256 = sha256
        self.checksums = checksums
        self.modified = modified
        self.content = content
    }
}

/// The location of a part's data.
package enum PartContent: Equatable, Sendable {
    /// At most `CatalogLimits.chunksPerRow` chunks, in order.
    case chunks([ChunkReference])
    /// A reference to another manifest in the bucket, for a part with too many chunks for one row.
    /// That manifest's parts never nest further.
    case manifest(ManifestID)
}

/// Any row of the `manifests` family. It can be decoded without its key, as scans require.
package enum ManifestRow: Equatable, Sendable {
    case root(Manifest)
    case part(ManifestPart)

    /// The chunks that this row references, once per occurrence.
    package var chunks: [ChunkReference] {
        switch self {
        case .root(.chunks(let chunks)): chunks
        case .part(let part):
            switch part.content {
            case .chunks(let chunks): chunks
            case .manifest: []
            }
        case .root(.inline), .root(.parts): []
        }
    }
}

extension ManifestRow: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .root(let manifest): writer.write(manifest)
        case .part(let part): writer.write(part)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        var ahead = reader
        _ = try ahead.read(UInt8.self)
        if try ahead.read(UInt8.self) == ManifestPart.tag {
            self = .part(try ManifestPart(from: &reader))
        } else {
            self = .root(try Manifest(from: &reader))
        }
    }
}

extension ManifestPart: WireMessage {
    private static let formatVersion: UInt8 = 1
    /// Roots store their kind at the same offset. No kind has this value, so parts and roots can't
    /// be confused.
    static let tag: UInt8 = 16

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(Self.tag)
        writer.write(self.number)
        writer.write(self.size)
        writer.write(self.etag)
        writer.writeOptional(self.sha256) { $0.writeBytes($1) }
        writer.writeMessages(self.checksums)
        writer.write(self.modified)
        writer.write(self.content)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        let at = reader.offset
        guard try reader.read(UInt8.self) == Self.tag else {
            throw .invalid(field: "manifest part", offset: at)
        }
        self.init(
            number: try PartNumber(from: &reader), size: try reader.read(),
            etag: try ObjectETag(from: &reader), sha256: try reader.readSHA256(),
            checksums: try reader.readMessages(
                field: "checksums", limit: CatalogLimits.checksumsPerObject),
            modified: try reader.readTimestamp(), content: try PartContent(from: &reader))
    }
}

extension PartContent: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .chunks(let chunks): writer.write(tag: 1) { $0.writeMessages(chunks) }
        case .manifest(let manifest): writer.write(tag: 2) { $0.write(manifest.rawValue) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            self = .chunks(
                try reader.readMessages(field: "chunks", limit: CatalogLimits.chunksPerRow))
        case 2: self = .manifest(ManifestID(rawValue: try reader.read()))
        default: throw .invalid(field: "part content", offset: at)
        }
    }
}
