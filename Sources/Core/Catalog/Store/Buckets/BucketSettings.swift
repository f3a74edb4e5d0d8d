import Primitives
import Wire

/// The settings in a bucket's row that decide who may use its objects, and how long they last.
/// Drives have none.
@Wire public struct BucketSettings: WireMessage, Equatable {
    /// The `BucketPolicy` as it was put.
    @Limit(BucketPolicy.maxBytes) public var policy: String?
    public var publicAccessBlock: PublicAccessBlock?
    /// Without a setting, ACLs are allowed.
    public var ownership: ObjectOwnership?
    /// Whether the bucket has the ACL `public-read`.
    public var isListable: Bool = false
    public var lifecycle: LifecycleConfiguration?
    /// Once set, it is never removed, and versioning stays enabled.
    public var objectLock: ObjectLockConfiguration?
    @Limit(EventRule.maxPerBucket) public var eventRules: [EventRule] = []

    /// Identifies these settings in a precondition.
    public var digest: UInt64 { StableHash.of(self.encoded) }

    /// Whether `public-read` has any effect.
    public var honorsACLs: Bool {
        self.ownership != .bucketOwnerEnforced && self.publicAccessBlock?.ignoresACLs != true
    }

    /// Why `public-read` can't be set on the bucket or an object, if it can't.
    public var publicACLRefusal: BucketRefusal? {
        if self.ownership == .bucketOwnerEnforced { return .aclsDisabled }
        return self.publicAccessBlock?.blocksACLs == true ? .publicAccessBlocked : nil
    }
}

/// Amazon S3, "Blocking public access to your Amazon S3 storage".
@Wire public struct PublicAccessBlock: WireMessage, Equatable {
    public let blocksACLs: Bool
    public let ignoresACLs: Bool
    public let blocksPolicy: Bool
    public let restrictsPolicy: Bool

    public static let all = PublicAccessBlock(
        blocksACLs: true, ignoresACLs: true, blocksPolicy: true, restrictsPolicy: true)
}

/// Whether a bucket allows ACLs. Its owner owns all its objects either way.
public enum ObjectOwnership: UInt8, CaseIterable, WireMessage {
    /// ACLs are refused and ignored.
    case bucketOwnerEnforced = 1
    case bucketOwnerPreferred = 2
    case objectWriter = 3
}

/// Why a bucket's settings, or a version's lock, forbid a change. Raw values never change.
public enum BucketRefusal: UInt8, Error, WireMessage, CustomStringConvertible {
    case aclsDisabled = 1
    case hasPublicACL = 2
    case publicAccessBlocked = 3
    case lockNeedsVersioning = 4
    case lockNotEnabled = 5
    case versionLocked = 6
    case settingsTooLarge = 7
    case isDrive = 8
    /// See `ConfigureBucket.basis`.
    case settingsChanged = 9

    public var description: String {
        switch self {
        case .aclsDisabled: "The bucket does not allow ACLs"
        case .hasPublicACL: "BucketOwnerEnforced requires that the bucket's ACL is private"
        case .publicAccessBlocked: "The bucket's public access block forbids this"
        case .lockNeedsVersioning: "Object lock requires that versioning is enabled"
        case .lockNotEnabled: "Object lock is not enabled for this bucket"
        case .versionLocked: "The version is protected by object lock"
        case .settingsTooLarge: "The bucket's policy and rules are too large together. Remove some"
        case .settingsChanged: "The bucket's settings were changed at the same time. Try again"
        case .isDrive: "Drives have no policies, ACLs, tags, events, lifecycle rules or object lock"
        }
    }
}
