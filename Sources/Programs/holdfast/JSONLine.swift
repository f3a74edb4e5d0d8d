import Formats

/// Encodes a value as one line of JSON, with sorted keys.
enum JSONLine {
    /// An object that is written as a dictionary literal. Members that are `nil` are left out.
    struct Object: Encodable, ExpressibleByDictionaryLiteral {
        private struct Member: Encodable {
            let value: any Encodable

            func encode(to encoder: any Encoder) throws { try self.value.encode(to: encoder) }
        }

        private var members: [String: Member] = [:]

        init(dictionaryLiteral members: (String, (any Encodable)?)...) {
            for (name, value) in members { self.members[name] = value.map(Member.init) }
        }

        func encode(to encoder: any Encoder) throws { try self.members.encode(to: encoder) }
    }

    static func object(_ object: Object) -> String { self.text(object) }

    /// Returns a value with its members in their own order.
    static func verbatim(_ json: JSONValue) -> String { String(decoding: json.line, as: UTF8.self) }

    static func text(_ value: some Encodable) -> String {
        do {
            return self.verbatim(try JSONValue(encoding: value))
        } catch {
            // Unreachable: the values contain only strings, Booleans and integers.
            return "{}\n"
        }
    }
}
