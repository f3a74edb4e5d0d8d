import Formats
import Primitives

/// The `where` clause of a search (RFC 5323 §5.4 to §5.12).
package indirect enum SearchCondition: Equatable {
    package enum Comparison: String {
        case equal = "eq"
        case less = "lt"
        case lessOrEqual = "lte"
        case greater = "gt"
        case greaterOrEqual = "gte"
        case like
    }

    /// The value of an item's property.
    package enum Value: Equatable {
        case text(String)
        /// A number, a time in Unix seconds, or a Boolean as 0 or 1.
        case number(Int64)
    }

    case all([SearchCondition])
    case any([SearchCondition])
    case not(SearchCondition)
    case isFolder
    /// A comparison. `property` is a local name, because some clients use the wrong namespace.
    case compares(Comparison, property: String, with: String)

    /// Parses a condition. Returns `nil` if it isn't supported.
    package init?(_ element: XMLElement) {
        let parts = element.children.map(SearchCondition.init)
        let known = parts.compactMap(\.self)
        switch element.name {
        case "and" where known.count == parts.count: self = .all(known)
        case "or" where known.count == parts.count: self = .any(known)
        case "not" where known.count == 1 && parts.count == 1: self = .not(known[0])
        case "is-collection": self = .isFolder
        default:
            guard let comparison = Comparison(rawValue: element.name),
                let property = element.first("prop")?.children.first?.name,
                let literal = element.first("literal")?.text
            else { return nil }
            self = .compares(comparison, property: property, with: literal)
        }
    }

    /// Evaluates the condition for an item.
    ///
    /// - Parameter value: Returns the item's property of a given name, or `nil` if it has none.
    package func holds(isFolder: Bool, _ value: (String) -> Value?) -> Bool {
        switch self {
        case .all(let parts): parts.allSatisfy { $0.holds(isFolder: isFolder, value) }
        case .any(let parts): parts.contains { $0.holds(isFolder: isFolder, value) }
        case .not(let part): !part.holds(isFolder: isFolder, value)
        case .isFolder: isFolder
        case .compares(let comparison, let property, let literal):
            value(property).map { Self.holds(comparison, $0, literal) } ?? false
        }
    }

    private static func holds(_ comparison: Comparison, _ value: Value, _ literal: String) -> Bool {
        switch value {
        case .text(let text):
            let (text, other) = (FoldedName.of(text), FoldedName.of(literal))
            return switch comparison {
            case .like: self.isLike(text, other)
            case .equal: text == other
            case .less: text.lexicographicallyPrecedes(other)
            case .lessOrEqual: !other.lexicographicallyPrecedes(text)
            case .greater: other.lexicographicallyPrecedes(text)
            case .greaterOrEqual: !text.lexicographicallyPrecedes(other)
            }
        case .number(let number):
            guard let other = self.number(literal) else { return false }
            return switch comparison {
            case .like, .equal: number == other
            case .less: number < other
            case .lessOrEqual: number <= other
            case .greater: number > other
            case .greaterOrEqual: number >= other
            }
        }
    }

    /// Matches a pattern in which `%` is a wildcard for any bytes.
    private static func isLike(_ text: [UInt8], _ pattern: [UInt8]) -> Bool {
        let parts = pattern.split(separator: UInt8(ascii: "%"), omittingEmptySubsequences: false)
        guard parts.count > 1, let first = parts.first, let last = parts.last else {
            return text == pattern
        }
        guard text.count >= first.count + last.count, text.starts(with: first),
            text.suffix(last.count).elementsEqual(last)
        else { return false }
        var rest = text.dropFirst(first.count).dropLast(last.count)
        for part in parts.dropFirst().dropLast() where !part.isEmpty {
            guard let found = rest.firstRange(of: part) else { return false }
            rest = rest[found.upperBound...]
        }
        return true
    }

    /// Parses a number, a Boolean or an ISO 8601 time. Some clients send extreme years as open
    /// bounds.
    private static func number(_ literal: String) -> Int64? {
        if let number = Int64(literal) { return number }
        switch literal {
        case "yes", "true": return 1
        case "no", "false": return 0
        default: break
        }
        guard let year = Int(literal.prefix(4)) else { return nil }
        if year < 1700 { return .min }
        if year > 2200 { return .max }
        return ISOTime.nanoseconds(of: literal).map { $0 / 1_000_000_000 }
    }

    /// The cost of evaluating one item: 32 per condition, plus the bytes of its literal.
    var cost: Int {
        switch self {
        case .all(let parts), .any(let parts): parts.reduce(32) { $0 + $1.cost }
        case .not(let part): 32 + part.cost
        case .isFolder: 32
        case .compares(_, _, let literal): 32 + literal.utf8.count
        }
    }

    // MARK: Optimizations

    /// A substring that every matching name contains, or the empty string.
    package var namePart: String {
        switch self {
        case .compares(.like, property: "displayname", let pattern):
            pattern.splitBytes(separator: "%").max { $0.utf8.count < $1.utf8.count }.map(
                String.init)
                ?? ""
        case .all(let parts): parts.map(\.namePart).max { $0.utf8.count < $1.utf8.count } ?? ""
        case .any, .not, .isFolder, .compares: ""
        }
    }

    /// A time that every matching item was last modified before, if the condition names one.
    var modifiedBefore: Timestamp? {
        switch self {
        case .compares(.less, property: "getlastmodified", let literal),
            .compares(.lessOrEqual, property: "getlastmodified", let literal):
            Self.number(literal).map {
                Timestamp(milliseconds: (min(max($0, 0), 1 << 40) + 1) * 1_000)
            }
        case .all(let parts): parts.compactMap(\.modifiedBefore).min()
        case .any, .not, .isFolder, .compares: nil
        }
    }

    /// Whether only favorites can match.
    var requiresFavorite: Bool {
        switch self {
        case .compares(.equal, property: "favorite", let literal): Self.number(literal) == 1
        case .all(let parts): parts.contains(where: \.requiresFavorite)
        case .any, .not, .isFolder, .compares: false
        }
    }

    /// The ID of the only item that can match, if the condition names one.
    package var fileNumber: UInt64? {
        switch self {
        case .compares(.equal, property: "fileid", let number): UInt64(number)
        case .all(let parts): parts.lazy.compactMap(\.fileNumber).first
        case .any, .not, .isFolder, .compares: nil
        }
    }
}
