import Compression
import Primitives
import Testing

/// Real gzip and zstd decoders check the output in `Tests/EndToEnd/cli/test_compression.py`.
@Suite struct CompressionTests {
    private static let text = Array((0..<5_000).map { "line \($0)\n" }.joined().utf8)
    private static let magic: [UInt8] = [0x28, 0xb5, 0x2f, 0xfd]

    /// Returns a frame of one repeated byte that asks for a window of 2^`windowLog` bytes.
    private static func frame(windowLog: UInt8) -> [UInt8] {
        Self.magic + [0, (windowLog - 10) << 3, 0b1011, 0, 0, 7]
    }

    private func decode(
        _ input: [UInt8], pieceBytes: Int = 1 << 20, limit: Int = 1 << 16
    ) throws -> (bytes: [UInt8], isComplete: Bool) {
        let decoder = ZstdDecoder()
        var output: [UInt8] = []
        for start in stride(from: 0, to: input.count, by: pieceBytes) {
            decoder.supply(Array(input[start...].prefix(pieceBytes)))
            while case let bytes = try decoder.read(upTo: limit), !bytes.isEmpty {
                output += bytes
            }
        }
        return (output, decoder.isBetweenFrames)
    }

    @Test(arguments: [(1, 1 << 16), (1 << 20, 7), (100, 1_000)])
    func `a stream of frames decodes however it is divided`(pieceBytes: Int, limit: Int) throws {
        var compressor = StreamCompressor(.zstd, level: 3)
        let skippable: [UInt8] = [0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 9, 9]
        var stream = compressor.compress(Self.text[..<30_000], isLast: false) + skippable
        stream += compressor.compress(Self.text[30_000...], isLast: true)
        let decoded = try self.decode(stream, pieceBytes: pieceBytes, limit: limit)
        #expect(decoded.bytes == Self.text && decoded.isComplete)
    }

    @Test func `an empty body is a complete frame`() throws {
        let stream = StreamCompressor.compress([], as: .zstd, level: 3)
        let decoded = try self.decode(stream)
        #expect(!stream.isEmpty && decoded.bytes.isEmpty && decoded.isComplete)
    }

    @Test func `a truncated frame is incomplete`() throws {
        let frame = Zstd.compress(Self.text[...], level: 1)
        for count in [1, 5, frame.count / 2, frame.count - 1] {
            #expect(try !self.decode(Array(frame.prefix(count))).isComplete)
        }
    }

    @Test func `a window may have 8 MiB and no more`() throws {
        #expect(try self.decode(Self.frame(windowLog: 23)).bytes == [7])
        #expect(throws: CompressionError.self) { try self.decode(Self.frame(windowLog: 24)) }
    }

    @Test(arguments: [0x25, 0x26, 0x27, 0x1f] as [UInt8])
    func `legacy formats and other bytes are refused, also after a frame`(first: UInt8) {
        let other = [first] + Self.frame(windowLog: 23).dropFirst()
        #expect(throws: CompressionError.self) { try self.decode(other) }
        #expect(throws: CompressionError.self) {
            try self.decode(Self.frame(windowLog: 23) + other)
        }
    }

    @Test func `damaged frames never trap`() {
        var generator = SeededGenerator(seed: 1)
        let frame = Zstd.compress(Self.text[..<3_000], level: 3)
        let failures = (0..<300).count { _ in
            var damaged = frame
            damaged[Int(generator.next() % UInt64(frame.count))] ^= 1 << (generator.next() % 8)
            do { return try !self.decode(damaged).isComplete } catch { return true }
        }
        #expect(failures > 0)
    }
}
