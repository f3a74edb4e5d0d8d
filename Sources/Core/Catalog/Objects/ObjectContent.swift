package import Placement
package import Primitives
internal import Wire

/// The bytes that a command stores as an object or a part.
package struct ObjectContent: Equatable, Sendable {
    /// Inline bytes or chunks. Only an upload can make a manifest in parts.
    package let manifest: Manifest
    /// The oldest layout by which one of the chunks was placed. `.none` if a home has no copy of a
    /// chunk yet, so that the leader has the copy made.
    package let placedBy: LayoutVersion
    /// The version of the bucket whose key sealed the bytes. If the bucket has another version now,
    /// the command is refused. An edge can remember a key for a while after the bucket was deleted
    /// and created again. Bytes that it seals with the old key could never be decrypted.
    package let sealedFor: VersionID
    /// When the edge sealed the first chunk that it stored for the command, or an earlier time, by
    /// its wall clock. Nil if it stored none.
    ///
    /// A chunk without a row is new, or was deleted so long ago that its row is gone too. The
    /// second can happen if an edge was stopped between storing a chunk and submitting the command.
    /// So a command that names a chunk without a row is refused with `.chunkCondemned`, unless this
    /// time is less than `CatalogLimits.newChunkLifetime` ago.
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

    /// Whether the content can be that of an object, or a part, of `size` bytes.
    func allows(size: UInt64) -> Bool {
        switch self.manifest {
        case .inline: size <= UInt64(CatalogLimits.inlineBytes)
        case .chunks(let chunks): size == chunks.reduce(0) { $0 + UInt64($1.plainLength) }
        case .parts: false
        }
    }
}

extension ByteReader {
    /// An optional SHA-256, as `PutObject` and `ObjectHead` carry it.
    mutating func readSHA256() throws(FormatError) -> [UInt8]? {
        try self.readOptional { (reader) throws(FormatError) in
            let at = reader.offset
            let digest = Array(try reader.readBytes(field: "sha256", limit: 32))
            guard digest.count == 32 else { throw .invalid(field: "sha256", offset: at) }
            return digest
        }
    }
}
