import Primitives
import Wire

/// Identifies an upload within its bucket. The value is the version of the command that opened it,
/// and also the ID of the manifest that holds its parts and later becomes the object's.
package struct UploadID: RawRepresentable, Hashable, Comparable, WireMessage,
    CustomStringConvertible
{
    package let version: VersionID
    package init(_ version: VersionID) { self.version = version }
    package var rawValue: UInt128 { self.version.rawValue }
    package init(rawValue: UInt128) { self.init(VersionID(rawValue: rawValue)) }
    package var manifest: ManifestID { ManifestID(self.version) }
    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    package var description: String { String(self.rawValue, radix: 16) }
}

/// Identifies an upload within a group.
@Wire package struct UploadName: WireMessage, Equatable, Hashable {
    package let bucket: BucketName
    package let id: UploadID
}

/// The checksum that a client requests for the parts and the whole object (Amazon S3, "Checking
/// object integrity").
@Wire package struct UploadChecksum: WireMessage, Equatable {
    /// How the object's checksum is computed. Raw values never change.
    package enum Kind: UInt8, WireMessage, CaseIterable {
        /// The checksum of the parts' checksums.
        case composite = 1
        /// The checksum of the whole object, combined from those of the parts.
        case fullObject = 2
    }

    package let algorithm: ChecksumAlgorithm
    package let kind: Kind
}

/// The immutable properties of an upload.
@Wire package struct Upload: WireMessage, Equatable {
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
    /// See `AuxiliaryShares`.
    package var payer: UInt64?
}

extension Upload {
    /// See `ItemQuota`. An implicit upload ends with its request.
    var weight: Int64 { self.isImplicit ? 0 : Int64(self.attributes.weight(with: self.key)) }
}

extension ManifestPart {
    /// See `ItemQuota`. The first part is paid for by its file, and others by their size.
    var weight: Int64 { self.number != .min && self.size < ItemQuota.bytesPerItem ? 1 : 0 }
}

/// The mutable state of an upload.
@Wire package struct UploadProgress: WireMessage, Equatable {
    /// Increases with each part that is stored or replaced. `CompleteUpload` must pass the current
    /// value.
    package var revision: UInt64
    /// The log time of the last part, accurate to `CatalogLimits.uploadTouchInterval`.
    package var touched: Timestamp
    /// The bytes counted against the quota: the parts' total size, or the reserved size.
    package internal(set) var heldBytes: UInt64 = 0
}

/// The result of a completed upload. It is kept for `CatalogLimits.completedUploadLifetime`, so
/// that a client that missed the response can retry.
@Wire package struct CompletedUpload: WireMessage, Equatable {
    package let key: ObjectKey
    package let version: VersionID
    package let completed: Timestamp
    package let size: UInt64
    package let etag: ObjectETag
    @Limit(32...32) package let sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject) package let checksums: [ObjectChecksum]
}

/// A manifest with part rows that await release, because its object was deleted, its upload was
/// aborted, or `CompleteUpload` omitted some parts.
///
/// The leader finds it in a queue. After a grace period, in which downloads in progress can finish,
/// it proposes `SweepManifest` until no parts remain.
@Wire package struct UnreferencedManifest: WireMessage, Equatable, Hashable {
    /// The log time at which it was queued, which orders the queue.
    package let unreferenced: Timestamp
    package let bucket: BucketName
    package let manifest: ManifestID
}
