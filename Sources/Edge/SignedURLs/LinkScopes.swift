import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// What decides whether links into a bucket are still valid.
package final class LinkScope: Sendable {
    package let bucket: Bucket
    /// As of the time of the list, which may be later than that of the bucket.
    package let links: BucketLinks
    /// The numbers of the links that were revoked one by one.
    package let revoked: Set<UInt64>
    /// The epochs that valid links into the bucket have.
    package let epochs: LinkEpochs
    /// Whether no link works, because the owner is disabled or the bucket is a drive.
    package let isSuspended: Bool

    /// - Parameter user: The bucket's owner, or `nil` if the owner is no user.
    init(_ bucket: Bucket, user: Person?, links: BucketLinks, revoked: Set<UInt64>) {
        self.bucket = bucket
        self.links = links
        self.revoked = revoked
        self.epochs = LinkDoor.epochs(of: links, keyEpoch: user?.keyEpoch ?? 0)
        self.isSuspended = user?.isDisabled == true || bucket.isDrive
    }
}

/// Returns what scopes are made of.
package protocol LinkScopeSource: Sendable {
    /// The bucket as it is now.
    func currentBucket(_ name: BucketName, deadline: Instant) async throws(AccessFault) -> Bucket
    /// The current list; nil if there is no such bucket.
    func revokedLinks(
        of bucket: BucketName, deadline: Instant
    ) async throws(AccessFault) -> RevokedLinks?
    /// The user who is this owner, or `nil` if the owner is no user.
    func user(_ owner: OwnerID, deadline: Instant) async throws(AccessFault) -> Person?
}

extension Buckets: LinkScopeSource {}

/// The scopes of links, at most a second old. If metadata does not answer, its last answer is used
/// for up to 5 s; then no link works, since it may have been revoked.
///
/// The bucket's row has the revision of its list of revoked links, so the list is fetched only when
/// it has changed.
package final class LinkScopes: Sendable {
    package static let lastAnswerLifetime: Duration = .seconds(5)
    /// How long a revoked link may still work.
    private static let lifetime: Duration = .seconds(1)
    /// Buckets remembered together; beyond this number, all are forgotten.
    private static let mostBuckets = 10_000
    /// Lists remembered together, 64 KiB each at most.
    private static let mostLists = 256
    /// How long a list may take up memory. It never changes under its revision.
    private static let listLifetime: Duration = .seconds(600)

    private struct ListName: Hashable {
        let bucket: BucketName
        let revision: VersionID
    }

    private struct List {
        let links: BucketLinks
        let revoked: Set<UInt64>
    }

    private let environment: any Environment
    private let source: any LinkScopeSource
    private let lists = FactCache<ListName, List, AccessFault>(
        lifetime: LinkScopes.listLifetime, mostFacts: LinkScopes.mostLists, mostAbsences: 0)
    private let scopes = FactCache<BucketName, LinkScope, AccessFault>(
        lifetime: LinkScopes.lifetime, lastAnswerLifetime: LinkScopes.lastAnswerLifetime,
        mostFacts: LinkScopes.mostBuckets, mostAbsences: 0)

    package init(environment: any Environment, source: any LinkScopeSource) {
        self.environment = environment
        self.source = source
    }

    package func scope(
        of name: BucketName, deadline: Instant
    ) async throws(AccessFault) -> LinkScope {
        let patience = min(deadline, self.environment.now + MetadataSilence.patience)
        let scope = try await self.scopes.factOrLast(
            name, in: self.environment, deadline: patience, isSilence: Self.isSilence
        ) { (deadline) async throws(AccessFault) -> LinkScope? in
            try await self.fetch(name, deadline: deadline)
        }
        guard let scope else { throw .noSuchBucket(name) }
        return scope
    }

    private static func isSilence(_ fault: AccessFault) -> Bool {
        if case .unavailable = fault { true } else { false }
    }

    /// Drops the last answer after a change that this edge made.
    func forget(_ name: BucketName) { self.scopes.forget(name) }

    /// Nil if the bucket went while its list was fetched.
    private func fetch(
        _ name: BucketName, deadline: Instant
    ) async throws(AccessFault) -> LinkScope? {
        let bucket = try await self.source.currentBucket(name, deadline: deadline)
        let user = try await self.source.user(bucket.owner, deadline: deadline)
        guard bucket.links.revokedCount > 0 else {
            return LinkScope(bucket, user: user, links: bucket.links, revoked: [])
        }
        let key = ListName(bucket: name, revision: bucket.links.revision)
        let list = try await self.lists.fact(key, in: self.environment, deadline: deadline) {
            () async throws(AccessFault) -> List? in
            let found = try await self.source.revokedLinks(of: name, deadline: deadline)
            return found.map { List(links: $0.links, revoked: Set($0.revoked.map(\.number))) }
        }
        return list.map { LinkScope(bucket, user: user, links: $0.links, revoked: $0.revoked) }
    }
}
