import OrderedStorage
import Primitives
import Wire

/// A bucket setting stored in its own row, because every request reads the bucket's row, which must
/// stay small. What requests depend on is in `BucketSettings`.
public enum BucketSetting: UInt8, CaseIterable, WireMessage {
    /// Amazon S3, "Using cost allocation S3 bucket tags".
    case tags = 2

    /// The cluster version that introduced the setting. Older releases can't decode it.
    public var since: ClusterVersion { .bucketTags }
}

/// The value of a setting's row.
@Wire struct BucketSettingValue: WireMessage {
    @Label("_") @Limit(CatalogLimits.bucketSettingBytes) let bytes: [UInt8]
}
