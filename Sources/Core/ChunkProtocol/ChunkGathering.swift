/// A whole chunk, gathered from copies of which each may have lost some of its frames.
package struct ChunkGathering: Sendable {
    /// As the chunk was written; empty before the first copy came.
    package private(set) var frames: [SealedFrame] = []
    /// Their sealed bytes, as far as they came.
    private var pieces: [[UInt8]?] = []

    package init() {}

    /// Takes what a copy has; all sealed bytes once nothing is missing.
    ///
    /// Copies are the same bytes, so one that was written as something else is passed over. Whether the
    /// bytes are what they should be is for the store to check that takes them.
    ///
    /// - Parameters:
    ///   - bad: the positions of frames that are not in `body`.
    package mutating func take(
        _ frames: [SealedFrame], bad: [UInt16], body: [[UInt8]]
    ) -> [[UInt8]]? {
        if self.frames.isEmpty {
            self.frames = frames
            self.pieces = [[UInt8]?](repeating: nil, count: frames.count)
        }
        guard !frames.isEmpty, frames == self.frames else { return nil }
        if bad.isEmpty { return body }
        let missing = Set(bad.map { Int($0) })
        let bytes = Array(body.joined())
        var start = 0
        for (number, frame) in frames.enumerated() where !missing.contains(number) {
            let end = start + Int(frame.sealedBytes)
            guard end <= bytes.count else { break }
            if self.pieces[number] == nil { self.pieces[number] = Array(bytes[start..<end]) }
            start = end
        }
        let present = self.pieces.compactMap { $0 }
        return present.count == self.pieces.count ? present : nil
    }
}
