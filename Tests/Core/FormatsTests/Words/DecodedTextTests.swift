import Formats
import Testing

@Suite struct DecodedTextTests {
    private static let russian = "Счёт за прошлый месяц мы оплатили вчера."
    private static let windows1251 = Self.hex(
        "d1f7b8f220e7e020eff0eef8ebfbe920ece5f1fff620ecfb20eeefebe0f2e8ebe820e2f7e5f0e02e")

    private static func hex(_ text: String) -> [UInt8] {
        let digits = text.compactMap(\.hexDigitValue).map { UInt8($0) }
        return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
    }

    /// Returns the encoding, its source and the text.
    private func read(
        _ bytes: [UInt8], isComplete: Bool = true, hint: DecodedText.Hint? = nil
    ) -> String? {
        DecodedText(bytes, isComplete: isComplete, hint: hint).map {
            "\($0.encoding.name) \($0.source.rawValue) \(String(decoding: $0.utf8, as: UTF8.self))"
        }
    }

    @Test(arguments: [
        ("fffee9005301", "utf-16le mark éœ"), ("feff00e90153", "utf-16be mark éœ"),
        ("efbbbfc3a9", "utf-8 mark é"), ("61003b0062000a00", "utf-16le guessed a;b\n"),
        ("800d0a", "windows-1252 guessed €\r\n"),
        ("e8e69db1e4baac", "utf-8 guessed \u{fffd}東京"),
        ("1b2442456c357e1b2842", "iso-2022-jp guessed 東京"),
        // Notepad's "ANSI" in China and Japan: nextcloud/text#405.
        (
            "d5e2b8f6c8edbcfeb5c4cbb5c3f7cec4bcfecac7d3c3bcc7cac2b1beb1a3b4e6b5c4a1a3",
            "gb18030 guessed 这个软件的说明文件是用记事本保存的。"
        ),
        (
            "82b182ea82cd874094d482cc8381838282c582b7814282e682eb82b582ad82a88ae882a2",
            "shift_jis guessed これは①番のメモです。よろしくお願い"
        ),
        // uchardet takes this for Central European text.
        ("7465726d696ef32e20457374e1206269656e2c", "windows-1252 guessed terminó. Está bien,"),
    ])
    func `the bytes alone decide`(bytes: String, expected: String) {
        #expect(self.read(Self.hex(bytes)) == expected)
    }

    /// nextcloud/text#4691, and microsoft/vscode#33720, #27419 and #49423.
    @Test(arguments: ["äöü⚰", "Created on: 2017年9月2日\n测", "Spécifications", "テスト"])
    func `valid UTF-8 is never taken for something else`(text: String) {
        #expect(self.read(Array(text.utf8)) == "utf-8 guessed \(text)")
    }

    /// nextcloud/files_texteditor#143.
    @Test(arguments: [0, 100_000])
    func `Windows-1251 is recognized after any amount of ASCII`(count: Int) {
        let start = String(repeating: "1;2\n", count: count)
        let text = self.read(Array(start.utf8) + Self.windows1251)
        #expect(text == "windows-1251 guessed \(start)\(Self.russian)")
    }

    @Test(arguments: ["6100", "0100020003000400", "fffe000061000000"])
    func `binary content has no text`(bytes: String) {
        #expect(self.read(Self.hex(bytes)) == nil)
    }

    @Test func `a cut character is dropped only if the file goes on`() throws {
        #expect(self.read(Self.hex("c3a9e8aa"), isComplete: false) == "utf-8 guessed é")
        let hint = DecodedText.Hint.chosen(try #require(TextEncoding(label: "sjis".utf8)))
        let bytes = Self.hex("82a082")
        #expect(self.read(bytes, isComplete: false, hint: hint) == "shift_jis chosen あ")
        #expect(self.read(bytes, hint: hint) == "shift_jis chosen あ\u{fffd}")
    }

    @Test(arguments: [
        "<?xml version='1.0' encoding='KOI8-R'?>", "<!DOCTYPE html>\n<META charset = koi8-r>",
        "<meta http-equiv=\"Content-Type\" content=\"text/html; charset=koi8-r\">",
    ])
    func `a declaration wins over a guess`(start: String) {
        #expect(self.read(Array(start.utf8) + Self.hex("cdc9d2")) == "koi8-r declared \(start)мир")
    }

    @Test(arguments: ["<?xml version='1.0' encoding='utf-8'?>", "Write <meta charset=koi8-r> "])
    func `a declaration that is quoted or doesn't fit is ignored`(start: String) {
        let text = self.read(Array(start.utf8) + Self.windows1251)
        #expect(text == "windows-1251 guessed \(start)\(Self.russian)")
    }

    @Test func `a choice yields to a mark, and an inherited one also to UTF-8`() throws {
        let gbk = try #require(TextEncoding(label: "GB2312".utf8))
        let both = Self.hex("d1a7cfb0")
        #expect(self.read(both, hint: .chosen(gbk)) == "gb18030 chosen 学习")
        #expect(self.read(both, hint: .declared(gbk)) == "gb18030 declared 学习")
        #expect(self.read(both, hint: .inherited(gbk)) == "utf-8 guessed ѧϰ")
        #expect(self.read(Self.hex("d6d0"), hint: .inherited(gbk)) == "gb18030 chosen 中")
        #expect(self.read(Self.hex("efbbbf61"), hint: .chosen(gbk)) == "utf-8 mark a")
    }

    @Test(arguments: ["windows-1252", "windows-1255", "windows-1258", "ibm852"])
    func `an encoding of single bytes has a character for each`(name: String) {
        #expect(TextEncoding(label: name.utf8)?.upperHalf?.unicodeScalars.count == 128)
    }
}
