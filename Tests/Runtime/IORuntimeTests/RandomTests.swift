import CLinux
import Primitives
import Testing

@Suite struct RandomTests {
    /// The expected values are from Python's `hashlib.shake_256`.
    @Test func `the same bytes from the kernel give unrelated bytes at another cycle count`() {
        let key = [UInt8](repeating: 0, count: 32)
        var bytes = [UInt8](repeating: 0, count: 8)
        for (cycles, expected) in ["49ab483a584ab590", "5b8d39c9cebb7809"].enumerated() {
            _ = holdfast_mix_random(key, UInt64(cycles), &bytes, 8)
            #expect(Hex.encode(bytes) == expected)
        }
    }
}
