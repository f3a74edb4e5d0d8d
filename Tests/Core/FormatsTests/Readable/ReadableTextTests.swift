import Formats
import Testing

@Suite struct ReadableTextTests {
    private static let mime = "MIME-Version: 1.0\r\n"
    private static let multipart = "\(mime)Content-Type: multipart/"
    private static let samples: [(String, String?)] = [
        (
            "Subject: =?koi8-r?B?896j1A==?=\r\nX-Spam: no\r\nFrom: =?ISO-8859-1?Q?Zo=EB_A?= <z>\r\n"
                + "Content-Type: text/plain; charset=windows-1251\r\n"
                + "Content-Transfer-Encoding: BASE64\r\n\r\nz/Do\r\n4uXy\r\n",
            "From: Zoë A <z>\nSubject: Счёт\n\nПривет\n"
        ),
        ("Subject: =?utf-8?Q?a=C3?=\n =?utf-8?Q?=A4=0Ab?= c\n\nd", "Subject: aä b c\n\nd\n"),
        ("Content-Transfer-Encoding: quoted-printable\n\nGr=C3=BC= \r\n=c3=9Fe =x", "Grüße =x\n"),
        ("\(multipart)alternative; boundary=b\n\n--b\n\none\n--b\n\ntwo\n--b--\n", "one\n"),
        (
            "\(multipart)alternative; boundary=b\n\n--b\n\n-\n--b\nContent-Type: text/html\n\n"
                + "<p>one</p><p>two",
            "one\n\ntwo\n"
        ),
        (
            "\(multipart)mixed;\n boundary=\"b\"\n\nunseen\n--b\n\n--bb\n--b\n"
                + "Content-Type: image/png; name*0*=utf-8''%C3%A4; name*1=.png\n\nAAAA\n--b\n"
                + "Content-Type: message/rfc822\n\nSubject: inner\n\nc\n--b--\nunseen",
            "--bb\n\nAttachment: ä.png\n\nSubject: inner\n\nc\n"
        ),
        ("\(multipart)mixed; boundary=b\n\nno parts", "no parts\n"),
        (
            "From a\n\(mime)To: b\n\nc\n\nFrom here\n\nFrom d\nTo: e\n\nf",
            "To: b\n\nc\n\nFrom here\n\nTo: e\n\nf\n"
        ),
        (
            "<!DOCTYPE html><style>p{}</style><!-- > --><a b='>'>Gr&uuml;&shy;&#223;e</a>"
                + "<td>1 < 2&nbsp;&#x80; &c; <SCRIPT>'<b>'</script>",
            "Grüße 1 < 2 € &c; "
        ),
        (
            "BEGIN:VCARD\r\nN;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:M=C3=\r\n=BCller\r\n"
                + "PHOTO;ENCODING=b:AAAA\r\n AAAA\r\n",
            "BEGIN:VCARD\nN:Müller\n"
        ),
        (
            "BEGIN:VCALENDAR\nSUMMARY:Den\n tist\\, at\\nten",
            "BEGIN:VCALENDAR\nSUMMARY:Dentist, at ten\n"
        ),
        (#"{ "a": "caf\u00e9\nb\\u0041 \ud83d\ude00"}"#, #"{ "a": "café b\u0041 😀"}"#),
        ("From: Ada\nSubject: a note\nBudget: 5\n\nb", nil), ("[paths]\na=C:\\new", nil),
        ("<?xml version=\"1.0\"?><a b=\"c\"/>", nil), ("", nil),
    ]

    @Test(arguments: Self.samples)
    func `encodings and markup are removed, and other text is left alone`(
        content: String, text: String?
    ) {
        let found = ReadableText.utf8(of: Array(content.utf8), isComplete: true)
        #expect(found.map { String(decoding: $0, as: UTF8.self) } == text)
    }

    @Test(arguments: Self.samples.map(\.0))
    func `a file that is cut anywhere gives valid UTF-8`(content: String) {
        for count in 0..<content.utf8.count {
            let text = ReadableText.utf8(of: Array(content.utf8.prefix(count)), isComplete: false)
            #expect(String(validating: text ?? [], as: UTF8.self) != nil)
        }
    }

    @Test func `a header that is converted twice grows at most threefold`() throws {
        let word = [UInt8](repeating: 0x80, count: PlainText.maxBytes - 100)
        let mail = Array("\(Self.mime)Subject: =?cp1252?q?".utf8) + word + Array("?=\n\n".utf8)
        let count = try #require(ReadableText.utf8(of: mail, isComplete: true)).count
        #expect(count <= 3 * PlainText.maxBytes)
    }

    @Test func `the text of a mail that is nested too deeply is kept`() throws {
        let levels = String(repeating: "Content-Type: message/rfc822\n\n", count: 2_000)
        let mail = Array("\(Self.mime)\(levels)walrus".utf8)
        let text = try #require(ReadableText.utf8(of: mail, isComplete: true))
        #expect(text.suffix(7).elementsEqual("walrus\n".utf8))
    }
}
