import ChunkProtocol
import Primitives
import Testing

struct ChunkGatheringTests {
    private static let bytes: [[UInt8]] = [
        [UInt8](repeating: 1, count: 20), [UInt8](repeating: 2, count: 30),
        [UInt8](repeating: 3, count: 25),
    ]
    private static let frames = bytes.map { frame in
        frame.withUnsafeBytes { SealedFrame($0) }
    }

    /// What a copy sends that has lost some frames, in pieces that end anywhere.
    private func body(without bad: [UInt16]) -> [[UInt8]] {
        let good = Self.bytes.enumerated().filter { !bad.contains(UInt16($0.offset)) }
        let all = Array(good.map(\.element).joined())
        return [Array(all.prefix(7)), Array(all.dropFirst(7))]
    }

    @Test func `a copy that is whole is enough`() throws {
        var gathering = ChunkGathering()
        let body = self.body(without: [])
        #expect(gathering.take(Self.frames, bad: [], body: body) == body)
        #expect(gathering.frames == Self.frames)
    }

    @Test func `copies that have each lost another frame make a whole one`() throws {
        var gathering = ChunkGathering()
        #expect(gathering.take(Self.frames, bad: [0, 1], body: self.body(without: [0, 1])) == nil)
        #expect(gathering.take(Self.frames, bad: [1, 2], body: self.body(without: [1, 2])) == nil)
        #expect(
            gathering.take(Self.frames, bad: [2], body: self.body(without: [2])) == Self.bytes)
    }

    @Test func `a copy of something else, or shorter than it says, brings nothing wrong`() {
        var gathering = ChunkGathering()
        _ = gathering.take(Self.frames, bad: [2], body: self.body(without: [2]))
        let others = Array(Self.frames.reversed())
        #expect(gathering.take(others, bad: [], body: self.body(without: [])) == nil)
        #expect(gathering.take(Self.frames, bad: [0], body: [[2, 2]]) == nil)
    }
}
