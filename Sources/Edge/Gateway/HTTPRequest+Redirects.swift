import ClusterClient
import HTTPSyntax
import HTTPTransport
import Primitives
import Signing

extension HTTPRequest {
    /// How the `User-Agent` of S3 libraries begins. They take a redirect for a change of region.
    private static let s3Agents = ["aws-", "Boto", "MinIO", "rclone/"]
    /// How the headers begin that only they send.
    private static let s3Headers = ["amz-sdk-", "x-amz-"]

    /// Returns the origin of the cache node to which this download may be redirected.
    ///
    /// - Parameter url: The cluster's public URL.
    package func cacheForRedirect(
        with credential: RequestClass.Credential, at url: PublicURL?, in cluster: ClusterClient
    ) -> String? {
        // Cookies don't follow a client to another host, and a signature may cover this one.
        guard credential == .shareLink || credential == .anonymous else { return nil }
        let kind: DownloadKind = credential == .shareLink ? .link : .publicObject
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
        if Self.s3Agents.contains(where: { agent.starts(with: $0.utf8) }) { return false }
        return !(0..<headers.count).contains { index in
            Self.s3Headers.contains { headers.name(at: index).starts(with: $0.utf8) }
        }
    }
}
