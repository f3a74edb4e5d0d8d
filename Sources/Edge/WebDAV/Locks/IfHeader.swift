import Catalog
import HTTPSyntax
import Primitives

/// The `If` header (RFC 4918 §10.4). It is true if all conditions of any one list are true.
///
/// For example, `</a.txt> (<opaquelocktoken:1> ["x"]) (Not <DAV:no-lock>)` has two lists about
/// `/a.txt`. The first requires a lock and an ETag. The second is always true, since no lock has
/// that token. The header also submits each token that it contains, whichever list is true.
package struct IfHeader: Equatable {
    /// A lock token or ETag that a condition tests.
    package enum State: Equatable {
        case token(String)
        case etag(ETag)
    }

    @Memberwise package struct Condition: Equatable {
        package let state: State
        package let isNegated: Bool
    }

    /// Conditions that must all hold for one resource.
    @Memberwise package struct List: Equatable {
        /// The URL that the conditions apply to, or `nil` for the request's URL.
        package let resource: String?
        package let conditions: [Condition]
    }

    /// Evaluating a list can take several queries. Clients send one for each lock.
    private static let maxLists = CatalogLimits.lockTokensPerRequest

    package private(set) var lists: [List] = []

    /// All lock tokens in the header, including negated ones.
    package var tokens: [String] {
        self.lists.flatMap(\.conditions).compactMap {
            if case .token(let token) = $0.state { token } else { nil }
        }
    }

    /// Parses the header's value. Returns `nil` if it is malformed or has too many lists.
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
                guard self.lists.count < Self.maxLists, let conditions = Self.conditions(&rest)
                else { return nil }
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
                conditions.append(Condition(state: .etag(parsed), isNegated: isNegated))
            // An empty list would be true for everything, and a `Not` needs its operand.
            case ")" where !isNegated && !conditions.isEmpty:
                rest.removeFirst()
                return conditions
            default: return nil
            }
        }
    }

    /// Consumes the input through `end`, and returns the text between the two delimiters.
    private static func take(_ rest: inout Substring, until end: Unicode.Scalar) -> String? {
        guard let place = rest.firstByteIndex(of: end) else { return nil }
        defer { rest = rest[place...].dropFirst() }
        return String(rest[..<place].dropFirst())
    }
}

extension RequestHead {
    /// The value of `If`, without a desktop client's lock token. That client names any lock that
    /// it has listed, even an expired one, with a URL that is often not the file's.
    ///
    /// In the `MOVE` that ends a chunked upload, the sync engine sends the token instead of the
    /// file's ETag. So `AppLock` lists the ETag as the token, and it is checked as one.
    var ifText: String? {
        guard let text = self.headers.text("if") else { return nil }
        let quirks = ClientQuirks(self)
        guard quirks.isDesktopSync, text.containsBytes("(<opaquelocktoken:") else { return text }
        guard quirks.isSyncEngine, self.method == Method("MOVE"),
            let token = text.splitBytes(separator: ":").last
        else { return nil }
        // Drop the token's closing `>)`, and make the rest an ETag condition.
        return "([\"\(token.dropLast(2))\"])"
    }
}
