import Primitives
import Signing
import TestSupport
import Testing

@Suite struct WildcardPatternTests {
    private static func oracle(_ pattern: ArraySlice<String>, _ text: ArraySlice<String>) -> Bool {
        guard let first = pattern.first else { return text.isEmpty }
        if first == "*" {
            return (0...text.count).contains {
                Self.oracle(pattern.dropFirst(), text.dropFirst($0))
            }
        }
        return !text.isEmpty && (first == "?" || first == text.first)
            && Self.oracle(pattern.dropFirst(), text.dropFirst())
    }

    @Test(.ci) func `a pattern matches what trying every split matches`() {
        var random = SeededGenerator(seed: 1)
        func draw(_ symbols: [String], upTo count: Int) -> [String] {
            (0..<Int.random(in: 0...count, using: &random)).compactMap { _ in
                symbols.randomElement(using: &random)
            }
        }
        var budget = MatchBudget.unlimited
        for _ in 0..<20_000 {
            let middle = draw(["a", "a", "a", "€", "€", "*", "?"], upTo: 7)
            let pattern = draw(["*"], upTo: 2) + middle + draw(["*"], upTo: 1)
            let text = draw(["a", "a", "€"], upTo: 12)
            let matches = WildcardPattern(Array(pattern.joined().utf8))
                .matches(Array(text.joined().utf8), within: &budget)
            #expect(matches == Self.oracle(pattern[...], text[...]), "\(pattern) \(text)")
        }
    }

    @Test(arguments: ["*Rb", "*Rb*", "*R*Rb*R", "a*b*c*z", "Sx*"])
    func `a mismatch takes steps in proportion to the text`(form: String) {
        let pattern = form.replacing("R", with: String(repeating: "a", count: 300))
            .replacing("S", with: String(repeating: "*", count: 15_000))
        var budget = MatchBudget(steps: 2_100)
        let matches = WildcardPattern(Array(pattern.utf8))
            .matches([UInt8](repeating: 0x61, count: 1_024), within: &budget)
        #expect(!matches && !budget.isExhausted)
    }

    @Test(arguments: [("/", 5), ("aa/", 5), ("*?", 7), ("a*", nil)] as [(String, Int?)])
    func `a delimiter is found literally`(delimiter: String, end: Int?) {
        let key = Array("/aaa/*?/".utf8).dropFirst()
        #expect(WildcardPattern.end(ofFirst: Array(delimiter.utf8), in: key) == end)
    }
}
