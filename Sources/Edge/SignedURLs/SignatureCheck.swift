import Catalog
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import Signing

/// The checks of signed URLs that need only public keys and the time. A request
/// that passes them may still have been revoked.
package struct SignatureCheck: Sendable {
    private var keys: URLKeyRing.Keys = [:]
    private var signers: SignerKeys.Signers = [:]
    private let urls = VerifiedURLs()
    private let signatures = VerifiedSignatures()

    package init() {}

    package mutating func replaceKeys(with keys: [URLKey]) {
        (self.keys, self.signers) = (URLKeyRing.usable(keys), SignerKeys.usable(keys))
    }

    /// Checks one of the cluster's own signed URLs, or else a CloudFront signature.
    ///
    /// - Throws: `SignedURLRefusal`, or `Refusal` unless the request has exactly one signature.
    package func verify(_ exchange: APIExchange, at now: Timestamp) throws {
        let head = exchange.head
        guard exchange.requestClass.credential == .signedURL else {
            _ = try self.signatures.verify(exchange, by: self.signers, at: now)
            return
        }
        guard let url = try SignedURL.read(rawQuery: Array(head.query ?? [])) else {
            throw Denial.noCredential
        }
        try self.urls.verify(url, by: self.keys[url.policy.keyID])
        let path = head.path.dropFirst(url.policy.user == nil ? SignedURLAPI.pathPrefix.count : 1)
        if let refusal = url.refusal(of: exchange, rawPath: path, at: now) { throw refusal }
    }
}
