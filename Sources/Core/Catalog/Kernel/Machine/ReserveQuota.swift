import Primitives
import Wire

/// Charges a drive for what one of its owner's buckets is about to store or lock.
/// `RaiseBucketLimit` then lets the bucket use it. See `BucketUsage.epoch`.
///
/// A bucket's write is refused with this request. It is a `Command` of the drive, which applies it.
@Wire public struct ReserveQuota: WireMessage, Equatable {
    public static let rules = CommandRules(tag: 237, scope: .dataGroups, proposer: .edge)

    @Label("for") public let bucket: BucketName
    @Label("ownedBy") public let owner: UserName
    public let epoch: UInt64
    /// The bucket's size at some time in `epoch`.
    public let sizeBytes: UInt64
    /// Its size after the write that waits, or 0 if that lacks only items.
    public let neededBytes: UInt64
    /// Its `BucketUsage.items` after that write, as far as they are known.
    public private(set) var neededItems: UInt64 = 0

    @Wire public enum Outcome: CommandOutcome {
        /// What the bucket may hold during the epoch. Both are 0 if that has ended.
        @Tag(244) case quotaReserved(limitBytes: UInt64, items: UInt64)
        @Tag(237) case quotaExceeded
        @Tag(238) case tooManyFiles
    }
}
