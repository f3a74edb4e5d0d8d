import Catalog
import Cryptography
import Primitives
import Wire

/// Consecutive chunks of one version, and their keys.
///
/// The encoding has only the keys of these chunks. The bucket's key never leaves the process.
package struct ChunkRun: WireMessage, Equatable {
    enum Keys: Equatable, Sendable {
        case derived(bucketKey: SymmetricKey)
        case listed([SymmetricKey])
    }

    /// A limit for decoding. A run has fewer than two rows of chunks.
    private static let maxChunks = 1024

    /// The offset of the first chunk in the object.
    package let start: UInt64
    package let chunks: [ChunkReference]
    private let keys: Keys

    package init(start: UInt64, chunks: [ChunkReference], bucketKey: SymmetricKey) {
        self.start = start
        self.chunks = chunks
        self.keys = .derived(bucketKey: bucketKey)
    }

    private init(start: UInt64, chunks: [ChunkReference], keys: Keys) {
        (self.start, self.chunks, self.keys) = (start, chunks, keys)
    }

    /// Returns at most `maxChunks` chunks, starting with the one that contains `position`.
    ///
    /// The result lists their keys, and no longer has the bucket's.
    package func limited(from position: UInt64, maxChunks: Int) -> ChunkRun {
        var (first, start) = (0, self.start)
        for chunk in self.chunks {
            guard start + UInt64(chunk.plainLength) <= position else { break }
            (first, start) = (first + 1, start + UInt64(chunk.plainLength))
        }
        let kept = self.chunks.indices.dropFirst(first).prefix(maxChunks)
        return ChunkRun(
            start: start, chunks: Array(self.chunks[kept]),
            keys: .listed(kept.map(self.key(ofChunk:))))
    }

    /// The bytes of the object that the run covers.
    package var range: Range<UInt64> {
        self.start..<self.chunks.reduce(self.start) { $0 + UInt64($1.plainLength) }
    }

    /// Returns a request for frames of the chunk that contains `position`, or `nil` if the run has
    /// no such frames or they are in different slices.
    package func request(_ frames: Range<Int>, at position: UInt64) -> FrameRequest? {
        var cursor = SliceCursor(self)
        guard let request = cursor.location(at: position)?.request(frames),
            frames.upperBound <= request.sliceFrames.upperBound
        else { return nil }
        return request
    }

    /// A request for all of the run, or `nil` unless it is a single slice.
    package var wholeRequest: FrameRequest? {
        var cursor = SliceCursor(self)
        guard let first = cursor.location(at: self.start), first.range == self.range else {
            return nil
        }
        return first.request(first.allFrames)
    }

    func key(ofChunk index: Int) -> SymmetricKey {
        switch self.keys {
        case .derived(let bucketKey):
            FrameSealing.key(of: self.chunks[index].name, bucketKey: bucketKey)
        case .listed(let keys): keys[index]
        }
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.start)
        writer.writeArray(self.chunks.indices) { writer, index in
            // Holders and hashes are of no use outside the cluster.
            let chunk = self.chunks[index]
            ChunkReference(
                name: chunk.name, plainLength: chunk.plainLength, sealedLength: chunk.sealedLength
            ).encode(into: &writer)
            writer.writeRaw(self.key(ofChunk: index).bytes)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.start = try reader.read()
        guard self.start < 1 << 62 else {
            throw .invalid(field: "start", offset: reader.offset - 8)
        }
        let rows = try reader.readArray(field: "chunks", limit: Self.maxChunks) {
            reader throws(FormatError) -> (chunk: ChunkReference, key: SymmetricKey) in
            let chunk = try ChunkReference(from: &reader)
            guard let key = SymmetricKey(bytes: Array(try reader.readRaw(SymmetricKey.sizeBytes)))
            else { throw .invalid(field: "key", offset: reader.offset) }
            return (chunk, key)
        }
        self.chunks = rows.map(\.chunk)
        self.keys = .listed(rows.map(\.key))
    }
}
