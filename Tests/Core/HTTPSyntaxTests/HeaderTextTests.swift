import HTTPSyntax
import TestSupport
import Testing

@Suite struct HeaderTextTests {
    @Test func `a download has a name for clients that ignore extended parameters`() {
        #expect(
            HeaderText.attachment(named: "é \"1\".txt")
                == "attachment; filename=\"e _1_.txt\"; filename*=UTF-8''%C3%A9%20%221%22.txt")
    }

    @Test(.short, .timeLimit(.minutes(1))) func `many parameters are encoded in linear time`() {
        let encoded = HeaderText.ascii("a" + String(repeating: ";n=é", count: 50_000))
        #expect(encoded == "a" + String(repeating: "; n=_; n*=UTF-8''%C3%A9", count: 50_000))
    }

    @Test(arguments: [
        ("Müller.pdf", "Muller.pdf"), ("Mu\u{308}ller", "Muller"), ("Łódź Straße", "Lodz Strasse"),
        ("写真.jpg", "__.jpg"), ("‥／a＂", "__a_"), ("\u{301}", "_"), ("a\r\nb", "a_b"),
    ])
    func `a download's ASCII name is transliterated where that is safe`(name: String, plain: String)
    {
        #expect(HeaderText.attachment(named: name).hasPrefix("attachment; filename=\"\(plain)\";"))
    }

    @Test(arguments: [
        ("", ""), ("plain; a=\"b\"", "plain; a=\"b\""),
        // Amazon S3, "User-defined object metadata".
        ("ÄMÄZÕÑ S3", "=?UTF-8?B?w4RNw4Raw5XDkSBTMw==?="),
        (
            "attachment; filename=\"é;1.txt\"",
            "attachment; filename=\"_;1.txt\"; filename*=UTF-8''%C3%A9%3B1.txt"
        ),
        (
            "attachment; filename=\"é.txt\"; filename*=UTF-8''%C3%A9.txt",
            "attachment; filename=\"_.txt\"; filename*=UTF-8''%C3%A9.txt"
        ),
        ("attachment; filename*=UTF-8''é.txt", "attachment; filename*=UTF-8''%C3%A9.txt"),
        ("attachment; filename=é", "attachment; filename=_; filename*=UTF-8''%C3%A9"),
    ])
    func `non-ASCII text is encoded as ASCII`(text: String, expected: String) {
        #expect(HeaderText.ascii(text) == expected)
    }

    @Test func `long text is split into encoded words at character boundaries`() {
        let words = HeaderText.ascii(String(repeating: "€", count: 40)).split(separator: " ")
        #expect(words.count == 3)
        #expect(words.allSatisfy { $0.utf8.count <= 75 && $0.hasPrefix("=?UTF-8?B?4oKs") })
    }
}
