public import Primitives

/// The parts of a request that a CloudFront signature is checked against.
@Memberwise public struct CloudFrontRequest: Sendable {
    public var method: String
    /// The host as sent by the client, including any port.
    public var host: [UInt8]
    /// The path, `/bucket/key`, not decoded.
    public var rawPath: ArraySlice<UInt8>
    /// The client's address as seen by the edge.
    public var client: IPAddress?
    public var now: Timestamp
}

/// An unverified CloudFront signature, from a URL's query or from cookies.
///
/// The signature covers the whole URL, including scheme and host, so a proxy in front of an edge
/// must preserve the client's `Host`. An edge behind a proxy can't tell whether the client used
/// HTTPS, so both schemes are accepted; anyone with one URL can derive the other anyway.
public struct ParsedCloudFrontSignature: Equatable, Sendable {
    private enum PolicyForm: Equatable, Sendable {
        case canned(expirySeconds: Int64)
        case custom([UInt8])
    }

    /// The ID of the signing key pair.
    public let keyID: String
    public let signature: [UInt8]
    /// Whether the URL declares SHA-256 as the signature's hash. A key may also require it.
    public let usesSHA256: Bool
    private let form: PolicyForm
    /// The query without the signature's parameters, or `nil` if nothing remains.
    private let ownQuery: [UInt8]?

    /// The size of a 4,096-bit RSA signature.
    private static let signatureLimitBytes = 512
    private static let schemes = ["https://", "http://"].map { Array($0.utf8) }

    /// Parses the signature of a request.
    ///
    /// - Parameters:
    ///   - rawQuery: The query, not decoded, or `nil` if the URL has none.
    ///   - cookies: The values of all `Cookie` headers, used only if the query has no signature
    ///     parameter.
    /// - Returns: The parsed signature, or `nil` if neither has a signature parameter.
    /// - Throws: `SignedURLRefusal.malformed` if a parameter is missing, repeated or invalid.
    public static func read(
        rawQuery: [UInt8]?, cookies: [ArraySlice<UInt8>] = []
    ) throws(SignedURLRefusal) -> ParsedCloudFrontSignature? {
        var values = Values()
        var own: [ArraySlice<UInt8>] = []
        for piece in (rawQuery ?? []).split(
            separator: UInt8(ascii: "&"), omittingEmptySubsequences: false)
        {
            guard let (name, value) = Self.pair(piece), let parameter = Parameter(rawValue: name)
            else {
                own.append(piece)
                continue
            }
            guard let decoded = PercentCoding.decode(value),
                values.updateValue(decoded, forKey: parameter) == nil
            else { throw .malformed }
        }
        let query = rawQuery == nil || own.isEmpty ? nil : Array(own.joined(separator: [0x26]))
        if !values.isEmpty { return try ParsedCloudFrontSignature(values, ownQuery: query) }
        for piece in cookies.flatMap({ $0.split(separator: UInt8(ascii: ";")) }) {
            // Of two cookies with the same name, the first has the longer path (RFC 6265 §5.4).
            if let (name, value) = Self.pair(piece.drop { $0 == UInt8(ascii: " ") }),
                name.hasPrefix(Self.cookiePrefix),
                let parameter = Parameter(
                    rawValue: String(name.dropFirst(Self.cookiePrefix.count))),
                values[parameter] == nil
            {
                values[parameter] = Array(value)
            }
        }
        return values.isEmpty ? nil : try ParsedCloudFrontSignature(values, ownQuery: query)
    }

    private static let cookiePrefix = "CloudFront-"

    private enum Parameter: String {
        case expires = "Expires"
        case policy = "Policy"
        case signature = "Signature"
        case keyID = "Key-Pair-Id"
        case hash = "Hash-Algorithm"
    }

    private typealias Values = [Parameter: [UInt8]]

    private static func pair(_ piece: ArraySlice<UInt8>) -> (String, ArraySlice<UInt8>)? {
        guard let equals = piece.firstIndex(of: UInt8(ascii: "=")) else { return nil }
        return (String(repairing: piece[..<equals]), piece[(equals + 1)...])
    }

    private init(_ values: Values, ownQuery: [UInt8]?) throws(SignedURLRefusal) {
        guard let keyID = values[.keyID].flatMap({ String(checking: $0) }),
            let signature = values[.signature].flatMap(Self.decode), !signature.isEmpty,
            signature.count <= Self.signatureLimitBytes
        else { throw .malformed }
        self.keyID = keyID
        self.signature = signature
        switch values[.hash].map({ String(repairing: $0) }) {
        case nil, "SHA1": self.usesSHA256 = false
        case "SHA256": self.usesSHA256 = true
        default: throw .malformed
        }
        switch (values[.policy], values[.expires]) {
        case (let text?, nil):
            guard let policy = Self.decode(text), policy.count <= CloudFrontPolicy.sizeLimitBytes
            else { throw .malformed }
            self.form = .custom(policy)
        case (nil, let text?):
            guard text.allSatisfy({ (0x30...0x39).contains($0) }),
                let seconds = Int64(String(repairing: text))
            else { throw .malformed }
            self.form = .canned(expirySeconds: seconds)
        case (nil, nil), (_?, _?): throw .malformed
        }
        self.ownQuery = ownQuery
    }

    /// Decodes CloudFront's URL-safe variant of Base64.
    private static func decode(_ text: [UInt8]) -> [UInt8]? {
        let standard = text.map { character in
            switch character {
            case UInt8(ascii: "-"): UInt8(ascii: "+")
            case UInt8(ascii: "_"): UInt8(ascii: "=")
            case UInt8(ascii: "~"): UInt8(ascii: "/")
            default: character
            }
        }
        return Base64.decode(String(repairing: standard))
    }

    // MARK: Verification

    /// Returns the texts that may have been signed, most likely first.
    public func signedTexts(for request: CloudFrontRequest) -> [[UInt8]] {
        switch self.form {
        case .custom(let text): [text]
        case .canned(let expirySeconds):
            Self.schemes.map { scheme in
                var url = scheme + request.host + request.rawPath
                if let query = self.ownQuery { url += [UInt8(ascii: "?")] + query }
                return CloudFrontPolicy.canned(url, until: expirySeconds)
            }
        }
    }

    /// Returns the URL's ID on the revocation list.
    ///
    /// It is derived from the signed text, so signing the same policy again doesn't restore a
    /// revoked URL. Neither does resubmitting it with `Expires` instead of a custom policy that
    /// reads like a canned one.
    public func revocationID(
        for request: CloudFrontRequest, sha256: ([UInt8]) -> [UInt8]
    ) -> UInt64 {
        let text = CloudFrontPolicy.withSecureScheme(self.signedTexts(for: request)[0])
        return sha256(text).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Returns the policy, which is only meaningful once the signature is verified.
    ///
    /// - Throws: `SignedURLRefusal.invalidPolicy` if a custom policy is invalid.
    public func policy() throws(SignedURLRefusal) -> CloudFrontPolicy {
        switch self.form {
        case .canned(let expirySeconds): CloudFrontPolicy(cannedUntil: expirySeconds)
        case .custom(let text): try CloudFrontPolicy(text)
        }
    }

    /// How much of the URL's query the signature covers.
    public enum QueryCoverage: Equatable, Sendable {
        case none
        /// The query only matches a pattern, so anyone with the URL may have written it.
        case byPattern
        /// The exact query was signed.
        case signed
    }

    public func coverage(
        of request: CloudFrontRequest, by policy: CloudFrontPolicy
    ) -> QueryCoverage {
        guard let query = self.ownQuery else { return .none }
        if case .canned = self.form { return .signed }
        let isMatch = Self.schemes.contains { scheme in
            policy.resource?.matches(
                whole: scheme + request.host + request.rawPath + [UInt8(ascii: "?")] + query)
                ?? false
        }
        return isMatch ? .byPattern : .none
    }

    /// Returns why `policy` does not allow a request, or `nil` if it does. The signature must
    /// already be verified.
    public func refusal(
        of request: CloudFrontRequest, by policy: CloudFrontPolicy
    ) -> SignedURLRefusal? {
        guard ["GET", "HEAD"].contains(request.method) else { return .wrongMethod }
        let now = request.now.seconds
        if let from = policy.notBeforeSeconds, now + SignedURL.allowedSkewSeconds <= from {
            return .notYetValid(fromSeconds: from)
        }
        if now >= policy.expirySeconds { return .expired(atSeconds: policy.expirySeconds) }
        // The pattern is matched against the encoded path, but the object is named by the decoded
        // one. A proxy may also read `%2F` differently, so such a path is refused.
        guard let target = SignedURLTarget(rawPath: request.rawPath.dropFirst()),
            !target.hasEncodedSlash
        else { return .wrongPath }
        if let resource = policy.resource {
            let isMatch = Self.schemes.contains {
                resource.matches($0 + request.host + request.rawPath, query: self.ownQuery)
            }
            guard isMatch else { return .wrongPath }
        }
        if let network = policy.network {
            guard let client = request.client, network.contains(client) else {
                return .wrongNetwork
            }
        }
        return nil
    }
}
