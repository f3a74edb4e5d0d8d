import Catalog
import Cryptography
import Gateway
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// One of the cluster's own signed URLs into a bucket. Its signature has been checked.
struct BucketURL: Credential {
    static var servesStale: Bool { true }

    let api: SignedURLAPI
    let url: SignedURL
    let bucket: BucketName

    func verify(_ lookups: Lookups, since earlier: Identity<SignedURLScope>?) async throws
        -> Identity<SignedURLScope>
    {
        let policy = self.url.policy
        // `verify` is repeated while a transfer runs. The first call follows the check of the
        // signature, but by a later one the signing key may no longer be valid.
        if earlier != nil { try await self.api.urls.checkKey(of: self.url, lookups) }
        let scope = try await self.api.scopes.scope(of: self.bucket, lookups)
        try scope.checkOwner()
        guard policy.epochs.creator == scope.epochs.creator else {
            throw Denial.ended(.signedURL, of: scope.bucket.owner.text, .passwordChanged)
        }
        let isRevoked = scope.revoked.contains(policy.id.rawValue)
        if let refusal = self.url.revocation(epochs: scope.epochs, isRevoked: isRevoked) {
            throw Denial.signedURL(refusal)
        }
        return Identity(
            scope, sender: .visitor(of: scope.bucket.owner.text, link: String(policy.id.rawValue)),
            limits: self.api.limits(until: policy.expirySeconds, from: policy.network))
    }
}

/// A CloudFront signed URL or cookies. Their signature and policy have been checked.
struct CloudFrontSignature: Credential {
    static var servesStale: Bool { true }

    let api: SignedURLAPI
    let request: CloudFrontRequest
    let parsed: ParsedCloudFrontSignature
    let signer: Signer
    let policy: CloudFrontPolicy
    let bucket: BucketName

    func verify(_ lookups: Lookups, since earlier: Identity<SignedURLScope>?) async throws
        -> Identity<SignedURLScope>
    {
        let (id, owner) = (self.parsed.keyID, self.signer.grant.owner)
        if earlier != nil {
            // Another key may have got the same ID.
            let current = try await self.api.signers.signers(lookups)[id]
            guard current?.publicKey.bytes == self.signer.publicKey.bytes else {
                throw Denial.signedURL(.unknownSigner(id))
            }
        }
        let scope = try await self.api.scopes.scope(of: self.bucket, lookups)
        guard owner == scope.bucket.owner else { throw Denial.signedURL(.outsideGrant) }
        try scope.checkOwner()
        let isRevoked =
            !scope.revoked.isEmpty
            && scope.revoked.contains(
                self.parsed.revocationID(for: self.request, sha256: SHA256.hash))
        if isRevoked { throw Denial.signedURL(.revoked) }
        return Identity(
            scope, sender: .visitor(of: owner.text, link: id),
            limits: self.api.limits(until: self.policy.expirySeconds, from: self.policy.network))
    }
}

extension SignedURLAPI {
    /// The signer of a CloudFront URL can choose any number as its expiry.
    private static let maxLimitSeconds: Int64 = 7 * 86_400

    fileprivate func limits(until seconds: Int64, from network: IPNetwork?) -> Authorization.Limits
    {
        let end = min(seconds, self.environment.wallClock.seconds + Self.maxLimitSeconds)
        return .init(expires: Timestamp(milliseconds: end * 1_000), network: network)
    }
}
