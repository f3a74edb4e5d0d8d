import Mail
import Primitives
import Testing

@Suite struct MailMessageTests {
    private static func message(_ text: String) throws -> MailMessage {
        MailMessage(
            id: [0xab, 1], date: Timestamp(milliseconds: 784_111_777_000),
            from: try #require(Mailbox("files@example.com")), senderName: text,
            to: try #require(Mailbox("ada@example.org")), replyTo: nil,
            body: .init(
                subject: text, paragraphs: [text], button: .init(text, url: "https://a/?b&\"")))
    }

    private static func lines(_ message: MailMessage) -> [String] {
        String(decoding: message.bytes, as: UTF8.self)
            .split(separator: "\r\n", omittingEmptySubsequences: false).map(String.init)
    }

    @Test(arguments: [
        "a@b\r\nRCPT TO:<c@d>", "a@b>", "<a@b>", "a b@c", "a@b,c@d", "a@", "@b", "a..b@c", "a@b.",
        "\"a\"@b", "a@[10.0.0.1]", "a%b@c", "b!a@c", "ä@b", "a@ä", "a\0@b", "a@b\u{10}",
        String(repeating: "a", count: 65) + "@b",
    ])
    func `an address that could mean more than one mailbox is refused`(text: String) {
        #expect(Mailbox(text) == nil)
    }

    @Test func `a message has the headers that servers require`() throws {
        #expect(Mailbox("O'Neil+x@mail.example-1.org")?.domain == "mail.example-1.org")
        #expect(
            Array(Self.lines(try Self.message("Hi, Ada")).prefix(7)) == [
                "From: \"Hi, Ada\"", " <files@example.com>", "To: <ada@example.org>",
                "Subject: Hi, Ada", "Date: Sun, 06 Nov 1994 08:49:37 +0000",
                "Message-ID: <ab01@example.com>", "Auto-Submitted: auto-generated",
            ])
    }

    @Test(
        arguments: [
            ("Café", nil), ("=?utf-8?Q?x?=", nil), ("a\" <x@y> \"", nil),
            (String(repeating: "a😀é", count: 40), nil), (String(repeating: "a", count: 2_000), nil),
            ("é\r\nBcc: x@y\r\n\r\n.\r\n", "é  Bcc: x@y    .  "),
            ("a\u{202e}gpj.exe", "a\u{fffd}gpj.exe"),
        ] as [(String, String?)])
    func `any text stays within its header, in short ASCII lines`(text: String, shown: String?)
        throws
    {
        let lines = Self.lines(try Self.message(text))
        #expect(lines.allSatisfy { $0.utf8.count <= 76 && $0.utf8.allSatisfy { (32..<127) ~= $0 } })
        let rest = lines.drop { !$0.hasPrefix("Subject: ") }.prefix { !$0.hasPrefix("Date: ") }
        // Each word must be valid UTF-8 by itself.
        let words = try rest.map { line in
            let word = try #require(line.wholeMatch(of: /(?:Subject:)? =\?utf-8\?B\?(.*)\?=/))
            return try #require(String(validating: Base64.decode(word.1) ?? [0xff], as: UTF8.self))
        }
        #expect(words.joined() == shown ?? text)
    }

    @Test func `names can't add markup or paragraphs`() throws {
        let message = try Self.message("<\u{338}a href=x>\n\nb")
        #expect(message.html.contains("<p>&lt;\u{338}a href=x&gt;  b</p>"))
        #expect(message.html.contains("href=\"https://a/?b&amp;&quot;\""))
        #expect(!message.html.contains("href=x>"))
        #expect(message.text.hasPrefix("<\u{338}a href=x>  b\r\n\r\n"))
    }
}
