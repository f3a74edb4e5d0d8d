import OrderedStorage
import Primitives
import Wire

/// Looks up a fingerprint among what the subject may use in a drive. A link finds nothing.
@Wire public struct FingerprintQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 243, mayAnswerFromMemory: false)

    @Label("_") @Limit(32...32) public let sha256: [UInt8]
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// Whether to fill in `FingerprintMatches.all`.
    public var listsAll = false

    public func answer(in drive: DriveView, from view: CatalogView) throws -> FingerprintMatches {
        try FingerprintIndex(drive: drive, sha256: self.sha256, subject: self.subject)
            .matches(listing: self.listsAll ? FingerprintMatches.maxListed : 0)
    }
}

/// The newest match of each kind. Old versions and deleted files never match.
@Wire public struct FingerprintMatches: WireMessage, Equatable {
    public static let maxListed = 10

    /// A file that has this SHA-256: the user's own if there is one, or else any they may read.
    public var verified: LocatedItem?
    /// A file for which the user has declared it.
    public var unverified: LocatedItem?
    /// An unfinished upload for which the user has declared it.
    public var upload: LocatedUpload?
    /// The first `maxListed` files that have this SHA-256, if the query asks for them.
    @Limit(Self.maxListed) public var all: [LocatedItem] = []
}

/// An unfinished upload and its destination.
@Wire public struct LocatedUpload: WireMessage, Equatable {
    public let upload: FileUpload
    /// The file that it replaces, or else its folder.
    public let target: LocatedItem
}
