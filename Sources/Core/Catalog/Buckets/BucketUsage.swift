import OrderedStorage
import Primitives
import Wire

/// A bucket's size and its share of its owner's quota.
///
/// The quota belongs to the owner's drive, which may be in another group. Commands therefore check
/// `limitBytes`, while the leader periodically charges the bucket to the drive (`ChargeBucket`) and
/// renews the limit (`SetBucketLimit`). The row outlives its bucket until the charge is removed.
package struct BucketUsage: Equatable, Sendable {
    package let bucket: BucketName
    package let owner: OwnerID
    /// Whether `balance` includes what the bucket held before this row existed.
    package internal(set) var isCounted = false
    package internal(set) var isDeleted = false
    /// Bytes added minus bytes removed since the row was created.
    var balance: Int64 = 0
    /// The bucket's maximum size. It is `UInt64.max` without a quota, and `nil` if the owner has no
    /// drive to charge.
    package internal(set) var limitBytes: UInt64?

    /// The total size of all object versions and of the parts of open multipart uploads.
    package var sizeBytes: UInt64 { UInt64(clamping: self.balance) }
}

enum BucketUsageRows: SlotRowKind {
    static let section: UInt8 = 36
    static let firstByte: CatalogKeys.Kind? = .bucketUsage

    static func key(of bucket: BucketName, ownedBy owner: OwnerID) -> [UInt8] {
        CatalogKeys.key(.bucketUsage) {
            $0.write(bucketPrefix: bucket)
            $0.writeRaw(owner.text.utf8)
        }
    }
}

extension BucketUsage: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.bucket)
        writer.write(self.owner)
        writer.write(self.isCounted)
        writer.write(self.isDeleted)
        writer.write(self.balance)
        writer.writeOptional(self.limitBytes) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.bucket = try BucketName(from: &reader)
        self.owner = try OwnerID(from: &reader)
        self.isCounted = try reader.readBool()
        self.isDeleted = try reader.readBool()
        self.balance = try reader.read()
        self.limitBytes = try reader.readOptional { (reader) throws(FormatError) in
            try reader.read()
        }
    }
}
