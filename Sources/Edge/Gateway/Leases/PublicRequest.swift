import HTTPSyntax

/// The requests that an edge accepts from every cache node. None of them writes, and none uses a
/// session or an access key.
package enum PublicRequest {
    /// The types of the files below `/ui/` that link pages load. Without its HTML, the web app
    /// can't ask for a password at a cache node.
    private static let assetSuffixes = [".css", ".js", ".svg", ".png"]

    /// Returns whether a request reads by a signed URL or a share link, or sends a link's password.
    ///
    /// - Parameters:
    ///   - hostNamesBucket: If `true`, the whole path is an object key.
    ///   - isForCloudFront: Whether the request is served by its CloudFront signature.
    package static func matches(
        _ head: RequestHead, hostNamesBucket: Bool, isForCloudFront: Bool
    ) -> Bool {
        let (path, method) = (head.path, head.method)
        let isRead = method == .get || method == .head || method == .options
        if isForCloudFront { return isRead }
        guard !hostNamesBucket else { return false }
        if path.starts(with: "/f/".utf8) { return isRead }
        if path.starts(with: "/s/".utf8) {
            // An upload is a multipart form.
            return isRead
                || method == .post
                    && head.headers.first("content-type")?
                        .starts(with: "application/x-www-form-urlencoded".utf8) == true
        }
        return isRead && path.starts(with: "/ui/".utf8)
            && self.assetSuffixes.contains { path.reversed().starts(with: $0.utf8.reversed()) }
    }
}
