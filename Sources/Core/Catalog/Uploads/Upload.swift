import Primitives
import Wire

/// Identifies an upload within its bucket. The value is the version of the command that opened it,
/// and also the ID of the manifest that holds its parts and later becomes the object's.
package struct UploadID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    package let version: VersionID
    package init(_ version: VersionID) { self.version = version }
    package var rawValue: UInt128 { self.version.rawValue }
    package init(rawValue: UInt128) { self.init(VersionID(rawValue: rawValue)) }
    package var manifest: ManifestID { ManifestID(self.version) }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    package var description: String { String(self.rawValue, radix: 16) }
}

extension UploadID: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.rawValue) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(rawValue: try reader.read())
    }
}

/// Identifies an upload within a group.
package struct UploadName: Equatable, Hashable, Sendable {
    package let bucket: BucketName
    package let id: UploadID

    package init(bucket: BucketName, id: UploadID) {
        self.bucket = bucket
        self.id = id
    }
}

/// The checksum that a client requests for the parts and the whole object (Amazon S3, "Checking
/// object integrity").
package struct UploadChecksum: Equatable, Sendable {
    /// How the object's checksum is computed. Raw values never change.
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

/// The immutable properties of an upload.
package struct Upload: Equatable, Sendable {
    package let id: UploadID
    package let key: ObjectKey
    /// The version of the bucket whose key encrypts the data.
    package let sealedFor: VersionID
    package let opened: Timestamp
    /// The attributes that the object will have.
    package let attributes: ObjectAttributes
    package let checksum: UploadChecksum?
    /// Whether an edge opened the upload on its own to store one large request body. Such an upload
    /// isn't listed, and its completion isn't recorded.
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

/// The mutable state of an upload.
package struct UploadProgress: Equatable, Sendable {
    /// Increases with each part that is stored or replaced. `CompleteUpload` must pass the current
    /// value.
    package var revision: UInt64
    /// The log time of the last part, accurate to `CatalogLimits.uploadTouchInterval`.
    package var touched: Timestamp
    /// The bytes counted against the quota: the parts' total size, or the reserved size. It is
    /// `nil` in rows from earlier releases; see `CatalogView.heldBytes`.
    var heldBytes: UInt64?

    package init(revision: UInt64, touched: Timestamp) {
        self.revision = revision
        self.touched = touched
    }
}

/// The result of a completed upload. It is kept for `CatalogLimits.completedUploadLifetime`, so
/// that a client that missed the response can retry.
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

/// A manifest with part rows that await release, because its object was deleted, its upload was
/// aborted, or `CompleteUpload` omitted some parts.
///
/// The leader finds it in a queue. After a grace period, in which downloads in progress can finish,
/// it proposes `SweepManifest` until no parts remain.
package struct UnreferencedManifest: Equatable, Hashable, Sendable {
    /// The log time at which it was queued, which orders the queue.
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
