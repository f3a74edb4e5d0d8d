import OrderedStorage
import Primitives
import Wire

/// Sets or removes a bucket setting.
@Wire package struct SetBucketSetting: Command {
    package static let rules = CommandRules(tag: 116, scope: .dataGroups, proposer: .edge)

    package let bucket: BucketName
    package let setting: BucketSetting
    /// The new value of at most `CatalogLimits.bucketSettingBytes`, or `nil` to remove the setting.
    @Limit(CatalogLimits.bucketSettingBytes) package let value: [UInt8]?

    package enum Outcome: UInt8, CommandOutcome {
        case bucketSettingSet = 117
        case noSuchBucket = 21
    }

    package var slot: Slot? { self.bucket.slot }
    package var grows: Bool { self.value != nil }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.bucket(self.bucket) != nil else { return .noSuchBucket }
        let key = Tables.settings[self.bucket, self.setting]
        entry.put(key, self.value.map { BucketSettingValue($0) })
        return .bucketSettingSet
    }
}
