import Catalog
import Primitives

/// A stretch of an edited body that becomes one chunk, or that a chunk of its predecessor has.
///
/// An editor saves a whole text every two seconds, although only a few bytes differ. To store only
/// those, the body is laid over the previous one's chunks. Each is looked for near its old place,
/// since typing shifts what follows. What lies between the ones that are found is stored anew, in
/// at least two pieces. So the chunk in which somebody types halves with every save.
///
/// Invariants:
///
/// - The pieces cover the body in order, and fit into one row. If they wouldn't, none is reused,
///   which takes about 40 saves at different places.
/// - A chunk is reused only if all its bytes have been compared.
/// - No new piece is shorter than `minBytes`, unless the body is.
///
/// For example, the first save of 960 KB stores 24 chunks of 40 KB. Ada goes on typing in the
/// fifth. Her next saves store 40 KB as two chunks, then 20 KB as two, and from then on 10 KB.
@Memberwise package struct RevisionPiece: Equatable, Sendable {
    package let range: Range<Int>
    /// The index of the previous body's chunk with these bytes, or `nil` if they are new.
    package let reused: Int?

    static let minBytes = 8 << 10
    /// The number of pieces of a body that reuses nothing.
    private static let initialCount = 24
    /// How far from the expected place a chunk is looked for.
    private static let maxShiftBytes = 32 << 10
    /// Bounds the search in repetitive text, in multiples of the chunk's size.
    private static let maxComparisons = 16

    /// Divides a body, given the plaintext of its predecessor's chunks.
    package static func all(of body: [UInt8], reusing chunks: [[UInt8]]) -> [RevisionPiece] {
        var pieces: [RevisionPiece] = []
        var (end, expected) = (0, 0)
        for (index, chunk) in chunks.enumerated() {
            let found: Int? = body.withUnsafeBytes { body in
                chunk.withUnsafeBytes { Self.find($0, in: body, near: expected, from: end) }
            }
            expected = (found ?? expected) + chunk.count
            // A few bytes that were inserted before a chunk are stored together with it.
            guard let start = found, start == end || start - end >= Self.minBytes else { continue }
            pieces += Self.cut(end..<start, of: body.count)
            pieces.append(RevisionPiece(range: start..<expected, reused: index))
            end = expected
        }
        if (1..<Self.minBytes).contains(body.count - end), let last = pieces.popLast() {
            end = last.range.lowerBound
        }
        pieces += Self.cut(end..<body.count, of: body.count)
        return pieces.count <= CatalogLimits.chunksPerRow
            ? pieces : Self.cut(0..<body.count, of: body.count)
    }

    private static func cut(_ range: Range<Int>, of bodyBytes: Int) -> [RevisionPiece] {
        guard !range.isEmpty else { return [] }
        let share = (range.count * Self.initialCount - 1) / bodyBytes + 1
        let count = max(1, min(max(2, share), range.count / Self.minBytes))
        let bounds: [Int] = (0...count).map { range.lowerBound + range.count * $0 / count }
        return (0..<count).map { RevisionPiece(range: bounds[$0]..<bounds[$0 + 1], reused: nil) }
    }

    /// Returns the offset of a chunk's bytes that is nearest to `expected`, and at least `first`.
    private static func find(
        _ chunk: UnsafeRawBufferPointer, in body: UnsafeRawBufferPointer, near expected: Int,
        from first: Int
    ) -> Int? {
        let (size, last) = (chunk.count, body.count - chunk.count)
        var (shift, bytesLeft) = (0, Self.maxComparisons * size)
        while shift <= Self.maxShiftBytes, bytesLeft > 0 {
            let start = expected + shift
            // 0, 1, -1, 2, -2, and so on.
            shift = shift > 0 ? -shift : 1 - shift
            guard first <= start, start <= last else { continue }
            var count = 0
            while count < size, chunk[count] == body[start + count] { count += 1 }
            if count == size { return start }
            bytesLeft -= count
        }
        return nil
    }
}
