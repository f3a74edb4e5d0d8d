import Catalog
import ChunkProtocol
import Cryptography
import ObjectAccess
import Primitives
import SimulatedRuntime
import TestSupport
import Testing

@Suite(.ci) struct SealedChunkTests {
    private let name = ChunkName(high: 3, low: 4)

    private func key(_ byte: UInt8 = 1) throws -> SymmetricKey {
        try #require(SymmetricKey(bytes: [UInt8](repeating: byte, count: 32)))
    }

    @Test(
        .full,
        arguments: [1, 65_535, 65_536, 65_537, 131_072, 200_000],
        [(Bodies.random, false, true), (Bodies.text, true, true), (Bodies.text, false, false)])
    func `every run of frames decrypts to its plaintext`(
        count: Int, form: (body: @Sendable (Int) -> [UInt8], isShorter: Bool, isCompressing: Bool)
    ) throws {
        let plain = form.body(count)
        let chunk = SealedChunk(
            plain, name: self.name, bucketKey: try self.key(), isCompressing: form.isCompressing)
        let layout = try #require(SealedLayout(plainBytes: count))
        let uncompressedBytes = count + layout.frameCount * SealedLayout.tagBytes
        expectEqual(chunk.savedBytes, uncompressedBytes - chunk.joined.count)
        #expect((chunk.savedBytes > count / 2) == (form.isShorter && count > 1))
        for first in 0..<layout.frameCount {
            for end in first + 1...layout.frameCount {
                let opened = try SealedChunk.open(
                    Array(chunk.joined[chunk.frames.sealedRange(ofFrames: first..<end)]),
                    lengths: chunk.frames[first..<end].map(\.sealedBytes), frames: first..<end,
                    of: layout, name: self.name, bucketKey: try self.key())
                let range = first * 65_536..<min(end * 65_536, count)
                let isSame = opened == Array(plain[range])
                #expect(isSame)
            }
        }
    }

    @Test(arguments: [Bodies.random, Bodies.json])
    func `a modified, moved or truncated frame, a wrong name and a wrong key are refused`(
        body: @Sendable (Int) -> [UInt8]
    ) throws {
        let chunk = SealedChunk(body(200_000), name: self.name, bucketKey: try self.key())
        let layout = try #require(SealedLayout(plainBytes: 200_000))
        for frame in 0..<layout.frameCount {
            let range = chunk.frames.sealedRange(ofFrames: frame..<frame + 1)
            for position in [range.lowerBound, range.upperBound - 1] {
                var sealed = chunk.joined
                sealed[position] ^= 0x80
                #expect(throws: ChunkError.notAuthentic(self.name, frame: frame)) {
                    _ = try SealedChunk.open(
                        sealed, lengths: chunk.frames.map(\.sealedBytes),
                        frames: 0..<layout.frameCount, of: layout, name: self.name,
                        bucketKey: try self.key())
                }
            }
        }
        let first = Array(chunk.joined[chunk.frames.sealedRange(ofFrames: 0..<1)])
        let other = ChunkName(high: 3, low: 5)
        for (frames, name, key) in [
            (1..<2, self.name, try self.key()), (0..<1, other, try self.key()),
            (0..<1, self.name, try self.key(2)), (0..<2, self.name, try self.key()),
        ] {
            #expect(throws: ChunkError.notAuthentic(name, frame: frames.lowerBound)) {
                _ = try SealedChunk.open(
                    first, lengths: chunk.frames[frames].map(\.sealedBytes), frames: frames,
                    of: layout, name: name, bucketKey: key)
            }
        }
    }
}

extension SealedChunk {
    fileprivate var joined: [UInt8] { Array(self.sealed.joined()) }

    /// Decrypts a run of frames as a reader does, and throws the error of the first bad one.
    fileprivate static func open(
        _ sealed: [UInt8], lengths: [UInt32], frames: Range<Int>, of layout: SealedLayout,
        name: ChunkName, bucketKey: SymmetricKey
    ) throws(ChunkError) -> [UInt8] {
        let chunk = ChunkReference(
            name: name, plainLength: UInt32(layout.plainBytes), sealedLength: 0)
        let key = FrameSealing.key(of: name, bucketKey: bucketKey)
        guard let request = FrameRequest(frames, of: chunk, key: key) else { throw .missing(name) }
        var assembly = FrameAssembly(request)
        let bad = assembly.take(frames, lengths: lengths.map { Int($0) }, body: [sealed])
        if let first = bad.first { throw first.error }
        return assembly.finish().plain
    }
}
