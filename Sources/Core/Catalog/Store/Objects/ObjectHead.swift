import Primitives
import Wire

/// The current version of an object.
@Wire public struct ObjectHead: WireMessage, Equatable {
    public let version: VersionID
    public let manifest: ManifestID
    /// Whether the manifest holds the object's data. An inline manifest references no chunks, so it
    /// can be deleted without being read.
    public let isInline: Bool
    /// The version of the bucket whose key encrypts the data. Readers get it together with the
    /// manifest ID, so they never use the key of an earlier bucket with the same name.
    public let sealedFor: VersionID
    public let size: UInt64
    public let modified: Timestamp
    public let etag: ObjectETag
    @Limit(32...32) public internal(set) var sha256: [UInt8]?
    @Limit(CatalogLimits.checksumsPerObject) public let checksums: [ObjectChecksum]
    public var attributes: ObjectAttributes
}
