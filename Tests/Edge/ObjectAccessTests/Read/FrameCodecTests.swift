import Cryptography
import ObjectAccess
import Primitives
import TestSupport
import Testing

@Suite struct FrameCodecTests {
    private static let chunk = ChunkName(high: 0x0102_0304, low: 5)

    private func codec(_ keyByte: UInt8 = 7) throws -> FrameCodec {
        let key = try #require(SymmetricKey(bytes: [UInt8](repeating: keyByte, count: 32)))
        return FrameCodec(chunk: Self.chunk, bucketKey: key)
    }

    @Test(arguments: [
        ("text", Bodies.text(4096), true), ("random", Bodies.random(4096), false),
        ("zeros", Bodies.zeros(65_536), true), ("one byte", [9], false), ("nothing", [], false),
    ])
    func `a frame round-trips, and its sealed size shows whether it is compressed`(
        name: String, plain: [UInt8], isShorter: Bool
    ) throws {
        let codec = try self.codec()
        let sealed = codec.sealWhole(plain, isCompressing: true)
        expectEqual((sealed.count < plain.count + FrameCodec.tagBytes), isShorter)
        expectEqual(codec.openWhole(sealed, plainBytes: plain.count), plain)
        let stored = codec.sealWhole(plain, isCompressing: false)
        expectEqual(stored.count, plain.count + FrameCodec.tagBytes)
        expectEqual(codec.openWhole(stored, plainBytes: plain.count), plain)
    }

    @Test func `a frame opens only with the right size and key, and unmodified`() throws {
        let codec = try self.codec()
        let plain = Bodies.text(4096)
        let sealed = codec.sealWhole(plain, isCompressing: true)
        for plainBytes in [
            0, 1, sealed.count - FrameCodec.tagBytes, 4095, 4097, 65_536, 65_537, -1,
        ] {
            expectNil(codec.openWhole(sealed, plainBytes: plainBytes))
        }
        try expectNil(self.codec(8).openWhole(sealed, plainBytes: 4096))
        for place in stride(from: 0, to: sealed.count, by: 11) {
            var changed = sealed
            changed[place] ^= 0x10
            expectNil(codec.openWhole(changed, plainBytes: 4096))
            expectNil(codec.openWhole(Array(sealed[..<place]), plainBytes: 4096))
        }
    }

    /// A key holder can seal anything, so decompression must reject invalid data after
    /// authentication.
    @Test func `authentic bytes that are not one compressed frame are refused`() throws {
        let key = try #require(SymmetricKey(bytes: [UInt8](repeating: 7, count: 32)))
        let sealing = FrameSealing(bucketKey: key, chunk: Self.chunk)
        let text = Bodies.text(1000)
        var sealed = [UInt8](repeating: 0, count: text.count + FrameCodec.tagBytes)
        _ = text.withUnsafeBytes { text in
            sealed.withUnsafeMutableBytes {
                sealing.seal(text, number: 0, isLast: true, plainBytes: 1001, into: $0)
            }
        }
        try expectNil(self.codec().openWhole(sealed, plainBytes: 1001))
        try expectNil(self.codec().openWhole(sealed, plainBytes: 1000))
    }
}
