import Catalog
import GeoIP
import IORuntime
import Placement
import Primitives
import Signing
import Synchronization

/// The kinds of downloads that differ in which cache nodes may get them.
package enum DownloadKind: String, CaseIterable, Sendable {
    case signedIn = "signed-in users"
    case linkPage = "link pages"
    case link = "link downloads"
    case publicObject = "public objects"

    /// Whether the client is redirected, and so can't fall back on an edge.
    fileprivate var isRedirect: Bool { self == .link || self == .publicObject }
}

/// Decides where one client downloads: at the cache node that its network is assigned to, or else
/// at the nearest one, unless this edge is at least as near. See `ops/design/cdn.md`.
package struct CacheRoute {
    private struct Candidate {
        let record: NodeRecord
        let site: CacheSite
        /// The distance from the client, or `nil` if its network is assigned to the node.
        let kilometers: Int?
    }

    private let cluster: ClusterClient
    private let client: IPAddress
    private let isSecure: Bool

    /// - Parameter isSecure: Whether the client uses HTTPS.
    package init(for client: IPAddress, isSecure: Bool, in cluster: ClusterClient) {
        self.cluster = cluster
        self.client = client
        self.isSecure = isSecure
    }

    /// Returns the origin of the cache node for a download, or `nil` if the cluster serves it.
    package func url(for kind: DownloadKind) -> String? {
        self.choose(for: kind) { _, _ in }?.site.url
    }

    /// The decision for each kind of download and its reasons, as lines for an operator.
    package var explanation: [String] {
        let (locator, address) = (self.cluster.locator, self.client.canonicalText)
        var lines: [String] = []
        if let found = locator.locate(self.client) {
            let distance = found.client.kilometers(to: found.origin)
            lines.append("\(address) is at \(found.client), \(distance) km from the cluster")
        } else {
            let reason = locator.isLoaded ? "the GeoIP database has none" : "no GeoIP database"
            lines.append("\(address) has no location: \(reason)")
        }
        if let problem = locator.problem(at: self.cluster.environment.now) {
            let action = locator.isLoaded ? "update" : "load"
            lines.append("cannot \(action) the GeoIP database: \(problem)")
        }
        for kind in DownloadKind.allCases {
            var skipped: [String] = []
            let chosen = self.choose(for: kind) { skipped.append("  not node \($0): \($1)") }
            var verdict = "the cluster"
            if let chosen {
                let reason = chosen.kilometers.map { "nearest, \($0) km" } ?? "assigned network"
                verdict = "node \(chosen.record.id), \(chosen.site.url) (\(reason))"
            } else if skipped.isEmpty {
                verdict += " (no cache node is assigned or known to be nearer)"
            }
            lines.append("\(kind.rawValue): \(verdict)")
            if let chosen {
                if kind.isRedirect { lines.append("  except curl, which is never redirected") }
                let secure = CacheRoute(for: self.client, isSecure: true, in: self.cluster)
                let url = secure.url(for: kind) ?? "the cluster"
                if url != chosen.site.url { lines.append("  over HTTPS: \(url)") }
            }
            lines += skipped
        }
        return lines
    }

    private func choose(for kind: DownloadKind, skip: (NodeID, String) -> Void) -> Candidate? {
        for candidate in self.candidates {
            let record = candidate.record
            if record.descriptor.state != .active {
                skip(record.id, "it is draining")
            } else if !self.cluster.isCacheNodeUp(record.id) {
                skip(record.id, "it is down")
            } else if let obstacle = self.obstacle(to: kind, at: candidate) {
                skip(record.id, obstacle)
                // An office that has its own node may be unable to reach any other.
                if candidate.kilometers == nil { return nil }
            } else {
                return candidate
            }
        }
        return nil
    }

    /// The assigned nodes by longest prefix, then those nearer than this edge by distance. Of equal
    /// ones, the lowest ID is first.
    private var candidates: [Candidate] {
        let records = self.cluster.state.withLock { $0.index.cacheNodes }
        let found = self.cluster.locator.locate(self.client)
        // A node must be nearer than the cluster. Without a location, only assigned nodes qualify.
        let limit = found.map { $0.client.kilometers(to: $0.origin) } ?? 0
        var ranked: [(rank: Int, candidate: Candidate)] = []
        for record in records {
            guard let site = record.cacheSite else { continue }
            if let bits = site.matchingBits(of: self.client) {
                // A negative rank sorts before every distance, and a longer prefix before a
                // shorter.
                ranked.append((-1 - bits, Candidate(record: record, site: site, kilometers: nil)))
            } else if let found, let distance = site.location?.kilometers(to: found.client),
                distance < limit
            {
                ranked.append(
                    (distance, Candidate(record: record, site: site, kilometers: distance)))
            }
        }
        return ranked.sorted { $0.rank < $1.rank }.map { $0.candidate }
    }

    /// Returns which of a node's settings keeps a download away from it.
    private func obstacle(to kind: DownloadKind, at candidate: Candidate) -> String? {
        let site = candidate.site
        // In an assigned network, a client that can fall back on an edge may always try its node.
        if candidate.kilometers == nil, !kind.isRedirect { return nil }
        if self.isSecure, !site.url.hasBytePrefix("https:") { return "it doesn't use HTTPS" }
        if kind == .signedIn { return site.attractsUsers ? nil : "--signed-in is off" }
        if kind == .publicObject, site.location == nil { return "it has no --location" }
        return site.redirectsLinks ? nil : "--redirect is off"
    }
}
