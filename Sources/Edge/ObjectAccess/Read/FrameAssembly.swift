import ChunkProtocol
import Cryptography
import Primitives

/// Assembles the plain bytes of consecutive frames from the answers of one or several stores.
/// Accepts only frames whose authentication tag is right.
package struct FrameAssembly {
    private let places: FramePlaces
    private var plain: [UInt8] = []
    /// For each frame, whether it has arrived. Empty until the first answer.
    private var isProven: [Bool] = []

    package init(
        _ frames: Range<Int>, of layout: SealedLayout, name: ChunkName, bucketKey: SymmetricKey
    ) {
        self.places = FramePlaces(
            frames: frames, layout: layout, name: name,
            codec: FrameCodec(chunk: name, bucketKey: bucketKey))
    }

    /// Decrypts the answer of one store, each frame into its place.
    ///
    /// - Parameters:
    ///   - asked: the frames that the store was asked for, a part of this run.
    ///   - lengths: the sealed size of each frame; 0 if its checksum was wrong on the store's disk.
    ///   - body: the frames with a size, in order, in pieces of any size.
    /// - Returns: the frames of `asked` that the answer lacks, and why.
    package mutating func take(
        _ asked: Range<Int>, lengths: [Int], body: [[UInt8]]
    ) -> [(frame: Int, error: ChunkError)] {
        guard lengths.count == asked.count,
            lengths.reduce(0, +) == body.reduce(0, { $0 + $1.count })
        else { return asked.map { ($0, .notAuthentic(self.places.name, frame: $0)) } }
        let sent = SentFrames(frames: asked, lengths: lengths, body: body)
        let places = self.places
        var proven = self.isProven
        var bad: [(frame: Int, error: ChunkError)] = []
        if proven.isEmpty {
            proven = [Bool](repeating: false, count: places.frames.count)
            let size = places.plainRange.count
            self.plain = [UInt8](unsafeUninitializedCapacity: size) { output, count in
                let output = UnsafeMutableRawBufferPointer(output)
                bad = places.fill(output, with: sent, &proven)
                // Clear the places of missing frames, which have old memory.
                for (place, isThere) in proven.enumerated() where !isThere {
                    places.room(for: places.frames.lowerBound + place, in: output)
                        .initializeMemory(as: UInt8.self, repeating: 0)
                }
                count = size
            }
        } else {
            self.plain.withUnsafeMutableBytes { bad = places.fill($0, with: sent, &proven) }
        }
        self.isProven = proven
        return bad
    }

    /// Returns all bytes. Every frame must have arrived.
    package consuming func finish() -> [UInt8] {
        invariant(self.isProven.allSatisfy(\.self), "only proven frames are handed out")
        return self.plain
    }
}

/// The answer of one store.
private struct SentFrames {
    let frames: Range<Int>
    let lengths: [Int]
    let body: [[UInt8]]
}

/// The place of each frame in the run, and the keys to decrypt it.
private struct FramePlaces {
    let frames: Range<Int>
    let layout: SealedLayout
    let name: ChunkName
    let codec: FrameCodec

    /// The range of the run in the chunk's plain bytes.
    var plainRange: Range<Int> {
        let first = self.layout.plainRange(ofFrame: self.frames.lowerBound)
        let last = self.layout.plainRange(ofFrame: self.frames.upperBound - 1)
        return first.lowerBound..<last.upperBound
    }

    func room(
        for frame: Int, in output: UnsafeMutableRawBufferPointer
    ) -> UnsafeMutableRawBufferPointer {
        let range = self.layout.plainRange(ofFrame: frame)
        let start = range.lowerBound - self.plainRange.lowerBound
        return UnsafeMutableRawBufferPointer(rebasing: output[start..<start + range.count])
    }

    /// Decrypts the frames that have not arrived before into their places.
    func fill(
        _ output: UnsafeMutableRawBufferPointer, with sent: SentFrames, _ proven: inout [Bool]
    ) -> [(frame: Int, error: ChunkError)] {
        var bad: [(frame: Int, error: ChunkError)] = []
        var cursor = PieceCursor(sent.body)
        for (frame, length) in zip(sent.frames, sent.lengths) {
            guard length > 0 else {
                bad.append((frame, .checksumMismatch(self.name, frame: frame)))
                continue
            }
            let place = frame - self.frames.lowerBound
            let isThere = proven[place]
            let isOpen = cursor.withNext(length) { sealed in
                isThere
                    || self.codec.open(
                        sealed, number: frame, isLast: frame == self.layout.frameCount - 1,
                        into: self.room(for: frame, in: output))
            }
            if isOpen {
                proven[place] = true
            } else {
                bad.append((frame, .notAuthentic(self.name, frame: frame)))
            }
        }
        return bad
    }
}

/// Reads consecutive bytes of several pieces. Copies only bytes that cross a border between two.
private struct PieceCursor {
    private let pieces: [[UInt8]]
    private var piece = 0
    private var offset = 0

    init(_ pieces: [[UInt8]]) { self.pieces = pieces }

    /// Passes the next `count` bytes to `use`. There must be as many.
    mutating func withNext<Value>(
        _ count: Int, _ use: (UnsafeRawBufferPointer) -> Value
    ) -> Value {
        while self.offset == self.pieces[self.piece].count {
            self.piece += 1
            self.offset = 0
        }
        let here = self.pieces[self.piece]
        if here.count - self.offset >= count {
            defer { self.offset += count }
            return here.withUnsafeBytes {
                use(UnsafeRawBufferPointer(rebasing: $0[self.offset..<self.offset + count]))
            }
        }
        var joined: [UInt8] = []
        joined.reserveCapacity(count)
        while joined.count < count {
            let part = self.pieces[self.piece][self.offset...].prefix(count - joined.count)
            joined.append(contentsOf: part)
            self.offset += part.count
            if self.offset == self.pieces[self.piece].count {
                self.piece += 1
                self.offset = 0
            }
        }
        return joined.withUnsafeBytes(use)
    }
}
