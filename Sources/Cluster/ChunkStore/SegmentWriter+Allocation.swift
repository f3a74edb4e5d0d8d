import ChunkProtocol
import IORuntime
import Primitives

/// Allocates disk space for records.
extension SegmentWriter {
    /// Space is preallocated in steps of an eighth of the segment's size, within these bounds, to
    /// keep both system calls and unused space low.
    static let minStepBytes: UInt64 = 1 << 20
    static let maxStepBytes: UInt64 = 16 << 20

    enum Purpose {
        case chunk
        /// A chunk that compaction moves on a disk without holes. It may use half of the reserve,
        /// or no delete would ever free space on a full disk.
        case compaction
        case tombstones
    }

    /// The disk's free space, measured at most once per commit.
    struct FreeSpace {
        private let files: SegmentFiles
        private let reserveBytes: UInt64
        private var freeBytes: UInt64?

        init(files: SegmentFiles, reserveBytes: UInt64) {
            self.files = files
            self.reserveBytes = reserveBytes
        }

        /// Returns whether `bytes` are available. Chunks may not use the reserve.
        mutating func holds(_ bytes: UInt64, for purpose: Purpose) throws -> Bool {
            let free = try self.freeBytes ?? self.files.freeBytes()
            self.freeBytes = free
            let reserve: UInt64 =
                switch purpose {
                case .chunk: self.reserveBytes
                case .compaction: self.reserveBytes / 2
                case .tombstones: 0
                }
            return free >= reserve && free - reserve >= bytes
        }

        mutating func take(_ bytes: UInt64) {
            if let free = self.freeBytes { self.freeBytes = free - min(bytes, free) }
        }
    }

    /// Ensures that a record of this size can be appended. Returns `false` if the disk is full.
    ///
    /// Deleting a chunk means appending a tombstone, so a disk that chunks had filled completely
    /// could never be emptied. Therefore chunks leave a reserve, compaction may use half of it, and
    /// tombstones all of it. If even that is gone, tombstones go into a spare file that was
    /// allocated in advance.
    mutating func allocate(
        _ bytes: UInt64, for purpose: Purpose, _ space: inout FreeSpace, _ syncs: inout UInt64
    ) throws -> Bool {
        // An empty segment takes a record of any size, since the next would be no larger.
        if let current = self.current, current.offset > 0,
            current.offset + bytes > self.settings.segmentBytes || RarePath.earlySegmentEnd.isForced
        {
            try self.endSegment()
            syncs += 1
        }
        // Once the reserve is in use, refuse even a record that fits into preallocated space.
        if purpose != .tombstones, try !space.holds(0, for: purpose) { return false }
        if let current = self.current, current.offset + bytes <= current.allocatedBytes {
            return true
        }
        if try self.current == nil
            ? self.begin(bytes, for: purpose, &space) : self.extend(bytes, for: purpose, &space)
        {
            return true
        }
        guard purpose == .tombstones else { return false }
        return try self.beginSpare(&syncs)
    }

    /// Returns the allocation sizes to try for a record that ends at `end`: first with
    /// preallocation, then without.
    private func steps(to end: UInt64, for purpose: Purpose) -> [UInt64] {
        // Tombstones may use the reserve, where a step would take back the space that they free.
        guard purpose == .chunk else { return [end] }
        let step = min(max(end / 8, Self.minStepBytes), Self.maxStepBytes)
        let ahead = min(end + step, self.settings.segmentBytes)
        return ahead > end ? [ahead, end] : [end]
    }

    private mutating func begin(
        _ bytes: UInt64, for purpose: Purpose, _ space: inout FreeSpace
    ) throws -> Bool {
        for allocated in self.steps(to: bytes, for: purpose) {
            guard try space.holds(allocated, for: purpose) else { continue }
            let number = self.nextSegment
            // Never reuse a number. Recovery deals with a half-created file.
            self.nextSegment += 1
            do {
                let file = try self.files.create(number, bytes: allocated)
                space.take(allocated)
                self.current = Current(number: number, file: file, allocatedBytes: allocated)
                return true
            } catch FileError.full { continue }
        }
        return false
    }

    private mutating func extend(
        _ bytes: UInt64, for purpose: Purpose, _ space: inout FreeSpace
    ) throws -> Bool {
        guard let current = self.current else { return false }
        for end in self.steps(to: current.offset + bytes, for: purpose) {
            let more = end - current.allocatedBytes
            guard try space.holds(more, for: purpose) else { continue }
            do {
                try current.file.preallocateIfSupported(current.allocatedBytes..<end)
                space.take(more)
                self.current?.allocatedBytes = end
                return true
            } catch FileError.full { continue }
        }
        return false
    }

    /// Switches to the spare file, so that deletes can free space on a completely full disk.
    mutating func beginSpare(_ syncs: inout UInt64) throws -> Bool {
        if self.current != nil {
            try self.endSegment()
            syncs += 1
        }
        let number = self.nextSegment
        guard let adopted = try self.files.adoptSpare(number) else { return false }
        self.nextSegment += 1
        self.current = Current(
            number: number, file: adopted.file, allocatedBytes: adopted.bytes)
        return true
    }
}

// MARK: - Appending

extension SegmentWriter {
    /// Appends a record without syncing and returns its location. After an error, the next record
    /// overwrites the partial one.
    mutating func append(_ piece: NewRecord) throws(FileError) -> ChunkIndex.Location {
        guard let current = self.current else {
            brokenInvariant("space was allocated for the record")
        }
        let location = ChunkIndex.Location(piece.record, current.number, current.offset)
        try piece.write(to: current.file, at: location)
        self.advance(to: location.offset + location.recordBytes)
        return location
    }

    /// Appends and indexes the small new chunks of a group together, and returns the indexes of
    /// their jobs. It refuses nothing: whatever it leaves out is performed alone, and gets its
    /// answer there.
    mutating func appendSmallPuts(
        of group: [Job], _ edit: inout IndexEdit, _ space: inout FreeSpace, _ syncs: inout UInt64
    ) throws -> [Int] {
        guard group.count > 1, !self.files.isReadOnly else { return [] }
        // Taking more than the segment has left would end it early.
        let left =
            self.settings.segmentBytes - min(self.settings.segmentBytes, self.current?.offset ?? 0)
        let small = Self.leadingPuts(in: group, areLarge: false, within: left)
        guard small.count > 1 else { return [] }
        let puts = try small.filter { put in
            var piece = put.piece
            return try piece.stage(self.counters) == nil
                && edit.location(of: piece.record.name) == nil
        }
        let bytes: UInt64 = puts.reduce(0) { $0 + UInt64($1.piece.record.recordBytes) }
        guard !puts.isEmpty, try self.allocate(bytes, for: .chunk, &space, &syncs),
            let current = self.current
        else { return [] }
        var end = current.offset
        let records = puts.map { put -> (piece: NewRecord, location: ChunkIndex.Location) in
            let location = ChunkIndex.Location(put.piece.record, current.number, end)
            end += location.recordBytes
            return (put.piece, location)
        }
        do throws(FileError) { try current.file.write(adjacent: records) } catch {
            // The write may have left several readable records without a row in the index, and the
            // next record would overwrite only the first. Truncating also frees preallocated space.
            try current.file.truncate(to: current.offset)
            self.current?.allocatedBytes = current.offset
            return []
        }
        self.advance(to: end)
        for (piece, location) in records {
            try edit.insert(piece.record.name, at: location, replacing: nil)
        }
        return puts.map(\.job)
    }

    mutating func append(
        _ tombstones: SegmentFormat.Tombstones
    ) throws(FileError) -> ChunkIndex.Position {
        guard let current = self.current else {
            brokenInvariant("space was allocated for the record")
        }
        let record = SegmentFormat.record(
            of: tombstones, segment: current.number, offset: current.offset)
        try current.file.write(record, at: current.offset)
        self.advance(to: current.offset + UInt64(record.count))
        return ChunkIndex.Position(segment: current.number, offset: current.offset)
    }

    mutating func advance(to end: UInt64) {
        guard let current = self.current else { return }
        self.current?.offset = end
        self.end = ChunkIndex.Position(segment: current.number, offset: end)
    }
}
