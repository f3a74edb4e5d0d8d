/// What a bucket policy allows or denies (AWS Service Authorization Reference, "Actions defined by
/// Amazon S3"). Policies write `s3:` before the name, in any case.
public enum S3Action: String, CaseIterable, Sendable {
    case getObject, getObjectVersion, getObjectAttributes, getObjectVersionAttributes
    case getObjectAcl, getObjectVersionAcl, getObjectTagging, getObjectVersionTagging
    case getObjectRetention, getObjectLegalHold, getObjectTorrent
    case putObject, abortMultipartUpload, listMultipartUploadParts
    case deleteObject, deleteObjectVersion, putObjectTagging, putObjectVersionTagging
    case deleteObjectTagging, deleteObjectVersionTagging, putObjectRetention
    case putObjectAcl, putObjectVersionAcl, putObjectLegalHold, bypassGovernanceRetention
    case restoreObject

    case listBucket, listBucketVersions, listBucketMultipartUploads
    case getBucketLocation, getBucketVersioning, getBucketObjectLockConfiguration
    case getBucketPolicy, putBucketPolicy, deleteBucketPolicy, getBucketPolicyStatus
    case deleteBucket, putBucketVersioning, putBucketObjectLockConfiguration
    case getBucketAcl, putBucketAcl, getBucketCORS, putBucketCORS
    case getBucketTagging, putBucketTagging, getBucketNotification, putBucketNotification
    case getLifecycleConfiguration, putLifecycleConfiguration
    case getBucketPublicAccessBlock, putBucketPublicAccessBlock
    case getBucketOwnershipControls, putBucketOwnershipControls
    case getEncryptionConfiguration, putEncryptionConfiguration
    case getReplicationConfiguration, putReplicationConfiguration
    case getBucketLogging, putBucketLogging, getBucketWebsite, putBucketWebsite, deleteBucketWebsite
    case getBucketRequestPayment, putBucketRequestPayment
    case getAccelerateConfiguration, putAccelerateConfiguration
    /// Creating and revoking Holdfast's own signed URLs.
    case manageSignedURLs

    /// The classes of actions that scoped keys and roles in drives distinguish.
    public enum Kind: Sendable {
        /// Reads what clients need to know about a bucket before they use it.
        case probe
        case list
        case read
        case upload
        /// Deletes or changes an existing object.
        case modify
        /// Publishes or unlocks an object, or concerns the bucket's settings.
        case administer
        /// Is the owner's alone, whatever the policy says, so that it can always be corrected.
        case own
    }

    private static let kinds: [S3Action: Kind] = {
        let lists: [Kind: [S3Action]] = [
            .probe: [.getBucketLocation, .getBucketVersioning, .getBucketObjectLockConfiguration],
            .list: [.listBucket, .listBucketVersions, .listBucketMultipartUploads],
            .read: Self.allCases.filter { $0.rawValue.hasPrefix("getObject") },
            .upload: [.putObject, .abortMultipartUpload, .listMultipartUploadParts],
            .modify: [
                .deleteObject, .deleteObjectVersion, .putObjectTagging, .putObjectVersionTagging,
                .deleteObjectTagging, .deleteObjectVersionTagging, .putObjectRetention,
            ],
            .own: [.getBucketPolicy, .putBucketPolicy, .deleteBucketPolicy, .manageSignedURLs],
        ]
        return Dictionary(
            uniqueKeysWithValues: lists.flatMap { kind, all in all.map { ($0, kind) } })
    }()

    private static let versionedForms: [S3Action: S3Action] = [
        .getObject: .getObjectVersion, .deleteObject: .deleteObjectVersion,
        .getObjectAcl: .getObjectVersionAcl, .putObjectAcl: .putObjectVersionAcl,
        .getObjectTagging: .getObjectVersionTagging, .putObjectTagging: .putObjectVersionTagging,
        .deleteObjectTagging: .deleteObjectVersionTagging,
        .getObjectAttributes: .getObjectVersionAttributes,
    ]

    public var kind: Kind { Self.kinds[self] ?? .administer }

    /// The role that it needs in the team that owns a bucket.
    var minRole: DriveRole {
        switch self.kind {
        case .probe, .list, .read: self == .listBucketMultipartUploads ? .editor : .viewer
        case .upload: .editor
        case .modify:
            self == .deleteObjectVersion || self == .putObjectRetention ? .manager : .editor
        case .administer, .own: .manager
        }
    }

    /// The action that a request with a version ID needs instead.
    var versioned: S3Action { Self.versionedForms[self] ?? self }
}
