import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// A request's parameters, from its query and from a URL-encoded or JSON body.
struct RequestParameters {
    private static let limitBytes = 16 << 10

    private var values: [String: String] = [:]

    init(_ exchange: APIExchange) async throws {
        if let query = exchange.head.query { try self.read(query) }
        let bytes = try await exchange.collectBody(limitBytes: Self.limitBytes)
        try await exchange.memory.reserve(forDocumentOf: bytes.count)
        let type = exchange.head.headers.text("content-type")?.lowercased() ?? ""
        guard bytes.isEmpty || !type.hasBytePrefix("multipart/") else {
            throw DAVProblem(.unsupportedMediaType, "The body must be a URL-encoded form or JSON")
        }
        guard type.containsBytes("json") else {
            try self.read(bytes[...])
            return
        }
        guard let document = JSONValue(bytes) else {
            throw DAVProblem.malformed("The request body is not valid JSON")
        }
        guard case .object(let members) = document else { return }
        for member in members {
            let name = member.name
            switch member.value {
            case .text(let text), .number(let text): self.values[name] = text
            case .bool(let flag): self.values[name] = "\(flag)"
            case .null: self.values[name] = ""
            case .array, .object, .encodedObject:
                self.values[name] = String(repairing: member.value.bytes)
            }
        }
    }

    private mutating func read(_ text: ArraySlice<UInt8>) throws {
        for parameter in QueryParameter.split(text) {
            guard let name = PercentCoding.decodeForm(parameter.name),
                let value = PercentCoding.decodeForm(parameter.value ?? [])
            else {
                throw DAVProblem.malformed("A parameter has invalid percent-encoding")
            }
            self.values[String(repairing: name)] = String(repairing: value)
        }
    }

    /// The parameter's value, or `nil` if it is missing or empty.
    subscript(_ name: String) -> String? {
        self.values[name].flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns whether the parameter is present, even with an empty value.
    func has(_ name: String) -> Bool { self.values[name] != nil }

    /// Returns whether the client sent a PHP-style array: `name[0][key]=value`.
    func hasArray(_ name: String) -> Bool {
        self.values.keys.contains { $0.hasBytePrefix("\(name)[") }
    }
}
