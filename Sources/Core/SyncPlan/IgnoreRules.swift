import Primitives

/// The patterns of an ignore file, with the grammar of gitignore(5).
///
/// As in git, patterns match bytes and are case-sensitive, the last matching pattern decides, and a
/// malformed pattern matches nothing. Other users write the patterns and the paths, so matching
/// has a budget.
public struct IgnoreRules: Sendable, Equatable {
    /// Only this much of an ignore file is used.
    public static let maxTextBytes = 32 << 10
    /// The steps for one path. An ordinary pattern takes two or three.
    public static let maxSteps = 1 << 16
    public static let empty = IgnoreRules([])

    /// One element of a pattern over a sequence: of bytes in a name, or of names in a path.
    private enum Step<Test: Sendable & Equatable>: Sendable, Equatable {
        case one(Test)
        /// Any number of elements: `*` in a name, and `**` in a path.
        case any
    }

    private struct ByteSet: Sendable, Equatable {
        var words = SIMD4<UInt64>()

        init(_ bytes: some Sequence<UInt8>) { self.insert(bytes) }

        mutating func insert(_ bytes: some Sequence<UInt8>) {
            for byte in bytes { self.words[Int(byte >> 6)] |= 1 << UInt64(byte & 63) }
        }

        func contains(_ byte: UInt8) -> Bool {
            self.words[Int(byte >> 6)] >> UInt64(byte & 63) & 1 == 1
        }
    }

    private typealias NamePattern = [Step<ByteSet>]

    private struct Rule: Sendable, Equatable {
        enum Pattern: Sendable, Equatable {
            case name(NamePattern)
            case path([Step<NamePattern>])
        }

        var pattern: Pattern
        var isNegated: Bool
        var isFolderOnly: Bool
    }

    private static let slash = UInt8(ascii: "/")
    private static let star = UInt8(ascii: "*")
    private static let backslash = UInt8(ascii: "\\")

    public let text: [UInt8]
    private let rules: [Rule]
    /// The rules that can match a name without a leading dot, which most default ones can't.
    private let visibleRules: [Rule]
    /// Whether a result can depend on more than the last name, so that moving a folder can change
    /// what is ignored in it.
    public let hasAnchoredPatterns: Bool

    public var isEmpty: Bool { self.rules.isEmpty }

    public static func == (a: Self, b: Self) -> Bool { a.text == b.text }

    /// Creates rules that match these names in their folder, or everything if those are too many.
    public init(names: [[UInt8]]) {
        var text: [UInt8] = []
        for name in names.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            text.append(Self.slash)
            for byte in name { text += [Self.backslash, byte] }
            text.append(10)
        }
        self.init(text.count > Self.maxTextBytes ? [Self.star] : text)
    }

    public init(_ text: [UInt8]) {
        var rest = text.prefix(Self.maxTextBytes)
        // Drop the line that the limit cuts: `*.log` cut down to `*` would ignore everything.
        if text.count > Self.maxTextBytes { rest = rest[..<(rest.lastIndex(of: 10) ?? 0)] }
        self.text = text
        self.rules = rest.split(separator: 10).compactMap(Self.rule)
        self.visibleRules = self.rules.filter {
            guard case .name(let steps) = $0.pattern else { return true }
            return steps.first != .one(ByteSet(".".utf8))
        }
        self.hasAnchoredPatterns = self.rules.contains {
            if case .path = $0.pattern { true } else { false }
        }
    }

    /// Returns whether an entry is ignored, given that its ancestors are not.
    ///
    /// - Parameter path: The names from the root, joined by slashes.
    /// - Returns: `true` also if `budget` becomes negative, since an ignored entry is left alone.
    public func matches(_ path: [UInt8], isFolder: Bool, budget: inout Int) -> Bool {
        self.verdict(path, isFolder: isFolder, budget: &budget) == true
    }

    /// Like `matches`, but returns `nil` if no pattern matches, and `false` for a negated one.
    func verdict(_ path: [UInt8], isFolder: Bool, budget: inout Int) -> Bool? {
        let name = path[(path.lastIndex(of: Self.slash).map { $0 + 1 } ?? 0)...]
        let names = self.hasAnchoredPatterns ? path.split(separator: Self.slash) : []
        let last = (name.first == UInt8(ascii: ".") ? self.rules : self.visibleRules).last { rule in
            budget -= 1
            guard budget >= 0 else { return true }
            guard isFolder || !rule.isFolderOnly else { return false }
            switch rule.pattern {
            case .name(let pattern): return Self.matches(pattern, name, &budget)
            case .path(let steps):
                return Self.matches(steps[...], names[...], &budget, by: Self.matches)
            }
        }
        return budget < 0 ? true : last.map { !$0.isNegated }
    }

    /// Returns whether these rules only add to what `other` ignores. It may miss such a case.
    func covers(_ other: IgnoreRules) -> Bool {
        guard self != other else { return true }
        var rest = other.rules[...]
        for rule in self.rules {
            if rule == rest.first { rest.removeFirst() } else if rule.isNegated { return false }
        }
        return rest.isEmpty
    }

    /// Returns whether two folders match the same beginnings of all patterns, so that the same
    /// names are ignored below both. It may miss such a case.
    func isSame(below first: [UInt8], and second: [UInt8]) -> Bool {
        guard self.hasAnchoredPatterns else { return true }
        let folders = [first, second].map { $0.split(separator: Self.slash)[...] }
        var budget = Self.maxSteps
        return self.rules.allSatisfy { rule in
            guard case .path(let steps) = rule.pattern else { return true }
            return steps.indices.allSatisfy { count in
                let results = folders.map {
                    Self.matches(steps[..<count], $0, &budget, by: Self.matches)
                }
                return results[0] == results[1] && budget >= 0
            }
        }
    }

    private static func matches(
        _ pattern: NamePattern, _ name: ArraySlice<UInt8>, _ budget: inout Int
    ) -> Bool {
        Self.matches(pattern[...], name, &budget) { set, byte, _ in set.contains(byte) }
    }

    /// Backtracks only to the latest wildcard, which suffices (Cox, "Glob Matching Can Be Simple
    /// And Fast Too", 2017). The result means nothing if `budget` becomes negative.
    private static func matches<Test, Element>(
        _ steps: ArraySlice<Step<Test>>, _ elements: ArraySlice<Element>, _ budget: inout Int,
        by passes: (Test, Element, inout Int) -> Bool
    ) -> Bool {
        // What follows the last wildcard needs no search, which makes `*.o` cheap.
        var (steps, elements) = (steps, elements)
        while case .one(let test)? = steps.last {
            budget -= 1
            guard budget >= 0, let last = elements.popLast(), passes(test, last, &budget) else {
                return false
            }
            steps.removeLast()
        }
        var (step, position) = (steps.startIndex, elements.startIndex)
        var restart: (step: Int, position: Int)?
        while step < steps.endIndex, budget >= 0 {
            budget -= 1
            if case .any = steps[step] {
                step += 1
                restart = (step, position)
            } else if position == elements.endIndex {
                return false
            } else if case .one(let test) = steps[step], passes(test, elements[position], &budget) {
                (step, position) = (step + 1, position + 1)
            } else if let previous = restart {
                // A mismatch: let the latest wildcard take one more element, and try again.
                (step, position) = (previous.step, previous.position + 1)
                restart = (step, position)
            } else {
                return false
            }
        }
        // Any remaining steps end in a wildcard, which takes the remaining elements.
        return !steps.isEmpty || elements.isEmpty
    }
}

// MARK: - Parsing

extension IgnoreRules {
    private static let maxClassBytes = 32
    /// The POSIX classes. Each pair of characters is the first and last of a range.
    private static let namedClasses: [String: String] = [
        "alnum": "09AZaz", "alpha": "AZaz", "blank": "\t\t  ", "cntrl": "\0\u{1F}\u{7F}\u{7F}",
        "digit": "09", "graph": "!~", "lower": "az", "print": " ~", "punct": "!/:@[`{~",
        "space": "\t\n\r\r  ", "upper": "AZ", "xdigit": "09AFaf",
    ]

    private static func rule(_ line: ArraySlice<UInt8>) -> Rule? {
        var rest = line.last == 13 ? line.dropLast() : line
        guard rest.first != UInt8(ascii: "#") else { return nil }
        // Trailing spaces are dropped, unless an odd number of backslashes escapes the last one.
        while rest.last == 32,
            rest.dropLast().reversed().prefix(while: { $0 == Self.backslash }).count % 2 == 0
        {
            rest.removeLast()
        }
        let isNegated = rest.first == UInt8(ascii: "!")
        if isNegated { rest.removeFirst() }
        let isFolderOnly = rest.last == Self.slash
        if isFolderOnly { rest.removeLast() }
        // As in git, a slash at the start or in the middle ties the pattern to the root.
        let isAnchored = rest.contains(Self.slash)
        if rest.first == Self.slash { rest.removeFirst() }
        guard !rest.isEmpty, let names = Self.names(rest) else { return nil }
        var steps: [Step<NamePattern>] = names.map { name in
            name.count > 1 && name.allSatisfy { $0 == .any } ? .any : .one(name)
        }
        // A trailing `/**` matches what is in a folder, but not the folder.
        if steps.last == .any { steps.append(.one([.any])) }
        return Rule(
            pattern: isAnchored ? .path(steps) : .name(names[0]), isNegated: isNegated,
            isFolderOnly: isFolderOnly)
    }

    /// Parses a pattern into one for each name, or returns `nil` if it is malformed.
    private static func names(_ pattern: ArraySlice<UInt8>) -> [NamePattern]? {
        var rest = pattern
        var names: [NamePattern] = [[]]
        while let byte = rest.popFirst() {
            let step: Step<ByteSet>
            switch byte {
            case Self.star: step = .any
            case UInt8(ascii: "?"): step = .one(ByteSet(0...255))
            case UInt8(ascii: "["):
                guard let set = Self.characterClass(&rest) else { return nil }
                step = .one(set)
            default:
                guard let literal = byte == Self.backslash ? rest.popFirst() : byte else {
                    return nil
                }
                if literal == Self.slash {
                    names.append([])
                    continue
                }
                step = .one(ByteSet([literal]))
            }
            names[names.count - 1].append(step)
        }
        return names
    }

    /// Parses a character class after its `[`. A leading `]` is a literal.
    private static func characterClass(_ rest: inout ArraySlice<UInt8>) -> ByteSet? {
        let isNegated = rest.first == UInt8(ascii: "!") || rest.first == UInt8(ascii: "^")
        if isNegated { rest.removeFirst() }
        let (start, close) = (rest.startIndex, UInt8(ascii: "]"))
        var set = ByteSet([])
        var rangeStart: UInt8?
        while let byte = rest.popFirst() {
            if byte == close, rest.startIndex > start + 1 {
                if isNegated { set.words = ~set.words }
                return set
            }
            if byte == UInt8(ascii: "["), rest.first == UInt8(ascii: ":"),
                let end = rest.prefix(Self.maxClassBytes).firstIndex(of: close),
                end > rest.startIndex + 1,
                rest[end - 1] == UInt8(ascii: ":")
            {
                let name = String(repairing: rest[rest.startIndex + 1..<end - 1])
                guard var ranges = Self.namedClasses[name]?.utf8[...] else { return nil }
                while let low = ranges.popFirst(), let high = ranges.popFirst() {
                    set.insert(low...high)
                }
                (rest, rangeStart) = (rest[(end + 1)...], nil)
                continue
            }
            let low = byte == UInt8(ascii: "-") && rest.first != close ? rangeStart : nil
            guard let next = low == nil ? byte : rest.popFirst(),
                let high = next == Self.backslash ? rest.popFirst() : next
            else { return nil }
            set.insert(stride(from: low ?? high, through: high, by: 1))
            rangeStart = low == nil ? high : nil
        }
        return nil
    }
}
