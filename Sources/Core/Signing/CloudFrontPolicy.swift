internal import Formats
internal import Primitives

/// Why a policy that was signed for CloudFront allows nothing here.
package enum CloudFrontPolicyFlaw: Equatable, Sendable {
    /// Not JSON, or not one object with a `Statement`.
    case notAPolicy
    /// CloudFront takes exactly one.
    case severalStatements
    /// CloudFront would take it for everything that the key can sign for.
    case noResource
    /// Something that this release does not know could forbid what it would then allow.
    case unknownCondition(String)
    /// `DateLessThan` is missing, or a condition's value is not of its form.
    case unreadableCondition(String)
}

/// What a URL, or cookies, signed for CloudFront allow: GET and HEAD of what a resource names, for
/// a time (Amazon CloudFront Developer Guide, "Use signed URLs").
package struct CloudFrontPolicy: Equatable, Sendable {
    package static let sizeLimitBytes = 4 << 10

    /// Nil in a canned policy, which names the very URL that it came with.
    package let resource: CloudFrontResource?
    /// Seconds since 1970 from which it holds no longer.
    package let expirySeconds: Int64
    /// Seconds since 1970 up to which it does not hold yet.
    package let notBeforeSeconds: Int64?
    /// Where the client must be.
    package let network: IPNetwork?

    init(cannedUntil expirySeconds: Int64) {
        self.resource = nil
        self.expirySeconds = expirySeconds
        self.notBeforeSeconds = nil
        self.network = nil
    }

    /// The bytes of a canned policy, which are signed and never sent: who checks them writes them
    /// again.
    static func canned(_ url: [UInt8], until expirySeconds: Int64) -> [UInt8] {
        Self.beginning + url
            + Array(
                "\",\"Condition\":{\"DateLessThan\":{\"AWS:EpochTime\":\(expirySeconds)}}}]}".utf8)
    }

    private static let beginning = Array("{\"Statement\":[{\"Resource\":\"".utf8)

    /// A signed text that begins as a canned policy does, for `https` where it is for `http`.
    static func withSecureScheme(_ text: [UInt8]) -> [UInt8] {
        let clear = Self.beginning + Array("http://".utf8)
        guard text.starts(with: clear) else { return text }
        return Self.beginning + Array("https://".utf8) + text.dropFirst(clear.count)
    }

    /// Reads a custom policy.
    package init(_ bytes: [UInt8]) throws(LinkRefusal) {
        guard let document = JSONValue(bytes), Self.hasOnlyWholeNumbers(document),
            document.names?.count == 1, case .array(let statements)? = document["Statement"]
        else { throw .unsoundPolicy(.notAPolicy) }
        guard statements.count == 1, let statement = statements.first,
            let parts = statement.names
        else { throw .unsoundPolicy(.severalStatements) }
        guard let text = statement["Resource"]?.text, let resource = CloudFrontResource(text)
        else { throw .unsoundPolicy(.noResource) }
        self.resource = resource
        if let other = parts.sorted().first(where: { !Self.parts.contains($0) }) {
            throw .unsoundPolicy(.unknownCondition(other))
        }
        guard let conditions = statement["Condition"], let names = conditions.names else {
            throw .unsoundPolicy(.unreadableCondition("DateLessThan"))
        }
        if let other = names.sorted().first(where: { !Self.conditions.contains($0) }) {
            throw .unsoundPolicy(.unknownCondition(other))
        }
        guard let expiry = try Self.time("DateLessThan", in: conditions) else {
            throw .unsoundPolicy(.unreadableCondition("DateLessThan"))
        }
        self.expirySeconds = expiry
        self.notBeforeSeconds = try Self.time("DateGreaterThan", in: conditions)
        self.network = try Self.network(in: conditions)
    }

    private static let parts = ["Resource", "Condition"]
    private static let conditions = ["DateLessThan", "DateGreaterThan", "IpAddress"]

    /// Whether a document has nothing but objects, arrays, text and whole numbers from 0 on, which
    /// is all that policies consist of.
    private static func hasOnlyWholeNumbers(_ value: JSONValue) -> Bool {
        switch value {
        case .object(let members): members.allSatisfy { Self.hasOnlyWholeNumbers($0.value) }
        case .array(let elements): elements.allSatisfy(Self.hasOnlyWholeNumbers)
        case .text: true
        case .number(let digits): digits.first != "-" && Int64(digits) != nil
        case .bool, .null: false
        }
    }

    private static func time(
        _ name: String, in conditions: JSONValue
    ) throws(LinkRefusal) -> Int64? {
        guard let condition = conditions[name] else { return nil }
        guard condition.names?.count == 1,
            let seconds = condition["AWS:EpochTime"]?.integer(as: Int64.self)
        else { throw .unsoundPolicy(.unreadableCondition(name)) }
        return seconds
    }

    /// Nil where any client may come: `0.0.0.0/0` is how signers say that.
    private static func network(
        in conditions: JSONValue
    ) throws(LinkRefusal) -> IPNetwork? {
        guard let condition = conditions["IpAddress"] else { return nil }
        guard condition.names?.count == 1, let text = condition["AWS:SourceIp"]?.text,
            let network = IPNetwork(ofAnyAddress: text)
        else { throw .unsoundPolicy(.unreadableCondition("IpAddress")) }
        return network.prefixBits == 0 ? nil : network
    }
}

extension IPNetwork {
    /// Reads `192.0.2.7/24` as the network that the address is in, as signers write it.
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

/// The `Resource` of a custom policy: a URL in which `*` stands for any characters, slashes too,
/// and `?` for exactly one.
///
/// What stands before the first `?` of a URL and what stands behind it is matched each for itself:
/// over the whole, `…/*.jpg` would open `…/secret.txt?.jpg`. Where all before it matches, any query
/// may follow: see `CloudFrontClaim.coverage` for what it may change.
package struct CloudFrontResource: Equatable, Sendable {
    private static let wildcardLimit = 32

    package let text: String
    private let pattern: [UInt8]

    /// Nil when empty, or with more wildcards than anybody needs.
    init?(_ text: String) {
        self.text = text
        self.pattern = Array(text.utf8)
        let wildcards = self.pattern.count { $0 == Self.any || $0 == Self.one }
        guard !text.isEmpty, wildcards <= Self.wildcardLimit else { return nil }
    }

    /// - Parameters:
    ///   - url: nothing decoded, and without a query.
    ///   - query: what stands behind the `?`; nil where there is none.
    func matches(_ url: [UInt8], query: [UInt8]?) -> Bool {
        if Self.matches(self.pattern[...], url) { return true }
        guard let query else { return false }
        return self.pattern.indices.contains { place in
            self.pattern[place] == Self.one && Self.matches(self.pattern[..<place], url)
                && Self.matches(self.pattern[(place + 1)...], query)
        }
    }

    /// Whether the pattern matches a URL with its query, as CloudFront itself matches.
    func matches(whole url: [UInt8]) -> Bool { Self.matches(self.pattern[...], url) }

    private static let any = UInt8(ascii: "*")
    private static let one = UInt8(ascii: "?")

    /// Only the last star ever has to take in more: what an earlier one took was the least it
    /// could, and leaves the most to those behind it.
    private static func matches(_ pattern: ArraySlice<UInt8>, _ text: [UInt8]) -> Bool {
        var (place, position) = (pattern.startIndex, 0)
        var lastStar: (behind: Int, position: Int)?
        while position < text.count {
            if place < pattern.endIndex, pattern[place] == Self.any {
                place += 1
                lastStar = (place, position)
            } else if place < pattern.endIndex,
                pattern[place] == Self.one || pattern[place] == text[position]
            {
                place += 1
                position += 1
            } else if let star = lastStar {
                lastStar = (star.behind, star.position + 1)
                (place, position) = (star.behind, star.position + 1)
            } else {
                return false
            }
        }
        return pattern[place...].allSatisfy { $0 == Self.any }
    }
}
