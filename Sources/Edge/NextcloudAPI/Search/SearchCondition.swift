import Catalog
import Formats
import Primitives
import Signing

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

    /// What a property is compared with, parsed once for all items.
    package struct Literal: Equatable {
        fileprivate let text: String
        fileprivate let folded: [UInt8]
        /// The folded text, with `%` as a wildcard for any bytes.
        fileprivate let pattern: WildcardPattern
        fileprivate let number: Int64?

        init(_ text: String) {
            self.text = text
            self.folded = FoldedName.of(text)
            self.pattern = WildcardPattern(self.folded, any: UInt8(ascii: "%"), one: nil)
            self.number = SearchCondition.number(text)
        }

        /// The longest part of the text without a wildcard.
        fileprivate var longestPart: String {
            let parts = self.text.splitBytes(separator: "%")
            return parts.max { $0.utf8.count < $1.utf8.count }.map(String.init) ?? ""
        }
    }

    case all([SearchCondition])
    case any([SearchCondition])
    case not(SearchCondition)
    case isFolder
    /// A comparison. `property` is a local name, because some clients use the wrong namespace.
    case compares(Comparison, property: String, with: Literal)

    /// Parses a condition. Returns `nil` if it isn't supported.
    package init?(_ element: XMLElement) {
        let parts = Self.operands(of: element).map(SearchCondition.init)
        let known = parts.compactMap(\.self)
        switch element.name {
        case "and" where known.count == parts.count: self = .all(known)
        case "or" where known.count == parts.count: self = .any(known)
        case "not" where known.count == 1 && parts.count == 1: self = .not(known[0])
        case "is-collection": self = .isFolder
        default:
            guard let comparison = Comparison(rawValue: element.name),
                let property = element.first("prop")?.children.first?.name,
                property.utf8.allSatisfy({ $0 < 0x80 }),
                let literal = element.first("literal")?.text
            else { return nil }
            self = .compares(comparison, property: property, with: Literal(literal))
        }
    }

    private static func operands(of element: XMLElement) -> [XMLElement] {
        ["and", "or", "not"].contains(element.name) ? element.children : []
    }

    /// Evaluates the condition for an item.
    ///
    /// - Parameter value: Returns the item's property of a given name, or `nil` if it has none.
    package func holds(isFolder: Bool, _ value: (String) -> Value?) -> Bool {
        var folded: [String: [UInt8]] = [:]
        return self.holds(isFolder: isFolder) { comparison, property, literal in
            switch value(property) {
            case .text(let text):
                let bytes = folded[property] ?? FoldedName.of(text)
                folded[property] = bytes
                return Self.holds(comparison, bytes, literal)
            case .number(let number):
                return literal.number.map { Self.holds(comparison, number, $0) } ?? false
            case nil: return false
            }
        }
    }

    private func holds(isFolder: Bool, by compare: (Comparison, String, Literal) -> Bool) -> Bool {
        switch self {
        case .all(let parts): parts.allSatisfy { $0.holds(isFolder: isFolder, by: compare) }
        case .any(let parts): parts.contains { $0.holds(isFolder: isFolder, by: compare) }
        case .not(let part): !part.holds(isFolder: isFolder, by: compare)
        case .isFolder: isFolder
        case .compares(let comparison, let property, let literal):
            compare(comparison, property, literal)
        }
    }

    private static func holds(_ comparison: Comparison, _ text: [UInt8], _ other: Literal) -> Bool {
        // Each match is linear, and `cost` bounds their number.
        var budget = MatchBudget.unlimited
        return switch comparison {
        case .like: other.pattern.matches(text, within: &budget)
        case .equal: text == other.folded
        case .less: text.lexicographicallyPrecedes(other.folded)
        case .lessOrEqual: !other.folded.lexicographicallyPrecedes(text)
        case .greater: other.folded.lexicographicallyPrecedes(text)
        case .greaterOrEqual: !text.lexicographicallyPrecedes(other.folded)
        }
    }

    private static func holds(_ comparison: Comparison, _ number: Int64, _ other: Int64) -> Bool {
        switch comparison {
        case .like, .equal: number == other
        case .less: number < other
        case .lessOrEqual: number <= other
        case .greater: number > other
        case .greaterOrEqual: number >= other
        }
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

    /// Returns the cost of evaluating one item: 32 per condition, plus the bytes of its literal.
    static func cost(of element: XMLElement) -> Int {
        let own = 32 + (element.first("literal")?.text.utf8.count ?? 0)
        return Self.operands(of: element).reduce(own) { $0 + Self.cost(of: $1) }
    }

    /// What a user typed into a search box, if the condition is only that a name contains it.
    var typedText: String? {
        guard case .compares(.like, property: "displayname", let pattern) = self else { return nil }
        return pattern.text == "%\(pattern.longestPart)%" ? pattern.longestPart : nil
    }

    // MARK: Optimizations

    /// What the search index can test. Every matching item passes at least one of them.
    package var preselections: [Preselection] {
        switch self {
        case .all(let parts): Preselection.all(of: parts.map(\.preselections))
        case .any(let parts): Preselection.any(of: parts.map(\.preselections))
        case .not, .isFolder: [Preselection()]
        case .compares(let comparison, let property, let literal):
            [Self.preselection(comparison, property, literal)]
        }
    }

    private static func preselection(
        _ comparison: Comparison, _ property: String, _ literal: Literal
    ) -> Preselection {
        // Clamping keeps an open bound from overflowing.
        let seconds = literal.number.map { min(max($0, 0), 1 << 40) }
        switch property {
        case "displayname" where [.like, .equal].contains(comparison):
            return Preselection(namePart: literal.longestPart)
        case "getcontenttype" where [.like, .equal].contains(comparison):
            let known: [ItemType] = [.image, .video, .audio]
            let family = known.first { literal.folded.starts(with: "\($0)/".utf8) }
            return Preselection(mediaFamilies: family.map { [$0] })
        case "getlastmodified" where [.less, .lessOrEqual].contains(comparison):
            // Items are compared in whole seconds, so `lte 10` also matches one modified at 10.9,
            // and the bound must be 11.
            return Preselection(
                modifiedBefore: seconds.map { Timestamp(milliseconds: ($0 + 1) * 1_000) })
        case "getlastmodified" where [.greater, .greaterOrEqual].contains(comparison):
            guard let seconds, seconds > 0 else { return Preselection() }
            return Preselection(modifiedSince: Timestamp(milliseconds: seconds * 1_000))
        default: return Preselection()
        }
    }

    /// Whether only favorites can match.
    var requiresFavorite: Bool {
        switch self {
        case .compares(.equal, property: "favorite", let literal): literal.number == 1
        case .all(let parts): parts.contains(where: \.requiresFavorite)
        case .any, .not, .isFolder, .compares: false
        }
    }

    /// The ID of the only item that can match, if the condition names one.
    package var fileNumber: UInt64? {
        switch self {
        case .compares(.equal, property: "fileid", let number): UInt64(number.text)
        case .all(let parts): parts.lazy.compactMap(\.fileNumber).first
        case .any, .not, .isFolder, .compares: nil
        }
    }
}
