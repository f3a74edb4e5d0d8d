// APISchema reads `ops/reference/openapi.yaml`, so that tests can compare the code with it. Start
// with `Schema`.
import Formats
import TestSupport

/// A schema or another node of `openapi.yaml`, with `$ref` and `allOf` resolved. Of `anyOf` and
/// `oneOf` it has the first alternative.
package struct Schema: Sendable {
    package static let root = YAMLReader.read(
        (try? Checkout.text("ops/reference/openapi.yaml")) ?? "")

    private let parts: [JSONValue]

    package init(_ node: JSONValue?) {
        let target = node?["$ref"]?.text?.split(separator: "/").dropFirst()
            .reduce(Self.root) { $0[String($1)] ?? .null }
        let included =
            [target, Self.list(node?["anyOf"] ?? node?["oneOf"]).first].compactMap { $0 }
            + Self.list(node?["allOf"])
        self.parts = [node ?? .null] + included.flatMap { Schema($0).parts }
    }

    package init(named name: String) { self.init(["$ref": .text("#/components/schemas/\(name)")]) }

    private static func list(_ node: JSONValue?) -> [JSONValue] {
        if case .array(let values)? = node { values } else { [] }
    }

    private func all(_ key: String) -> [JSONValue] { self.parts.compactMap { $0[key] } }
    package subscript(key: String) -> Schema { Schema(self.all(key).first) }
    package var keys: [String] { self.parts.flatMap { $0.names ?? [] } }
    package var type: String? { self.all("type").first?.text }

    package var text: String? { self.parts.first?.text }
    package var elements: [Schema] { Self.list(self.parts.first).map { Schema($0) } }

    /// An operation's JSON body, or `nil` if it has none.
    package var body: Schema? {
        let schema = self["requestBody"]["content"]["application/json"]["schema"]
        return schema.type == nil ? nil : schema
    }

    package func includes(_ name: String) -> Bool {
        self.all("$ref").contains(.text("#/components/schemas/\(name)"))
    }

    package var properties: [(name: String, schema: Schema)] {
        self.all("properties").flatMap { node in (node.names ?? []).map { ($0, Schema(node[$0])) } }
    }

    /// A value that has every property, and no null.
    package var sample: JSONValue {
        if self.includes("Size") { return .text("\(UInt64.max)") }
        return switch self.type {
        case "string": "text"
        case "boolean": true
        case "integer": .number("1")
        case "number": .number("0.5")
        case "array": [self["items"].sample]
        default: .object(self.properties.map { .init($0.name, $0.schema.sample) })
        }
    }

    /// The sample with one property missing or null, for each property at any depth, except within
    /// files.
    package var variants: [(change: String, value: JSONValue, isValid: Bool)] {
        if self.type == "array" { return self["items"].variants.map { ($0, [$1], $2) } }
        guard !self.includes("Entry"), case .object(let members) = self.sample else { return [] }
        let required = self.all("required").flatMap(Self.list)
        return self.properties.flatMap { name, schema in
            let others = members.filter { $0.name != name }
            let null = ("is null", JSONValue.null, schema.all("nullable").first == "true")
            let changed = (schema.variants + [null]).map {
                ("\(name) \($0)", JSONValue.object(others + [.init(name, $1)]), $2)
            }
            return changed + [
                ("\(name) is missing", .object(others), !required.contains(.text(name)))
            ]
        }
    }
}
