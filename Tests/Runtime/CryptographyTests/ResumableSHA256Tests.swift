import Cryptography
import Testing

@Suite struct ResumableSHA256Tests {
    @Test(arguments: [0, 1, 55, 56, 63, 64, 65, 128, 300])
    func `a digest that is interrupted at any byte has the same result`(count: Int) {
        let input = (0..<count).map { UInt8(truncatingIfNeeded: $0 * 7) }
        for cut in 0...count {
            var first = ResumableSHA256()
            first.update(input[..<cut])
            var resumed = ResumableSHA256(state: first.state, offset: first.offset)
            resumed.update(input[(cut / 64 * 64)...])
            first.update(input[cut...])
            #expect(first.finish() == SHA256.hash(input))
            #expect(resumed.finish() == SHA256.hash(input))
        }
    }
}
