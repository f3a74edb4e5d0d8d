import Placement
import Primitives

/// The format of a fragment, which a store keeps as an ordinary record and can check without a key.
///
/// A chunk's encrypted frames are dealt, whole and in order, into k runs whose counts differ by at
/// most one. Data fragment j has run j, so a healthy range read needs one node. *Stripe* r is frame
/// r of every run, and a parity fragment has one frame per stripe, as long as its longest.
///
/// Before these, frame 0 of every fragment is a header:
///
///     offset  size  field
///          0     1  version, 1
///          1    16  the fragment's name, which includes its code and index
///         17     4  the chunk's frame count n
///         21   8*n  per frame of the chunk: CRC-32C (4), length (4)
enum FragmentFormat {
    private static let version: UInt8 = 1

    static func header(of name: ChunkName, frames: [SealedFrame]) -> ArraySlice<UInt8> {
        var writer = ByteWriter()
        writer.write(Self.version)
        writer.write(name.high)
        writer.write(name.low)
        writer.writeArray(frames) { $1.encode(into: &$0) }
        return writer.bytes[...]
    }

    /// Returns the chunk's frames, or `nil` if the header is malformed.
    static func frames(inHeader header: ArraySlice<UInt8>) -> [SealedFrame]? {
        var reader = ByteReader(header)
        do throws(FormatError) {
            try reader.readVersion(Self.version)
            _ = try reader.readRaw(16)
            return try reader.readArray(field: "frames", limit: SegmentFormat.maxFrames) {
                (reader) throws(FormatError) in try SealedFrame(from: &reader)
            }
        } catch { return nil }
    }
}

extension ErasureCode {
    /// Returns the frames that each data fragment has of a chunk. The longest runs come first.
    public func runs(frameCount: Int) -> [Range<Int>] {
        let (size, longer) = frameCount.quotientAndRemainder(dividingBy: self.dataCount)
        func start(_ run: Int) -> Int { run * size + min(run, longer) }
        return (0..<self.dataCount).map { start($0)..<start($0 + 1) }
    }
}

extension FragmentID {
    /// Returns the frames of the fragment's record that belong to some stripes of a chunk.
    public func frames(ofStripes stripes: Range<Int>, frameCount: Int) -> Range<Int> {
        // A parity fragment has a frame for every stripe, as does run 0, which is the longest.
        let run = self.code.runs(frameCount: frameCount)[self.isParity ? 0 : self.index]
        let present = stripes.clamped(to: 0..<run.count)
        // Frame 0 of the record is its header.
        return present.lowerBound + 1..<present.upperBound + 1
    }
}

/// A chunk or a fragment as a store keeps it.
public struct StoredRecord: Equatable, Sendable {
    public let name: ChunkName
    public let frames: [SealedFrame]
    /// The bytes of each frame.
    public let body: [ArraySlice<UInt8>]

    /// - Parameter frames: The lengths and checksums of `body`. By default they are computed.
    public init(_ name: ChunkName, frames: [SealedFrame]? = nil, body: [ArraySlice<UInt8>]) {
        (self.name, self.body) = (name, body)
        self.frames = frames ?? body.map { $0.withUnsafeBytes { SealedFrame($0) } }
    }

    /// The frames in one buffer.
    public var bytes: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(self.frames.sealedBytes)
        for frame in self.body { bytes += frame }
        return bytes
    }

    /// Cuts one fragment from a whole chunk.
    public func fragment(_ id: FragmentID) -> StoredRecord {
        let (name, runs) = (self.name.with(id), id.code.runs(frameCount: self.frames.count))
        let header = FragmentFormat.header(of: name, frames: self.frames)
        guard id.isParity else {
            return StoredRecord(name, body: [header] + Array(self.body[runs[id.index]]))
        }
        let parity = (0..<runs[0].count).map { stripe -> ArraySlice<UInt8> in
            let frames = runs.map { self.body[$0].dropFirst(stripe).first ?? [] }
            return id.computeFrame(
                length: frames.map(\.count).max() ?? 0, from: frames.enumerated().map { ($0, $1) })
        }
        return StoredRecord(name, body: [header] + parity)
    }

    /// Cuts all fragments from a whole chunk. Returns `nil` unless the last k, which include all
    /// parity, decode to the chunk again.
    public func fragments(_ code: ErasureCode) -> [StoredRecord]? {
        let fragments = code.fragments.map(self.fragment)
        var test = ChunkReassembly(self.name, checksum: self.frames.checksum)
        for fragment in fragments.suffix(code.dataCount) { test.add(StoredCopy(fragment)) }
        return test.chunk() != nil || PlantedBug.wrongParity.isPlanted ? fragments : nil
    }
}
