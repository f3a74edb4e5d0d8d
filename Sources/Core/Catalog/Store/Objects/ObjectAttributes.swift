import Primitives
import Wire

/// The metadata that a client stores with an object and gets back unchanged.
@Wire public struct ObjectAttributes: WireMessage, Equatable {
    @Limit(CatalogLimits.contentTypeBytes) public var contentType: String?
    /// Headers returned with the object, such as `Cache-Control` and `Content-Disposition`.
    @Limit(CatalogLimits.headersPerObject) public var headers: [ObjectHeader] = []
    /// The `x-amz-meta-…` headers, with lowercase names and without that prefix.
    @Limit(CatalogLimits.headersPerObject) public var metadata: [ObjectHeader] = []
    public var controls = ObjectControls()

    /// Whether a drive accepts `contentType`.
    public var fitsDrive: Bool {
        self.contentType?.utf8.count ?? 0 <= CatalogLimits.mediaTypeBytes
    }

    /// About the size of their encoding.
    var sizeBytes: Int {
        // Each name and value is stored with its length.
        let lengthBytes = 8 * (self.headers.count + self.metadata.count)
        return (self.contentType?.utf8.count ?? 0) + ObjectHeader.sizeBytes(of: self.headers)
            + ObjectHeader.sizeBytes(of: self.metadata) + lengthBytes + self.controls.tagBytes
    }

    /// Returns the `ItemQuota` weight of a row with these attributes, and an object's key.
    func weight(with key: ObjectKey? = nil) -> UInt64 {
        ItemWeight.of(metadataBytes: self.sizeBytes + (key?.utf8.count ?? 0))
    }

    private var isWellFormed: Bool {
        ObjectHeader.sizeBytes(of: self.headers) <= CatalogLimits.storedHeadersBytes
            && ObjectHeader.sizeBytes(of: self.metadata) <= CatalogLimits.userMetadataBytes
    }
}

/// An HTTP header that is stored with an object.
@Wire public struct ObjectHeader: WireMessage, Equatable {
    @Limit(CatalogLimits.storedHeadersBytes) public let name: String
    @Limit(CatalogLimits.storedHeadersBytes) public let value: String

    /// Returns the total size of names and values, to which the limits apply.
    public static func sizeBytes(of headers: [ObjectHeader]) -> Int {
        headers.reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count }
    }
}

/// A checksum that the client supplied or requested, verified before it was stored.
@Wire public struct ObjectChecksum: WireMessage, Equatable {
    public let algorithm: ChecksumAlgorithm
    @Limit(CatalogLimits.checksumBytes) public let value: [UInt8]
    /// The number of parts in a composite checksum, or 0 for a full-object checksum.
    public private(set) var partCount: UInt16 = 0
}

/// The algorithms of `x-amz-checksum-…`. Raw values never change.
public enum ChecksumAlgorithm: UInt8, WireMessage, CaseIterable {
    case crc32 = 1
    case crc32c = 2
    case crc64nvme = 3
    case sha1 = 4
    case sha256 = 5
}
