package import Primitives

/// What a request with a signature for CloudFront asks for.
package struct CloudFrontRequest: Sendable {
    package var method: String
    /// As the client named it, with the port where it named one.
    package var host: [UInt8]
    /// `/bucket/key`, nothing decoded.
    package var rawPath: ArraySlice<UInt8>
    /// Where the client is, as the edge saw it.
    package var client: IPAddress?
    package var now: Timestamp

    package init(
        method: String, host: [UInt8], rawPath: ArraySlice<UInt8>, client: IPAddress?,
        now: Timestamp
    ) {
        self.method = method
        self.host = host
        self.rawPath = rawPath
        self.client = client
        self.now = now
    }
}

/// A signature for CloudFront, as it came: in the parameters of a URL, or in cookies.
///
/// A URL is signed whole, scheme and host included. The host is the one that the client sends, which
/// a proxy before an edge must leave as it is. Whether the client spoke HTTPS an edge behind a proxy
/// cannot know; so `https` and `http` count alike, and who has the one URL has the other anyway.
package struct CloudFrontClaim: Equatable, Sendable {
    private enum Terms: Equatable, Sendable {
        case canned(expirySeconds: Int64)
        case custom([UInt8])
    }

    /// Of the key pair that signed.
    package let keyID: String
    package let signature: [UInt8]
    /// Whether the URL says that the signature is over SHA-256. A key may ask for that by itself.
    package let namesSHA256: Bool
    private let terms: Terms
    /// The URL's query without what signers append; nil where there was none.
    private let ownQuery: [UInt8]?

    /// As long as a signature by RSA with 4,096 bits.
    private static let signatureLimitBytes = 512
    private static let schemes = ["https://", "http://"].map { Array($0.utf8) }

    /// - Parameters:
    ///   - rawQuery: nothing decoded; nil where the URL has none.
    ///   - cookies: the values of all `Cookie` fields. They count where the URL has no parameter of
    ///     a signature.
    /// - Returns: nil where neither has any.
    package static func read(
        rawQuery: [UInt8]?, cookies: [ArraySlice<UInt8>] = []
    ) throws(LinkRefusal) -> CloudFrontClaim? {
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
        if !values.isEmpty { return try CloudFrontClaim(values, ownQuery: query) }
        for piece in cookies.flatMap({ $0.split(separator: UInt8(ascii: ";")) }) {
            // Of two cookies with one name the first is for the longer path (RFC 6265 §5.4).
            if let (name, value) = Self.pair(piece.drop { $0 == UInt8(ascii: " ") }),
                name.hasPrefix(Self.cookiePrefix),
                let parameter = Parameter(
                    rawValue: String(name.dropFirst(Self.cookiePrefix.count))),
                values[parameter] == nil
            {
                values[parameter] = Array(value)
            }
        }
        return values.isEmpty ? nil : try CloudFrontClaim(values, ownQuery: query)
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
        return (String(decoding: piece[..<equals], as: UTF8.self), piece[(equals + 1)...])
    }

    private init(_ values: Values, ownQuery: [UInt8]?) throws(LinkRefusal) {
        guard let keyID = values[.keyID].flatMap({ String(validating: $0, as: UTF8.self) }),
            let signature = values[.signature].flatMap(Self.decode), !signature.isEmpty,
            signature.count <= Self.signatureLimitBytes
        else { throw .malformed }
        self.keyID = keyID
        self.signature = signature
        switch values[.hash].map({ String(decoding: $0, as: UTF8.self) }) {
        case nil, "SHA1": self.namesSHA256 = false
        case "SHA256": self.namesSHA256 = true
        default: throw .malformed
        }
        switch (values[.policy], values[.expires]) {
        case (let text?, nil):
            guard let policy = Self.decode(text), policy.count <= CloudFrontPolicy.sizeLimitBytes
            else { throw .malformed }
            self.terms = .custom(policy)
        case (nil, let text?):
            guard text.allSatisfy({ (0x30...0x39).contains($0) }),
                let seconds = Int64(String(decoding: text, as: UTF8.self))
            else { throw .malformed }
            self.terms = .canned(expirySeconds: seconds)
        case (nil, nil), (_?, _?): throw .malformed
        }
        self.ownQuery = ownQuery
    }

    /// Base 64 with the three characters replaced that mean something in URLs.
    private static func decode(_ text: [UInt8]) -> [UInt8]? {
        let standard = text.map { character in
            switch character {
            case UInt8(ascii: "-"): UInt8(ascii: "+")
            case UInt8(ascii: "_"): UInt8(ascii: "=")
            case UInt8(ascii: "~"): UInt8(ascii: "/")
            default: character
            }
        }
        return Base64.decode(String(decoding: standard, as: UTF8.self))
    }

    // MARK: Judging

    /// What the signer may have signed, the likelier first.
    package func signedTexts(for request: CloudFrontRequest) -> [[UInt8]] {
        switch self.terms {
        case .custom(let text): [text]
        case .canned(let expirySeconds):
            Self.schemes.map { scheme in
                var url = scheme + request.host + request.rawPath
                if let query = self.ownQuery { url += [UInt8(ascii: "?")] + query }
                return CloudFrontPolicy.canned(url, until: expirySeconds)
            }
        }
    }

    /// What stands for the terms on the list of withdrawn links. It follows from what was signed, so
    /// another signature under the same terms does not bring the link back. Nor does the same one that
    /// came with a custom policy and comes with `Expires` now, where the policy reads like a canned one.
    package func number(
        for request: CloudFrontRequest, sha256: ([UInt8]) -> [UInt8]
    ) -> UInt64 {
        let text = CloudFrontPolicy.withSecureScheme(self.signedTexts(for: request)[0])
        return sha256(text).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// What the signature allows, if it is one.
    package func policy() throws(LinkRefusal) -> CloudFrontPolicy {
        switch self.terms {
        case .canned(let expirySeconds): CloudFrontPolicy(cannedUntil: expirySeconds)
        case .custom(let text): try CloudFrontPolicy(text)
        }
    }

    /// How much of the URL's query the signature covers.
    package enum QueryCoverage: Equatable, Sendable {
        case none
        /// A pattern matches it: anybody who has the URL may have written it.
        case byPattern
        /// The URL was signed whole.
        case signed
    }

    package func coverage(
        of request: CloudFrontRequest, by policy: CloudFrontPolicy
    ) -> QueryCoverage {
        guard let query = self.ownQuery else { return .none }
        if case .canned = self.terms { return .signed }
        let isMeant = Self.schemes.contains { scheme in
            policy.resource?.matches(
                whole: scheme + request.host + request.rawPath + [UInt8(ascii: "?")] + query)
                ?? false
        }
        return isMeant ? .byPattern : .none
    }

    /// Why an authentic signature under this policy does not allow a request.
    package func refusal(
        of request: CloudFrontRequest, by policy: CloudFrontPolicy
    ) -> LinkRefusal? {
        guard ["GET", "HEAD"].contains(request.method) else { return .wrongMethod }
        let now = request.now.seconds
        if let from = policy.notBeforeSeconds, now + Link.allowedSkewSeconds <= from {
            return .notYetValid(fromSeconds: from)
        }
        if now >= policy.expirySeconds { return .expired(atSeconds: policy.expirySeconds) }
        guard let target = LinkTarget(rawPath: request.rawPath.dropFirst()),
            !target.hasEncodedSlash
        else { return .wrongPath }
        if let resource = policy.resource {
            let isMeant = Self.schemes.contains {
                resource.matches($0 + request.host + request.rawPath, query: self.ownQuery)
            }
            guard isMeant else { return .wrongPath }
        }
        if let network = policy.network {
            guard let client = request.client, network.contains(client) else {
                return .wrongNetwork
            }
        }
        return nil
    }
}
