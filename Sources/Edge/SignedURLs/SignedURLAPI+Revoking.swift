import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import Signing

/// Revocation of signed URLs, through requests that the bucket's owner signs.
extension SignedURLAPI {
    /// Serves `POST /f/BUCKET/KEY?revoke=link&hf-policy=…&hf-signature=…`, which revokes that URL.
    func revokeURL(_ exchange: APIExchange) async throws {
        let requester = try await self.gateway.authorizeSignature(of: exchange)
        let signedURL = try await self.authenticURL(exchange)
        let bucket = try await self.ownBucket(of: signedURL.policy.path, requester, exchange)
        try await self.revoke(
            RevokedURL(
                expirySeconds: signedURL.policy.expirySeconds,
                number: signedURL.policy.id.rawValue),
            in: bucket, requester.objects, exchange)
    }

    /// Serves `POST /f/BUCKET/KEY?revoke=signed&number=HEX&until=SECONDS`, which revokes CloudFront
    /// URLs by the number derived from their policy. The URL needn't exist, since the list affects
    /// only the owner's bucket.
    func revokeSigned(
        _ rawPath: ArraySlice<UInt8>, _ revoked: RevokedURL, _ exchange: APIExchange
    ) async throws {
        let requester = try await self.gateway.authorizeSignature(of: exchange)
        guard let path = PercentCoding.decode(rawPath) else { throw Refusal(.malformedTarget) }
        let bucket = try await self.ownBucket(of: .exact(path), requester, exchange)
        try await self.revoke(revoked, in: bucket, requester.objects, exchange)
    }

    private func revoke(
        _ revoked: RevokedURL, in bucket: BucketName, _ access: ObjectAccess,
        _ exchange: APIExchange
    ) async throws {
        let outcome = try await BucketHandle(bucket, of: access, deadline: exchange.deadline)
            .revoke(revoked)
        self.scopes.forget(bucket)
        self.authorizer.accessChanged(in: bucket)
        guard outcome == .revoked else {
            throw Refusal(
                .invalidRequest,
                "Bucket \(bucket) has reached its limit of revoked URLs; revoke all of "
                    + "its URLs")
        }
        await Self.respond(["revoked": .text("\(SignedURLID(revoked.number))")], to: exchange)
    }

    /// Serves `POST /f/BUCKET?revoke=all`, which revokes all of the bucket's existing signed URLs.
    func revokeAllURLs(_ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange) async throws {
        let requester = try await self.gateway.authorizeSignature(of: exchange)
        guard let path = PercentCoding.decode(rawPath) else { throw Refusal(.malformedTarget) }
        guard !path.dropLast().contains(UInt8(ascii: "/")) else {
            throw Refusal(.invalidArgument, "revoke=all applies to a bucket, not to a key")
        }
        let bucket = try await self.ownBucket(of: .prefix(path), requester, exchange)
        try await BucketHandle(bucket, of: requester.objects, deadline: exchange.deadline)
            .revokeAllURLs()
        self.scopes.forget(bucket)
        self.authorizer.accessChanged(in: bucket)
        await Self.respond(["revoked": "all", "bucket": .text(bucket.text)], to: exchange)
    }

    /// Returns the bucket of a path. Throws unless the requester may revoke its URLs.
    private func ownBucket(
        of path: SignedURLPath, _ requester: Authorized<S3Signer>, _ exchange: APIExchange
    ) async throws -> BucketName {
        let bucket = try Self.bucket(of: path)
        try await self.gateway.buckets.authorize(
            requester.holder.principal, AccessRequest(.manageSignedURLs), in: bucket, for: exchange)
        return bucket
    }

    /// Sends a 200 response with one line of JSON.
    static func respond(_ document: JSONValue, to exchange: APIExchange) async {
        var headers = exchange.makeHeaders()
        headers.addChecked("Content-Type", "application/json")
        headers.addChecked("Cache-Control", "no-store")
        await exchange.respond(.ok, headers, body: document.line)
    }
}

/// The operation that the query of a `POST /f/…` selects.
package enum SignedURLOperation: Equatable, Sendable {
    case create
    case check
    case revokeURL
    case revokeSigned(RevokedURL)
    case revokeAll

    /// Parses the query of a POST.
    ///
    /// - Throws: `Refusal` with `.invalidArgument` if the parameters name no valid operation.
    package init(rawQuery: ArraySlice<UInt8>?) throws {
        func values(_ name: String) -> [String] {
            QueryParameter.split(rawQuery ?? []).filter {
                PercentCoding.decode($0.name) == Array(name.utf8)
            }.map { parameter in
                let value = parameter.value.flatMap { PercentCoding.decode($0) } ?? []
                return String(repairing: value)
            }
        }
        switch (values("revoke"), values("check")) {
        case ([], []): self = .create
        case ([], ["link"]): self = .check
        case (["link"], []): self = .revokeURL
        case (["all"], []): self = .revokeAll
        case (["signed"], []):
            guard let number = values("number").only.flatMap({ UInt64($0, radix: 16) }),
                let end = values("until").only.flatMap({ Int64($0) })
            else {
                throw Refusal(
                    .invalidArgument, "revoke=signed requires number (hexadecimal) and until")
            }
            self = .revokeSigned(RevokedURL(expirySeconds: end, number: number))
        default:
            throw Refusal(
                .invalidArgument, "revoke must be link, signed or all; check must be link")
        }
    }
}

extension [String] {
    fileprivate var only: String? { self.count == 1 ? self[0] : nil }
}
