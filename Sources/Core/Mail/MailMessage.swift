// Mail builds email messages, and declares the interface that sends them. It does no I/O.
//
// Start with `MailMessage`. `MailTransport` is implemented by `CurlMail`, and by the simulator.

import HTTPSyntax
import Primitives

/// A message with a plain text and an HTML part (RFC 5322, RFC 2046). Any text is safe in it.
@Memberwise public struct MailMessage: Equatable, Sendable {
    /// What the reader sees.
    @Memberwise public struct Body: Equatable, Sendable {
        public let subject: String
        /// Each becomes one line, so that a user's text can't pose as a paragraph of ours.
        public var paragraphs: [String]
        public var button: Button? = nil
        public var footer: String? = nil
    }

    @Memberwise public struct Button: Equatable, Sendable {
        @Label("_") public let title: String
        public let url: String
    }

    /// The part of the `Message-ID` before the `@`, in hexadecimal digits.
    public let id: [UInt8]
    public let date: Timestamp
    @Label("from") public let sender: Mailbox
    public let senderName: String
    @Label("to") public let recipient: Mailbox
    public let replyTo: Mailbox?
    public let body: Body

    /// No base64 text contains an underscore.
    private static let boundary = "=_holdfast"
    private static let base64LineBytes = 57
    /// Keeps a line with an encoded word within 76 characters (RFC 2047 §2).
    private static let encodedWordBytes = 39
    private static let maxPlainHeaderBytes = 68

    /// The message in ASCII, with CR LF after each line.
    public var bytes: [UInt8] {
        var lines = [
            "From: \(Self.header(self.senderName, isName: true))\r\n <\(self.sender)>",
            "To: <\(self.recipient)>",
            "Subject: \(Self.header(self.body.subject, isName: false))",
            "Date: \(HTTPDate.text(self.date).dropLast("GMT".count))+0000",
            "Message-ID: <\(Hex.encode(self.id))@\(self.sender.domain)>",
            // Stops automatic replies (RFC 3834).
            "Auto-Submitted: auto-generated",
            "MIME-Version: 1.0",
            "Content-Type: multipart/alternative; boundary=\"\(Self.boundary)\"",
        ]
        if let replyTo { lines.append("Reply-To: <\(replyTo)>") }
        lines.append("")
        for (type, text) in [("plain", self.text), ("html", self.html)] {
            lines += [
                "--\(Self.boundary)", "Content-Type: text/\(type); charset=utf-8",
                "Content-Transfer-Encoding: base64", "",
            ]
            let bytes = Array(text.utf8)
            lines += bytes.batches(of: Self.base64LineBytes).map { Base64.encode($0) }
        }
        return Array((lines + ["--\(Self.boundary)--", ""]).joined(separator: "\r\n").utf8)
    }

    public var text: String {
        var blocks = self.body.paragraphs.map(Self.line)
        if let button = self.body.button {
            blocks.append("\(Self.line(button.title)):\r\n\(Self.line(button.url))")
        }
        if let footer = self.body.footer { blocks.append("-- \r\n\(Self.line(footer))") }
        return blocks.joined(separator: "\r\n\r\n") + "\r\n"
    }

    /// It loads nothing, and its styles are inline, since mail programs drop style sheets.
    public var html: String {
        let (body, muted) = (self.body, "color:#5b6666;font-size:13px")
        var blocks = body.paragraphs.map { "<p>\(Self.escaped($0))</p>" }
        if let button = body.button {
            blocks.append(
                """
                <p style="margin:24px 0"><a href="\(Self.escaped(button.url))" style="display:\
                inline-block;padding:10px 20px;border-radius:8px;background:#0b6e6a;color:#fff;\
                font-weight:600;text-decoration:none">\(Self.escaped(button.title))</a></p>
                """)
        }
        if let footer = body.footer {
            blocks.append("<p style=\"\(muted)\">\(Self.escaped(footer))</p>")
        }
        return """
            <!DOCTYPE html><html lang="en"><head><meta charset="utf-8">\
            <meta name="viewport" content="width=device-width"></head><body>\
            <div style="max-width:520px;margin:0 auto;padding:16px;overflow-wrap:anywhere;\
            font:16px/1.5 system-ui,sans-serif">\
            <p style="\(muted);font-weight:600">\(Self.escaped(self.senderName))</p>\
            <h1 style="font-size:20px">\(Self.escaped(body.subject))</h1>\
            \(blocks.joined())</div></body></html>\r\n
            """
    }

    /// Replaces line breaks, and the characters that could disguise a file's extension.
    private static func line(_ text: String) -> String {
        var line = String.UnicodeScalarView()
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\0"..<" ", "\u{7f}"..."\u{9f}", "\u{2028}", "\u{2029}": line.append(" ")
            case "\u{202a}"..."\u{202e}", "\u{2066}"..."\u{2069}": line.append("\u{fffd}")
            default: line.append(scalar)
            }
        }
        return String(line)
    }

    private static func escaped(_ text: String) -> String {
        let entities: [Unicode.Scalar: String] = [
            "&": "&amp;", "<": "&lt;", ">": "&gt;", "\"": "&quot;",
        ]
        return Self.line(text).unicodeScalars.map { entities[$0] ?? String($0) }.joined()
    }

    /// Returns a header's text as it is if that is safe, or else as encoded words (RFC 2047).
    private static func header(_ text: String, isName: Bool) -> String {
        let line = Self.line(text)
        let isPlain = line.utf8.allSatisfy { $0 < 0x7f && !"=\"\\".utf8.contains($0) }
        if isPlain, line.utf8.count <= Self.maxPlainHeaderBytes {
            return isName ? "\"\(line)\"" : line
        }
        var words: [[UInt8]] = [[]]
        // A word must not end within a character.
        for bytes in line.unicodeScalars.map(\.utf8) {
            if words[words.count - 1].count + bytes.count > Self.encodedWordBytes {
                words.append([])
            }
            words[words.count - 1] += bytes
        }
        return words.map { "=?utf-8?B?\(Base64.encode($0))?=" }.joined(separator: "\r\n ")
    }
}
