import ClusterClient
import HTTPSyntax
import HTTPTransport
import Primitives
import Signing

extension HTTPRequest {
    /// How the `User-Agent` of S3 libraries begins. They take a redirect for a change of region.
    private static let s3Agents = ["aws-", "Boto", "MinIO", "rclone/"]
    /// Headers that only they send. A cache node would send the last two back to the cluster.
    private static let s3Headers: [StaticString] = [
        "amz-sdk-invocation-id", "x-amz-checksum-mode", "x-amz-expected-bucket-owner",
    ]

    /// Returns the origin of the cache node to which this download may be redirected.
    ///
    /// - Parameter url: The cluster's public URL.
    package func cacheForRedirect(
        of kind: DownloadKind, at url: PublicURL?, in cluster: ClusterClient
    ) -> String? {
        guard self.peer == nil, self.head.method == .get, cluster.hasCacheNodes,
            self.followsRedirects(of: kind), let client = IPAddress(self.clientAddress)
        else { return nil }
        return CacheRoute(for: client, isSecure: self.usesHTTPS(at: url), in: cluster)
            .url(for: kind)
    }

    private func followsRedirects(of kind: DownloadKind) -> Bool {
        let headers = self.head.headers
        let agent = headers.first("user-agent") ?? []
        // Without `-L`, curl would save the redirect as the file, and report success.
        if agent.starts(with: "curl/".utf8) { return false }
        guard kind == .publicObject else { return true }
        // A script's request would arrive with an origin that the bucket's CORS rules don't expect.
        let mode = headers.text("sec-fetch-mode")
        if headers.contains("origin") || mode == "cors" || mode == "same-origin" { return false }
        return !Self.s3Headers.contains { headers.contains($0) }
            && !Self.s3Agents.contains { agent.starts(with: $0.utf8) }
    }
}
