import Catalog
import ClusterClient
import Cryptography
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// A `Principal`, and what their S3 signature says about one request and its body.
///
/// Who sent the request is only in `principal`, which is cached with the access key. The rest
/// differs for each request. A session that stands in for a signature leaves it at its defaults.
package struct S3Signer: Sendable {
    package var principal: Principal
    package internal(set) var payload = SigV4Payload.unsigned
    /// Verifies the chunks of a signed `aws-chunked` body. It is `nil` if the signature doesn't
    /// allow one.
    package internal(set) var chain: SigV4ChunkChain?
    /// Whether the URL has a SigV4 signature, which covers its query parameters.
    package internal(set) var isPresigned = false
    /// Whether the signature covers only the parameters in `ParsedSigV2.signedParameters`.
    package internal(set) var isSigV2 = false
    /// The key that has verified a signature of version 4.
    var key: SigV4SigningKey?
}

/// An S3 signature of version 4, of a request or of a form's policy.
private struct SigV4Signature: Credential {
    enum Signed {
        case request(ParsedSigV4, SignableRequest)
        case policy(ParsedSigV4Form, String)
    }

    let keys: RequestAuthenticator
    let accessKey: String
    let scope: SigV4Scope
    let signed: Signed
    let isInHeader: Bool

    func verify(_ lookups: Lookups, since earlier: Identity<S3Signer>?) async throws
        -> Identity<S3Signer>
    {
        let known = try await self.keys.key(self.accessKey, self.scope, deadline: lookups.deadline)
        guard let earlier else { return try self.identity(by: known) }
        // A new key may take a revoked key's ID, so the secret must still be the same.
        guard known.key == earlier.holder.key else {
            throw Denial.unknown(.accessKey(self.accessKey))
        }
        return earlier
    }

    func identity(by known: RequestAuthenticator.KnownKey) throws -> Identity<S3Signer> {
        let now = self.keys.environment.wallClock
        var requester = S3Signer(principal: known.principal, key: known.key)
        switch self.signed {
        case .request(let parsed, let request):
            switch parsed.verdict(on: request, key: known.key, now: now, using: OpenSSLPrimitives())
            {
            case .refused(let refusal): throw Refusal(of: refusal)
            case .accepted(let acceptance):
                requester.principal.presignedUntil = parsed.expiresSeconds.map {
                    parsed.time + .seconds($0)
                }
                requester.payload = acceptance.payload
                requester.chain = SigV4ChunkChain(acceptance, key: known.key)
                requester.isPresigned = acceptance.isPresigned
            }
        case .policy(let parsed, let policy):
            guard parsed.isValid(for: policy, key: known.key, using: OpenSSLPrimitives()) else {
                throw Refusal.wrongSignature
            }
        }
        return Identity(requester, isInHeader: self.isInHeader, at: now)
    }
}

/// An S3 signature of version 2, of a request or of a form's policy.
private struct SigV2Signature: Credential {
    let keys: RequestAuthenticator
    let accessKey: String
    /// The texts that the client may have signed.
    let texts: [String]
    let signature: [UInt8]
    /// The request's parsed signature, or `nil` for a form.
    let parsed: ParsedSigV2?

    func verify(_ lookups: Lookups, since _: Identity<S3Signer>?) async throws
        -> Identity<S3Signer>
    {
        for text in self.texts {
            let signer = try await self.keys.signer(
                self.accessKey, of: text, self.signature, deadline: lookups.deadline)
            guard let signer else { continue }
            var requester = S3Signer(principal: signer, isSigV2: true)
            if let parsed {
                requester.principal.presignedUntil = parsed.isPresigned ? parsed.time : nil
                requester.payload = parsed.payload
            }
            return Identity(
                requester, isInHeader: self.parsed?.isPresigned == false,
                at: self.keys.environment.wallClock)
        }
        var refusal = Refusal.wrongSignature
        if let parsed { refusal.details = [.init("StringToSign", parsed.stringToSign)] }
        throw refusal
    }
}

extension Identity<S3Signer> {
    fileprivate init(_ requester: S3Signer, isInHeader: Bool, at now: Timestamp) {
        let signer = requester.principal
        // Version 2 allows an expiry too distant for a lease to encode.
        let expires = signer.presignedUntil.map {
            min($0, signer.scope?.expires ?? $0, now + LeaseTable.maxLifetime)
        }
        // Presigned URLs and forms are handed to strangers.
        let owner = signer.owner.text
        self.init(
            requester, sender: isInHeader ? .user(owner) : .delegate(of: owner, link: signer.label),
            limits: .init(expires: expires))
    }
}

extension Gateway {
    /// Authorizes a request by its S3 signature.
    ///
    /// - Parameter allowingSigV2Header: Only for the S3 API, since Version 2 signs no parameter of
    ///   the others.
    /// - Throws: A 4xx if the signature is missing or invalid, or 503 if the clock or metadata is
    ///   unavailable.
    package func authorizeSignature(
        of exchange: APIExchange, allowingSigV2Header: Bool = false
    ) async throws -> Authorized<S3Signer> {
        var request = SignableRequest(exchange.head)
        request.bucketPrefix = Array(exchange.bucketPrefix)
        do {
            guard let parsed = try ParsedSigV2.read(request, allowingHeader: allowingSigV2Header)
            else { return try await self.authorizeSigV4(request, exchange) }
            try self.cluster.clock.requireSynchronized()
            if let refusal = parsed.timeRefusal(now: self.environment.wallClock) { throw refusal }
            let signature = SigV2Signature(
                keys: self.signatures, accessKey: parsed.accessKey, texts: parsed.stringsToSign,
                signature: parsed.signature, parsed: parsed)
            return try await self.authorize(signature, for: exchange)
        } catch { throw self.noting(Refusal(of: error), exchange) }
    }

    private func authorizeSigV4(
        _ request: SignableRequest, _ exchange: APIExchange
    ) async throws -> Authorized<S3Signer> {
        guard let parsed = try self.signatures.parse(request) else { throw Denial.noCredential }
        try self.cluster.clock.requireSynchronized()
        let signature = SigV4Signature(
            keys: self.signatures, accessKey: parsed.accessKey, scope: parsed.scope,
            signed: .request(parsed, request),
            isInHeader: exchange.head.headers.contains("authorization"))
        // The holder of a known key doesn't queue with unauthenticated clients to reload it.
        if let last = self.signatures.outdatedKey(parsed.accessKey, parsed.scope),
            let identity = try? signature.identity(by: last)
        {
            exchange.charge(identity.sender)
        }
        let authorized = try await self.authorize(signature, for: exchange)
        self.signatures.remember(parsed, of: exchange.head)
        if authorized.holder.isPresigned { try exchange.addSignedParameters() }
        return authorized
    }

    /// Authorizes a form by the signature of its policy. It doesn't check that the form satisfies
    /// the policy.
    ///
    /// - Parameters:
    ///   - policy: The Base64 policy as it was sent.
    ///   - field: Returns the value of a form field by its lowercased name.
    /// - Throws: The errors of `authorizeSignature`.
    package func authorize(
        policy: String, _ field: (String) -> String?, for exchange: APIExchange
    ) async throws -> Authorized<S3Signer> {
        do {
            try self.cluster.clock.requireSynchronized()
            guard let accessKey = field("awsaccesskeyid") else {
                let parsed = try ParsedSigV4Form.read(field)
                let signature = SigV4Signature(
                    keys: self.signatures, accessKey: parsed.accessKey, scope: parsed.scope,
                    signed: .policy(parsed, policy), isInHeader: false)
                return try await self.authorize(signature, for: exchange)
            }
            guard let bytes = field("signature").flatMap({ Base64.decode($0) }),
                bytes.count == ParsedSigV2.signatureBytes
            else { throw Refusal.wrongSignature }
            let signature = SigV2Signature(
                keys: self.signatures, accessKey: accessKey, texts: [policy], signature: bytes,
                parsed: nil)
            return try await self.authorize(signature, for: exchange)
        } catch { throw self.noting(Refusal(of: error), exchange) }
    }

    private func noting(_ refusal: Refusal, _ exchange: APIExchange) -> Refusal {
        // Clients probe for other signature versions and APIs, which must not get them banned.
        guard refusal.signature?.isWrongCredential != false else { return refusal }
        // A cache node could otherwise have any address banned.
        if refusal.kind == .wrongSignature, !exchange.isFromUntrustedNode {
            self.signatures.failures.note(.invalidSignature, from: exchange.clientAddress)
        }
        return refusal
    }
}
