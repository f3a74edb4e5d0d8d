import OrderedStorage
import Primitives
import Wire

/// A bucket setting stored in its own row, because every request reads the bucket's row, which must
/// stay small. Older settings (CORS, versioning) remain in the bucket's row.
///
/// No API exposes policies or Object Lock yet. Their raw values are reserved, and never change.
package enum BucketSetting: UInt8, CaseIterable, Sendable {
    /// The access policy (Amazon S3, "Bucket policies").
    case policy = 1
    /// Amazon S3, "Using cost allocation S3 bucket tags".
    case tags = 2
    /// The retention period during which new versions can't be deleted (Amazon S3, "S3 Object
    /// Lock").
    case objectLock = 3
    /// Amazon S3, "Blocking public access to your Amazon S3 storage".
    case publicAccessBlock = 4

    /// The cluster version that introduced the setting. Older releases can't decode it.
    package var since: ClusterVersion {
        switch self {
        case .policy, .tags, .objectLock: .first
        case .publicAccessBlock: .publicAccessBlock
        }
    }
}

/// Bucket settings, which the catalog treats as opaque bytes.
enum BucketSettingRows: SlotRowKind {
    static let section: UInt8 = 16
    static let firstByte: CatalogKeys.Kind? = .bucketSetting
}

/// The value of a setting's row.
struct BucketSettingValue: WireMessage {
    private static let formatVersion: UInt8 = 1

    let bytes: [UInt8]
    init(_ bytes: [UInt8]) { self.bytes = bytes }

    func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.writeBytes(self.bytes)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.bytes = try reader.readBucketSetting()
    }
}

extension BucketSetting {
    init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let setting = Self(rawValue: try reader.read()) else {
            throw .invalid(field: "bucket setting", offset: at)
        }
        self = setting
    }
}

extension ByteReader {
    mutating func readBucketSetting() throws(FormatError) -> [UInt8] {
        Array(try self.readBytes(field: "bucket setting", limit: CatalogLimits.bucketSettingBytes))
    }
}

extension CatalogKeys {
    /// Returns the row prefix of all of a bucket's settings.
    static func settings(of bucket: BucketName) -> [UInt8] {
        Self.key(.bucketSetting) { $0.write(bucketPrefix: bucket) }
    }

    static func setting(_ setting: BucketSetting, of bucket: BucketName) -> [UInt8] {
        Self.settings(of: bucket) + [setting.rawValue]
    }

    static func versionExpiry(of bucket: BucketName) -> [UInt8] {
        Self.key(.versionExpiry) { $0.write(bucketPrefix: bucket) }
    }
}
