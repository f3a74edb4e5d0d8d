/// Matches UTF-8 text against patterns in which `*` stands for any text, and `?` for one character.
public struct WildcardMatcher: Sendable {
    private var stepsLeft: Int

    /// - Parameter maxSteps: The bytes that all matches together may compare.
    public init(maxSteps: Int) { self.stepsLeft = maxSteps }

    /// Whether a match was given up, so that its result means nothing.
    public var isExhausted: Bool { self.stepsLeft < 0 }

    /// Counts other work against the same budget, and returns whether it fits.
    public mutating func spend(_ steps: Int) -> Bool {
        self.stepsLeft -= steps
        return !self.isExhausted
    }

    /// Returns whether the whole text matches. Only the last star needs backtracking, because
    /// earlier ones have already matched as little as possible.
    public mutating func matches(_ pattern: ArraySlice<UInt8>, _ text: [UInt8]) -> Bool {
        let (any, one) = (UInt8(ascii: "*"), UInt8(ascii: "?"))
        var (place, position) = (pattern.startIndex, 0)
        var lastStar: (after: Int, position: Int)?
        while position < text.count {
            guard self.spend(1) else { return false }
            let byte = place < pattern.endIndex ? pattern[place] : nil
            if byte == any {
                place += 1
                if place == pattern.endIndex { return true }
                lastStar = (place, position)
            } else if byte == one || byte == text[position] {
                (place, position) = (place + 1, position + 1)
                while byte == one, position < text.count, UTF8.isContinuation(text[position]) {
                    position += 1
                }
            } else if let star = lastStar {
                lastStar = (star.after, star.position + 1)
                (place, position) = (star.after, star.position + 1)
            } else {
                return false
            }
        }
        return pattern[place...].allSatisfy { $0 == any }
    }
}
