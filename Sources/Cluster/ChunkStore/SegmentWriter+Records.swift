import ChunkProtocol
import IORuntime
import Primitives
import Telemetry

extension ChunkBody {
    /// Returns the headroom of a chunk's `AlignedBody`, or `nil` if it is too small for one.
    package static func headroomBytes(for request: PutChunkRequest) -> Int? {
        guard request.sealedBytes >= Self.minDirectBytes else { return nil }
        return SegmentFormat.headerBytes(frameCount: request.frames.count)
    }
}

extension SegmentWriter.NewRecord {
    var usesDirectIO: Bool { self.record.recordBytes >= ChunkBody.minDirectBytes }

    /// Verifies the body, and aligns it if it is large and intact.
    ///
    /// - Returns: The index of the first frame with a wrong checksum, the frame count if the body
    ///   has extra bytes, or `nil` on success.
    mutating func stage(_ counters: ChunkStore.Counters) -> Int? {
        let isVerified = self.isSealedHere && self.body.sizeBytes == self.record.sealedBytes
        if !isVerified { counters.bytesChecksummed.add(UInt64(self.record.sealedBytes)) }
        switch self.body {
        case .aligned(let aligned):
            return isVerified ? nil : self.firstMismatch(in: aligned) { _ in true }
        case .pieces(let pieces):
            guard self.usesDirectIO else {
                return isVerified
                    ? nil : FrameChecksums.firstMismatch(in: pieces, self.record.frames)
            }
            let aligned = AlignedBody(
                headroomBytes: self.record.headerBytes, sizeBytes: self.record.sealedBytes)
            var source = GatheredBytes(pieces)
            if isVerified {
                _ = source.copyNext(into: aligned.bytes)
            } else if let bad = self.firstMismatch(
                in: aligned, filling: { source.copyNext(into: $0) })
            {
                return bad
            }
            guard source.remainingBytes == 0 else { return self.record.frames.count }
            counters.bytesCopied.add(UInt64(self.record.sealedBytes))
            self.body = .aligned(aligned)
            return nil
        }
    }

    /// Fills frame by frame, so that each is checksummed while it is in the CPU cache.
    private func firstMismatch(
        in body: AlignedBody, filling fill: (UnsafeMutableRawBufferPointer) -> Bool
    ) -> Int? {
        defer { withExtendedLifetime(body) {} }
        var start = 0
        for (number, frame) in self.record.frames.enumerated() {
            let end = start + Int(frame.sealedBytes)
            guard end <= body.bytes.count else { return number }
            let bytes = UnsafeMutableRawBufferPointer(rebasing: body.bytes[start..<end])
            guard fill(bytes), CRC32C.of(UnsafeRawBufferPointer(bytes)) == frame.checksum else {
                return number
            }
            start = end
        }
        return start == body.bytes.count ? nil : self.record.frames.count
    }

    /// Writes the record, without syncing.
    func write(to file: any File, at location: ChunkIndex.Location) throws(FileError) {
        guard case .aligned(let aligned) = self.body else {
            return try file.write(adjacent: [(self, location)])
        }
        try aligned.write(after: self.header(at: location), to: file, at: location.offset)
    }

    fileprivate func header(at location: ChunkIndex.Location) -> [UInt8] {
        SegmentFormat.header(of: self.record, segment: location.segment, offset: location.offset)
    }
}

extension File {
    /// The size of the buffer in which records are joined, beyond which it is written and reused.
    private static var maxJoinedBytes: Int { 4 << 20 }

    /// Writes records that follow each other through the page cache, with one call if they fit into
    /// `maxJoinedBytes`. It doesn't sync.
    func write(
        adjacent records: [(piece: SegmentWriter.NewRecord, location: ChunkIndex.Location)]
    ) throws(FileError) {
        guard let first = records.first?.location, let last = records.last?.location else { return }
        let range = first.offset..<last.offset + last.recordBytes
        var (joined, start) = ([UInt8](), range.lowerBound)
        joined.reserveCapacity(min(range.count, Self.maxJoinedBytes))
        for (piece, location) in records {
            if !joined.isEmpty, joined.count + Int(location.recordBytes) > Self.maxJoinedBytes {
                try self.write(joined, at: start)
                joined.removeAll(keepingCapacity: true)
                start = location.offset
            }
            joined += repeatElement(0, count: Int(location.offset - start) - joined.count)
            joined += piece.header(at: location)
            for bytes in piece.body.pieces { joined += bytes }
        }
        try self.write(joined, at: start)
    }
}

/// Reads a list of buffers as one byte stream.
private struct GatheredBytes {
    private let pieces: [[UInt8]]
    private var piece = 0
    private var offset = 0
    private(set) var remainingBytes: Int

    init(_ pieces: [[UInt8]]) {
        self.pieces = pieces
        self.remainingBytes = pieces.reduce(0) { $0 + $1.count }
    }

    /// Fills `target` with the next bytes. Returns `false` if too few remain.
    mutating func copyNext(into target: UnsafeMutableRawBufferPointer) -> Bool {
        guard self.remainingBytes >= target.count else { return false }
        self.remainingBytes -= target.count
        var filled = 0
        while filled < target.count {
            let count = min(self.pieces[self.piece].count - self.offset, target.count - filled)
            self.pieces[self.piece].withUnsafeBytes { bytes in
                UnsafeMutableRawBufferPointer(rebasing: target[filled..<filled + count])
                    .copyMemory(
                        from: UnsafeRawBufferPointer(
                            rebasing: bytes[self.offset..<self.offset + count]))
            }
            filled += count
            self.offset += count
            if self.offset == self.pieces[self.piece].count {
                self.piece += 1
                self.offset = 0
            }
        }
        return true
    }
}
