internal import OrderedStorage
internal import Primitives
internal import Wire

/// A setting of a bucket that has its own row. Every request reads the bucket's row, which must
/// stay small. Older settings (CORS, versioning) are still in the bucket's row.
///
/// No door offers policies and locks yet. Their raw values are reserved, and never change.
package enum BucketSetting: UInt8, CaseIterable, Sendable {
    /// Who may do what with the bucket and its objects (Amazon S3, "Bucket policies").
    case policy = 1
    /// Amazon S3, "Using cost allocation S3 bucket tags".
    case tags = 2
    /// For how long new versions can't be deleted (Amazon S3, "S3 Object Lock").
    case objectLock = 3
}

/// The settings of buckets, which the catalog stores without reading them.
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
    /// The prefix of the row keys of all settings of a bucket.
    static func settings(of bucket: BucketName) -> [UInt8] {
        Self.key(.bucketSetting) { $0.write(membersOf: bucket) }
    }

    static func setting(_ setting: BucketSetting, of bucket: BucketName) -> [UInt8] {
        Self.settings(of: bucket) + [setting.rawValue]
    }
}
