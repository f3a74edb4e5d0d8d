import Primitives
import Wire

/// A bucket's row.
@Wire public struct Bucket: WireMessage, Equatable {
    public let name: BucketName
    /// Distinguishes the bucket from earlier ones with the same name, which had different keys.
    public let version: VersionID
    public internal(set) var owner: OwnerID
    /// When the bucket was created. A restore resets it for drives, which gives them a new restore
    /// generation.
    public internal(set) var created: Timestamp
    /// The bucket's key, wrapped by the master key. It is empty if it was omitted from an answer.
    @Limit(CatalogLimits.wrappedBytes) public internal(set) var wrappedKey: [UInt8]
    public internal(set) var revocations: URLRevocationState
    @Limit(CatalogLimits.crossOriginRules) public var crossOrigin: [CrossOriginRule]
    public var versioning: Versioning
    public var settings: BucketSettings
    /// Whether the bucket backs a drive. A drive's files have no object keys, so commands and
    /// queries that address objects by key find nothing in it.
    public let isDrive: Bool

    /// Whether every body gets a `BlockDigest` for each block, and a CRC-32.
    public var hasBlockDigests: Bool { self.isDrive }

    /// Creates a bucket's row. Pass `nil` as `revocations` for a new bucket.
    public init(
        name: BucketName, version: VersionID, owner: OwnerID, created: Timestamp,
        wrappedKey: [UInt8], revocations: URLRevocationState? = nil,
        crossOrigin: [CrossOriginRule] = [],
        versioning: Versioning = .never, settings: BucketSettings = BucketSettings(),
        isDrive: Bool = false
    ) {
        self.name = name
        self.version = version
        self.owner = owner
        self.created = created
        self.wrappedKey = wrappedKey
        self.revocations = revocations ?? URLRevocationState(epoch: version)
        self.crossOrigin = crossOrigin
        self.versioning = versioning
        self.settings = settings
        self.isDrive = isDrive
    }

    public var withoutKey: Bucket { self.with(\.wrappedKey, []) }

    public var withoutCrossOrigin: Bucket { self.with(\.crossOrigin, []) }

    /// Reads `versioning` from an encoded row, skipping the rules before it.
    static func versioning(inRow row: [UInt8]) throws(FormatError) -> Versioning {
        var reader = ByteReader(row[...])
        _ = try (reader.read(UInt8.self), BucketName(from: &reader), VersionID(from: &reader))
        _ = try (OwnerID(from: &reader), Timestamp(from: &reader), reader.readBytes(field: "key"))
        _ = try URLRevocationState(from: &reader)
        for _ in 0..<(try reader.read(UInt32.self)) { try CrossOriginRule.skip(in: &reader) }
        return try Versioning(from: &reader)
    }

    private var isWellFormed: Bool { CrossOriginRule.areWithinLimits(self.crossOrigin) }
}
