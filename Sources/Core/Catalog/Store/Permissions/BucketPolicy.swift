import Formats
import Primitives
import Signing

/// Why a policy can't be evaluated.
@Memberwise public struct PolicyError: Error, Equatable, Sendable {
    @Label("_") public let message: String
}

/// A parsed bucket policy (IAM User Guide, "IAM JSON policy element reference").
///
/// Parsing refuses whatever isn't understood. Skipping an unknown condition would make an Allow
/// wider than its author meant, and skipping a misspelled action would leave a Deny without effect.
/// `BucketPermissions` combines the statements into a decision.
public struct BucketPolicy: Sendable {
    public static let maxBytes = 20 << 10

    let statements: [PolicyStatement]
    /// The keys of all conditions.
    let keys: Set<ConditionKey>
    /// Whether it allows anything to strangers.
    public let isPublic: Bool

    /// Whether each statement allows something to everyone, under whatever conditions.
    public var allowsEveryone: [Bool] { self.statements.map { $0.isAllow && $0.isForEveryone } }

    /// The sorted names that are allowed something, or exempt from a Deny.
    public var grantees: [OwnerID] {
        Set(self.statements.flatMap(\.grantees)).sorted().compactMap { OwnerID($0) }
    }

    /// Parses a policy.
    ///
    /// - Throws: `PolicyError` for any element, action, operator or key that isn't understood.
    public init(_ text: String, of bucket: BucketName) throws(PolicyError) {
        guard text.utf8.count <= Self.maxBytes,
            let root = JSONValue(Array(text.utf8), isStored: true)
        else {
            throw PolicyError("A policy must be valid JSON of at most \(Self.maxBytes) bytes")
        }
        _ = try root.members(of: "A policy", allowing: ["Version", "Id", "Statement"])
        guard [nil, "2012-10-17", "2008-10-17"].contains(root["Version"]) else {
            throw PolicyError("Version must be 2012-10-17")
        }
        self.statements = try (root["Statement"]?.list ?? []).map {
            (value) throws(PolicyError) in try PolicyStatement(value, of: bucket)
        }
        guard !self.statements.isEmpty else { throw PolicyError("A policy needs a Statement") }
        self.keys = Set(self.statements.flatMap { $0.conditions.map(\.key) })
        self.isPublic = self.statements.contains {
            $0.isAllow && $0.isForEveryone && !$0.conditions.contains(where: \.excludesStrangers)
        }
    }
}

/// One Allow or Deny of a policy.
struct PolicyStatement: Sendable {
    let isAllow: Bool
    /// The start of the name that its author gave it, which may be empty.
    let sid: String
    /// The names of users and teams, or `*`.
    private let principals: (names: Set<String>, isNegated: Bool)
    let actions: Set<S3Action>
    /// Patterns for `BUCKET` or `BUCKET/KEY`.
    private let resources: (patterns: [WildcardPattern], isNegated: Bool)
    private(set) var conditions: [PolicyCondition] = []

    private static let elements = [
        "Sid", "Effect", "Principal", "NotPrincipal", "Action", "NotAction", "Resource",
        "NotResource", "Condition",
    ]
    private static let actionNames = S3Action.allCases.map {
        ($0, Array("s3:\($0.rawValue)".lowercased().utf8))
    }

    var isForEveryone: Bool { self.principals.names.contains("*") }

    var grantees: Set<String> {
        self.isAllow || self.principals.isNegated ? self.principals.names.subtracting(["*"]) : []
    }

    /// Returns whether the statement lists the requester, or a team of theirs, by name.
    func names(_ request: AccessRequest) -> Bool {
        request.user.map { self.principals.names.contains($0.text) } == true
            || request.teams.contains { self.principals.names.contains($0.team.text) }
    }

    /// Returns whether the statement's actions, principals, resources and conditions all match.
    ///
    /// If the budget runs out, the result means nothing, so the caller must check for that.
    func applies(to request: AccessRequest, on resource: [UInt8], _ budget: inout MatchBudget)
        -> Bool
    {
        // A request with a version ID is another action, such as `s3:GetObjectVersion`. A Deny of
        // `s3:GetObject` must cover it too if anyone can guess the ID (`null`), or if a public ACL
        // would allow the read. Otherwise adding `?versionId=` would get around the Deny.
        let isPlain =
            !self.isAllow && (request.version == .null || request.existing?.isPublic == true)
        guard budget.spend(20 * (1 + request.teams.count / 8)),
            self.actions.contains(request.effectiveAction)
                || isPlain && self.actions.contains(request.action),
            (self.isForEveryone || self.names(request)) != self.principals.isNegated,
            self.resources.patterns.contains(where: { $0.matches(resource, within: &budget) })
                != self.resources.isNegated
        else { return false }
        return self.conditions.allSatisfy { condition in
            // If the client or the object's tags are unknown, assume the worst for the requester:
            // the condition holds in a Deny, and fails in an Allow.
            if request.client == nil, ConditionKey.ofClient.contains(condition.key) {
                return !self.isAllow
            }
            if request.client?.address == nil, condition.key == .sourceIP { return !self.isAllow }
            if !request.knowsTags, condition.key == .existingTag { return !self.isAllow }
            // Only the start of a multipart upload carries the tags, ACL and lock, and was decided
            // with them. Testing them again would refuse every part.
            if request.uploadStep == .continuation, ConditionKey.ofNewObject.contains(condition.key)
            {
                return self.isAllow
            }
            return condition.holds(for: request, &budget)
        }
    }

    // MARK: Parsing

    init(_ value: JSONValue, of bucket: BucketName) throws(PolicyError) {
        _ = try value.members(of: "A statement", allowing: Self.elements)
        guard let effect = value["Effect"]?.text, ["Allow", "Deny"].contains(effect) else {
            throw PolicyError("Effect must be Allow or Deny")
        }
        self.isAllow = effect == "Allow"
        self.sid = value["Sid"]?.text?.prefix(bytes: 64) ?? ""
        let (principal, action, resource) = try (
            value.either("Principal"), value.either("Action"), value.either("Resource")
        )
        // "Allow all but Anna" would include anonymous clients, and `isPublic` wouldn't show it.
        if self.isAllow, principal.isNegated { throw PolicyError("NotPrincipal needs Deny") }
        self.principals = (try Self.principals(principal.value), principal.isNegated)
        let listed = try Self.actions(action.value)
        self.actions = action.isNegated ? Set(S3Action.allCases).subtracting(listed) : listed
        self.resources = (try Self.resources(resource.value, of: bucket), resource.isNegated)
        for operation in try value["Condition"]?.members(of: "Condition") ?? [] {
            for key in try operation.value.members(of: operation.name) {
                self.conditions.append(
                    try PolicyCondition(
                        operation.name, key: key.name, operands: key.value.texts(of: key.name)))
            }
        }
        // A Deny of `s3:GetObject` on `BUCKET` instead of `BUCKET/*` matches no object. Refuse it,
        // or its author would believe that the objects are protected.
        if !self.isAllow, !resource.isNegated,
            self.resources.patterns == [WildcardPattern(Array(bucket.text.utf8))],
            self.actions.allSatisfy({ [.read, .upload, .modify].contains($0.kind) })
        {
            throw PolicyError("Actions on objects need a resource such as arn:aws:s3:::\(bucket)/*")
        }
        // The tags could change between the check and the write.
        if self.conditions.contains(where: { $0.key == .existingTag }),
            !self.actions.isDisjoint(with: [.putObject, .deleteObject, .deleteObjectVersion])
        {
            throw PolicyError("s3:ExistingObjectTag can't be used with PutObject or DeleteObject")
        }
    }

    private static func principals(_ value: JSONValue) throws(PolicyError) -> Set<String> {
        if value == "*" { return ["*"] }
        var names: Set<String> = []
        for member in try value.members(of: "Principal", allowing: ["AWS", "CanonicalUser"]) {
            for text in try member.value.texts(of: "Principal") {
                let fields = text.splitBytes(separator: ":", omittingEmptySubsequences: false)
                var name = text[...]
                if text.hasPrefix("arn:aws:iam::"), fields.count == 6 {
                    if fields[5] == "root" { name = fields[4] }
                    if fields[5].hasBytePrefix("user/") {
                        name = fields[5].dropFirst("user/".count)
                    }
                }
                guard
                    text == "*"
                        || OwnerID(String(name)) != nil && !name.contains(where: "*?:/".contains)
                else {
                    throw PolicyError("The principal \(text) must be * or arn:aws:iam:::user/NAME")
                }
                names.insert(String(name))
            }
        }
        guard !names.isEmpty else { throw PolicyError("Principal is empty") }
        return names
    }

    private static func actions(_ value: JSONValue) throws(PolicyError) -> Set<S3Action> {
        var (unlisted, budget) = (Self.actionNames, MatchBudget.unlimited)
        for text in try value.texts(of: "Action") {
            let pattern = WildcardPattern(Array(text.lowercased().utf8))
            guard Self.actionNames.contains(where: { pattern.matches($0.1, within: &budget) })
            else { throw PolicyError("The action \(text) is not supported") }
            unlisted.removeAll { pattern.matches($0.1, within: &budget) }
        }
        return Set(S3Action.allCases).subtracting(unlisted.map(\.0))
    }

    private static func resources(_ value: JSONValue, of bucket: BucketName) throws(PolicyError)
        -> [WildcardPattern]
    {
        let start = "arn:aws:s3:::"
        var budget = MatchBudget.unlimited
        return try value.texts(of: "Resource").map { (text) throws(PolicyError) in
            let pattern = Array(text.utf8.dropFirst(start.count))
            let name = WildcardPattern(Array(pattern.prefix { $0 != UInt8(ascii: "/") }))
            guard text.hasBytePrefix(start), name.matches(Array(bucket.text.utf8), within: &budget)
            else { throw PolicyError("The resource \(text) is not \(start)\(bucket), or in it") }
            return WildcardPattern(pattern)
        }
    }
}

extension JSONValue {
    /// The elements of an array. A single value stands for an array of one.
    fileprivate var list: [JSONValue] { if case .array(let all) = self { all } else { [self] } }

    fileprivate func members(of name: String, allowing known: [String]? = nil) throws(PolicyError)
        -> [Member]
    {
        guard case .object(let members) = self else {
            throw PolicyError("\(name) must be an object")
        }
        if let unknown = members.first(where: { known?.contains($0.name) == false }) {
            throw PolicyError("\(name) can't have \(unknown.name)")
        }
        return members
    }

    /// Returns an element or its `Not` form.
    fileprivate func either(_ name: String) throws(PolicyError) -> (
        value: JSONValue, isNegated: Bool
    ) {
        switch (self[name], self["Not" + name]) {
        case (let value?, nil): (value, false)
        case (nil, let value?): (value, true)
        case _: throw PolicyError("A statement needs either \(name) or Not\(name)")
        }
    }

    fileprivate func texts(of name: String) throws(PolicyError) -> [String] {
        guard !self.list.isEmpty else { throw PolicyError("\(name) is empty") }
        return try self.list.map { (value) throws(PolicyError) in
            switch value {
            case .text(let text)
            where zip(text.utf8, text.utf8.dropFirst()).contains { $0 == (0x24, 0x7b) }:
                throw PolicyError("Policy variables are not supported: \(text)")
            case .text(let text), .number(let text): return text
            case .bool(let flag): return "\(flag)"
            case .null, .array, .object, .encodedObject:
                throw PolicyError("\(name) must be a string or a list of strings")
            }
        }
    }
}
