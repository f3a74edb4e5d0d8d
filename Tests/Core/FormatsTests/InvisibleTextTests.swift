import Formats
import Testing

@Suite struct InvisibleTextTests {
    @Test(arguments: [" ", "\u{a0}\u{2003}", "\u{200b}", "\u{3164}", "\u{2800} \u{feff}"])
    func `spaces and characters without a shape are invisible`(text: String) {
        #expect(InvisibleText.matches(text))
    }

    @Test(arguments: ["", "a", " a ", "\u{1f98a}\u{fe0f}", "-"])
    func `text with a visible character is not invisible`(text: String) {
        #expect(!InvisibleText.matches(text))
    }
}
