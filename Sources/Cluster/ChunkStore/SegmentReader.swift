import ChunkProtocol
import IORuntime
import Primitives

/// Reads records from segments and verifies their checksums.
struct SegmentReader {
    let files: SegmentFiles
    var bypassesPageCache = false

    enum Failure: Error, Equatable {
        case file(FileError)
        /// The location holds no valid record of the chunk.
        case noRecord
    }

    /// Reads a range of a record's frames. Returns each frame's length, or 0 if it is corrupt, and
    /// the concatenated intact frames.
    func frames(
        _ run: Range<Int>, of name: ChunkName, at location: ChunkIndex.Location
    ) throws(Failure) -> (lengths: [UInt32], sealed: [UInt8]) {
        let header = try self.record(of: name, at: location)
        return try self.frames(run, of: OpenRecords.Record(header.frames, at: location))
    }

    /// Does the same without reading the header.
    func frames(
        _ run: Range<Int>, of record: OpenRecords.Record
    ) throws(Failure) -> (lengths: [UInt32], sealed: [UInt8]) {
        guard run.upperBound <= record.frames.count else { throw .noRecord }
        let (range, location) = (record.range(of: run), record.location)
        let sealed = try self.read(
            range.count, from: Int(range.lowerBound - location.offset), of: location)
        return Self.intact(Array(record.frames[run]), in: sealed)
    }

    /// Lets `reader` read a range of a record's frames through the page cache, and returns its
    /// result.
    func offer(
        _ run: Range<Int>, of record: OpenRecords.Record, to reader: StoredFrames.Reader
    ) throws(Failure) -> [UInt8]? {
        guard run.upperBound <= record.frames.count else { throw .noRecord }
        var failure: FileError?
        let stored = record.offer(run) { buffer, offset in
            do throws(FileError) {
                let file = try self.files.file(record.location.segment)
                return try file.read(into: buffer, at: offset) == buffer.count
            } catch {
                failure = error
                return false
            }
        }
        let result = reader(stored)
        // A failing disk can take seconds for each attempt, so it doesn't get a second one.
        if let failure { throw .file(failure) }
        return result
    }

    /// Like `offer`, for all frames of an `UnreadRecords` entry. One request to the disk fetches
    /// them with their header, and bypasses the page cache. `nil` says nothing about the record.
    func offerDirectly(
        _ name: ChunkName, at location: ChunkIndex.Location, to reader: StoredFrames.Reader
    ) throws(Failure) -> [UInt8]? {
        guard location.recordBytes <= UnreadRecords.maxRecordBytes else { return nil }
        let buffer = AlignedBufferPool.shared.take(capacityBytes: Int(location.recordBytes))
        defer { AlignedBufferPool.shared.recycle(buffer) }
        let blocks = buffer.bytes
        let start = SegmentFormat.headerBytes(frameCount: Int(location.frameCount))
        let end = start + Int(location.sealedBytes)
        do throws(FileError) {
            let file = try self.files.file(location.segment)
            guard try file.readBlocks(into: blocks, at: location.offset) >= end else { return nil }
        } catch { throw .file(error) }
        let header = Self.header(Array(blocks[..<start]), location.segment, location.offset)
        guard case .chunk(let record)? = header, record.name == name,
            record.sealedBytes == end - start
        else { return nil }
        let sealed = UnsafeRawBufferPointer(rebasing: blocks[start..<end])
        return reader(
            StoredFrames(
                chunkSealedBytes: location.sealedBytes, frames: record.frames, read: { _ in sealed }
            ))
    }

    /// Reads a record's header and all its frames with one request to the disk.
    func whole(
        _ name: ChunkName, at location: ChunkIndex.Location
    ) throws(Failure) -> (frames: [SealedFrame], bad: [Int], sealed: [UInt8]) {
        let headerBytes = SegmentFormat.headerBytes(frameCount: Int(location.frameCount))
        var bytes = try self.read(headerBytes + Int(location.sealedBytes), of: location)
        let header = Array(bytes.prefix(headerBytes))
        guard case .chunk(let record)? = Self.header(header, location.segment, location.offset),
            record.name == name
        else { throw .noRecord }
        bytes.removeFirst(header.count)
        let (lengths, sealed) = Self.intact(record.frames, in: bytes)
        return (record.frames, lengths.indices.filter { lengths[$0] == 0 }, sealed)
    }

    private static func intact(
        _ frames: [SealedFrame], in sealed: [UInt8]
    ) -> (lengths: [UInt32], sealed: [UInt8]) {
        let intact = FrameChecksums.check([sealed], frames)
        guard intact.contains(false) else { return (frames.map(\.sealedBytes), sealed) }
        var lengths: [UInt32] = []
        var good: [UInt8] = []
        var position = 0
        for (frame, isIntact) in zip(frames, intact) {
            let end = min(position + Int(frame.sealedBytes), sealed.count)
            if isIntact { good.append(contentsOf: sealed[position..<end]) }
            lengths.append(isIntact ? frame.sealedBytes : 0)
            position = end
        }
        return (lengths, good)
    }

    /// Returns whether every frame of a chunk matches its checksum.
    func isIntact(_ name: ChunkName, at location: ChunkIndex.Location) throws(Failure) -> Bool {
        let frames = try self.frames(0..<Int(location.frameCount), of: name, at: location)
        return !frames.lengths.contains(0)
    }

    /// Reads the header of a chunk's record.
    func record(
        of name: ChunkName, at location: ChunkIndex.Location
    ) throws(Failure) -> SegmentFormat.Record {
        let headerBytes = SegmentFormat.headerBytes(frameCount: Int(location.frameCount))
        let header = try self.read(headerBytes, of: location)
        guard case .chunk(let record)? = Self.header(header, location.segment, location.offset),
            record.name == name
        else { throw .noRecord }
        return record
    }

    /// Reads bytes at an offset from the start of a record.
    private func read(
        _ count: Int, from offset: Int = 0, of location: ChunkIndex.Location
    ) throws(Failure) -> [UInt8] {
        do throws(FileError) {
            return try self.files.file(location.segment).read(
                count, at: location.offset + UInt64(offset), fromDevice: self.bypassesPageCache)
        } catch { throw .file(error) }
    }

    /// Parses a header that was read at the given position. Returns `nil` if it is invalid.
    static func header(
        _ bytes: [UInt8], _ segment: UInt64, _ offset: UInt64
    ) -> SegmentFormat.Header? {
        do throws(FormatError) {
            return try SegmentFormat.readHeader(bytes[...], segment: segment, offset: offset)
        } catch {
            return nil
        }
    }
}

/// Iterates over the headers at a segment's block boundaries. Blocking.
///
/// It never looks inside a record that the caller has passed, so content there cannot pose as a
/// header. Elsewhere it relies on the header's checksum, which covers the position.
struct SegmentIterator: Sendable {
    let segment: UInt64
    let file: any File
    /// If set, a block that the device cannot read counts as having no header.
    private let bypassesPageCache: Bool
    /// The file's size when the iteration began.
    let sizeBytes: UInt64
    /// The next boundary to examine.
    private(set) var offset: UInt64
    /// Whether the previous block was unreadable. A dead region gets no further retries, because
    /// each can take a disk seconds.
    private var isInDeadRegion = false

    /// How often a block is read before it counts as unreadable. Skipping a header drops an
    /// acknowledged chunk from the index, so a passing error must not cause that.
    private static let maxReadAttempts = 16

    init(
        _ segment: UInt64, in files: SegmentFiles, from offset: UInt64 = 0,
        bypassesPageCache: Bool = false
    ) throws(FileError) {
        self.segment = segment
        self.bypassesPageCache = bypassesPageCache
        self.file = try files.file(segment)
        self.sizeBytes = try self.file.sizeBytes()
        self.offset = offset
    }

    /// Returns the next valid header and its offset, or `nil` at the end.
    mutating func next() throws(FileError) -> (offset: UInt64, header: SegmentFormat.Header)? {
        while self.offset < self.sizeBytes {
            let offset = self.offset
            let bytes = try self.bytes(at: offset)
            self.offset += UInt64(SegmentFormat.alignment)
            if let header = SegmentReader.header(bytes, self.segment, offset) {
                return (offset, header)
            }
        }
        return nil
    }

    private mutating func bytes(at offset: UInt64) throws(FileError) -> [UInt8] {
        for _ in 0..<(self.isInDeadRegion ? 1 : Self.maxReadAttempts) {
            do throws(FileError) {
                let bytes = try self.file.read(
                    SegmentFormat.maxHeaderBytes, at: offset, fromDevice: self.bypassesPageCache)
                self.isInDeadRegion = false
                return bytes
            } catch {
                guard self.bypassesPageCache, case .system = error else { throw error }
            }
        }
        self.isInDeadRegion = true
        return []
    }

    /// Skips to the end of the record at `offset`.
    mutating func pass(_ header: SegmentFormat.Header, at offset: UInt64) {
        self.offset = max(self.offset, offset + UInt64(header.recordBytes))
    }
}

extension File {
    fileprivate func read(
        _ count: Int, at offset: UInt64, fromDevice: Bool
    ) throws(FileError) -> [UInt8] {
        fromDevice
            ? try self.readDirectly(count, at: offset) : try self.read(count, at: offset)
    }
}
