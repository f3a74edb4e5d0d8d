import Formats
import Primitives
import Signing

/// A key of a policy's conditions (Amazon S3, "Bucket policy examples using condition keys"). Raw
/// values are in lower case.
public enum ConditionKey: String, CaseIterable, Sendable {
    case sourceIP = "aws:sourceip"
    case secureTransport = "aws:securetransport"
    case referer = "aws:referer"
    case userAgent = "aws:useragent"
    case currentTime = "aws:currenttime"
    case epochTime = "aws:epochtime"
    case username = "aws:username"
    case versionID = "s3:versionid"
    case prefix = "s3:prefix"
    case delimiter = "s3:delimiter"
    case maxKeys = "s3:max-keys"
    case existingTag = "s3:existingobjecttag/"
    case requestTag = "s3:requestobjecttag/"
    case requestTagKeys = "s3:requestobjecttagkeys"
    case acl = "s3:x-amz-acl"
    case copySource = "s3:x-amz-copy-source"
    case metadataDirective = "s3:x-amz-metadata-directive"
    case encryption = "s3:x-amz-server-side-encryption"
    case lockMode = "s3:object-lock-mode"
    case retentionDays = "s3:object-lock-remaining-retention-days"

    static let ofClient: [Self] = [.sourceIP, .secureTransport, .referer, .userAgent]
    static let ofTime: [Self] = [.currentTime, .epochTime, .retentionDays]
    static let ofNewObject: [Self] = [
        .requestTag, .requestTagKeys, .acl, .encryption, .lockMode, .retentionDays,
    ]
}

/// One operator applied to one key (IAM User Guide, "Condition operators").
struct PolicyCondition: Sendable {
    /// What a value of the request must match. Any one of the operands suffices.
    enum Test: Sendable {
        case equals([[UInt8]], ignoresCase: Bool)
        case like([WildcardPattern])
        case number([Int64], isDate: Bool, @Sendable (Int64, Int64) -> Bool)
        case network([IPNetwork])
        case isAbsent([Bool])
    }

    let key: ConditionKey
    private let tagName: String
    private let test: Test
    private let isNegated: Bool
    /// Whether all of the request's values must match, which they do if there are none.
    private let needsAll: Bool
    private let isOptional: Bool
    /// What testing a value costs, besides its length, in steps of a `MatchBudget`.
    private let steps: Int

    /// What converting a byte to lower case costs.
    private static let lowercasingSteps = 16
    private static let comparisons: [String: @Sendable (Int64, Int64) -> Bool] = [
        "Equals": { $0 == $1 }, "LessThan": { $0 < $1 }, "LessThanEquals": { $0 <= $1 },
        "GreaterThan": { $0 > $1 }, "GreaterThanEquals": { $0 >= $1 },
    ]
    private static let negations = [
        "StringNotEquals": "StringEquals", "StringNotEqualsIgnoreCase": "StringEqualsIgnoreCase",
        "StringNotLike": "StringLike", "NumericNotEquals": "NumericEquals",
        "DateNotEquals": "DateEquals", "NotIpAddress": "IpAddress",
    ]

    init(_ operation: String, key name: String, operands: [String]) throws(PolicyError) {
        let end = name.firstByteIndex(of: "/").map(name.utf8.index(after:)) ?? name.endIndex
        guard let key = ConditionKey(rawValue: name[..<end].lowercased()) else {
            throw PolicyError("The condition key \(name) is not supported")
        }
        (self.key, self.tagName) = (key, String(name[end...]))
        let set = ["ForAllValues:", "ForAnyValue:"].first(where: operation.hasPrefix)
        self.isOptional = operation.hasSuffix("IfExists")
        let base = String(
            operation.dropFirst(set?.count ?? 0).dropLast(self.isOptional ? "IfExists".count : 0))
        self.steps = operands.reduce(300) { $0 + 4 + $1.utf8.count / 8 }
        self.isNegated = Self.negations[base] != nil
        self.needsAll = set == nil ? self.isNegated : set == "ForAllValues:"
        self.test = try Self.test(Self.negations[base] ?? base, of: key, operands)
    }

    private static func test(
        _ name: String, of key: ConditionKey, _ operands: [String]
    ) throws(PolicyError) -> Test {
        func parse<Value>(_ kind: String, _ read: (String) -> Value?) throws(PolicyError) -> [Value]
        {
            guard let wrong = operands.first(where: { read($0) == nil }) else {
                return operands.compactMap(read)
            }
            throw PolicyError("\(name) needs \(kind), not \(wrong)")
        }
        let comparison = Self.comparisons.first {
            ["Date\($0.key)", "Numeric\($0.key)"].contains(name)
        }
        switch (name, key, comparison?.value) {
        case ("StringEquals", _, _):
            return .equals(operands.map { Array($0.utf8) }, ignoresCase: false)
        case ("StringEqualsIgnoreCase", _, _):
            return .equals(operands.map { Array($0.lowercased().utf8) }, ignoresCase: true)
        case ("StringLike", _, _): return .like(operands.map { WildcardPattern(Array($0.utf8)) })
        case ("Null", _, _), ("Bool", _, _):
            let flags = try parse("true or false") { Bool($0.lowercased()) }
            return name == "Null"
                ? .isAbsent(flags) : .equals(flags.map { Array("\($0)".utf8) }, ignoresCase: true)
        case ("IpAddress", .sourceIP, _):
            return .network(try parse("a network such as 192.0.2.0/24") { IPNetwork($0) })
        case (_, _, let compare?) where name.hasPrefix("Date"):
            return .number(try parse("a date", Self.seconds), isDate: true, compare)
        case (_, _, let compare?) where key != .currentTime:
            return .number(try parse("a whole number") { Int64($0) }, isDate: false, compare)
        case _: throw PolicyError("The operator \(name) is not supported for \(key.rawValue)")
        }
    }

    private static func seconds(ofDate text: String) -> Int64? {
        Int64(text) ?? ISOTime.timestamp(of: text)?.seconds
    }

    /// Whether only fixed networks or users can meet it (Amazon S3, "The meaning of public").
    var excludesStrangers: Bool {
        guard !self.isNegated else { return false }
        if case .network(let networks) = self.test {
            // A network that is wider than /8 for IPv4, or /32 for IPv6, counts as public.
            return networks.allSatisfy { $0.prefixBits >= 2 * $0.address.bytes.count }
        }
        guard case .equals = self.test else { return false }
        return self.key == .username && !self.needsAll && !self.isOptional
    }

    func holds(for request: AccessRequest, _ budget: inout MatchBudget) -> Bool {
        guard budget.spend(self.steps) else { return false }
        let values = self.values(of: request)
        guard values.allSatisfy({ budget.spend(self.steps + 4 * $0.utf8.count) }) else {
            return false
        }
        if case .isAbsent(let flags) = self.test {
            return flags.contains(values.isEmpty || request.omitted.contains(self.key))
        }
        if values.isEmpty, self.isOptional { return true }
        let count = values.count { self.matches($0, &budget) != self.isNegated }
        return self.needsAll ? count == values.count : count > 0
    }

    private func matches(_ value: String, _ budget: inout MatchBudget) -> Bool {
        switch self.test {
        case .equals(let texts, let ignoresCase):
            if ignoresCase, !budget.spend(Self.lowercasingSteps * value.utf8.count) { return false }
            return texts.contains(Array((ignoresCase ? value.lowercased() : value).utf8))
        case .like(let patterns):
            let text = Array(value.utf8)
            return patterns.contains { $0.matches(text, within: &budget) }
        case .number(let operands, let isDate, let compare):
            guard let number = isDate ? Self.seconds(ofDate: value) : Int64(value) else {
                return false
            }
            return operands.contains { compare(number, $0) }
        case .network(let networks):
            return IPAddress(value).map { address in networks.contains { $0.contains(address) } }
                ?? false
        case .isAbsent: return false
        }
    }

    private func values(of request: AccessRequest) -> [String] {
        let retention = request.requested.retention
        let value: String?
        switch self.key {
        case .requestTagKeys: return request.requested.tags.map(\.key)
        case .sourceIP: value = request.client?.address
        case .secureTransport: value = request.client?.isSecure.description
        case .referer: value = request.client?.referer
        case .userAgent: value = request.client?.userAgent
        case .currentTime: value = ISOTime.textInSeconds(request.time)
        case .epochTime: value = "\(request.time.seconds)"
        case .username: value = request.user?.text
        case .versionID: value = request.version?.text
        case .existingTag: value = request.existing?.tag(self.tagName)
        case .requestTag: value = request.requested.tag(self.tagName)
        case .lockMode: value = retention?.mode.name
        case .retentionDays:
            value = retention.map {
                "\(($0.until.seconds - request.time.seconds + 86_399) / 86_400)"
            }
        case .acl: value = request.requested.isPublic ? "public-read" : request.values[.acl]
        case .prefix, .delimiter, .maxKeys, .copySource, .metadataDirective, .encryption:
            value = request.values[self.key]
        }
        return value.map { [$0] } ?? []
    }
}
