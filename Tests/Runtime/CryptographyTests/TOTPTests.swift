import Cryptography
import Primitives
import Testing

@Suite struct TOTPTests {
    private let codes = TOTP(secret: Array("12345678901234567890".utf8))

    /// RFC 6238, Appendix B, without the first two of eight digits.
    @Test(
        arguments: [
            (59, "287082"), (1_111_111_109, "081804"), (1_234_567_890, "005924"),
            (2_000_000_000, "279037"), (20_000_000_000, "353130"),
        ] as [(Int64, String)])
    func `codes are those of the specification`(seconds: Int64, code: String) {
        #expect(self.codes.code(of: UInt64(seconds / 30)) == code)
        let time = Timestamp(milliseconds: seconds * 1_000)
        #expect(self.codes.step(of: code, at: time) == UInt64(seconds / 30))
    }

    @Test func `a clock may be half a minute off, and no more`() {
        let code = self.codes.code(of: 100)
        for (step, isValid) in [(98, false), (99, true), (100, true), (101, true), (102, false)] {
            let time = Timestamp(milliseconds: Int64(step) * 30_000)
            #expect((self.codes.step(of: code, at: time) != nil) == isValid)
        }
    }

    @Test(arguments: [("", ""), ("f", "MY"), ("foobar", "MZXW6YTBOI"), ("fooba", "MZXW6YTB")])
    func `base 32 is that of RFC 4648, without padding`(plain: String, text: String) {
        #expect(Base32.encode(Array(plain.utf8)) == text)
        #expect(Base32.decode(text.lowercased() + "====") == Array(plain.utf8))
    }
}
