import Primitives
import Testing

@Suite struct StringBytesTests {
    /// U+FE0F and U+0301 join the character before them, and U+0600 joins the one after it.
    @Test(arguments: ["\u{FE0F} Album", "\u{301}", "a\u{600}"])
    func `a separator is found next to a character that joins it`(name: String) {
        let path = "music/\(name)/"
        #expect(path.splitBytes(separator: "/").map(String.init) == ["music", name])
        #expect(path.hasBytePrefix("music/") && path.hasByteSuffix("/"))
        #expect(path.withoutTrailingSlash == "music/\(name)")
        #expect(path.firstByteIndex(of: "/").map { path[..<$0] } == "music")
        #expect(path.lastByteIndex(of: "/").map { path[..<$0] } == "music/\(name)")
        #expect("\(name).JPG".fileExtension == "jpg")
    }

    @Test func `an extension is lowercased, also beyond ASCII`() {
        let names = ["a.txt", "a.b.Txt", "a.É", "a.", ".profile", "a"]
        let expected: [String?] = ["txt", "txt", "é", "", nil, nil]
        #expect(names.map { $0.fileExtension } == expected)
    }

    @Test func `appending grows a buffer, and leaves its copies unchanged`() {
        var text: [UInt8] = []
        text.append(literal: "")
        text.append(pattern: "00:00") { $0.overwrite(3..<5, withDigitsOf: 107) }
        let copy = text
        text.append(bytes: copy)
        Hex.append(Array(repeating: 0x9a, count: 33), to: &text)
        PercentCoding.append(Array(" a/é".utf8), to: &text)
        let expected = "00:0700:07" + String(repeating: "9a", count: 33) + "%20a%2F%C3%A9"
        #expect(text == Array(expected.utf8))
        #expect(copy == Array("00:07".utf8))
    }

    @Test func `a word is found after a false start, before a mark, and not beyond the end`() {
        #expect("aaab\u{301}".containsBytes("aab"))
        #expect(!"baa".containsBytes("aab"))
    }

    @Test func `prefixes in different normal forms differ`() {
        #expect(!"e\u{301}/a".hasBytePrefix("\u{E9}/"))
    }

    @Test(arguments: ["", "/", "a", "//a//é/", "a/b/c", "/a long name/and another/"])
    func `a text is split like a collection of its bytes`(text: String) {
        let part: Substring = "x/\(text)/y".dropFirst(2).dropLast(2)
        for maxSplits in [0, 1, 2, Int.max] {
            for omits in [false, true] {
                let expected: [[UInt8]] = Array(text.utf8)
                    .split(separator: 0x2f, maxSplits: maxSplits, omittingEmptySubsequences: omits)
                    .map { Array($0) }
                let parts = part.splitBytes(
                    separator: "/", maxSplits: maxSplits, omittingEmptySubsequences: omits)
                #expect(parts.map { Array($0.utf8) } == expected)
            }
        }
    }

    @Test(arguments: [0, 9, 10, 35, 36, 10_000_000_000_000_000_000, .max] as [UInt64])
    func `appended digits are those of the standard library`(number: UInt64) {
        for radix in [10, 16, 36] {
            var text: [UInt8] = [0x78]
            text.append(digitsOf: number, radix: UInt64(radix), width: 2)
            #expect(text == Array(("x" + String(number, radix: radix, width: 2)).utf8))
        }
        for large in [UInt128(number), UInt128(number) * UInt128(number), .max - UInt128(number)] {
            var text: [UInt8] = []
            text.append(decimal: large)
            #expect(text == Array(String(large).utf8))
        }
    }
}
