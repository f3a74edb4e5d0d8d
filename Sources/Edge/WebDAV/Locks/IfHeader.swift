import HTTPSyntax

/// The field `If` (RFC 4918 §10.4): lists of conditions, of which one must hold as a whole.
package struct IfHeader: Equatable {
    package enum State: Equatable {
        case token(String)
        case tag(ETag)
    }

    package struct Condition: Equatable {
        package let state: State
        package let isNegated: Bool

        package init(state: State, isNegated: Bool) {
            self.state = state
            self.isNegated = isNegated
        }

        /// That of a lock which the client says it has.
        var heldToken: String? {
            if !self.isNegated, case .token(let token) = self.state { token } else { nil }
        }
    }

    package struct List: Equatable {
        /// The URL that the conditions are about; nil: that of the request.
        package let resource: String?
        package let conditions: [Condition]

        package init(resource: String?, conditions: [Condition]) {
            self.resource = resource
            self.conditions = conditions
        }
    }

    package private(set) var lists: [List] = []

    /// All lock tokens that the field names, negated ones too.
    package var tokens: [String] {
        self.lists.flatMap(\.conditions).compactMap {
            if case .token(let token) = $0.state { token } else { nil }
        }
    }

    /// Nil if it is malformed.
    package init?(_ text: String) {
        var rest = text[...]
        var resource: String?
        while true {
            rest = rest.drop { $0 == " " || $0 == "\t" || $0 == "," }
            guard let first = rest.first else { break }
            if first == "<" {
                guard let url = Self.take(&rest, until: ">") else { return nil }
                resource = url
            } else if first == "(" {
                rest.removeFirst()
                guard let conditions = Self.conditions(&rest) else { return nil }
                self.lists.append(List(resource: resource, conditions: conditions))
            } else {
                return nil
            }
        }
        if self.lists.isEmpty { return nil }
    }

    private static func conditions(_ rest: inout Substring) -> [Condition]? {
        var conditions: [Condition] = []
        while true {
            rest = rest.drop { $0 == " " || $0 == "\t" }
            let isNegated = rest.prefix(3).lowercased() == "not"
            if isNegated { rest = rest.dropFirst(3).drop { $0 == " " || $0 == "\t" } }
            switch rest.first {
            case "<":
                guard let token = Self.take(&rest, until: ">") else { return nil }
                conditions.append(Condition(state: .token(token), isNegated: isNegated))
            case "[":
                guard let tag = Self.take(&rest, until: "]"),
                    let parsed = ETag.parse(Array(tag.utf8)[...])
                else { return nil }
                conditions.append(Condition(state: .tag(parsed), isNegated: isNegated))
            case ")" where !isNegated && !conditions.isEmpty:
                rest.removeFirst()
                return conditions
            default: return nil
            }
        }
    }

    /// What stands between the first character and `end`, which are both removed.
    private static func take(_ rest: inout Substring, until end: Character) -> String? {
        guard let place = rest.firstIndex(of: end) else { return nil }
        defer { rest = rest[place...].dropFirst() }
        return String(rest[..<place].dropFirst())
    }
}
