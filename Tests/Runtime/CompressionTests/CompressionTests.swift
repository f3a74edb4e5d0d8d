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

    /// Returns 128 KiB of noise, and 128 KiB of three-byte matches whose typical distance changes
    /// every 512 bytes. zstd's block splitter would divide the second half about 200 times.
    private static func shortMatches() -> [UInt8] {
        var generator = SeededGenerator(seed: 1)
        var bytes = (0..<128 << 10).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
        for section in 1...256 {
            let minDistance = 64 << Int(generator.next() % 11)
            while bytes.count < (128 << 10) + 512 * section {
                let distance = minDistance + Int(generator.next() % UInt64(minDistance - 4))
                for _ in 0..<3 { bytes.append(bytes[bytes.count - distance]) }
            }
        }
        return Array(bytes.prefix(256 << 10))
    }

    /// Counts the blocks of a frame with a single segment and a four-byte size (RFC 8878 §3.1.1).
    private static func blockCount(of frame: [UInt8]) -> Int {
        var (offset, count) = (9, 0)
        while offset < frame.count {
            let header = frame[offset..<offset + 3].reversed().reduce(0) { $0 << 8 | Int($1) }
            let isRun = (header >> 1) & 3 == 1
            offset += 3 + (isRun ? 1 : header >> 3)
            count += 1
        }
        return count
    }

    @Test(arguments: [12, 13, 15, 19])
    func `no level uses the block splitter that overflows its array`(level: Int) throws {
        let content = Self.shortMatches()
        let frame = Zstd.compress(content[...], level: level)
        // Since 1.5.7, another splitter may cut the second half into blocks of at least 8 KiB.
        #expect(Self.blockCount(of: frame) <= 17)
        #expect(try self.decode(frame).bytes == content)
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
