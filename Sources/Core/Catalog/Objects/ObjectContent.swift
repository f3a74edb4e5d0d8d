import Placement
import Primitives
import Wire

/// The data that a command stores as an object or part.
package struct ObjectContent: Equatable, Sendable {
    /// An inline or chunked manifest. Only an upload can create a multipart one.
    package let manifest: Manifest
    /// The oldest layout used to place any of the chunks. It is `.none` if a home is missing a
    /// copy, which makes the leader repair it.
    package let placedBy: LayoutVersion
    /// The version of the bucket whose key encrypted the data. The command is refused if it isn't
    /// the current one: an edge may still cache the key of a bucket that was deleted and recreated,
    /// and data encrypted with that key would be unreadable.
    package let sealedFor: VersionID
    /// A lower bound, on the edge's wall clock, for when it sealed the command's first new chunk,
    /// or `nil` if there is none.
    ///
    /// A chunk without a row is either new, or was deleted so long ago that its tombstone is gone.
    /// The latter can happen if an edge is suspended between storing a chunk and committing it. A
    /// command that references such a chunk is therefore refused with `.chunkMarkedForDeletion`
    /// unless this time is within `CatalogLimits.newChunkLifetime`.
    package let oldestSealed: Timestamp?
    package let deduplication: Deduplication

    package init(
        _ manifest: Manifest, placedBy: LayoutVersion, sealedFor: VersionID,
        oldestSealed: Timestamp? = nil, deduplication: Deduplication = .none
    ) {
        self.manifest = manifest
        self.placedBy = placedBy
        self.sealedFor = sealedFor
        self.oldestSealed = oldestSealed
        self.deduplication = deduplication
    }
}

extension ObjectContent: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.placedBy.rawValue)
        writer.write(self.sealedFor.rawValue)
        writer.writeOptional(self.oldestSealed) { $0.write($1) }
        writer.write(self.manifest)
        writer.write(self.deduplication)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let layout = LayoutVersion(try reader.read())
        let bucketVersion = VersionID(rawValue: try reader.read())
        let oldestSealed = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readTimestamp()
        }
        let at = reader.offset
        let manifest = try Manifest(from: &reader)
        let deduplication = try Deduplication(from: &reader)
        switch manifest {
        case .chunks(let chunks) where deduplication.fits(chunkCount: chunks.count): break
        case .inline where deduplication == .none: break
        case .chunks, .inline, .parts: throw .invalid(field: "content", offset: at)
        }
        self.init(
            manifest, placedBy: layout, sealedFor: bucketVersion, oldestSealed: oldestSealed,
            deduplication: deduplication)
    }

    /// Returns whether the content is consistent with an object or part of `size` bytes.
    func allows(size: UInt64) -> Bool {
        switch self.manifest {
        case .inline: size <= UInt64(CatalogLimits.inlineBytes)
        case .chunks(let chunks): size == chunks.reduce(0) { $0 + UInt64($1.plainLength) }
        case .parts: false
        }
    }
}

extension ByteReader {
    /// Reads an optional SHA-256 digest.
    mutating func readSHA256() throws(FormatError) -> [UInt8]? {
        try self.readOptional { (reader) throws(FormatError) in
            let at = reader.offset
            let digest = Array(try reader.readBytes(field: "sha256", limit: 32))
            guard digest.count == 32 else { throw .invalid(field: "sha256", offset: at) }
            return digest
        }
    }
}
