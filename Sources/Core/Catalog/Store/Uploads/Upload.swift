import Primitives
import Wire

/// Identifies an upload within a group.
@Wire public struct UploadName: WireMessage, Equatable, Hashable {
    public let bucket: BucketName
    public let id: UploadID
}

/// The checksum that a client requests for the parts and the whole object (Amazon S3, "Checking
/// object integrity").
@Wire public struct UploadChecksum: WireMessage, Equatable {
    /// How the object's checksum is computed. Raw values never change.
    public enum Kind: UInt8, WireMessage, CaseIterable {
        /// The checksum of the parts' checksums.
        case composite = 1
        /// The checksum of the whole object, combined from those of the parts.
        case fullObject = 2
    }

    public let algorithm: ChecksumAlgorithm
    public let kind: Kind
}

/// The immutable properties of an upload.
@Wire public struct Upload: WireMessage, Equatable {
    public let id: UploadID
    public let key: ObjectKey
    /// The version of the bucket whose key encrypts the data.
    public let sealedFor: VersionID
    public let opened: Timestamp
    /// The attributes that the object will have.
    public let attributes: ObjectAttributes
    public let checksum: UploadChecksum?
    /// Whether an edge opened the upload on its own to store one large request body. Such an upload
    /// isn't listed, and its completion isn't recorded.
    public let isImplicit: Bool
    /// See `AuxiliaryShares`.
    public var payer: UInt64?
}

extension Upload {
    /// See `ItemQuota`. An implicit upload ends with its request.
    var weight: Int64 { self.isImplicit ? 0 : Int64(self.attributes.weight(with: self.key)) }
}

extension ManifestPart {
    /// See `ItemQuota`. The first part is paid for by its file, and others by their size.
    var weight: Int64 { self.number != .min && self.size < ItemWeight.bytesPerItem ? 1 : 0 }
}

/// The mutable state of an upload.
@Wire public struct UploadProgress: WireMessage, Equatable {
    /// Increases with each part that is stored or replaced. `CompleteUpload` must pass the current
    /// value.
    public var revision: UInt64
    /// The log time of the last part, accurate to `CatalogLimits.uploadTouchInterval`.
    public var touched: Timestamp
    /// The bytes counted against the quota: the parts' total size, or the reserved size.
    public internal(set) var heldBytes: UInt64 = 0
}

/// The result of a completed upload. It is kept for `CatalogLimits.completedUploadLifetime`, so
/// that a client that missed the response can retry.
@Wire public struct CompletedUpload: WireMessage, Equatable {
    public let key: ObjectKey
    public let version: VersionID
    public let completed: Timestamp
    public let size: UInt64
    public let etag: ObjectETag
    @Limit(32...32) public let sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject) public let checksums: [ObjectChecksum]
}

/// A manifest with part rows that await release, because its object was deleted, its upload was
/// aborted, or `CompleteUpload` omitted some parts.
///
/// The leader finds it in a queue. After a grace period, in which downloads in progress can finish,
/// it proposes `SweepManifest` until no parts remain.
@Wire public struct UnreferencedManifest: WireMessage, Equatable, Hashable {
    /// The log time at which it was queued, which orders the queue.
    public let unreferenced: Timestamp
    public let bucket: BucketName
    public let manifest: ManifestID
}
