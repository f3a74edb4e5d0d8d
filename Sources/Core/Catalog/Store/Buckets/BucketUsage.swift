import OrderedStorage
import Primitives
import Wire

/// A bucket's size and its share of its owner's quota.
///
/// The quota belongs to the owner's drive, which may be in another group. Commands therefore check
/// `limitBytes`, while the leader periodically charges the bucket to the drive (`ChargeBucket`) and
/// renews the limit (`SetBucketLimit`). The row outlives its bucket until the charge is removed.
@Wire public struct BucketUsage: WireMessage, Equatable {
    public let bucket: BucketName
    public let owner: OwnerID
    public internal(set) var isDeleted = false
    /// Bytes added minus bytes removed.
    var balance: Int64 = 0
    /// The bucket's maximum size. It is `UInt64.max` without a quota, and `nil` if the owner has no
    /// drive to charge.
    public internal(set) var limitBytes: UInt64?
    /// The `ItemQuota` weight of all versions, delete markers, open uploads and small parts.
    public internal(set) var items: UInt64 = 0
    public internal(set) var maxItems: UInt64 = .max
    /// How many objects and versions lifecycle rules have deleted, and when they last did.
    public internal(set) var expiredCount: UInt64 = 0
    public internal(set) var lastExpired: Timestamp?
    /// If it isn't 0, the bucket reserves quota before it grows or locks a version, and the drive
    /// is charged for all of `limitBytes`. Buckets with object lock do so, because nobody could
    /// delete an excess. Each epoch begins with a limit of 0, and within it the limit and the
    /// charge only rise. So commands between the two groups may be late, lost or reordered.
    public internal(set) var epoch: UInt64 = 0
    /// The items that the drive is charged for in `epoch`, by the same rules.
    public internal(set) var reservedItems: UInt64 = 0

    /// The total size of all object versions and of the parts of open multipart uploads.
    public var sizeBytes: UInt64 { UInt64(clamping: self.balance) }

    /// Voids all reservations, and requires them from now on if the owner can have a drive.
    mutating func beginEpoch(at version: VersionID) {
        guard UserName(self.owner.text) != nil, !UserName.reserved.contains(self.owner.text) else {
            return
        }
        (self.epoch, self.limitBytes, self.reservedItems) = (version.position, 0, 0)
    }
}
