import HTTPTransport
import IORuntime
import Primitives

/// The settings of an edge.
package struct EdgeSettings: Sendable {
    /// Clear text.
    package var edge: SocketAddress
    /// TLS; nil: none.
    package var https: SocketAddress?
    /// Names of the cluster whose subdomains are buckets: `s3.example.com` makes
    /// `photos.s3.example.com` the bucket `photos`.
    package var domains = ["localhost"]
    /// The cluster's region, as S3 clients see it.
    package var region = "holdfast-1"
    /// For a request's questions to metadata. A least rate bounds bodies instead.
    package var requestTimeout: Duration = .seconds(30)
    package var http = HTTPServerSettings()
    /// Requests a second that one address or session may make, over all edges; 0: no limit.
    package var clientRequests = 5_000
    /// Bytes a second that one address or session may move, over all edges; 0: no limit.
    package var clientBytes = 0

    package init(edge: SocketAddress) {
        self.edge = edge
    }
}
