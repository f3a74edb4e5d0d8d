import ObjectAccess
import TestSupport
import Testing

@Suite struct RevisionPieceTests {
    /// A body and its chunks, across saves.
    private struct Document {
        var body: [UInt8]
        var chunks: [[UInt8]] = []

        /// Saves the body, checks that the chunks make it up, and returns the new bytes.
        @discardableResult
        mutating func save() -> Int {
            let pieces = RevisionPiece.all(of: self.body, reusing: self.chunks)
            let (old, body) = (self.chunks, self.body)
            self.chunks = pieces.map { piece -> [UInt8] in
                if let index = piece.reused { old[index] } else { Array(body[piece.range]) }
            }
            var joined: [UInt8] = []
            for chunk in self.chunks { joined += chunk }
            expectTrue(joined == body)
            expectTrue(pieces.count <= 64)
            expectTrue(pieces.allSatisfy { $0.range.count >= min(8_192, body.count) })
            return pieces.reduce(0) { $0 + ($1.reused == nil ? $1.range.count : 0) }
        }
    }

    private static func text(_ count: Int, period: Int = .max) -> [UInt8] {
        var (text, state) = ([UInt8](), UInt32(1))
        while text.count < min(count, period) {
            state = state &* 1_664_525 &+ 1_013_904_223
            text.append(UInt8(state >> 25))
        }
        while text.count < count { text += text }
        return Array(text[..<count])
    }

    @Test(.ci, arguments: [1, 13, Int.max], [0, 200_000, -1])
    func `typing stores one short piece, however the text repeats`(period: Int, place: Int) {
        var document = Document(body: Self.text(500_000, period: period))
        expectEqual(document.save(), 500_000)
        var stored: [Int] = []
        for step in 0..<4 {
            let offset = place < 0 ? document.body.count : place + 2 * step
            document.body.insert(contentsOf: [200, 201], at: offset)
            stored.append(document.save())
        }
        // Among equal bytes, a chunk is also found a little too early, and then joins the change.
        let limit = period == 1 ? 21_000 : 17_000
        expectTrue(stored.allSatisfy { $0 < 43_000 } && stored[3] < limit, "\(stored)")
    }

    @Test func `the chunks between two changes are reused`() {
        var document = Document(body: Self.text(100_000))
        document.save()
        document.body.removeSubrange(90_000..<90_010)
        document.body.insert(200, at: 10)
        expectTrue(document.save() < 26_000)
    }

    @Test(.ci) func `a body that would outgrow its row is stored anew`() {
        var document = Document(body: Self.text(600_000))
        document.chunks = (0..<64).map { Array(document.body[(9_375 * $0)..<(9_375 * ($0 + 1))]) }
        expectEqual(document.save(), 0)
        document.body += Self.text(9_000)
        expectEqual(document.save(), 609_000)
    }

    @Test(arguments: [0, 1, 8_191, 16_384, 30_000])
    func `a body may shrink to any size`(count: Int) {
        var document = Document(body: Self.text(40_000))
        document.save()
        document.body.removeLast(40_000 - count)
        expectTrue(document.save() <= 16_384)
    }
}
