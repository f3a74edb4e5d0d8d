internal import OrderedStorage
package import Primitives
internal import Wire

/// The last entry that a group's state contains. It is written in the same batch as the changes of
/// that entry.
package struct AppliedPosition: Equatable, Sendable {
    package let index: LogIndex
    package let term: Term
    /// The time of the last entry. It never decreases.
    package let time: Timestamp
    /// A hash of everything that the entries up to here have written. If two replicas of a group
    /// have applied the same entries and have different digests, the state of one of them is wrong.
    package let digest: UInt64

    package init(index: LogIndex, term: Term, time: Timestamp, digest: UInt64) {
        self.index = index
        self.term = term
        self.time = time
        self.digest = digest
    }

    package static let start = AppliedPosition(
        index: .zero, term: .zero, time: Timestamp(milliseconds: 0), digest: 0)

    /// This position, with a digest that also covers the `changes` of its entry.
    func covering(_ changes: WriteBatch) -> AppliedPosition {
        var hash = RunningHash(from: self.digest)
        hash.absorb(self.index.rawValue)
        hash.absorb(self.term.rawValue)
        hash.absorb(UInt64(bitPattern: self.time.milliseconds))
        for change in changes.changes {
            switch change {
            case .put(let family, let key, let value):
                hash.absorb(UInt64(family.index) << 8 | 1)
                hash.absorb(key)
                hash.absorb(value)
            case .delete(let family, let key):
                hash.absorb(UInt64(family.index) << 8 | 2)
                hash.absorb(key)
            case .deleteRange(let family, let range):
                hash.absorb(UInt64(family.index) << 8 | (range.end == nil ? 3 : 4))
                hash.absorb(range.start)
                hash.absorb(range.end ?? [])
            }
        }
        return AppliedPosition(
            index: self.index, term: self.term, time: self.time, digest: hash.value)
    }
}

/// The current version of an object.
package struct ObjectHead: Equatable, Sendable {
    package let version: VersionID
    package let manifest: ManifestID
    /// Whether the manifest contains the object's bytes. Such a manifest names no chunks, so it is
    /// deleted without being read.
    package let isInline: Bool
    /// The version of the bucket whose key opens the bytes. It is stored here so that a reader gets
    /// it together with the manifest's name. So the reader never uses the key of an earlier bucket
    /// of the same name.
    package let sealedFor: VersionID
    package let size: UInt64
    package let modified: Timestamp
    package let etag: ObjectETag
    package let sha256: [UInt8]?
    package let checksums: [ObjectChecksum]
    package let attributes: ObjectAttributes

    package init(
        version: VersionID, manifest: ManifestID, isInline: Bool, sealedFor: VersionID,
        size: UInt64, modified: Timestamp, etag: ObjectETag, sha256: [UInt8]?,
        checksums: [ObjectChecksum], attributes: ObjectAttributes
    ) {
        self.version = version
        self.manifest = manifest
        self.isInline = isInline
        self.sealedFor = sealedFor
        self.size = size
        self.modified = modified
        self.etag = etag
        self.sha256 = sha256
        self.checksums = checksums
        self.attributes = attributes
    }
}

package struct Bucket: Equatable, Sendable {
    package let name: BucketName
    /// Distinguishes the bucket from earlier ones of the same name, which had other keys.
    package let version: VersionID
    package private(set) var owner: OwnerID
    package let created: Timestamp
    /// The bucket's own key, sealed under the master key. Empty if it was left out.
    package private(set) var wrappedKey: [UInt8]
    package private(set) var links: BucketLinks
    package private(set) var crossOrigin: [CrossOriginRule]
    package private(set) var versioning: Versioning
    /// How long an old version is kept after another has replaced it, in log time. Nil: without a
    /// limit.
    package private(set) var versionLifetime: Duration?
    /// Whether the bucket holds the files of a drive. Objects of a drive have no keys, so the commands and
    /// queries that name objects by keys find none in it.
    package let isDrive: Bool

    /// - Parameter links: nil for a new bucket.
    package init(
        name: BucketName, version: VersionID, owner: OwnerID, created: Timestamp,
        wrappedKey: [UInt8], links: BucketLinks? = nil, crossOrigin: [CrossOriginRule] = [],
        versioning: Versioning = .never, versionLifetime: Duration? = nil, isDrive: Bool = false
    ) {
        self.name = name
        self.version = version
        self.owner = owner
        self.created = created
        self.wrappedKey = wrappedKey
        self.links = links ?? BucketLinks(epoch: version)
        self.crossOrigin = crossOrigin
        self.versioning = versioning
        self.versionLifetime = versionLifetime
        self.isDrive = isDrive
    }

    package var withoutKey: Bucket { self.with(wrappedKey: []) }

    func with(wrappedKey: [UInt8]) -> Bucket {
        var bucket = self
        bucket.wrappedKey = wrappedKey
        return bucket
    }

    func with(owner: OwnerID) -> Bucket {
        var bucket = self
        bucket.owner = owner
        return bucket
    }

    func with(links: BucketLinks) -> Bucket {
        var bucket = self
        bucket.links = links
        return bucket
    }

    package func with(crossOrigin: [CrossOriginRule]) -> Bucket {
        var bucket = self
        bucket.crossOrigin = crossOrigin
        return bucket
    }

    package func with(_ versioning: Versioning) -> Bucket {
        var bucket = self
        bucket.versioning = versioning
        return bucket
    }

    package func with(versionLifetime: Duration?) -> Bucket {
        var bucket = self
        bucket.versionLifetime = versionLifetime
        return bucket
    }
}

/// Whether the group owns a slot.
package enum SlotOwnership: Equatable, Sendable {
    /// - `versionBase`: what is added to log indices in the versions of this slot.
    case owned(Epoch, versionBase: UInt64)
    /// Another group adopts, or has adopted, the slot in this epoch.
    /// - `versionFloor`: no version of the slot has a greater index.
    case released(Epoch, versionFloor: UInt64)

    package var epoch: Epoch {
        switch self {
        case .owned(let epoch, _), .released(let epoch, _): epoch
        }
    }
}

/// A client's session in the group.
package struct Session: Equatable, Sendable {
    /// The session's first sequence number. It is greater than every number that an earlier session
    /// of the same client can have used, so no command of that session is taken for a new one.
    package let firstSequence: UInt64
    package var firstUnacknowledged: UInt64
    /// Greater than every sequence number that the session has seen. A command with this number or
    /// a greater one is new, so its result needn't be looked up.
    package var firstUnused: UInt64
    /// In log time, with the precision of `CatalogLimits.sessionTouchInterval`.
    package var lastUsed: Timestamp

    package init(
        firstSequence: UInt64, firstUnacknowledged: UInt64, firstUnused: UInt64,
        lastUsed: Timestamp
    ) {
        self.firstSequence = firstSequence
        self.firstUnacknowledged = firstUnacknowledged
        self.firstUnused = firstUnused
        self.lastUsed = lastUsed
    }
}

/// The cluster, as group 0 knows it.
package struct Cluster: Equatable, Sendable {
    package let id: ClusterID
    package let created: Timestamp
    /// Nil once the data group of this key has stored it.
    package let firstAccessKey: AccessKey?

    package init(id: ClusterID, created: Timestamp, firstAccessKey: AccessKey?) {
        self.id = id
        self.created = created
        self.firstAccessKey = firstAccessKey
    }
}
