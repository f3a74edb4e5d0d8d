/// Reassembles a chunk from copies that may each have corrupt frames.
public struct ChunkReassembly: Sendable {
    /// The chunk's frames as written. Empty until the first copy is added.
    public private(set) var frames: [SealedFrame] = []
    /// The encrypted bytes of each frame received so far.
    private var received: [[UInt8]?] = []

    public init() {}

    /// Adds the intact frames of one copy.
    ///
    /// All copies are identical, so one with a different frame list is ignored. The bytes are not
    /// verified here; the store that receives them does that.
    ///
    /// - Parameter bad: The indexes of the frames that are missing from `body`.
    /// - Returns: The chunk's encrypted bytes, or `nil` if frames are still missing.
    public mutating func add(
        _ frames: [SealedFrame], bad: [UInt16], body: [[UInt8]]
    ) -> [[UInt8]]? {
        if self.frames.isEmpty {
            self.frames = frames
            self.received = [[UInt8]?](repeating: nil, count: frames.count)
        }
        guard !frames.isEmpty, frames == self.frames else { return nil }
        if bad.isEmpty { return body }
        let missing = Set(bad.map { Int($0) })
        let bytes = Array(body.joined())
        var start = 0
        for (number, frame) in frames.enumerated() where !missing.contains(number) {
            let end = start + Int(frame.sealedBytes)
            guard end <= bytes.count else { break }
            if self.received[number] == nil { self.received[number] = Array(bytes[start..<end]) }
            start = end
        }
        let present = self.received.compactMap { $0 }
        return present.count == self.received.count ? present : nil
    }
}
