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

    /// The lines are those of Microsoft 365, Exchange, Postfix, Exim, Amazon SES and Gmail.
    @Test(
        arguments: [
            ("550 5.7.64 Tena", true, .senderRefused(status: "5.7.64")),
            ("550 5.1.8\r\n", true, .senderRefused(status: "5.1.8")),
            ("554 5.2.252 Sen", false, .senderRefused(status: "5.2.252")),
            ("554 5.2.0 STORE", false, .senderRefused(status: "5.2.0")),
            ("550 5.7.60 SMTP", false, .senderRefused(status: "5.7.60")),
            ("550 5.7.1 Unabl", true, .deferred(code: 550)),
            ("450 4.2.0 Greyl", true, .deferred(code: 450)),
            ("451 4.3.0 Error", false, .deferred(code: 451)),
            ("554 5.7.1 Relay", true, .deferred(code: 554)),
            ("550 relay not p", true, .deferred(code: 550)),
            ("554 Message rej", false, .deferred(code: 554)),
            ("550 5.4.5 Daily", false, .senderRefused(status: "5.4.5")),
            ("421 4.3.2", false, .refused(code: 421)),
            ("550 5.1.1 <5.7.", true, .rejected(code: 550)), ("550", true, .deferred(code: 550)),
            ("550 5.2.0 Mailb", true, .rejected(code: 550)),
            ("554 5.7.1 Spam", false, .rejected(code: 554)),
        ] as [(String, Bool, MailError)])
    func `a refusal is permanent only if it concerns this one mail`(
        line: String, isForRecipient: Bool, error: MailError
    ) throws {
        let code = try #require(Int(line.prefix(3)))
        #expect(MailError(reply: code, line: line, isForRecipient: isForRecipient) == error)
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
