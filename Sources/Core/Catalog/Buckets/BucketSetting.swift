import OrderedStorage
import Primitives
import Wire

/// A bucket setting stored in its own row, because every request reads the bucket's row, which must
/// stay small. CORS rules and versioning are in the bucket's row.
///
/// No API exposes policies or Object Lock yet. Their raw values are reserved, and never change.
public enum BucketSetting: UInt8, CaseIterable, WireMessage {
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
    public var since: ClusterVersion {
        switch self {
        case .policy, .tags, .objectLock: .first
        case .publicAccessBlock: .publicAccessBlock
        }
    }
}

/// The value of a setting's row.
@Wire struct BucketSettingValue: WireMessage {
    @Label("_") @Limit(CatalogLimits.bucketSettingBytes) let bytes: [UInt8]
}
