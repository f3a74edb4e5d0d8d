import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// The details of a request that an edge needs to issue a lease for it.
struct LeaseDraft {
    /// The arguments of `allowReuse`.
    struct Reuse: Sendable {
        let until: Timestamp?
        let network: IPNetwork?
        let tags: [LeaseTag]
        let age: ReadAge
    }

    /// Records reads in the audit log.
    typealias Audit = @Sendable (_ address: String, _ count: UInt32, any EventLoop) -> Void

    let table: LeaseTable
    /// When the API began its lookups.
    let began: Instant
    /// The length of the headers that all responses had before the API added its own.
    let commonHeaderBytes: Int
    /// The part of the path that begins with the name of the bucket whose CORS rules apply.
    let bucketPath: ArraySlice<UInt8>?
    var reuse: Reuse?
    var audit: Audit?
}

extension APIExchange {
    /// Declares that the response to this GET may serve later requests with the same `ReuseKey`,
    /// without the API. Call it before `ObjectResponse.serve`, and only if nothing outside that
    /// key has influenced the API.
    ///
    /// - Parameters:
    ///   - until: When the URL or its session expires, or `nil` if neither does.
    ///   - network: The only clients that may use the URL, or `nil` for all.
    ///   - tags: All that the authorization and the content depend on.
    ///   - age: With `.current`, an edge asks the groups for a read index before each reuse. Cache
    ///     nodes never do.
    package func allowReuse(
        until: Timestamp?, network: IPNetwork? = nil, tags: [LeaseTag], age: ReadAge = .bounded
    ) {
        guard self.requestClass.reuseKey != nil, self.cacheNode == nil || self.hasSameKeyAtCacheNode
        else { return }
        self.leaseDraft?.reuse = .init(until: until, network: network, tags: tags, age: age)
    }

    /// Lets a cache node serve a presigned GET of an object's current version again. At an edge,
    /// such reads stay linearizable, and in a drive each is audited.
    package func allowReuse(presignedBy signer: Principal, _ permission: Permission) {
        guard self.cacheNode != nil, let until = signer.presignedUntil, let key = signer.accessKey,
            let name = key.invalidationName, let object = permission.request.key,
            !permission.bucket.isDrive, !permission.permissions.hasConditions,
            let access = self.leaseDraft?.table.access,
            // A leader of release 0.1.0 doesn't announce that a key was revoked.
            let versions = access.metadata.cluster.versions, versions.current >= .secondRelease
        else { return }
        var tags: [LeaseTag] = [.linkRules, .accessKey(key.id, name)]
        tags += LeaseTag.account(of: key.owner) + LeaseTag.all(of: object, in: permission.bucket)
        // Version 2 allows an expiry too distant for a lease to encode.
        let limit = access.environment.wallClock + LeaseTable.maxLifetime
        self.allowReuse(until: min(until, key.scope?.expires ?? until, limit), tags: tags)
    }

    /// Whether the request came through a cache node without forwarding.
    package var isFromUntrustedNode: Bool {
        guard let node = self.cacheNode?.node else { return false }
        let site = self.leaseDraft?.table.access.metadata.cluster.cacheSite(of: node)
        return site?.allowsForwarding != true
    }

    /// Whether the cache node's key has all that the answer depends on. Release 0.1.0 leaves out
    /// cookies, and no cache node can tell a bucket's folder `s` from a share link. Either would
    /// serve the lease to other requests.
    private var hasSameKeyAtCacheNode: Bool {
        let credential = self.requestClass.credential
        let declared = self.head.headers.first(named: CacheHeader.credential)
        if declared?.elementsEqual(credential.rawValue.utf8) == true { return true }
        switch credential {
        case .signedURL, .cloudFrontURL, .shareLink: return true
        case .anonymous: return self.bucketPrefix.isEmpty
        case .cloudFrontCookies, .presigned, .asset, .other: return false
        }
    }

    /// Drops this edge's leases in a bucket at once, after this request has revoked links. Other
    /// edges do so when they get the invalidation.
    package func dropLeases(in bucket: BucketName) { self.leaseDraft?.table.drop(in: bucket) }

    /// Makes a cache node redirect its client to an edge, instead of passing the response on.
    package func referToEdge() {
        if self.cacheNode != nil {
            self.extendHeaders { $0.addChecked(CacheHeader.needsEdge, "1") }
        }
    }

    /// The table that makes a lease of this request's content, or `nil` if it gets none.
    var leaseTable: LeaseTable? {
        // A response to HEAD has no body for a lease, and a download limit counts bytes.
        guard self.leaseDraft?.reuse != nil || self.cacheNode != nil, self.head.method == .get,
            self.admitDownload == nil
        else { return nil }
        return self.leaseDraft?.table
    }

    /// Returns a client's address for the audit log, with that of the cache node that declared it.
    package func auditAddress(_ client: String) -> String {
        self.cacheNode.map { ReadAudit.address(client, via: $0.address) } ?? client
    }
}
