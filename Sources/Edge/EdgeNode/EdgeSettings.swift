import Catalog
import Gateway
import HTTPTransport

/// The settings of an edge.
package struct EdgeSettings: Sendable {
    /// The cluster's domains, whose subdomains are buckets: with `s3.example.com`, the host
    /// `photos.s3.example.com` is the bucket `photos`.
    package var domains = ["localhost"]
    /// The URL at which users reach the cluster, or `nil` to use each request's scheme and host.
    package var publicURL: PublicURL?
    /// The cluster's region, as S3 clients see it.
    package var region = "holdfast-1"
    /// Whether the S3 API accepts Signature Version 2 in the `Authorization` header.
    package var acceptsSigV2Headers = false
    /// The timeout for each metadata call. Bodies are bounded by a minimum rate instead.
    package var callTimeout: Duration = .seconds(30)
    package var http = HTTPServerSettings()
    /// The requests per second allowed for one address or session across all edges; 0 is unlimited.
    package var clientRequests = 5_000
    /// The bytes per second allowed for one address or session across all edges; 0 is unlimited.
    package var clientBytes = 0
    /// The memory for leases.
    package var leaseCacheBytes = 32 << 20
    /// The longest time for which a share link may allow public caching.
    package var maxPublicCache: Duration = .seconds(86_400)
    /// Whether every request is logged, whatever the log level.
    package var logsAccess = false
    /// The path of a MaxMind DB file, by which clients are sent to the nearest cache node.
    package var geoIPDatabase: String?
    /// Where this edge is. Clients that have no nearer cache node stay here.
    package var location: GeoLocation?

    package init() {}
}

extension EdgeSettings {
    /// The limits on the connections of cache nodes. Each of them speaks for many clients, but is
    /// never a trusted proxy.
    var httpForCacheNodes: HTTPServerSettings {
        var settings = self.http
        settings.trustedProxies = TrustedProxies()
        settings.maxConnectionsPerClient = 0
        // Longer than a cache node keeps them, because a new one costs it two round trips.
        settings.idleTimeout = .seconds(300)
        return settings
    }
}
