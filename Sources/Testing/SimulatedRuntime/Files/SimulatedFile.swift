import IORuntime
import Primitives

/// An open file of a simulated process.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SimulatedFile: File, @unchecked Sendable {
    private let fileSystem: SimulatedFileSystem
    private let disk: SimulatedDisk
    /// The `processGeneration` of the disk when the file was opened.
    private let generation: Int
    private let file: DiskFile
    private let path: String
    private let isReadOnly: Bool
    private var isClosed = false
    /// The bytes that `read` has passed.
    private var visited = RangeSet<UInt64>()

    init(
        _ fileSystem: SimulatedFileSystem, _ disk: SimulatedDisk, _ file: DiskFile, path: String,
        isReadOnly: Bool
    ) {
        self.fileSystem = fileSystem
        self.disk = disk
        self.generation = disk.processGeneration
        self.file = file
        self.path = path
        self.isReadOnly = isReadOnly
        disk.tree.modify(file) { $0.openCount += 1 }
        if !isReadOnly { file.writerCount += 1 }
    }

    deinit { self.close() }

    private func begin(
        _ operation: SimulatedDisk.Operation, _ call: String, changes: Bool = false
    ) throws(FileError) {
        if !self.fileSystem.isExternal, self.fileSystem.isAlive { self.disk.beforeFileCall() }
        invariant(!self.isClosed, "\(self.path) is not used after it is closed")
        // EBADF
        if changes && self.isReadOnly {
            throw .system(call: call, path: self.path, errno: 9)
        }
        guard self.generation == self.disk.processGeneration else {
            throw SimulatedFileSystem.deviceError(call, self.path)
        }
        try self.fileSystem.begin(operation, call, self.path, on: self.disk)
    }

    package func read(
        into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int {
        let count = try self.read(into: buffer, from: offset) {
            $0.read(into: buffer, at: Int(clamping: offset))
        }
        self.visited.insert(contentsOf: offset..<offset + UInt64(count))
        return count
    }

    /// A slow or faulty disk has nothing cached, so that readers meet its fault.
    package func mayBeCached(_ range: Range<UInt64>) -> Bool {
        invariant(!self.isClosed, "\(self.path) is not used after it is closed")
        let conditions = self.disk.conditions
        return self.generation == self.disk.processGeneration && self.disk.state == .working
            && conditions.slowdown <= 1 && conditions.seekTime == nil
            && conditions[.failedRead] == 0 && conditions[.flippedRead] == 0
            && RangeSet(range).isSubset(of: self.visited)
    }

    package func readCached(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) -> Bool {
        let isEvicted = self.disk.generator.chance(self.disk.conditions.evictionProbability)
        return !isEvicted
            && self.file.content.read(into: buffer, at: Int(clamping: offset)) == buffer.count
    }

    package func readBlocks(
        into blocks: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int {
        try self.read(into: blocks, from: offset) {
            $0.readDevice(into: blocks, at: Int(clamping: offset))
        }
    }

    private func read(
        into buffer: UnsafeMutableRawBufferPointer, from offset: UInt64,
        _ body: (PagedContent) -> Int
    ) throws(FileError) -> Int {
        try self.begin(.read(sizeBytes: buffer.count), "pread")
        self.disk.seek(to: offset, in: self.file, reading: buffer.count)
        if self.disk.draw(.failedRead, in: self.path) {
            throw SimulatedFileSystem.deviceError("pread", self.path)
        }
        let count = body(self.file.content)
        if count > 0, self.disk.draw(.flippedRead, in: self.path) {
            let position = self.disk.generator.below(count)
            buffer[position] ^= 1 << UInt8(self.disk.generator.below(8))
        }
        return count
    }

    package func write(
        _ buffers: [UnsafeRawBufferPointer], at offset: UInt64
    ) throws(FileError) {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(buffers.reduce(0) { $0 + $1.count })
        for buffer in buffers { bytes.append(contentsOf: buffer) }
        try self.begin(.write(sizeBytes: bytes.count), "pwrite", changes: true)
        if self.disk.draw(.failedWrite, in: self.path) {
            throw SimulatedFileSystem.deviceError("pwrite", self.path)
        }
        var start = Int(offset)
        if self.disk.draw(.misdirectedWrite, in: self.path) {
            let pages = Int(self.file.content.sizeBytes) / PagedContent.pageBytes
            start = start % PagedContent.pageBytes
            start += self.disk.generator.below(pages + 1) * PagedContent.pageBytes
        }
        try self.place(bytes, at: start)
    }

    /// Writes as much as fits before reporting a full disk, as a real one does.
    private func place(_ bytes: [UInt8], at start: Int) throws(FileError) {
        let freePages = Int(clamping: self.disk.freeBytes / UInt64(PagedContent.pageBytes))
        var fitting = bytes.count
        while self.file.content.newPages(for: start..<start + fitting) > freePages {
            fitting = max(0, fitting - PagedContent.pageBytes)
        }
        self.fileSystem.changed(self.file)
        self.disk.tree.modify(self.file) {
            $0.content.write(Array(bytes.prefix(fitting)), at: start)
        }
        if fitting < bytes.count { throw .full(path: self.path) }
    }

    package func sync() throws(FileError) {
        try self.begin(.sync(sizeBytes: self.file.content.unsyncedBytes), "fdatasync")
        if self.disk.drawSyncFailure() {
            self.file.content.syncFailed(&self.disk.generator)
            throw SimulatedFileSystem.deviceError("fdatasync", self.path)
        }
        self.file.content.synced()
        for observer in self.fileSystem.simulator.observers {
            observer.synced(self.path, on: self.disk)
        }
    }

    package func truncate(to sizeBytes: UInt64) throws(FileError) {
        try self.begin(.extentChange, "ftruncate", changes: true)
        self.fileSystem.changed(self.file)
        self.disk.tree.modify(self.file) { $0.content.resize(to: Int(sizeBytes)) }
    }

    private func beginFallocate() throws(FileError) {
        try self.begin(.extentChange, "fallocate", changes: true)
        // EOPNOTSUPP
        guard self.disk.conditions.hasFallocate else {
            throw .system(call: "fallocate", path: self.path, errno: 95)
        }
    }

    package func preallocate(_ range: Range<UInt64>) throws(FileError) {
        try self.beginFallocate()
        let range = Int(range.lowerBound)..<Int(range.upperBound)
        let needed = UInt64(self.file.content.newPages(for: range) * PagedContent.pageBytes)
        if needed > self.disk.freeBytes { throw .full(path: self.path) }
        self.disk.tree.modify(self.file) { $0.content.preallocate(range) }
    }

    package func punchHole(_ range: Range<UInt64>) throws(FileError) {
        try self.beginFallocate()
        let range = Int(range.lowerBound)..<Int(range.upperBound)
        self.disk.tree.modify(self.file) { $0.content.punch(range) }
    }

    package func sizeBytes() throws(FileError) -> UInt64 {
        try self.begin(.metadata, "fstat")
        return self.file.content.sizeBytes
    }

    package func tryLock() throws(FileError) -> Bool {
        try self.begin(.metadata, "flock")
        let own = ObjectIdentifier(self)
        if let holder = self.file.lockHolder { return holder == own }
        self.file.lockHolder = own
        return true
    }

    /// Closes the file and releases its lock. It has no effect after the process has died.
    package func close() {
        guard !self.isClosed else { return }
        self.isClosed = true
        guard self.generation == self.disk.processGeneration else { return }
        if self.file.lockHolder == ObjectIdentifier(self) { self.file.lockHolder = nil }
        self.disk.tree.modify(self.file) { $0.openCount -= 1 }
        guard !self.isReadOnly else { return }
        self.file.writerCount -= 1
        self.file.notifyWatchers(isClosed: true)
    }
}
