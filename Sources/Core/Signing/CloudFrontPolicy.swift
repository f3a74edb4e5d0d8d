internal import Formats
internal import Primitives

/// The reason why a CloudFront policy is invalid.
public enum CloudFrontPolicyError: Error, Equatable, Sendable {
    /// The document is not a JSON object with a single `Statement` member.
    case notAPolicy
    /// The policy does not have exactly one statement.
    case wrongStatementCount
    /// The `Resource` is missing or invalid. CloudFront would grant everything that the key can
    /// sign for.
    case noResource
    /// The policy has an unsupported element. Ignoring it could allow something that it forbids.
    case unknownCondition(String)
    /// `DateLessThan` is missing, or a condition's value is malformed.
    case invalidCondition(String)
}

/// The policy of a CloudFront signed URL or cookie, which allows GET and HEAD on a resource for a
/// limited time (Amazon CloudFront Developer Guide, "Use signed URLs").
public struct CloudFrontPolicy: Equatable, Sendable {
    public static let sizeLimitBytes = 4 << 10

    /// The resource pattern, or `nil` for a canned policy, which covers only its own URL.
    public let resource: CloudFrontResource?
    /// The Unix time at which the policy expires.
    public let expirySeconds: Int64
    /// The Unix time until which the policy is not yet valid.
    public let notBeforeSeconds: Int64?
    /// The network that the client must be in, if any.
    public let network: IPNetwork?

    init(cannedUntil expirySeconds: Int64) {
        self.resource = nil
        self.expirySeconds = expirySeconds
        self.notBeforeSeconds = nil
        self.network = nil
    }

    /// Reconstructs a canned policy, which is signed but never sent.
    static func canned(_ url: [UInt8], until expirySeconds: Int64) -> [UInt8] {
        Self.beginning + url
            + Array(
                "\",\"Condition\":{\"DateLessThan\":{\"AWS:EpochTime\":\(expirySeconds)}}}]}".utf8)
    }

    private static let beginning = Array("{\"Statement\":[{\"Resource\":\"".utf8)

    /// Replaces `http` with `https` in a signed text that starts like a canned policy.
    ///
    /// Edges accept a URL under both schemes, so both must have the same ID on the revocation list.
    static func withSecureScheme(_ text: [UInt8]) -> [UInt8] {
        let clear = Self.beginning + Array("http://".utf8)
        guard text.starts(with: clear) else { return text }
        return Self.beginning + Array("https://".utf8) + text.dropFirst(clear.count)
    }

    /// Parses a custom policy.
    ///
    /// - Throws: `SignedURLRefusal.invalidPolicy` if it is malformed or has unsupported elements.
    public init(_ bytes: [UInt8]) throws(SignedURLRefusal) {
        guard let document = JSONValue(bytes), Self.hasOnlyWholeNumbers(document),
            document.names?.count == 1, case .array(let statements)? = document["Statement"]
        else { throw .invalidPolicy(.notAPolicy) }
        guard statements.count == 1, let statement = statements.first,
            let parts = statement.names
        else { throw .invalidPolicy(.wrongStatementCount) }
        guard let text = statement["Resource"]?.text, let resource = CloudFrontResource(text)
        else { throw .invalidPolicy(.noResource) }
        self.resource = resource
        if let other = parts.sorted().first(where: { !Self.parts.contains($0) }) {
            throw .invalidPolicy(.unknownCondition(other))
        }
        guard let conditions = statement["Condition"], let names = conditions.names else {
            throw .invalidPolicy(.invalidCondition("DateLessThan"))
        }
        if let other = names.sorted().first(where: { !Self.conditions.contains($0) }) {
            throw .invalidPolicy(.unknownCondition(other))
        }
        guard let expiry = try Self.time("DateLessThan", in: conditions) else {
            throw .invalidPolicy(.invalidCondition("DateLessThan"))
        }
        self.expirySeconds = expiry
        self.notBeforeSeconds = try Self.time("DateGreaterThan", in: conditions)
        self.network = try Self.network(in: conditions)
    }

    private static let parts = ["Resource", "Condition"]
    private static let conditions = ["DateLessThan", "DateGreaterThan", "IpAddress"]

    /// Returns whether a document consists only of objects, arrays, strings and non-negative
    /// integers, as every policy does.
    private static func hasOnlyWholeNumbers(_ value: JSONValue) -> Bool {
        switch value {
        case .object(let members): members.allSatisfy { Self.hasOnlyWholeNumbers($0.value) }
        case .array(let elements): elements.allSatisfy(Self.hasOnlyWholeNumbers)
        case .text: true
        case .number(let digits): digits.first != "-" && Int64(digits) != nil
        case .bool, .null, .encodedObject: false
        }
    }

    private static func time(
        _ name: String, in conditions: JSONValue
    ) throws(SignedURLRefusal) -> Int64? {
        guard let condition = conditions[name] else { return nil }
        guard condition.names?.count == 1,
            let seconds = condition["AWS:EpochTime"]?.integer(as: Int64.self)
        else { throw .invalidPolicy(.invalidCondition(name)) }
        return seconds
    }

    /// Returns `nil` if any client is allowed, which signers express as `0.0.0.0/0`.
    private static func network(
        in conditions: JSONValue
    ) throws(SignedURLRefusal) -> IPNetwork? {
        guard let condition = conditions["IpAddress"] else { return nil }
        guard condition.names?.count == 1, let text = condition["AWS:SourceIp"]?.text,
            let network = IPNetwork(ofAnyAddress: text)
        else { throw .invalidPolicy(.invalidCondition("IpAddress")) }
        return network.prefixBits == 0 ? nil : network
    }
}

extension IPNetwork {
    /// Parses a CIDR block that may have host bits set, such as `192.0.2.7/24`, as signers write
    /// it.
    fileprivate init?(ofAnyAddress text: String) {
        let parts = text.splitBytes(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let address = IPAddress(String(parts[0])),
            parts[1].utf8.allSatisfy({ (0x30...0x39).contains($0) }), let bits = Int(parts[1]),
            bits <= address.bytes.count * 8
        else {
            self.init(text)
            return
        }
        let masked = address.bytes.enumerated().map { place, byte in
            byte & UInt8(truncatingIfNeeded: 0xff00 >> min(8, max(0, bits - place * 8)))
        }
        guard let first = IPAddress(bytes: masked) else { return nil }
        self.init(address: first, prefixBits: bits)
    }
}

/// The `Resource` of a custom policy: a URL in which `*` matches any characters, including slashes,
/// and `?` matches exactly one.
///
/// A URL's path and query are matched separately; otherwise `…/*.jpg` would match
/// `…/secret.txt?.jpg`. If the pattern matches the part before the query, any query is allowed.
/// `ParsedCloudFrontSignature.coverage` determines how far it is trusted.
public struct CloudFrontResource: Equatable, Sendable {
    private static let wildcardLimit = 32
    /// Any user with a key chooses both the pattern and the URL. A costlier match fails.
    private static let maxSteps = 1 << 17

    public let text: String
    private let pattern: WildcardPattern

    /// Returns `nil` if the pattern is empty or has too many wildcards.
    init?(_ text: String) {
        self.text = text
        self.pattern = WildcardPattern(Array(text.utf8))
        let wildcards = text.utf8.count { $0 == UInt8(ascii: "*") || $0 == Self.one }
        guard !text.isEmpty, wildcards <= Self.wildcardLimit else { return nil }
    }

    /// Returns whether the pattern matches a request.
    ///
    /// - Parameters:
    ///   - url: The URL without its query, not decoded.
    ///   - query: The text after the `?`, or `nil` if there is none.
    func matches(_ url: [UInt8], query: [UInt8]?) -> Bool {
        var budget = MatchBudget(steps: Self.maxSteps)
        if self.pattern.matches(url, within: &budget) { return true }
        guard let query else { return false }
        // Any `?` may be the one that begins the query.
        let bytes = Array(self.text.utf8)
        return bytes.indices.contains { place in
            bytes[place] == Self.one && budget.spend(bytes.count)
                && WildcardPattern(Array(bytes[..<place])).matches(url, within: &budget)
                && WildcardPattern(Array(bytes[(place + 1)...])).matches(query, within: &budget)
        }
    }

    /// Returns whether the pattern matches a URL including its query, as CloudFront does.
    func matches(whole url: [UInt8]) -> Bool {
        var budget = MatchBudget(steps: Self.maxSteps)
        return self.pattern.matches(url, within: &budget)
    }

    private static let one = UInt8(ascii: "?")
}
