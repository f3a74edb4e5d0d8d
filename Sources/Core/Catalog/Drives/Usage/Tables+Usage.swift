import OrderedStorage
import Primitives

/// The reports of usage. See `ops/design/usage.md`.
extension Tables {
    /// A drive's items and old versions, by `SizeRanking` and size. It moves with its slot instead
    /// of being derived from the items, because only drives with `FileTypeCounts` have it.
    static let itemsBySize = IndexTable<
        Key3<InBucket, UInt8, Key3<Descending<UInt64>, ItemNumber, VersionID>>
    >(0xf0, section: 69, paidBy: [.each(items), .each(fileVersions)], restore: .unchanged)
    static let usageSamples = Table<InBucket, UsageSample>(
        0xf1, section: 70, paidBy: .each(drives), restore: .undelivered)
    /// The days of each `UsageSeries`, newest first.
    static let usageDays = Table<Key3<Slot, EscapedBytes, Descending<UInt16>>, UsageDay>(
        0xf2, section: 71, paidBy: [.each(drives, 2 * (Int(UsageDay.maxDays) + 1)), .cluster],
        restore: .unchanged,
        lifespan: { $0.lifespan }, restamp: UsageDay.restamp)

    // These are in the slot of the configuration.

    static let usageTotals = Table<Key2<Slot, EscapedBytes>, UsageTotal>(
        0xf3, section: 72, paidBy: .cluster, restore: .unchanged)
    /// The last sample that each drive has delivered.
    static let accountUsages: Table<Key2<Slot, Trailing<BucketName>>, UsageSample> = Table(
        0xf4, section: 73, paidBy: .cluster, restore: .unchanged,
        indexes: { IndexEntries(keys: $1.indexKeys) })
    /// A list of `AccountUsageQuery`, the month of the traffic, the bytes, and the drive.
    static let accountsByUsage:
        IndexTable<
            Key3<UInt8, Key2<Descending<UInt16>, Descending<UInt64>>, Trailing<BucketName>>
        > = Table(0xf5, paidBy: .each(accountUsages, 2))
}
