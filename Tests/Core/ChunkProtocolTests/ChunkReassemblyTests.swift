import ChunkProtocol
import Primitives
import Testing

struct ChunkReassemblyTests {
    private static let bytes: [[UInt8]] = [
        [UInt8](repeating: 1, count: 20), [UInt8](repeating: 2, count: 30),
        [UInt8](repeating: 3, count: 25),
    ]
    private static let frames = bytes.map { frame in
        frame.withUnsafeBytes { SealedFrame($0) }
    }

    /// Returns the body of a copy that lacks some frames, split at an arbitrary offset.
    private func body(without bad: [UInt16]) -> [[UInt8]] {
        let good = Self.bytes.enumerated().filter { !bad.contains(UInt16($0.offset)) }
        let all = Array(good.map(\.element).joined())
        return [Array(all.prefix(7)), Array(all.dropFirst(7))]
    }

    @Test func `one intact copy is enough`() throws {
        var reassembly = ChunkReassembly()
        let body = self.body(without: [])
        #expect(reassembly.add(Self.frames, bad: [], body: body) == body)
        #expect(reassembly.frames == Self.frames)
    }

    @Test func `copies with different bad frames combine into a whole chunk`() throws {
        var reassembly = ChunkReassembly()
        #expect(reassembly.add(Self.frames, bad: [0, 1], body: self.body(without: [0, 1])) == nil)
        #expect(reassembly.add(Self.frames, bad: [1, 2], body: self.body(without: [1, 2])) == nil)
        #expect(
            reassembly.add(Self.frames, bad: [2], body: self.body(without: [2])) == Self.bytes)
    }

    @Test func `a mismatched or truncated copy is ignored`() {
        var reassembly = ChunkReassembly()
        _ = reassembly.add(Self.frames, bad: [2], body: self.body(without: [2]))
        let others = Array(Self.frames.reversed())
        #expect(reassembly.add(others, bad: [], body: self.body(without: [])) == nil)
        #expect(reassembly.add(Self.frames, bad: [0], body: [[2, 2]]) == nil)
    }
}
