import Formats
import Gateway
import ObjectAccess
import Primitives
import Signing

/// The policy of a form upload, which restricts its fields and file size (Amazon S3 API Reference,
/// "Creating a POST policy").
package struct PostPolicy: Equatable, Sendable {
    package enum Condition: Equatable, Sendable {
        /// Field names are in lower case, without the dollar sign.
        case equal(field: String, value: String)
        case startsWith(field: String, prefix: String)
        case length(ClosedRange<UInt64>)
    }

    package let expiration: Timestamp
    package let conditions: [Condition]

    /// Parses a form's `policy` field, which is Base64-encoded JSON.
    ///
    /// - Throws: `InvalidPolicyDocument` if it is malformed.
    package init(_ text: String) throws {
        guard let bytes = Base64.decode(text) else {
            throw S3Refusal(.invalidPolicyDocument, "Invalid Policy: it is not Base64.")
        }
        guard let document = JSONValue(bytes), let end = document["expiration"]?.text,
            let conditions = Self.readConditions(document["conditions"])
        else { throw S3Refusal(.invalidPolicyDocument, "Invalid Policy: Invalid JSON.") }
        guard let expiration = Self.time(end) else {
            throw S3Refusal(.invalidPolicyDocument, "Invalid Policy: Invalid 'expiration' value")
        }
        self.expiration = expiration
        self.conditions = conditions
    }

    /// Parses a time such as `2026-11-30T12:00:00.000Z`, ignoring fractions of a second.
    private static func time(_ text: String) -> Timestamp? {
        guard text.utf8.last == UInt8(ascii: "Z") else { return nil }
        let seconds = text.dropLast().prefix { $0 != "." }
        let digits = seconds.filter { $0 != "-" && $0 != ":" }
        guard seconds.utf8.count == 19, digits.utf8.count == 15 else { return nil }
        return SigV4Date.parse(digits + "Z")
    }

    /// Checks a form against the policy.
    ///
    /// - Parameter fields: The fields with lower-case names, including the actual `key` and
    ///   `bucket`.
    /// - Throws: `AccessDenied` if the policy has expired, a condition fails, or a field has no
    ///   condition.
    package func check(_ fields: [(name: String, value: String)], at now: Timestamp) throws {
        guard now <= self.expiration else {
            throw Refusal(.formPolicy, "Invalid according to Policy: Policy expired.")
        }
        func value(_ field: String) -> String {
            fields.first { $0.name.hasSameBytes(as: field) }?.value ?? ""
        }
        var allowed: Set<String> = []
        // `image/png, text/html` starts with `image/`, but browsers use the last type in a list. A
        // visitor could store a web page under a policy for images, so a list fails `starts-with`.
        let listsTypes = value("content-type").utf8.drop { $0 != UInt8(ascii: ",") }
            .contains(UInt8(ascii: "/"))
        for condition in self.conditions {
            let holds: Bool
            switch condition {
            case .equal(let field, let wanted):
                allowed.insert(field)
                holds = value(field).utf8.elementsEqual(wanted.utf8)
            case .startsWith(let field, let prefix):
                allowed.insert(field)
                holds =
                    value(field).utf8.starts(with: prefix.utf8)
                    && (field != "content-type" || prefix.isEmpty || !listsTypes)
            case .length: holds = true
            }
            guard holds else {
                throw Refusal(
                    .formPolicy,
                    "Invalid according to Policy: Policy Condition failed: \(condition.text)")
            }
        }
        for (name, _) in fields where !allowed.contains(name) && !Self.isExempt(name) {
            throw Refusal(.formPolicy, "Invalid according to Policy: Extra input fields: \(name)")
        }
    }

    /// The file sizes in bytes that all conditions allow, or `nil` if they contradict each other.
    package var lengths: ClosedRange<UInt64>? {
        var lengths: ClosedRange<UInt64> = 0...UInt64.max
        for condition in self.conditions {
            guard case .length(let range) = condition else { continue }
            guard lengths.overlaps(range) else { return nil }
            lengths = lengths.clamped(to: range)
        }
        return lengths
    }

    /// Returns whether a field needs no condition. The bucket is exempt because the signer must
    /// have access to it anyway.
    private static func isExempt(_ name: String) -> Bool {
        ["policy", "x-amz-signature", "signature", "awsaccesskeyid", "file", "bucket"]
            .contains(name) || name.hasPrefix("x-ignore-")
    }

    // MARK: Parsing

    private static func readConditions(_ value: JSONValue?) -> [Condition]? {
        guard case .array(let items)? = value else { return nil }
        var conditions: [Condition] = []
        for item in items {
            switch item {
            case .object(let members):
                for member in members.sorted(by: {
                    $0.name.utf8.lexicographicallyPrecedes($1.name.utf8)
                }) {
                    guard let text = member.value.text else { return nil }
                    conditions.append(.equal(field: member.name.lowercased(), value: text))
                }
            case .array(let parts):
                guard parts.count == 3, let name = parts[0].text,
                    let condition = Self.readCondition(name.lowercased(), parts[1], parts[2])
                else { return nil }
                conditions.append(condition)
            case .null, .bool, .number, .text, .encodedObject: return nil
            }
        }
        return conditions
    }

    /// Parses a condition in array form: an operator and two operands.
    private static func readCondition(
        _ name: String, _ first: JSONValue, _ second: JSONValue
    ) -> Condition? {
        if name == "content-length-range" {
            guard let lower = Self.readNumber(first), let upper = Self.readNumber(second),
                lower <= upper
            else { return nil }
            return .length(lower...upper)
        }
        guard let field = first.text, field.utf8.first == UInt8(ascii: "$"),
            let value = second.text
        else { return nil }
        let word = field.dropFirst().lowercased()
        switch name {
        case "eq": return .equal(field: word, value: value)
        case "starts-with": return .startsWith(field: word, prefix: value)
        default: return nil
        }
    }

    /// Parses a number, which some SDKs write as a string.
    private static func readNumber(_ value: JSONValue) -> UInt64? {
        value.integer(as: UInt64.self) ?? value.text.flatMap { UInt64($0) }
    }
}

extension PostPolicy.Condition {
    /// The condition in the policy's JSON syntax.
    fileprivate var text: String {
        switch self {
        case .equal(let field, let value): "[\"eq\", \"$\(field)\", \"\(value)\"]"
        case .startsWith(let field, let prefix):
            "[\"starts-with\", \"$\(field)\", \"\(prefix)\"]"
        case .length(let range):
            "[\"content-length-range\", \(range.lowerBound), \(range.upperBound)]"
        }
    }
}
