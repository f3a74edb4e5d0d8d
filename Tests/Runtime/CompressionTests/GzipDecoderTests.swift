import Compression
import Testing

@Suite struct GzipDecoderTests {
    private static let text = Array((0..<300).map { "line \($0)\n" }.joined().utf8)
    private static let member = StreamCompressor.compress(Self.text, as: .gzip, level: 6)
    private static let headerBytes = 10

    /// Returns the content, or `nil` if the stream is truncated.
    private func decode(_ input: [UInt8], pieceBytes: Int = 1 << 16, limit: Int = 1 << 16) throws
        -> [UInt8]?
    {
        let decoder = ContentCoding.gzip.makeDecoder()
        var output: [UInt8] = []
        for start in stride(from: 0, to: input.count, by: pieceBytes) {
            decoder.supply(Array(input[start...].prefix(pieceBytes)))
            while case let bytes = try decoder.read(upTo: limit), !bytes.isEmpty {
                output += bytes
            }
        }
        return decoder.isBetweenFrames ? output : nil
    }

    @Test(arguments: [1, 100, 65_536], [1, 7, 65_536])
    func `all members are decoded, however the stream is divided`(pieceBytes: Int, limit: Int)
        throws
    {
        let empty = StreamCompressor.compress([], as: .gzip, level: 1)
        var stream = Self.member
        for _ in 0..<100 { stream += empty }
        let decoded = try self.decode(stream + Self.member, pieceBytes: pieceBytes, limit: limit)
        #expect(decoded == Self.text + Self.text)
    }

    @Test func `a long name and empty blocks are skipped`() throws {
        var stream = Array(Self.member.prefix(Self.headerBytes))
        stream[3] = 0b1000  // FNAME
        stream += [UInt8](repeating: 0x61, count: 1 << 20) + [0]
        for _ in 0..<20_000 { stream += [0, 0, 0, 0xff, 0xff] }
        stream += Self.member.dropFirst(Self.headerBytes)
        #expect(try self.decode(stream) == Self.text)
    }

    @Test func `a member that is cut anywhere is incomplete`() throws {
        for count in 1..<Self.member.count {
            #expect(try self.decode(Array(Self.member.prefix(count))) == nil)
        }
    }

    @Test(arguments: 1...8) func `a wrong checksum or size is refused`(fromEnd: Int) {
        var damaged = Self.member
        damaged[damaged.count - fromEnd] ^= 1
        #expect(throws: CompressionError.self) { try self.decode(damaged) }
    }

    @Test func `zlib streams, bare deflate and padding are refused, also after a member`() {
        let others: [[UInt8]] = [[0x78, 0x9c, 3, 0, 0, 0, 0, 1], [3, 0], [0, 0]]
        for other in others {
            #expect(throws: CompressionError.self) { try self.decode(other) }
            #expect(throws: CompressionError.self) { try self.decode(Self.member + other) }
        }
    }
}
