import ChunkProtocol
import IORuntime
import Primitives
import Synchronization

/// A store's segment files, with a cache of open ones. Every call may block.
final class SegmentFiles: Sendable {
    /// The maximum number of cached files, not counting evicted ones still in use.
    private static let maxOpen = 64

    private struct Open {
        var files: [UInt64: any File] = [:]
        /// Eviction order: oldest first.
        var order: [UInt64] = []
    }

    private let files: any FileSystem
    private let directory: String
    private let access: Mutex<FileMode>
    /// The path of a file that only this store's disk has, or `nil` to skip the check.
    ///
    /// After an unmount, the same directory path leads to another file system, where no segment
    /// must be created or taken for lost.
    private let marker: String?
    private let syncError = Mutex<FileError?>(nil)
    private let lacksHoles = Atomic(false)
    private let open = Mutex(Open())
    /// The segments of the last listing, with the changes since.
    private let known = Mutex<Set<UInt64>>([])

    /// - Parameter mode: `.read` for read-only access.
    init(files: any FileSystem, directory: String, mode: FileMode = .update, marker: String? = nil)
    {
        self.marker = marker
        self.access = Mutex(mode)
        self.files = files
        self.directory = directory
    }

    var mode: FileMode { self.access.withLock { $0 } }
    var isReadOnly: Bool { self.mode == .read }

    /// Ends all writes. Only a store that is opened again writes again.
    func turnReadOnly() { self.access.withLock { $0 = .read } }

    /// Precedes each use of a path, which may lead to another disk by now, or to none.
    func checkMarker() throws(FileError) {
        guard let marker = self.marker, try self.files.status(marker) == nil else { return }
        // ENODEV, because `.notFound` would say that a segment is gone.
        throw .system(call: "stat", path: marker, errno: 19)
    }

    /// Syncs a segment, or throws the error of an earlier sync.
    ///
    /// The kernel reports a lost write only once. If the sync of a hole got that report, the
    /// writer's would succeed and acknowledge the lost record. So syncs take turns.
    func sync(_ file: any File) throws(FileError) {
        let failure = self.syncError.withLock { failure -> FileError? in
            guard failure == nil else { return failure }
            do throws(FileError) { try file.sync() } catch { failure = error }
            return failure
        }
        if let failure { throw failure }
    }

    /// Whether `erase` frees space, which is assumed until it has found otherwise.
    var hasHoles: Bool { !self.lacksHoles.load(ordering: .relaxed) }

    /// Updates `hasHoles` by punching a hole beyond the end of a segment, which changes no byte.
    func checkHoles(in number: UInt64) {
        do throws(FileError) {
            let file = try self.file(number)
            let end = SegmentFormat.alignedUp(try file.sizeBytes())
            try file.punchHole(end..<end + UInt64(SegmentFormat.alignment))
        } catch {
            if error.isUnsupported { self.lacksHoles.store(true, ordering: .relaxed) }
        }
    }

    /// Makes a dead record unreadable, without syncing.
    ///
    /// Where holes can't be punched, it overwrites the header, and only compaction frees the space.
    /// If the record stayed readable, its tombstone would have to stay too, and compaction would
    /// move segments full of tombstones forever.
    func erase(_ record: ChunkIndex.DeadRecord, in file: any File) throws(FileError) {
        do throws(FileError) { try file.punchHole(record.range) } catch {
            guard error.isUnsupported else { throw error }
            self.lacksHoles.store(true, ordering: .relaxed)
            let zeros = [UInt8](repeating: 0, count: SegmentFormat.alignment)
            try file.write(zeros, at: record.position.offset)
        }
    }

    /// Does to a scratch file what storing a chunk does to a segment. A disk may accept a write to
    /// its marker, and still refuse a new file or one of these calls.
    func rehearseWrite() throws(FileError) {
        try self.checkMarker()
        let (path, bytes) = (self.directory + "/probe", UInt64(AlignedBuffer.alignmentBytes))
        let block = AlignedBuffer(capacityBytes: AlignedBuffer.alignmentBytes)
        let file = try self.files.open(path, .openOrCreate)
        defer {
            withExtendedLifetime(block) { file.close() }
            // The next rehearsal reuses a leftover file.
            do throws(FileError) { try self.files.remove(path) } catch {}
        }
        try file.preallocateIfSupported(0..<bytes)
        try file.writeBlocks(UnsafeRawBufferPointer(block.bytes), at: 0)
        try file.truncate(to: bytes)
        try file.sync()
    }

    /// Releases the cached files, so that the disk can be unmounted.
    func closeAll() { self.open.withLock { $0 = Open() } }

    func freeBytes() throws(FileError) -> UInt64 { try self.files.space(self.directory).freeBytes }

    /// The number of segments, once they have been listed. It doesn't block.
    var count: Int { self.known.withLock { $0.count } }

    /// Returns the segment numbers in ascending order.
    func numbers() throws(FileError) -> [UInt64] {
        let numbers = try self.files.list(self.directory).compactMap { name -> UInt64? in
            guard name.hasSuffix(Self.suffix) else { return nil }
            return UInt64(name.dropLast(Self.suffix.count), radix: 16)
        }
        self.known.withLock { $0 = Set(numbers) }
        return numbers.sorted()
    }

    /// Creates a segment file, preallocates `bytes` and syncs the directory.
    func create(_ number: UInt64, bytes: UInt64) throws(FileError) -> any File {
        try self.checkMarker()
        let file = try self.files.open(self.path(number), .create)
        do throws(FileError) {
            try file.preallocateIfSupported(0..<bytes)
            try self.files.syncDirectory(self.directory)
        } catch {
            file.close()
            // Report the first error. A leftover file is empty and harmless.
            do throws(FileError) { try self.files.remove(self.path(number)) } catch {}
            throw error
        }
        self.known.withLock { _ = $0.insert(number) }
        self.keep(file, number)
        return file
    }

    /// Returns a cached file. It doesn't wait for the lock, whose holder may be closing a file.
    func fileIfOpen(_ number: UInt64) -> (any File)? {
        self.open.withLockIfAvailable { open -> (any File)? in open.files[number] }.flatMap { $0 }
    }

    func file(_ number: UInt64) throws(FileError) -> any File {
        if let file = self.open.withLock({ $0.files[number] }) { return file }
        try self.checkMarker()
        func opened() throws(FileError) -> any File {
            let file = try self.files.open(self.path(number), self.mode)
            self.keep(file, number)
            return file
        }
        do throws(FileError) { return try opened() } catch {
            guard error.isReadOnly else { throw error }
            self.turnReadOnly()
            return try opened()
        }
    }

    /// Removes a segment durably. Succeeds if it is already gone.
    func remove(_ number: UInt64) throws(FileError) {
        try self.checkMarker()
        let file = self.open.withLock { open -> (any File)? in
            open.order.removeAll { $0 == number }
            return open.files.removeValue(forKey: number)
        }
        // The last close frees the blocks, which shouldn't be left to a loop that is reading.
        defer { withExtendedLifetime(file) {} }
        do throws(FileError) { try self.files.remove(self.path(number)) } catch {
            guard case .notFound = error else { throw error }
        }
        self.known.withLock { _ = $0.remove(number) }
        try self.files.syncDirectory(self.directory)
    }

    private func keep(_ file: any File, _ number: UInt64) {
        // An evicted file may still be in use; its last user closes it.
        self.open.withLock { open in
            // If two callers open a file at once, only one handle is cached.
            if open.files.updateValue(file, forKey: number) == nil { open.order.append(number) }
            if open.order.count > Self.maxOpen || RarePath.segmentFileEvicted.isForced {
                open.files[open.order.removeFirst()] = nil
            }
        }
    }

    private static let suffix = ".segment"
    private static let spare = "spare"

    private func path(_ number: UInt64) -> String {
        self.directory + "/" + String(number, radix: 16, width: 16) + Self.suffix
    }
}

extension File {
    /// Without preallocation, it is the write that finds the disk full.
    func preallocateIfSupported(_ range: Range<UInt64>) throws(FileError) {
        do throws(FileError) { try self.preallocate(range) } catch {
            guard error.isUnsupported else { throw error }
        }
    }

    /// Sets the size, and frees the preallocated space beyond it. The first truncation may add the
    /// last record's padding, and ext4 frees nothing when a file grows.
    func trim(to sizeBytes: UInt64) throws(FileError) {
        try self.truncate(to: sizeBytes)
        try self.truncate(to: sizeBytes)
    }
}

// MARK: - The spare

extension SegmentFiles {
    /// Creates the spare file, which holds tombstones when the disk is full. It is filled with
    /// zeros, because file systems differ in whether preallocation guarantees space.
    func createSpare(bytes: Int) throws(FileError) {
        let path = self.directory + "/" + Self.spare
        if try self.files.status(path) != nil { return }
        try self.checkMarker()
        try self.files.replace(path, with: [UInt8](repeating: 0, count: bytes))
    }

    /// Renames the spare file to a segment, which needs no space. Returns `nil` if there is no
    /// spare.
    func adoptSpare(_ number: UInt64) throws(FileError) -> (file: any File, bytes: UInt64)? {
        let path = self.directory + "/" + Self.spare
        guard let status = try self.files.status(path) else { return nil }
        try self.checkMarker()
        try self.files.rename(path, to: self.path(number))
        self.known.withLock { _ = $0.insert(number) }
        try self.files.syncDirectory(self.directory)
        return (try self.file(number), status.sizeBytes)
    }
}
