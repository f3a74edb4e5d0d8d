import CachePolicy
import Catalog
import ClusterClient
import Primitives

/// Something that a reusable lease depends on. Any change to it drops the lease.
package enum LeaseTag: Sendable {
    /// All of a drive's items, grants and share links, as for an answer about a folder.
    case drive(BucketName)
    /// A file with its versions and its path, and its drive's folders, grants and share links.
    case file(DriveItem)
    /// An object's current version, and its bucket's owner, revoked URLs and settings.
    case object(BucketName, ObjectKey)
    /// A user's account, teams and sessions.
    case user(UserName)
    /// An access key, with its `invalidationName`.
    case accessKey(AccessKeyID, BucketName)
    /// The keys that verify signed URLs, including CloudFront's.
    case signingKeys
    /// The `LinkRules`.
    case linkRules

    /// Returns the tags of an object and of its bucket's owner.
    package static func all(of key: ObjectKey, in bucket: Bucket) -> [LeaseTag] {
        [.object(bucket.name, key)] + Self.account(of: bucket.owner)
    }

    /// Returns the tag of an owner who may be a user.
    static func account(of owner: OwnerID) -> [LeaseTag] {
        guard !UserName.reserved.contains(owner.text), let user = UserName(owner.text) else {
            return []
        }
        return [.user(user)]
    }

    /// The slot whose group announces the changes, or `nil` for group 0.
    var slot: Slot? {
        switch self {
        case .drive(let name), .object(let name, _): name.slot
        case .file(let file): file.drive.slot
        case .user(let name): name.slot
        case .accessKey(let id, _): id.slot
        case .signingKeys: nil
        case .linkRules: AccountPolicy.slot
        }
    }

    /// The invalidations of what a request always looks up consistently with the streams.
    var content: [NameHash] {
        switch self {
        case .drive(let name): [NameHash(.drive(name))]
        case .file(let file): [NameHash(.file(file)), NameHash(.allFiles(file.drive))]
        case .object(let bucket, let key): [NameHash(.object(bucket, key))]
        case .user, .accessKey, .signingKeys, .linkRules: []
        }
    }

    /// The invalidations of what a request may have taken from a `TTLCache`.
    var access: [NameHash] {
        switch self {
        case .drive(let name), .object(let name, _):
            [NameHash(.access(name)), NameHash(.bucket(name))]
        case .file(let file): Self.drive(file.drive).access
        case .user(let name): [NameHash(.access(name.drive))]
        case .accessKey(_, let name): [NameHash(.access(name))]
        case .signingKeys: [NameHash(.urlKeys)]
        case .linkRules: [NameHash(.linkRules)]
        }
    }
}
