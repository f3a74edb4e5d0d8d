import CachePolicy
import Catalog
import ChunkProtocol

/// Maps ascending object offsets to slices.
struct SliceCursor: Sendable {
    /// The location of a slice. The last slice of a chunk may be short.
    struct Location: Sendable {
        fileprivate let run: ChunkRun
        /// The index of the chunk within the run.
        fileprivate let index: Int
        let key: SliceKey
        /// The slice's byte range in the object.
        let range: Range<UInt64>

        var chunk: ChunkReference { self.run.chunks[self.index] }

        var chunkStart: UInt64 {
            self.range.lowerBound - UInt64(self.key.slice * SliceCache.sliceBytes)
        }

        /// Returns the chunk's frames that cover a range of the object.
        func frames(covering wanted: Range<UInt64>) -> Range<Int> {
            let start = Int(wanted.lowerBound - self.chunkStart)
            let frameBytes = SealedLayout.frameBytes
            return start / frameBytes..<(start + wanted.count + frameBytes - 1) / frameBytes
        }

        var allFrames: Range<Int> { self.frames(covering: self.range) }

        /// Returns the range of the object that some of the slice's frames hold.
        func bytes(of frames: Range<Int>) -> Range<UInt64> {
            let start = self.chunkStart + UInt64(frames.lowerBound * SealedLayout.frameBytes)
            return (start..<self.range.upperBound).prefix(frames.count * SealedLayout.frameBytes)
        }

        /// Returns a request for frames of the chunk, or `nil` if it lacks one. This may derive a
        /// key, which a cache hit should avoid.
        func request(_ frames: Range<Int>) -> FrameRequest? {
            var request = FrameRequest(
                frames, of: self.chunk, at: self.chunkStart, key: self.run.key(ofChunk: self.index))
            request?.following = self.run.chunks.dropFirst(self.index + 1)
            return request
        }

        /// Returns a request for the frames that cover a range of the slice.
        func request(covering wanted: Range<UInt64>) throws -> FrameRequest {
            guard let request = self.request(self.frames(covering: wanted)) else {
                throw self.invalidSize
            }
            return request
        }

        var invalidSize: AccessError { .broken("chunk \(self.key.chunk) has an invalid size") }
    }

    private let run: ChunkRun
    private var index = 0
    private var start: UInt64

    init(_ run: ChunkRun) {
        self.run = run
        self.start = run.start
    }

    /// Returns the slice at `position`, or `nil` if that is past the run or before the current
    /// chunk.
    mutating func location(at position: UInt64) -> Location? {
        guard position >= self.start else { return nil }
        while self.index < self.run.chunks.count {
            let chunk = self.run.chunks[self.index]
            let end = self.start + UInt64(chunk.plainLength)
            if position < end {
                let sliceBytes = UInt64(SliceCache.sliceBytes)
                let slice = (position - self.start) / sliceBytes
                let sliceStart = self.start + slice * sliceBytes
                return Location(
                    run: self.run, index: self.index,
                    key: SliceKey(chunk: chunk.name, slice: Int(slice)),
                    range: sliceStart..<min(sliceStart + sliceBytes, end))
            }
            self.start = end
            self.index += 1
        }
        return nil
    }
}
