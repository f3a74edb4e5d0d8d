package import Primitives
internal import Wire

/// Identifies an upload within its bucket. The number is that of the version that the opening
/// command would have made. The rows of the parts belong to the manifest with this number, which
/// becomes the object's manifest.
package struct UploadID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
    package var manifest: ManifestID { ManifestID(rawValue: self.rawValue) }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    package var description: String { String(self.rawValue, radix: 16) }
}

extension UploadID: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.rawValue) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(rawValue: try reader.read())
    }
}

/// Identifies an upload among all uploads of a group.
package struct UploadName: Equatable, Hashable, Sendable {
    package let bucket: BucketName
    package let id: UploadID

    package init(bucket: BucketName, id: UploadID) {
        self.bucket = bucket
        self.id = id
    }
}

/// Which checksum a client asks for, of the parts and of the whole object (Amazon S3, "Checking
/// object integrity").
package struct UploadChecksum: Equatable, Sendable {
    /// Raw values never change.
    package enum Kind: UInt8, Sendable, CaseIterable {
        /// The checksum of the parts' checksums.
        case composite = 1
        /// The checksum of the whole object, combined from those of the parts.
        case fullObject = 2
    }

    package let algorithm: ChecksumAlgorithm
    package let kind: Kind

    package init(algorithm: ChecksumAlgorithm, kind: Kind) {
        self.algorithm = algorithm
        self.kind = kind
    }
}

/// The properties of an upload, which are set when it is opened and never change.
package struct Upload: Equatable, Sendable {
    package let id: UploadID
    package let key: ObjectKey
    /// The version of the bucket whose key seals its bytes.
    package let sealedFor: VersionID
    package let opened: Timestamp
    /// The attributes that the object will have.
    package let attributes: ObjectAttributes
    package let checksum: UploadChecksum?
    /// Whether an edge opened the upload by itself, to store one large body. Listings don't show
    /// such an upload, and the group doesn't remember that it was completed.
    package let isImplicit: Bool

    package init(
        id: UploadID, key: ObjectKey, sealedFor: VersionID, opened: Timestamp,
        attributes: ObjectAttributes, checksum: UploadChecksum?, isImplicit: Bool
    ) {
        self.id = id
        self.key = key
        self.sealedFor = sealedFor
        self.opened = opened
        self.attributes = attributes
        self.checksum = checksum
        self.isImplicit = isImplicit
    }
}

/// The state of an upload that changes with each part.
package struct UploadProgress: Equatable, Sendable {
    /// Grows with every part that is stored or replaced. `CompleteUpload` must name the current
    /// value.
    package var revision: UInt64
    /// The log time at which the last part came, accurate to `CatalogLimits.uploadTouchInterval`.
    package var touched: Timestamp
    /// What the upload counts against the quota: its parts, or the size that it has reserved. It is
    /// `nil` in rows of earlier releases; see `CatalogView.heldBytes`.
    var heldBytes: UInt64?

    package init(revision: UInt64, touched: Timestamp) {
        self.revision = revision
        self.touched = touched
    }
}

/// The result of a completed upload. The group keeps it for
/// `CatalogLimits.completedUploadLifetime`, so that a client that did not receive the answer can
/// ask again.
package struct CompletedUpload: Equatable, Sendable {
    package let key: ObjectKey
    package let version: VersionID
    package let completed: Timestamp
    package let size: UInt64
    package let etag: ObjectETag
    package let sha256: [UInt8]?
    package let checksums: [ObjectChecksum]

    package init(
        key: ObjectKey, version: VersionID, completed: Timestamp, size: UInt64,
        etag: ObjectETag, sha256: [UInt8]?, checksums: [ObjectChecksum]
    ) {
        self.key = key
        self.version = version
        self.completed = completed
        self.size = size
        self.etag = etag
        self.sha256 = sha256
        self.checksums = checksums
    }
}

/// A manifest whose part rows will be released a few at a time. Its object was deleted, its upload
/// was aborted, or `CompleteUpload` left out some of its parts.
///
/// The leader finds it in the queue of doomed manifests. After a wait, it proposes `SweepManifest`
/// until the outcome says that nothing is left. Readers that have already begun can continue during
/// the wait.
package struct UnreferencedManifest: Equatable, Hashable, Sendable {
    /// In log time; orders the queue.
    package let unreferenced: Timestamp
    package let bucket: BucketName
    package let manifest: ManifestID

    package init(unreferenced: Timestamp, bucket: BucketName, manifest: ManifestID) {
        self.unreferenced = unreferenced
        self.bucket = bucket
        self.manifest = manifest
    }
}

private let formatVersion: UInt8 = 1

extension UploadName: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.id.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            bucket: try BucketName(from: &reader), id: UploadID(rawValue: try reader.read()))
    }
}

extension UploadChecksum: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.algorithm.rawValue)
        writer.write(self.kind.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let algorithm = ChecksumAlgorithm(rawValue: try reader.read(UInt8.self)),
            let kind = Kind(rawValue: try reader.read(UInt8.self))
        else { throw .invalid(field: "upload checksum", offset: at) }
        self.init(algorithm: algorithm, kind: kind)
    }
}

extension Upload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(formatVersion)
        writer.write(self.id.rawValue)
        writer.write(self.key)
        writer.write(self.sealedFor.rawValue)
        writer.write(self.opened)
        writer.write(self.attributes)
        writer.writeOptionalMessage(self.checksum)
        writer.write(self.isImplicit)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(formatVersion)
        self.init(
            id: UploadID(rawValue: try reader.read()), key: try ObjectKey(from: &reader),
            sealedFor: VersionID(rawValue: try reader.read()),
            opened: try reader.readTimestamp(), attributes: try ObjectAttributes(from: &reader),
            checksum: try reader.readOptionalMessage(), isImplicit: try reader.readBool())
    }
}

extension UploadProgress: WireMessage {
    private static let versionWithHeldBytes: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.heldBytes == nil ? formatVersion : Self.versionWithHeldBytes)
        writer.write(self.revision)
        writer.write(self.touched)
        if let heldBytes { writer.write(heldBytes) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithHeldBytes)
        self.init(revision: try reader.read(), touched: try reader.readTimestamp())
        if version == Self.versionWithHeldBytes { self.heldBytes = try reader.read(UInt64.self) }
    }
}

extension CompletedUpload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(formatVersion)
        writer.write(self.key)
        writer.write(self.version.rawValue)
        writer.write(self.completed)
        writer.write(self.size)
        writer.write(self.etag)
        writer.writeOptional(self.sha256) { $0.writeBytes($1) }
        writer.writeMessages(self.checksums)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(formatVersion)
        self.init(
            key: try ObjectKey(from: &reader), version: VersionID(rawValue: try reader.read()),
            completed: try reader.readTimestamp(), size: try reader.read(),
            etag: try ObjectETag(from: &reader), sha256: try reader.readSHA256(),
            checksums: try reader.readMessages(
                field: "checksums", limit: CatalogLimits.checksumsPerObject))
    }
}

extension UnreferencedManifest: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.unreferenced)
        writer.write(self.bucket)
        writer.write(self.manifest.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            unreferenced: try reader.readTimestamp(), bucket: try BucketName(from: &reader),
            manifest: ManifestID(rawValue: try reader.read()))
    }
}
