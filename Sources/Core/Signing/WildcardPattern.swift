/// A parsed pattern for UTF-8 text, in which `*` stands for any text, and `?` for one character.
///
/// What follows a star is found in time linear in the text (Knuth, Morris and Pratt, "Fast pattern
/// matching in strings", 1977). Only a `?` after a star needs backtracking.
public struct WildcardPattern: Equatable, Sendable {
    private struct Element: Equatable {
        static let any: Int16 = -1
        static let one: Int16 = -2

        /// A byte, `any` or `one`.
        let symbol: Int16
        /// The elements after the last star that still match if this one doesn't, or -1 if there is
        /// no such star, or a `?` in between.
        var fallback: Int32 = -1
    }

    private var elements: [Element] = []
    /// The number of bytes after the last wildcard, or 0 if there is no wildcard.
    private var suffixCount = 0

    /// - Parameters:
    ///   - any: The wildcard for any text.
    ///   - one: The wildcard for one character, if there is one.
    public init(
        _ bytes: [UInt8], any: UInt8 = UInt8(ascii: "*"), one: UInt8? = UInt8(ascii: "?")
    ) {
        self.init(
            symbols: bytes.map { $0 == any ? Element.any : $0 == one ? Element.one : Int16($0) })
    }

    private init(symbols: [Int16]) {
        self.elements.reserveCapacity(symbols.count)
        // `start` is the element after the last wildcard. `border` is the length of the longest
        // proper prefix of the bytes since then that is also their suffix: after `*abab` it is 2,
        // so a mismatch there continues as if `ab` had matched. It is -1 unless they follow a star.
        var (start, border) = (0, -1)
        for symbol in symbols {
            if symbol == Element.any, self.elements.last?.symbol == symbol { continue }
            self.elements.append(Element(symbol: symbol, fallback: Int32(border)))
            if symbol < 0 {
                (start, border) = (self.elements.count, symbol == Element.any ? 0 : -1)
            } else if border >= 0, self.elements.count > start + 1 {
                while border > 0, self.elements[start + border].symbol != symbol {
                    border = Int(self.elements[start + border].fallback)
                }
                if self.elements[start + border].symbol == symbol { border += 1 }
            }
        }
        if start > 0 { self.suffixCount = self.elements.count - start }
    }

    /// Returns the index after the first occurrence of `bytes`, in time linear in the text.
    public static func end(ofFirst bytes: [UInt8], in text: ArraySlice<UInt8>) -> Int? {
        if bytes.count == 1 { return text.firstIndex(of: bytes[0]).map { $0 + 1 } }
        guard bytes.count <= text.count else { return nil }
        var budget = MatchBudget.unlimited
        let pattern = Self(symbols: [Element.any] + bytes.map { Int16($0) } + [Element.any])
        return pattern.end(in: Array(text), &budget).map { text.startIndex + $0 }
    }

    /// Returns whether the whole text matches, or `false` if the budget runs out.
    public func matches(_ text: [UInt8], within budget: inout MatchBudget) -> Bool {
        guard budget.spend(1), self.suffixCount <= text.count else { return false }
        // The suffix needs no search, which makes `*.jpg` cheap.
        for offset in 0..<self.suffixCount {
            let symbol = self.elements[self.elements.count - 1 - offset].symbol
            guard budget.spend(1), symbol == Int16(text[text.count - 1 - offset]) else {
                return false
            }
        }
        return self.end(in: text, &budget) != nil
    }

    /// Matches all but the suffix, and returns where a final star takes over, or the text ends.
    /// Only the last star is ever extended, since earlier ones have matched as little as possible.
    private func end(in text: [UInt8], _ budget: inout MatchBudget) -> Int? {
        let (count, end) = (self.elements.count - self.suffixCount, text.count - self.suffixCount)
        var (place, position) = (0, 0)
        var star: (after: Int, position: Int)?
        while budget.spend(1) {
            // Beyond the pattern's end, an element that matches no byte makes the last star grow.
            let element = place < count ? self.elements[place] : Element(symbol: .max)
            if element.symbol == Element.any {
                place += 1
                if place == count { return position }
                star = (place, position)
            } else if position == end {
                return place == count ? position : nil
            } else if element.symbol == Int16(text[position]) {
                (place, position) = (place + 1, position + 1)
            } else if element.symbol == Element.one {
                place += 1
                position = Self.next(after: position, in: text, before: end, &budget)
            } else if let last = star {
                if element.fallback < 0 || place == last.after {
                    position = Self.next(after: last.position, in: text, before: end, &budget)
                }
                if place == last.after, (0..<0x80).contains(element.symbol) {
                    // Most of a search passes over bytes that can't begin a match.
                    let next = text[position..<end].firstIndex(of: UInt8(element.symbol)) ?? end
                    guard budget.spend(next - position) else { return nil }
                    position = next
                }
                let kept = max(0, Int(element.fallback))
                (place, star) = (last.after + kept, (last.after, position - kept))
            } else {
                return nil
            }
        }
        return nil
    }

    /// Returns where the next character begins.
    private static func next(
        after position: Int, in text: [UInt8], before end: Int, _ budget: inout MatchBudget
    ) -> Int {
        var next = position + 1
        while next < end, UTF8.isContinuation(text[next]), budget.spend(1) { next += 1 }
        return next
    }
}
