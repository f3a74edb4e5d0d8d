import ChunkProtocol
import IORuntime
import Primitives

/// Reads the segments of a store that isn't running, without its index and without changing
/// anything. It ignores tombstones and frame checksums: the caller knows which chunks it wants, and
/// authenticates their frames. Every call blocks.
package struct StoppedStore: Sendable {
    private let files: SegmentFiles

    /// - Parameter directory: The store's directory, which contains `segments`.
    package init(_ directory: String, _ fileSystem: any FileSystem) {
        self.files = SegmentFiles(
            files: fileSystem, directory: directory + "/segments", mode: .read)
    }

    /// Returns the segment numbers in ascending order.
    package func segments() throws(FileError) -> [UInt64] { try self.files.numbers() }

    /// Returns a segment's chunk records, except those whose headers are corrupt or unreadable.
    package func chunks(in segment: UInt64) throws(FileError) -> [(name: ChunkName, offset: UInt64)]
    {
        var iterator = try SegmentIterator(segment, in: self.files, bypassesPageCache: true)
        var chunks: [(name: ChunkName, offset: UInt64)] = []
        while let (offset, header) = try iterator.next() {
            iterator.pass(header, at: offset)
            if case .chunk(let record) = header { chunks.append((record.name, offset)) }
        }
        return chunks
    }

    /// Returns the unverified frames of a record, or `nil` if there is no record at `offset`.
    package func copy(at offset: UInt64, in segment: UInt64) throws(FileError) -> StoredCopy? {
        let file = try self.files.file(segment)
        let header = try file.read(SegmentFormat.maxHeaderBytes, at: offset)
        guard case .chunk(let record)? = SegmentReader.header(header, segment, offset) else {
            return nil
        }
        let sealed = try file.read(record.sealedBytes, at: offset + UInt64(record.headerBytes))
        return StoredCopy(record.name, frames: record.frames, body: sealed)
    }
}
