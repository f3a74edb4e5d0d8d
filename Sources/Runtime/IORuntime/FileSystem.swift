import Primitives

/// The files of a node. Every call may block. Nothing is durable before the `sync` that covers it:
/// bytes by `File.sync`, names by `syncDirectory`.
package protocol FileSystem: AnyObject, Sendable {
    func open(_ path: String, _ mode: FileMode) throws(FileError) -> any File
    /// The names in a directory, sorted, without `.` and `..`.
    func list(_ directory: String) throws(FileError) -> [String]
    /// Nil when nothing is there.
    func status(_ path: String) throws(FileError) -> FileStatus?
    /// What has this very name: a symbolic link is not followed. Nil when nothing is there.
    func kind(_ path: String) throws(FileError) -> FileKind?
    /// Makes a directory and those above it; fine when it is there already.
    func makeDirectory(_ path: String) throws(FileError)
    /// Replaces what has the name `to`.
    func rename(_ from: String, to: String) throws(FileError)
    /// Removes a file.
    func remove(_ path: String) throws(FileError)
    /// Removes a directory with all that it holds; fine when it is not there.
    func removeTree(_ path: String) throws(FileError)
    func syncDirectory(_ path: String) throws(FileError)
    /// Reads a pipe or a device to its end. Nil for anything else. Throws if there are more than `limit` bytes.
    func streamedContents(of path: String, limit: Int) throws(FileError) -> [UInt8]?
    func makeExecutable(_ path: String) throws(FileError)
    /// Sets when a file was last modified.
    func setModified(_ path: String, to time: Timestamp) throws(FileError)
    /// Bytes that the file system of `path` has, and has free for us.
    func space(_ path: String) throws(FileError) -> (totalBytes: UInt64, freeBytes: UInt64)
}

package enum FileMode: Sendable, Equatable {
    case read
    /// Reads and writes an existing file.
    case update
    /// Reads and writes; makes the file when it is not there.
    case openOrCreate
    /// Makes the file; a fault when it is there already.
    case create
}

package enum FileKind: Sendable, Equatable {
    case file
    case directory
    case symbolicLink
    /// A device, a socket, a named pipe.
    case special
}

package struct FileStatus: Sendable, Equatable {
    package var isDirectory: Bool
    package var sizeBytes: UInt64
    package var modified: Timestamp
    /// Permission bits, as in POSIX.
    package var permissions: UInt16
    package init(
        isDirectory: Bool, sizeBytes: UInt64, modified: Timestamp = Timestamp(milliseconds: 0),
        permissions: UInt16 = 0o644
    ) {
        self.isDirectory = isDirectory
        self.sizeBytes = sizeBytes
        self.modified = modified
        self.permissions = permissions
    }
}

/// An open file. Positions are explicit, so that several threads may use it at once.
package protocol File: AnyObject, Sendable {
    /// Reads up to `buffer.count` bytes at `offset`; fewer only at the end of the file.
    func read(
        into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int
    /// Reads whole blocks from the device itself, whatever the system's cache holds for clean; where
    /// the file system cannot do so, as `read` does. Fewer bytes only at the end of the file.
    ///
    /// - Precondition: address, size and offset are multiples of `BlockBuffer.blockBytes`.
    func readBlocks(
        into blocks: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int
    /// Writes all buffers one behind the other at `offset`, extending the file as needed.
    func write(_ buffers: [UnsafeRawBufferPointer], at offset: UInt64) throws(FileError)
    /// Writes whole blocks, taken by the device from where they lie, without a copy in the system's
    /// cache; where the file system cannot do so, as `write` does. No more durable than `write`.
    ///
    /// - Precondition: address, size and offset are multiples of `BlockBuffer.blockBytes`.
    func writeBlocks(_ blocks: UnsafeRawBufferPointer, at offset: UInt64) throws(FileError)
    /// Makes the bytes, and the size needed to read them, survive a power cut (fdatasync).
    /// After a fault from here the file's contents on disk are unknown: never call it again.
    func sync() throws(FileError)
    /// Asks the system to begin writing the range out, without waiting.
    func startWriteback(_ range: Range<UInt64>) throws(FileError)
    func truncate(to sizeBytes: UInt64) throws(FileError)
    /// Reserves disk space for the range without changing the size.
    func preallocate(_ range: Range<UInt64>) throws(FileError)
    /// Gives the range's disk space back; it reads as zeros.
    func punchHole(_ range: Range<UInt64>) throws(FileError)
    func sizeBytes() throws(FileError) -> UInt64
    /// Takes an exclusive lock that ends with the process; false when another process holds it.
    func tryLock() throws(FileError) -> Bool
    func close()
}

package enum FileError: Error, Equatable, Sendable {
    case notFound(path: String)
    case exists(path: String)
    case full(path: String)
    case system(call: String, path: String, errno: Int32)
}

extension File {
    package func readBlocks(
        into blocks: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int {
        BlockBuffer.check(UnsafeRawBufferPointer(blocks), at: offset)
        return try self.read(into: blocks, at: offset)
    }

    /// Reads `count` bytes at `offset` from the device itself; fewer only at the end of the file.
    package func readDirectly(_ count: Int, at offset: UInt64) throws(FileError) -> [UInt8] {
        guard count > 0 else { return [] }
        let before = Int(offset % UInt64(BlockBuffer.blockBytes))
        let buffer = BlockBuffer(capacityBytes: before + count)
        let read = try self.readBlocks(into: buffer.bytes, at: offset - UInt64(before))
        return Array(buffer.bytes[min(before, read)..<min(before + count, read)])
    }

    package func writeBlocks(
        _ blocks: UnsafeRawBufferPointer, at offset: UInt64
    ) throws(FileError) {
        BlockBuffer.check(blocks, at: offset)
        try self.write([blocks], at: offset)
    }

    package func write(_ bytes: [UInt8], at offset: UInt64) throws(FileError) {
        let result: Result<Void, FileError> = bytes.withUnsafeBytes { buffer in
            do throws(FileError) { return .success(try self.write([buffer], at: offset)) } catch {
                return .failure(error)
            }
        }
        try result.get()
    }

    /// Reads `count` bytes at `offset`; fewer only at the end of the file.
    package func read(_ count: Int, at offset: UInt64) throws(FileError) -> [UInt8] {
        var failure: FileError?
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            do throws(FileError) {
                initialized = try self.read(into: UnsafeMutableRawBufferPointer(buffer), at: offset)
            } catch { failure = error }
        }
        if let failure { throw failure }
        return bytes
    }
}

extension FileSystem {
    /// For file systems that have only files.
    package func streamedContents(of path: String, limit: Int) throws(FileError) -> [UInt8]? { nil }

    /// Makes a directory and those above it so that a power cut does not take their names away.
    ///
    /// The name in the directory above is synced even where it was there already: a process that
    /// died between making and syncing has left it.
    package func makeDirectoryDurably(_ path: String) throws(FileError) {
        let slash = path.lastByteIndex(of: "/")
        let parent = slash.map { String(path[..<$0]) } ?? "."
        if !parent.isEmpty, parent != ".", try self.status(parent) == nil {
            try self.makeDirectoryDurably(parent)
        }
        try self.makeDirectory(path)
        try self.syncDirectory(parent.isEmpty ? "/" : parent)
    }

    /// The whole content of a file of at most `limit` bytes, or what a pipe has until its end.
    package func contents(of path: String, limit: Int = 16 << 20) throws(FileError) -> [UInt8] {
        // Pipes have neither a size nor positions.
        if let bytes = try self.streamedContents(of: path, limit: limit) { return bytes }
        let file = try self.open(path, .read)
        defer { file.close() }
        let size = try file.sizeBytes()
        guard size <= UInt64(limit) else {
            throw .system(call: "read (over \(limit) bytes)", path: path, errno: 27)
        }
        return try file.read(Int(size), at: 0)
    }

    /// Replaces a small file so that a crash leaves the old content or the new, never a mixture:
    /// a temporary file beside it, sync, rename, sync of the directory.
    package func replace(_ path: String, with bytes: [UInt8]) throws(FileError) {
        let temporary = path + ".new"
        if try self.status(temporary) != nil { try self.remove(temporary) }
        let file = try self.open(temporary, .create)
        do throws(FileError) {
            try file.write(bytes, at: 0)
            try file.sync()
            file.close()
        } catch {
            file.close()
            throw error
        }
        try self.rename(temporary, to: path)
        let slash = path.lastByteIndex(of: "/")
        try self.syncDirectory(slash.map { String(path[..<$0]) } ?? ".")
    }
}
