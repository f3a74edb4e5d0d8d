import Catalog
import ClusterClient
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// The last step of a download: how the content that an API has found reaches the client.
///
/// The router sets it up before it calls the API, and `ObjectResponse` hands the content to it. A
/// cache node gets a lease instead of the bytes. Any other client gets the bytes, or a redirect to
/// its cache node. `ops/design/access.md` shows the whole path.
struct Delivery {
    let table: LeaseTable
    /// What the API has read, or `nil` if the response can't serve other requests anyway.
    let basis: Basis?
    /// The length of the headers that all responses had before the API added its own.
    let commonHeaderBytes: Int
    /// The part of the path that begins with the name of the bucket whose CORS rules apply.
    let bucketPath: ArraySlice<UInt8>?

    /// Whether later requests with the same `ReuseKey` may get this one's response, so far.
    var isReusable: Bool { self.basis?.reads != nil }
}

extension LeaseTable {
    /// Answers a request from its lease, or else by its API.
    ///
    /// - Parameter bucketPath: See `Delivery.bucketPath`. It is `nil` if no CORS rules apply.
    /// - Throws: What the API or `ReadyResponse.serve` throws.
    package func respond(
        to exchange: APIExchange, bucketPath: ArraySlice<UInt8>?, by api: any EdgeAPI
    ) async throws {
        if try await self.reuse(for: exchange) { return }
        let basis =
            exchange.mayLeaveLease ? Basis(at: exchange.loop.now, history: self.hasChanged) : nil
        exchange.delivery = Delivery(
            table: self, basis: basis, commonHeaderBytes: exchange.commonHeaders.bytes.count,
            bucketPath: bucketPath)
        do {
            guard let basis else { return try await api.respond(to: exchange) }
            try await basis.record { try await api.respond(to: exchange) }
        } catch {
            exchange.adviseCacheNode(of: Refusal(of: error))
            throw error
        }
    }
}

extension APIExchange {
    /// Whether the request's `ReuseKey` has all of it that can influence the response.
    fileprivate var mayLeaveLease: Bool {
        guard self.requestClass.reuseKey != nil, self.head.method == .get else { return false }
        let credential = self.requestClass.credential
        // At an edge, presigned reads stay linearizable.
        guard self.cacheNode != nil else { return credential != .presigned }
        // Release 0.1.0 leaves cookies out of its key, and no cache node can tell a bucket's folder
        // `s` from a share link. Either would serve the lease to other requests.
        let declared = self.head.headers.first(named: CacheHeader.credential)
        if declared?.elementsEqual(credential.rawValue.utf8) == true { return true }
        switch credential {
        case .signedURL, .cloudFrontURL, .shareLink: return true
        case .anonymous: return self.bucketPrefix.isEmpty
        case .cloudFrontCookies, .presigned, .asset, .other: return false
        }
    }

    /// The delivery, if it makes a lease of this request's content.
    var leasing: Delivery? {
        // A response to HEAD has no body for a lease, and a download limit counts bytes.
        guard let delivery, delivery.isReusable || self.cacheNode != nil, self.head.method == .get,
            self.admitDownload == nil
        else { return nil }
        return delivery
    }

    /// Makes a revocation that this request has committed take effect at this edge at once. Other
    /// edges wait for the invalidation.
    package func accessChanged(in bucket: BucketName) { self.delivery?.table.drop(in: bucket) }

    // MARK: Redirects

    /// Offers another URL for a download. Returns whether the client was redirected to it, at its
    /// cache node.
    ///
    /// - Parameter target: Returns a path and query that need no credential, or `nil` if none can.
    package func offer(
        with headers: @autoclosure () -> HeaderBlock, _ target: () async -> String?
    ) async -> Bool {
        guard let cluster = self.delivery?.table.access.metadata.cluster,
            let origin = self.cacheForRedirect(in: cluster), let target = await target()
        else { return false }
        var headers = headers()
        headers.addChecked("Location", origin + target)
        headers.addChecked("Cache-Control", "no-store")
        await self.respond(Status(307), headers)
        return true
    }

    /// Offers the request's own URL, if a cache node could authorize it and keep its response.
    func offerOwnURL() async -> Bool {
        guard self.requestClass.credential == .anonymous, self.delivery?.isReusable == true else {
            return false
        }
        return await self.offer(with: self.makeHeaders()) {
            let sent = self.request.head
            let target = Array(sent.path) + (sent.query.map { [UInt8(ascii: "?")] + $0 } ?? [])
            // A header can't carry other bytes unchanged.
            return target.allSatisfy { $0 < 0x80 } ? String(repairing: target) : nil
        }
    }

    // MARK: Requests through cache nodes

    /// Whether the request came through a cache node without forwarding.
    var isFromUntrustedNode: Bool {
        guard let node = self.cacheNode?.node else { return false }
        let site = self.delivery?.table.access.metadata.cluster.cacheSite(of: node)
        return site?.allowsForwarding != true
    }

    /// Throws 403 if the way by which an S3 request came allows only the download of an object.
    package func requireMoreThanDownload() throws {
        if self.isFromUntrustedNode || self.cacheNode != nil && self.head.isUnsigned {
            throw Denial.onlyDownloads
        }
    }

    /// Tells a cache node what to do about a refusal, besides passing it on.
    fileprivate func adviseCacheNode(of refusal: Refusal) {
        guard self.cacheNode != nil, let denial = refusal.denial else { return }
        switch denial {
        case .anonymous, .onlyDownloads: self.referToEdge()
        // The URL may have been signed for the cluster's host.
        case .signature where refusal.s3Code == "SignatureDoesNotMatch":
            if self.isFromUntrustedNode { self.referToEdge() }
        // The link itself works.
        case .notOwn: break
        case _:
            guard self.requestClass.credential == .shareLink, refusal.status == .notFound else {
                return
            }
            self.extendHeaders { $0.addChecked(CacheHeader.wrongLink, "1") }
        }
    }

    /// Makes a cache node redirect its client to an edge, instead of passing the response on.
    func referToEdge() {
        guard self.cacheNode != nil else { return }
        self.extendHeaders { headers in
            // Twice would show that the bucket exists.
            guard !headers.bytes[...].containsBytes(Array("\(CacheHeader.needsEdge)".utf8)[...])
            else { return }
            headers.addChecked(CacheHeader.needsEdge, "1")
        }
    }
}
