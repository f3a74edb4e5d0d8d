import ChunkProtocol
import ChunkStore
import Primitives
import SimulatedRuntime

/// A chunk as an edge would send it: fake encrypted frames and their checksums.
package struct TestChunk: Sendable {
    package let request: PutChunkRequest
    package let sealed: [UInt8]

    package var name: ChunkName { self.request.name }
    package var frameCount: Int { self.request.frames.count }

    /// - Parameter frameLengths: The encrypted lengths, or `nil` for an uncompressed chunk.
    package init(_ number: UInt64, plainBytes: Int = 1000, frameLengths: [Int]? = nil) {
        var generator = SeededGenerator(seed: number)
        let lengths =
            frameLengths
            ?? stride(from: 0, to: plainBytes, by: SealedLayout.frameBytes).map {
                min(plainBytes - $0, SealedLayout.frameBytes) + SealedLayout.tagBytes
            }
        let wanted = lengths.reduce(0, +)
        var sealed = generator.bytes(min(wanted, 4099))
        while sealed.count < wanted { sealed += sealed.prefix(wanted - sealed.count) }
        self.sealed = sealed
        self.request = PutChunkRequest(
            name: ChunkName(high: 7, low: number),
            slot: Slot(rawValue: UInt16(truncatingIfNeeded: number % 5)),
            frames: FrameChecksums.of([sealed], lengths: lengths))
    }

    /// The body split at arbitrary points, as the transport delivers it.
    package var body: [[UInt8]] {
        var pieces: [[UInt8]] = []
        var rest = self.sealed[...]
        while !rest.isEmpty {
            pieces.append(Array(rest.prefix(50_000)))
            rest = rest.dropFirst(50_000)
        }
        return pieces
    }

    package func sealed(frames: Range<Int>) -> [UInt8] {
        Array(self.sealed[self.request.frames.sealedRange(ofFrames: frames)])
    }

    /// Returns the expected answer to a read of these frames, given the corrupt ones.
    package func found(frames: Range<Int>? = nil, bad: Set<Int> = []) -> ReadChunkResponse {
        let lengths = (frames ?? 0..<self.frameCount).map {
            bad.contains($0) ? 0 : self.request.frames[$0].sealedBytes
        }
        return .found(chunkSealedBytes: UInt32(self.sealed.count), frameLengths: lengths)
    }
}

extension ChunkStore {
    package func put(_ chunk: TestChunk) async -> PutChunkResponse {
        await self.put(chunk.request, chunk.body)
    }

    package func read(_ chunk: TestChunk) async -> (ReadChunkResponse, [UInt8]) {
        await self.read(ReadChunkRequest(name: chunk.name, frames: 0..<chunk.frameCount))
    }

    /// Returns whether the store has the whole chunk intact.
    package func holds(_ chunk: TestChunk) async -> Bool {
        let (answer, bytes) = await self.read(chunk)
        return answer == chunk.found() && bytes == chunk.sealed
    }

    /// Submits chunks in order without waiting between them.
    package func putTogether(_ chunks: [TestChunk]) async -> [PutChunkResponse] {
        await withTaskGroup(of: (Int, PutChunkResponse).self) { group in
            for (position, chunk) in chunks.enumerated() {
                group.addTask { (position, await self.put(chunk)) }
            }
            var answers = [PutChunkResponse](repeating: .overloaded, count: chunks.count)
            for await (position, answer) in group { answers[position] = answer }
            return answers
        }
    }
}
