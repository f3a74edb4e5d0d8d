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

    /// One digest is `lead` bytes ahead. Only a multiple of 64 lets them share their blocks.
    @Test(arguments: [0, 1, 64, 128])
    func `two digests that share a pass have their own results`(lead: Int) {
        let input = (0..<700).map { UInt8(truncatingIfNeeded: $0 * $0 / 7) }
        for step in [1, 63, 64, 65, 128, 200, 700] {
            var (whole, later) = (ResumableSHA256(), ResumableSHA256())
            whole.update(input[..<lead])
            for start in stride(from: lead, to: input.count, by: step) {
                input[start...].prefix(step).withUnsafeBytes { whole.update($0, alongside: &later) }
            }
            #expect(whole.finish() == SHA256.hash(input), "steps of \(step)")
            #expect(later.finish() == SHA256.hash(input[lead...]), "steps of \(step)")
        }
    }
}
