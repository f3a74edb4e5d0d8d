/// A glob pattern for `--include` and `--exclude`, matched against slash-separated paths.
///
/// | syntax       | meaning                                                            |
/// |--------------|--------------------------------------------------------------------|
/// | `?`, `[a-z]` | one character except `/`; `[!a-z]` negates the class               |
/// | `*`          | any run of characters except `/`                                   |
/// | `**`         | any run of characters; `**/` matches zero or more folders          |
/// | `{jpg,png}`  | one of the alternatives                                            |
/// | `\`          | escapes the next character                                         |
/// | leading `/`  | anchors the pattern at the root; otherwise it may follow any slash |
/// | trailing `/` | matches only folders                                               |
///
/// A pattern that matches a folder also matches everything in it.
package struct PathPattern: Sendable {
    /// Why a pattern is invalid.
    package enum Failure: Error, Equatable, Sendable {
        case empty
        case tooLong(limitCharacters: Int)
        /// An unmatched `[` or `{`, or a trailing backslash.
        case unfinished(String)
        case tooManyAlternatives(limit: Int)
    }

    /// The maximum pattern length. Matching time is proportional to it times the path length.
    package static let limitCharacters = 1024
    package static let maxAlternatives = 64

    private enum Step: Sendable {
        case one(Unicode.Scalar)
        case anyInPart
        case set([ClosedRange<Unicode.Scalar>], isNegated: Bool)
        /// Matches any run of characters except `/`, for `*`.
        case runInPart
        /// Matches any run of characters, for `**`.
        case run
        /// Makes this many of the following steps optional.
        case mayLeaveOut(Int)
    }

    private struct Alternative: Sendable {
        var steps: [Step] = []
        var isFolderOnly = false
    }

    private let alternatives: [Alternative]

    /// Compiles a pattern.
    ///
    /// - Throws: `Failure` if it is empty, incomplete or exceeds a limit.
    package init(_ text: String) throws(Failure) {
        let scalars = Array(text.unicodeScalars)
        guard !scalars.isEmpty else { throw .empty }
        guard scalars.count <= Self.limitCharacters else {
            throw .tooLong(limitCharacters: Self.limitCharacters)
        }
        var alternatives: [Alternative] = []
        for expanded in try Self.expanded(scalars, text) {
            alternatives.append(try Self.alternative(expanded, text))
        }
        self.alternatives = alternatives
    }

    /// Returns whether the pattern matches the path or one of its ancestors. A folder's path ends
    /// in `/`.
    package func matches(_ path: String) -> Bool {
        let scalars = Array(path.unicodeScalars)
        return self.alternatives.contains { Self.matches($0, scalars) }
    }

    // MARK: Matching

    /// Simulates the NFA on all states at once (Thompson, "Regular Expression Search Algorithm",
    /// 1968), so that no pattern causes backtracking.
    private static func matches(_ alternative: Alternative, _ path: [Unicode.Scalar]) -> Bool {
        let steps = alternative.steps
        var here = [Bool](repeating: false, count: steps.count + 1)
        Self.reach(0, steps, &here)
        for scalar in path {
            // An ancestor folder matches, and so does everything in it.
            if scalar == "/", here[steps.count] { return true }
            var next = [Bool](repeating: false, count: steps.count + 1)
            for index in steps.indices where here[index] {
                switch steps[index] {
                case .one(let wanted) where scalar == wanted: Self.reach(index + 1, steps, &next)
                case .anyInPart where scalar != "/": Self.reach(index + 1, steps, &next)
                case .set(let ranges, let isNegated)
                where scalar != "/" && ranges.contains { $0.contains(scalar) } != isNegated:
                    Self.reach(index + 1, steps, &next)
                case .runInPart where scalar != "/": Self.reach(index, steps, &next)
                case .run: Self.reach(index, steps, &next)
                case .one, .anyInPart, .set, .runInPart, .mayLeaveOut: break
                }
            }
            here = next
        }
        return here[steps.count] && !alternative.isFolderOnly
    }

    /// Adds a state and its epsilon closure to the set.
    private static func reach(_ place: Int, _ steps: [Step], _ places: inout [Bool]) {
        guard !places[place] else { return }
        places[place] = true
        guard place < steps.count else { return }
        switch steps[place] {
        case .runInPart, .run: Self.reach(place + 1, steps, &places)
        case .mayLeaveOut(let count):
            Self.reach(place + 1, steps, &places)
            Self.reach(place + 1 + count, steps, &places)
        case .one, .anyInPart, .set: break
        }
    }

    // MARK: Parsing

    private static let anyFolders: [Step] = [.mayLeaveOut(2), .run, .one("/")]

    private static func alternative(
        _ scalars: [Unicode.Scalar], _ text: String
    ) throws(Failure) -> Alternative {
        var rest = scalars[...]
        var alternative = Alternative()
        if rest.first == "/" { rest.removeFirst() } else { alternative.steps = Self.anyFolders }
        if rest.last == "/", rest.dropLast().last != "\\" {
            rest.removeLast()
            alternative.isFolderOnly = true
        }
        guard !rest.isEmpty else { throw .empty }
        var isAtStartOfPart = true
        while let scalar = rest.popFirst() {
            let wasAtStart = isAtStartOfPart
            isAtStartOfPart = scalar == "/"
            switch scalar {
            case "?": alternative.steps.append(.anyInPart)
            case "*" where rest.first == "*":
                while rest.first == "*" { rest.removeFirst() }
                if wasAtStart, rest.first == "/" {
                    rest.removeFirst()
                    alternative.steps += Self.anyFolders
                    isAtStartOfPart = true
                } else {
                    alternative.steps.append(.run)
                }
            case "*": alternative.steps.append(.runInPart)
            case "[": alternative.steps.append(try Self.set(&rest, text))
            case "\\":
                guard let escaped = rest.popFirst() else { throw .unfinished(text) }
                alternative.steps.append(.one(escaped))
            default: alternative.steps.append(.one(scalar))
            }
        }
        return alternative
    }

    /// Parses a character class after its `[`. A leading `]` is a literal.
    private static func set(
        _ rest: inout ArraySlice<Unicode.Scalar>, _ text: String
    ) throws(Failure) -> Step {
        var isNegated = false
        if rest.first == "!" || rest.first == "^" {
            isNegated = true
            rest.removeFirst()
        }
        var ranges: [ClosedRange<Unicode.Scalar>] = []
        while let scalar = rest.popFirst() {
            if scalar == "]", !ranges.isEmpty { return .set(ranges, isNegated: isNegated) }
            var lower = scalar
            if scalar == "\\" {
                guard let escaped = rest.popFirst() else { throw .unfinished(text) }
                lower = escaped
            }
            var upper = lower
            if rest.first == "-", let end = rest.dropFirst().first, end != "]" {
                rest.removeFirst(2)
                upper = end
            }
            ranges.append(min(lower, upper)...max(lower, upper))
        }
        throw .unfinished(text)
    }

    /// Expands braces from left to right.
    private static func expanded(
        _ scalars: [Unicode.Scalar], _ text: String
    ) throws(Failure) -> [[Unicode.Scalar]] {
        var open = [scalars]
        var done: [[Unicode.Scalar]] = []
        while let pattern = open.popLast() {
            guard let braces = try Self.firstBraces(pattern, text) else {
                done.append(pattern)
                continue
            }
            let (before, after) = (pattern[..<braces.start], pattern[braces.end...])
            open += braces.choices.reversed().map { Array(before) + $0 + Array(after) }
            guard open.count + done.count <= Self.maxAlternatives else {
                throw .tooManyAlternatives(limit: Self.maxAlternatives)
            }
        }
        return done
    }

    /// Finds the first `{…}` that is neither escaped nor in a class, and splits it at its commas.
    private static func firstBraces(
        _ pattern: [Unicode.Scalar], _ text: String
    ) throws(Failure) -> (start: Int, end: Int, choices: [[Unicode.Scalar]])? {
        var (start, depth): (Int?, Int) = (nil, 0)
        var choices: [[Unicode.Scalar]] = [[]]
        var index = 0
        while index < pattern.count {
            let scalar = pattern[index]
            var taken = pattern[index...index]
            switch scalar {
            case "\\": taken = pattern[index..<min(index + 2, pattern.count)]
            case "[":
                var rest = pattern[(index + 1)...]
                _ = try Self.set(&rest, text)
                taken = pattern[index..<rest.startIndex]
            case "{": depth += 1
            case "}" where depth > 0: depth -= 1
            default: break
            }
            defer { index += taken.count }
            if scalar == "{", depth == 1 {
                start = index
            } else if let start, scalar == "}", depth == 0 {
                return (start, index + 1, choices)
            } else if start != nil, scalar == ",", depth == 1 {
                choices.append([])
            } else if start != nil {
                choices[choices.count - 1] += taken
            }
        }
        if start != nil { throw .unfinished(text) }
        return nil
    }
}

extension PathPattern.Failure: CustomStringConvertible {
    package var description: String {
        switch self {
        case .empty: "empty pattern"
        case .tooLong(let limit): "pattern is longer than \(limit) characters"
        case .unfinished(let text):
            "\(text): unmatched '[' or '{', or trailing backslash"
        case .tooManyAlternatives(let limit):
            "braces expand to more than \(limit) patterns"
        }
    }
}
