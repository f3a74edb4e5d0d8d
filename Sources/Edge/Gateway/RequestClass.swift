import HTTPSyntax
import HTTPTransport

/// A request's API, its kind of credential and its cache key. Edges and cache nodes determine them
/// once, from the head alone, so nothing here has been verified.
package struct RequestClass: Sendable {
    /// What a request presents. The raw values are those of `CacheHeader.credential`.
    package enum Credential: String, Sendable {
        /// One of the cluster's own signed URLs, into a bucket or a drive.
        case signedURL
        case cloudFrontURL
        case cloudFrontCookies
        case shareLink
        /// An S3 signature in the URL, which covers no header but `Host`.
        case presigned
        /// Nothing, for an S3 read.
        case anonymous
        /// Nothing, for a file of the web app that link pages load.
        case asset
        /// Anything else, such as a session.
        case other
    }

    package let api: any EdgeAPI.Type
    package let credential: Credential
    /// Whether every cache node may pass the request on. It has no credential but its URL or link.
    package var isPublic: Bool
    /// See `EdgeAPI.bucketNameOffset`. It is `nil` if the request isn't for a bucket.
    package var bucketNameOffset: Int?
    /// All that the answer depends on, or `nil` if clients share no lease for the request.
    package let reuseKey: ReuseKey?
    /// Whether an edge may repeat a download for the same session. The API must do nothing for it
    /// besides returning it, since it won't see the repetitions.
    package var isRepeatableForSession = false
    /// Set by `addSessionKey`.
    package private(set) var sessionKey: SessionKey?

    /// The key under which an edge finds and leaves a lease for one of its own clients.
    package var leaseKey: ReuseKey? { self.reuseKey ?? self.sessionKey?.key }

    package init(
        _ head: RequestHead, for api: any EdgeAPI.Type, _ credential: Credential = .other,
        key: ReuseKey? = nil
    ) {
        let isRead = head.method == .get || head.method == .head
        self.api = api
        self.bucketNameOffset = api.bucketNameOffset
        self.credential = credential
        self.isPublic = credential != .other && (isRead || head.method == .options)
        // An API may refuse a second credential, and caching must not change that answer.
        self.reuseKey = isRead && !head.headers.contains("authorization") ? key : nil
    }

    /// Gives the request a `SessionKey`, if it may have one.
    package mutating func addSessionKey(for request: HTTPRequest) {
        if self.isRepeatableForSession { self.sessionKey = SessionKey(request) }
    }
}
