import Primitives

/// A node's file system. Every call may block, and throws a `FileError` if the system call fails.
///
/// File contents are durable only after `File.sync`, and directory entries only after
/// `syncDirectory`.
public protocol FileSystem: AnyObject, Sendable {
    func open(_ path: String, _ mode: FileMode) throws(FileError) -> any File
    /// Returns the sorted names in a directory, without `.` and `..`.
    func list(_ directory: String) throws(FileError) -> [String]
    /// Returns a file's metadata, or `nil` if it does not exist.
    func status(_ path: String) throws(FileError) -> FileStatus?
    /// Returns a file's type without following a symbolic link, or `nil` if it does not exist.
    func kind(_ path: String) throws(FileError) -> FileKind?
    /// Creates a directory and any missing parents. It succeeds if the directory exists.
    func makeDirectory(_ path: String) throws(FileError)
    /// Renames a file or directory, replacing `to` if it exists.
    func rename(_ from: String, to: String) throws(FileError)
    /// Removes a file.
    func remove(_ path: String) throws(FileError)
    /// Removes a directory recursively. It succeeds if the directory does not exist.
    func removeTree(_ path: String) throws(FileError)
    func syncDirectory(_ path: String) throws(FileError)
    /// Reads a pipe or device to its end, or returns `nil` for any other file.
    ///
    /// - Throws: `FileError.system` if there are more than `limit` bytes.
    func streamedContents(of path: String, limit: Int) throws(FileError) -> [UInt8]?
    func makeExecutable(_ path: String) throws(FileError)
    /// Like `FolderTree.copyPermissions`. With `isOwnerOnly`, group and others get no access.
    func copyPermissions(from: String, to: String, isOwnerOnly: Bool) throws(FileError)
    /// Like `open`, but only its owner can access a file that it creates.
    func openPrivate(_ path: String, _ mode: FileMode) throws(FileError) -> any File
    /// Sets a file's modification time.
    func setModified(_ path: String, to time: Timestamp) throws(FileError)
    /// Returns the total and available size of the file system that contains `path`.
    func space(_ path: String) throws(FileError) -> (totalBytes: UInt64, freeBytes: UInt64)
}

/// How to open a file.
public enum FileMode: Sendable, Equatable {
    case read
    /// Reads and writes an existing file.
    case update
    /// Reads and writes, creating the file if necessary.
    case openOrCreate
    /// Creates the file, and fails if it exists.
    case create
}

/// The type of a directory entry.
public enum FileKind: Sendable, Equatable {
    case file
    case directory
    case symbolicLink
    /// A device, socket or named pipe.
    case special
}

/// The metadata of a file or directory.
@Memberwise public struct FileStatus: Sendable, Equatable {
    public var isDirectory: Bool
    public var sizeBytes: UInt64
    public var modified: Timestamp = Timestamp(milliseconds: 0)
    /// The POSIX permission bits.
    public var permissions: UInt16 = 0o644
    /// Identifies the file system, until it is unmounted.
    public var device: UInt64 = 0
    /// See `EntryStatus.isOwnerOnly`.
    public var isOwnerOnly: Bool = false
}

/// An open file. Offsets are explicit, so several threads may use it at once.
///
/// Methods throw a `FileError` if the underlying system call fails.
public protocol File: AnyObject, Sendable {
    /// Reads into `buffer` at `offset`. The result is short only at the end of the file.
    func read(
        into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int
    /// Reads with direct I/O, bypassing the page cache, or like `read` if the file system does not
    /// support that. The result is short only at the end of the file.
    ///
    /// - Precondition: The address, size and offset are multiples of
    ///   `AlignedBuffer.alignmentBytes`.
    func readBlocks(
        into blocks: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int
    /// Returns whether `readCached` may be tried on a range, which `read` must have passed before.
    /// It doesn't block.
    func mayBeCached(_ range: Range<UInt64>) -> Bool
    /// Fills `buffer` from the page cache without blocking, or returns `false`.
    func readCached(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) -> Bool
    /// Writes all buffers consecutively at `offset`, extending the file as necessary.
    func write(_ buffers: [UnsafeRawBufferPointer], at offset: UInt64) throws(FileError)
    /// Writes with direct I/O, or like `write` if the file system does not support that. The data
    /// still needs a `sync`.
    ///
    /// - Precondition: The address, size and offset are multiples of
    ///   `AlignedBuffer.alignmentBytes`.
    func writeBlocks(_ blocks: UnsafeRawBufferPointer, at offset: UInt64) throws(FileError)
    /// Makes the contents and size durable (fdatasync). After an error the contents on disk are
    /// unknown, so never retry.
    func sync() throws(FileError)
    func truncate(to sizeBytes: UInt64) throws(FileError)
    /// Reserves disk space for a range without changing the file's size.
    ///
    /// - Throws: An error that `isUnsupported` on some file systems, such as ext3.
    func preallocate(_ range: Range<UInt64>) throws(FileError)
    /// Deallocates a range, which then reads as zeros.
    ///
    /// - Throws: An error that `isUnsupported` on some file systems, such as NFS before 4.2.
    func punchHole(_ range: Range<UInt64>) throws(FileError)
    func sizeBytes() throws(FileError) -> UInt64
    /// Takes an exclusive lock until the file is closed. Returns false if it is already locked.
    func tryLock() throws(FileError) -> Bool
    func close()
}

/// An error of a file operation.
public enum FileError: Error, Equatable, Sendable {
    case notFound(path: String)
    case exists(path: String)
    case full(path: String)
    case system(call: String, path: String, errno: Int32)

    /// Whether a rename has failed because it leads into another subvolume (EXDEV).
    public var isCrossDevice: Bool { if case .system(_, _, 18) = self { true } else { false } }

    /// Whether the file system is read-only (EROFS).
    public var isReadOnly: Bool { if case .system(_, _, 30) = self { true } else { false } }

    /// Whether the file system lacks the operation (EOPNOTSUPP).
    public var isUnsupported: Bool { if case .system(_, _, 95) = self { true } else { false } }
}

extension FileError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .notFound(let path): "\(path): no such file or directory"
        case .exists(let path): "\(path): already exists"
        case .full(let path): "\(path): the disk is full"
        case .system(let call, let path, let errno):
            "\(path): \(call) failed: \(errnoDescription(errno))"
        }
    }
}

extension File {
    public func mayBeCached(_ range: Range<UInt64>) -> Bool { false }

    public func readCached(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) -> Bool {
        false
    }

    public func readBlocks(
        into blocks: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) throws(FileError) -> Int {
        AlignedBuffer.check(UnsafeRawBufferPointer(blocks), at: offset)
        return try self.read(into: blocks, at: offset)
    }

    /// Reads `count` bytes at any `offset`, bypassing the page cache. The result is short only at
    /// the end of the file.
    public func readDirectly(_ count: Int, at offset: UInt64) throws(FileError) -> [UInt8] {
        guard count > 0 else { return [] }
        let before = Int(offset % UInt64(AlignedBuffer.alignmentBytes))
        let buffer = AlignedBuffer(capacityBytes: before + count)
        let read = try self.readBlocks(into: buffer.bytes, at: offset - UInt64(before))
        return Array(buffer.bytes[min(before, read)..<min(before + count, read)])
    }

    public func writeBlocks(
        _ blocks: UnsafeRawBufferPointer, at offset: UInt64
    ) throws(FileError) {
        AlignedBuffer.check(blocks, at: offset)
        try self.write([blocks], at: offset)
    }

    public func write(_ bytes: [UInt8], at offset: UInt64) throws(FileError) {
        let result: Result<Void, FileError> = bytes.withUnsafeBytes { buffer in
            do throws(FileError) { return .success(try self.write([buffer], at: offset)) } catch {
                return .failure(error)
            }
        }
        try result.get()
    }

    /// Reads `count` bytes at `offset`. The result is short only at the end of the file.
    public func read(_ count: Int, at offset: UInt64) throws(FileError) -> [UInt8] {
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
    /// The default for file systems without pipes or devices.
    public func streamedContents(of path: String, limit: Int) throws(FileError) -> [UInt8]? { nil }

    /// Creates a directory and any missing parents, and makes their entries durable.
    ///
    /// The parent is synced even if the directory exists, because an earlier process may have
    /// crashed between creating and syncing it.
    public func makeDirectoryDurably(_ path: String) throws(FileError) {
        let slash = path.lastByteIndex(of: "/")
        let parent = slash.map { String(path[..<$0]) } ?? "."
        if !parent.isEmpty, parent != ".", try self.status(parent) == nil {
            try self.makeDirectoryDurably(parent)
        }
        try self.makeDirectory(path)
        try self.syncDirectory(parent.isEmpty ? "/" : parent)
    }

    /// Reads a whole file or pipe.
    ///
    /// - Throws: `FileError.system` if it has more than `limit` bytes.
    public func contents(of path: String, limit: Int = 16 << 20) throws(FileError) -> [UInt8] {
        // Pipes have no size and cannot seek.
        if let bytes = try self.streamedContents(of: path, limit: limit) { return bytes }
        let file = try self.open(path, .read)
        defer { file.close() }
        let size = try file.sizeBytes()
        guard size <= UInt64(limit) else {
            throw .system(call: "read (over \(limit) bytes)", path: path, errno: 27)
        }
        return try file.read(Int(size), at: 0)
    }

    public func exists(_ path: String) throws(FileError) -> Bool { try self.status(path) != nil }

    /// Reads a whole file or pipe as UTF-8. Invalid bytes become replacement characters.
    public func text(of path: String) throws(FileError) -> String {
        String(repairing: try self.contents(of: path))
    }

    /// Like `text(of:)`, but returns `nil` if the file doesn't exist.
    public func textIfExists(_ path: String) throws(FileError) -> String? {
        try self.exists(path) ? self.text(of: path) : nil
    }

    /// Replaces a small file atomically and durably: writes a temporary file, syncs it, renames it
    /// and syncs the directory.
    public func replace(_ path: String, with bytes: [UInt8]) throws(FileError) {
        let temporary = path + ".new"
        if try self.status(temporary) != nil { try self.remove(temporary) }
        let file = try self.open(temporary, .create)
        do {
            defer { file.close() }
            try file.write(bytes, at: 0)
            try file.sync()
        }
        try self.rename(temporary, to: path)
        let slash = path.lastByteIndex(of: "/")
        try self.syncDirectory(slash.map { String(path[..<$0]) } ?? ".")
    }
}
