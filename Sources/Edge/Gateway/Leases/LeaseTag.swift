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
    /// The keys that verify signed URLs, including CloudFront's.
    case signingKeys
    /// The `LinkRules`.
    case linkRules

    /// Returns the tags of an object and of its bucket's owner.
    package static func all(of key: ObjectKey, in bucket: Bucket) -> [LeaseTag] {
        let user = UserName.reserved.contains(bucket.owner.text) ? nil : UserName(bucket.owner.text)
        return [.object(bucket.name, key)] + (user.map { [.user($0)] } ?? [])
    }

    /// The slot whose group announces the changes, or `nil` for group 0.
    var slot: Slot? {
        switch self {
        case .drive(let name), .object(let name, _): name.slot
        case .file(let file): file.drive.slot
        case .user(let name): name.slot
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
        case .user, .signingKeys, .linkRules: []
        }
    }

    /// The invalidations of what a request may have taken from a `TTLCache`.
    var access: [NameHash] {
        switch self {
        case .drive(let name), .object(let name, _):
            [NameHash(.access(name)), NameHash(.bucket(name))]
        case .file(let file): Self.drive(file.drive).access
        case .user(let name): [NameHash(.access(name.drive))]
        case .signingKeys: [NameHash(.urlKeys)]
        case .linkRules: [NameHash(.linkRules)]
        }
    }
}
