import Primitives
import Wire

/// One part of a multipart manifest. Its row is written when the part is uploaded.
@Wire public struct ManifestPart: WireMessage, Equatable {
    public let number: PartNumber
    public let size: UInt64
    /// The part's MD5 in hexadecimal, as in S3.
    public let etag: ObjectETag
    @Limit(32...32) public let sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject) public let checksums: [ObjectChecksum]
    public let modified: Timestamp
    public internal(set) var content: PartContent
    /// The client's name for the part, in an API where several names map to one number.
    public var label: UInt64?
    /// See `AuxiliaryShares`.
    public var payer: UInt64?
}

/// The location of a part's data.
@Wire public enum PartContent: WireMessage, Equatable {
    /// At most `CatalogLimits.chunksPerRow` chunks, in order.
    @Tag(1) @Limit(CatalogLimits.chunksPerRow) case chunks([ChunkReference])
    /// A reference to another manifest in the bucket, for a part with too many chunks for one row.
    /// That manifest's parts never nest further.
    @Tag(2) case manifest(ManifestID)
}

/// Any row of the `manifests` family. It can be decoded without its key, as scans require.
public enum ManifestRow: Equatable, Sendable {
    case root(Manifest)
    case part(ManifestPart)

    /// The chunks that this row references, once per occurrence.
    public var chunks: [ChunkReference] {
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
    /// A part begins with its number of fields, and a root with its tag, which must be lower.
    private static let minPartFields: UInt8 = 7

    public func encode(into writer: inout ByteWriter) {
        switch self {
        case .root(let manifest): manifest.encode(into: &writer)
        case .part(let part): part.encode(into: &writer)
        }
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        var ahead = reader
        if try ahead.read(UInt8.self) >= Self.minPartFields {
            self = .part(try ManifestPart(from: &reader))
        } else {
            self = .root(try Manifest(from: &reader))
        }
    }
}
