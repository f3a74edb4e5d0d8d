import OrderedStorage
import Primitives
import Wire

/// Sets or removes a bucket setting.
@Wire public struct SetBucketSetting: Command {
    public static let rules = CommandRules(tag: 116, scope: .dataGroups, proposer: .edge)

    public let bucket: BucketName
    public let setting: BucketSetting
    /// The new value of at most `CatalogLimits.bucketSettingBytes`, or `nil` to remove the setting.
    @Limit(CatalogLimits.bucketSettingBytes) public let value: [UInt8]?

    public enum Outcome: UInt8, CommandOutcome {
        case bucketSettingSet = 117
        case noSuchBucket = 21
    }

    public var slot: Slot? { self.bucket.slot }
    public var grows: Bool { self.value != nil }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.bucket(self.bucket) != nil else { return .noSuchBucket }
        let key = Tables.settings[self.bucket, self.setting]
        entry.put(key, self.value.map { BucketSettingValue($0) })
        return .bucketSettingSet
    }
}
