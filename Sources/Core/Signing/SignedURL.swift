public import Primitives
import Wire

/// The reason why a signed URL does not allow a request.
public enum SignedURLRefusal: Error, Equatable, Sendable {
    /// The URL can't be parsed, or has a policy that would never have been signed.
    case malformed
    /// The cluster has no URL signing key with this ID.
    case unknownKey(URLKeyID)
    case badSignature
    case notYetValid(fromSeconds: Int64)
    case expired(atSeconds: Int64)
    case wrongMethod
    case wrongPath
    case wrongNetwork
    case staleEpoch
    /// This URL was revoked individually.
    case revoked

    // The remaining cases apply to CloudFront URLs, which users sign with their own keys.

    case unknownSigner(String)
    case invalidPolicy(CloudFrontPolicyError)
    /// The key is restricted to other buckets or folders, or belongs to another owner.
    case outsideGrant
}

/// A signed URL's policy and signature, both in URL-safe Base64:
/// `/f/BUCKET/KEY?hf-policy=…&hf-signature=…`.
public struct SignedURL: Equatable, Sendable {
    public static let policyParameter = "hf-policy"
    public static let signatureParameter = "hf-signature"
    /// The domain separator that prefixes the signed message, so that URL signatures and other
    /// signatures can't be substituted for each other.
    private static let domain = Array("holdfast-link-1".utf8) + [0]
    /// The allowed clock skew between an edge and the node that signed the URL.
    public static let allowedSkewSeconds: Int64 = 60

    public let policy: SignedURLPolicy
    public let signature: [UInt8]

    /// Returns whether a raw query has a signature parameter, valid or not.
    public static func isPresent(in rawQuery: ArraySlice<UInt8>?) -> Bool {
        rawQuery?.split(separator: UInt8(ascii: "&")).contains {
            $0.starts(with: "\(Self.signatureParameter)=".utf8)
        } ?? false
    }

    /// Returns whether a URL's path is `/f/DRIVE:ID/…`, a file in a drive. No bucket's name has a
    /// colon.
    public static func isDriveFile(_ rawPath: ArraySlice<UInt8>) -> Bool {
        rawPath.starts(with: "/f/".utf8)
            && rawPath.dropFirst(3).prefix { $0 != UInt8(ascii: "/") }.contains(UInt8(ascii: ":"))
    }

    /// Parses the policy and signature in a raw query, which may contain other parameters too.
    ///
    /// - Returns: The URL, or `nil` if the query has neither of its parameters.
    /// - Throws: `SignedURLRefusal.malformed` if a parameter is missing, repeated or invalid.
    public static func read(rawQuery: [UInt8]) throws(SignedURLRefusal) -> SignedURL? {
        guard let query = QueryParameters(rawQuery) else { throw .malformed }
        guard query.contains(Self.policyParameter) || query.contains(Self.signatureParameter) else {
            return nil
        }
        guard let policyText = query.only(Self.policyParameter),
            let signatureText = query.only(Self.signatureParameter),
            policyText.utf8.count <= SignedURLPolicy.sizeLimitBytes,
            signatureText.utf8.count == 86,
            let policyBytes = Base64.decodeForURL(policyText),
            let signature = Base64.decodeForURL(signatureText), signature.count == 64
        else { throw .malformed }
        do throws(FormatError) {
            return SignedURL(
                policy: try SignedURLPolicy(decoding: policyBytes), signature: signature)
        } catch { throw .malformed }
    }

    /// The query string to append to a URL.
    public var query: String {
        self.parameters.map { "\($0.name)=\($0.value)" }.joined(separator: "&")
    }

    /// The query parameters. None of them needs percent-encoding.
    public var parameters: [(name: String, value: String)] {
        [
            (Self.policyParameter, Base64.encodeForURL(self.policy.encoded)),
            (Self.signatureParameter, Base64.encodeForURL(self.signature)),
        ]
    }

    /// Returns whether the signature is valid. This result can be cached; expiry and revocation
    /// must be checked for every request.
    ///
    /// - Parameter verify: Verifies an Ed25519 signature (RFC 8032) with the public key of
    ///   `policy.keyID`.
    public func isAuthentic(
        _ verify: (_ signature: [UInt8], _ message: [UInt8]) -> Bool
    ) -> Bool {
        Self.hasCanonicalScalar(self.signature)
            && verify(self.signature, Self.message(of: self.policy))
    }

    /// Returns why the policy does not allow a request, or `nil` if it does. Authenticity and
    /// revocation are checked separately.
    public func refusal(of request: SignedURLRequest) -> SignedURLRefusal? {
        let (policy, now) = (self.policy, request.now.seconds)
        guard SignedURLTarget(rawPath: request.rawPath)?.matches(policy.path) == true else {
            return .wrongPath
        }
        // If this edge's clock is behind the signer's, it would refuse a URL that was just signed.
        if now + Self.allowedSkewSeconds < policy.notBeforeSeconds {
            return .notYetValid(fromSeconds: policy.notBeforeSeconds)
        }
        if now >= policy.expirySeconds { return .expired(atSeconds: policy.expirySeconds) }
        guard let needed = SignedURLMethods(method: request.method), policy.methods.contains(needed)
        else {
            return .wrongMethod
        }
        if let network = policy.network {
            guard let client = request.client, network.contains(client) else {
                return .wrongNetwork
            }
        }
        return nil
    }

    /// Returns why the URL was revoked, or `nil` if it wasn't, given the current epochs and
    /// whether its ID is on the bucket's revocation list.
    public func revocation(epochs: URLEpochs, isRevoked: Bool) -> SignedURLRefusal? {
        if self.policy.epochs != epochs { return .staleEpoch }
        return isRevoked ? .revoked : nil
    }

    static func message(of policy: SignedURLPolicy) -> [UInt8] { Self.domain + policy.encoded }

    /// Returns whether S, the second half of the signature, is less than the group order L (RFC
    /// 8032 §5.1.7). Without this check, signatures would be malleable.
    private static func hasCanonicalScalar(_ signature: [UInt8]) -> Bool {
        guard signature.count == 64 else { return false }
        return signature[32...].reversed().lexicographicallyPrecedes(Self.order)
    }

    /// L = 2^252 + 27742317777372353535851937790883648493, most significant byte first.
    private static let order: [UInt8] = [
        0x10, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0,
        0x14, 0xde, 0xf9, 0xde, 0xa2, 0xf7, 0x9c, 0xd6, 0x58, 0x12, 0x63, 0x1a, 0x5c, 0xf5, 0xd3,
        0xed,
    ]
}

/// The parts of a request that a signed URL is checked against.
@Memberwise public struct SignedURLRequest: Sendable {
    public var method: String
    /// The path in the form of `SignedURLPath`, not decoded.
    public var rawPath: ArraySlice<UInt8>
    /// The client's address as seen by the edge.
    public var client: IPAddress?
    public var now: Timestamp
}

/// Signs URLs. Only meta nodes have the private key.
public struct URLSigner: Sendable {
    private let sign: @Sendable (_ message: [UInt8]) -> [UInt8]

    public init(sign: @escaping @Sendable (_ message: [UInt8]) -> [UInt8]) { self.sign = sign }

    /// Signs a policy. Returns `nil` if edges would reject it, because it has no method, an
    /// ambiguous path, an empty validity period or a field over its limit.
    public func url(for policy: SignedURLPolicy) -> SignedURL? {
        let encoded = policy.encoded
        guard (try? SignedURLPolicy(decoding: encoded)) == policy,
            policy.notBeforeSeconds < policy.expirySeconds,
            Base64.encodeForURL(encoded).utf8.count <= SignedURLPolicy.sizeLimitBytes
        else { return nil }
        return SignedURL(policy: policy, signature: self.sign(SignedURL.message(of: policy)))
    }
}
