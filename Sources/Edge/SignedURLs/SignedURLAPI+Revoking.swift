import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import Signing

/// Revocation of links, through requests that the bucket's owner signs.
extension SignedURLAPI {
    /// Serves `POST /f/BUCKET/KEY?revoke=link&hf-policy=…&hf-signature=…`, which revokes that link.
    func revokeLink(_ exchange: APIExchange) async throws {
        let requester = try await self.authenticator.authenticate(exchange)
        let link = try await self.authenticLink(exchange)
        let bucket = try await self.ownBucket(of: link.policy.path, requester, exchange)
        try await self.revoke(
            RevokedLink(
                expirySeconds: link.policy.expirySeconds, number: link.policy.id.rawValue),
            in: bucket, exchange)
    }

    /// Serves `POST /f/BUCKET/KEY?revoke=signed&number=HEX&until=SECONDS`, which revokes CloudFront
    /// URLs by the number derived from their policy. The URL needn't exist, since the list affects
    /// only the owner's bucket.
    func revokeSigned(
        _ rawPath: ArraySlice<UInt8>, _ revoked: RevokedLink, _ exchange: APIExchange
    ) async throws {
        let requester = try await self.authenticator.authenticate(exchange)
        guard let path = PercentCoding.decode(rawPath) else { throw Refusal(.malformedTarget) }
        let bucket = try await self.ownBucket(of: .exact(path), requester, exchange)
        try await self.revoke(revoked, in: bucket, exchange)
    }

    private func revoke(
        _ revoked: RevokedLink, in bucket: BucketName, _ exchange: APIExchange
    ) async throws {
        let access = ObjectAccess(self.access, lease: exchange.lease)
        let outcome = try await BucketHandle(bucket, of: access, deadline: exchange.deadline)
            .revoke(revoked)
        self.scopes.forget(bucket)
        exchange.dropLeases(in: bucket)
        guard outcome == .revoked else {
            throw Refusal(
                .invalidRequest,
                "Bucket \(bucket) has reached its limit of revoked links; revoke all of "
                    + "its links")
        }
        await Self.respond(["revoked": .text("\(LinkID(revoked.number))")], to: exchange)
    }

    /// Serves `POST /f/BUCKET?revoke=all`, which revokes all of the bucket's existing links.
    func revokeAllLinks(_ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange) async throws {
        let requester = try await self.authenticator.authenticate(exchange)
        guard let path = PercentCoding.decode(rawPath) else { throw Refusal(.malformedTarget) }
        guard !path.dropLast().contains(UInt8(ascii: "/")) else {
            throw Refusal(.invalidArgument, "revoke=all applies to a bucket, not to a key")
        }
        let bucket = try await self.ownBucket(of: .prefix(path), requester, exchange)
        let access = ObjectAccess(self.access, lease: exchange.lease)
        try await BucketHandle(bucket, of: access, deadline: exchange.deadline).revokeAllLinks()
        self.scopes.forget(bucket)
        exchange.dropLeases(in: bucket)
        await Self.respond(["revoked": "all", "bucket": .text(bucket.text)], to: exchange)
    }

    /// Returns the bucket of a path. Throws unless the requester may revoke its links.
    private func ownBucket(
        of path: LinkPath, _ requester: Requester, _ exchange: APIExchange
    ) async throws -> BucketName {
        let name = path.bytes.prefix { $0 != UInt8(ascii: "/") }
        guard let bucket = BucketName(String(decoding: name, as: UTF8.self)) else {
            throw Refusal(.invalidBucketName)
        }
        try await self.authority.authorize(
            requester.principal, to: "RevokeLink", .bucket(bucket), for: exchange)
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
package enum LinkOperation: Equatable, Sendable {
    case create
    case check
    case revokeLink
    case revokeSigned(RevokedLink)
    case revokeAll

    package init(rawQuery: ArraySlice<UInt8>?) throws {
        func values(_ name: String) -> [String] {
            QueryParameter.split(rawQuery ?? []).filter {
                PercentCoding.decode($0.name) == Array(name.utf8)
            }.map { parameter in
                let value = parameter.value.flatMap { PercentCoding.decode($0) } ?? []
                return String(decoding: value, as: UTF8.self)
            }
        }
        switch (values("revoke"), values("check")) {
        case ([], []): self = .create
        case ([], ["link"]): self = .check
        case (["link"], []): self = .revokeLink
        case (["all"], []): self = .revokeAll
        case (["signed"], []):
            guard let number = values("number").only.flatMap({ UInt64($0, radix: 16) }),
                let end = values("until").only.flatMap({ Int64($0) })
            else {
                throw Refusal(
                    .invalidArgument, "revoke=signed requires number (hexadecimal) and until")
            }
            self = .revokeSigned(RevokedLink(expirySeconds: end, number: number))
        default:
            throw Refusal(
                .invalidArgument, "revoke must be link, signed or all; check must be link")
        }
    }
}

extension [String] {
    fileprivate var only: String? { self.count == 1 ? self[0] : nil }
}
