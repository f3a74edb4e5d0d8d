import Gateway
import HTTPSyntax

/// Serves S3 paths that are signed with a CloudFront signed URL or signed cookies.
package struct CloudFrontAPI: EdgeAPI {
    package static var bucketNameOffset: Int? { 1 }

    private static let keyParameter = ArraySlice("&Key-Pair-Id=".utf8)
    private static let s3Parameters = [
        "&X-Amz-Algorithm=", "&X-Amz-Signature=", "&AWSAccessKeyId=",
    ]
    .map { ArraySlice($0.utf8) }
    /// A signature has the first two, one of the next two, and perhaps the last.
    private static let cookieNames = [
        "Key-Pair-Id", "Signature", "Policy", "Expires", "Hash-Algorithm",
    ].map { Array("CloudFront-\($0)=".utf8) }

    /// Browsers send cookies with every request, so they count only if there is no other signature.
    package static func handles(_ head: RequestHead) -> Bool {
        if Self.has(Self.keyParameter, head) { return true }
        guard head.method == .get || head.method == .head,
            head.cookies.contains(where: { $0.starts(with: Self.cookieNames[0]) })
        else { return false }
        return !Self.isSignedForS3(head)
    }

    /// The key has the whole query, because a policy may cover any part of it.
    package static func classify(_ head: RequestHead) -> RequestClass {
        if Self.has(Self.keyParameter, head) {
            let key = ReuseKey(head, query: head.query)
            return RequestClass(head, for: Self.self, .cloudFrontURL, key: key)
        }
        var cookies: [UInt8] = []
        for cookie in Self.cookies(of: head) {
            cookies += cookie
            cookies.append(UInt8(ascii: ";"))
        }
        let key = ReuseKey(head, query: head.query, variant: cookies)
        return RequestClass(head, for: Self.self, .cloudFrontCookies, key: key)
    }

    /// Returns the only cookies that this API sees, in a fixed order. Of two with the same name,
    /// the first has the longer path (RFC 6265 §5.4).
    package static func cookies(of head: RequestHead) -> [ArraySlice<UInt8>] {
        let all = head.cookies
        return Self.cookieNames.compactMap { name in all.first(where: { $0.starts(with: name) }) }
    }

    /// Returns whether a request has an S3 signature of version 4 or 2.
    static func isSignedForS3(_ head: RequestHead) -> Bool {
        head.headers.contains("authorization") || Self.s3Parameters.contains { Self.has($0, head) }
    }

    /// Returns whether the query has a parameter, which is given as `&NAME=`.
    private static func has(_ parameter: ArraySlice<UInt8>, _ head: RequestHead) -> Bool {
        guard let query = head.query else { return false }
        // Signers put the key last, so searching backwards skips the long signature.
        return query.starts(with: parameter.dropFirst())
            || query.indices.reversed().contains {
                query[$0] == UInt8(ascii: "&") && query[$0...].starts(with: parameter)
            }
    }

    private let signedURLs: SignedURLAPI

    package init(_ signedURLs: SignedURLAPI) { self.signedURLs = signedURLs }

    package func respond(to exchange: APIExchange) async throws -> Download? {
        try await self.signedURLs.respond(toSignedForCloudFront: exchange)
    }

    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        // A shared cache may store a 404 unasked, and would serve it to clients without cookies.
        if exchange.requestClass.credential == .cloudFrontCookies {
            exchange.extendHeaders { $0.addChecked("Cache-Control", "private") }
        }
        await self.signedURLs.refuse(error, exchange)
    }
}
