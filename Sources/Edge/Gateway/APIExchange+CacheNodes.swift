import Catalog
import ClusterClient
import HTTPSyntax
import HTTPTransport
import ObjectAccess
import Primitives

/// Redirects to cache nodes, and what their requests may do.
extension APIExchange {
    // MARK: Redirects

    /// Offers another URL for a download. Returns whether the client was redirected to it, at its
    /// cache node.
    ///
    /// - Parameter target: Returns a path and query that need no credential, or `nil` if none can.
    package func offer(
        with headers: @autoclosure () -> HeaderBlock, _ target: () async -> String?
    ) async -> Bool {
        guard let origin = self.cacheForRedirect, let target = await target() else { return false }
        var headers = headers()
        headers.addChecked("Location", origin + target)
        headers.addChecked("Cache-Control", "no-store")
        await self.respond(Status(307), headers)
        return true
    }

    /// Offers the request's own URL, if a cache node could authorize it and keep its response.
    func offerOwnURL() async -> Bool {
        guard self.requestClass.credential == .anonymous, Basis.current?.reads != nil else {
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
    package var isFromUntrustedNode: Bool {
        guard let node = self.cacheNode?.node else { return false }
        return self.cluster?.cacheSite(of: node)?.allowsForwarding != true
    }

    /// Throws 403 if the way by which an S3 request came allows only the download of an object.
    package func requireMoreThanDownload() throws {
        if self.isFromUntrustedNode || self.cacheNode != nil && self.head.isUnsigned {
            throw Denial.onlyDownloads
        }
    }

    /// Tells a cache node what to do about a refusal, besides passing it on.
    package func adviseCacheNode(of refusal: Refusal) {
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
