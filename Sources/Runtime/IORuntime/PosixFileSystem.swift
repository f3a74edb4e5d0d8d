import CLinux
import Glibc
import Primitives

/// The real file system. New files get the permissions that the umask allows.
final class PosixFileSystem: FileSystem {
    func open(_ path: String, _ mode: FileMode) throws(FileError) -> any File {
        try self.open(path, mode, permissions: 0o666)
    }

    func openPrivate(_ path: String, _ mode: FileMode) throws(FileError) -> any File {
        try self.open(path, mode, permissions: 0o600)
    }

    private func open(_ path: String, _ mode: FileMode, permissions: mode_t) throws(FileError)
        -> any File
    {
        let number = holdfast_open(path, mode.flags, permissions)
        try Self.check(number, "open", path)
        return PosixFile(adopting: number, path: path)
    }

    func list(_ directory: String) throws(FileError) -> [String] {
        guard let stream = opendir(directory) else {
            throw FileError(call: "opendir", path: directory, errno: errno)
        }
        defer { closedir(stream) }
        var names: [String] = []
        while true {
            // `readdir` returns NULL both at the end and on an error, and only `errno` tells which.
            errno = 0
            guard let entry = readdir(stream) else { break }
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                String(repairing: bytes.prefix { $0 != 0 })
            }
            if name != ".", name != ".." { names.append(name) }
        }
        if errno != 0 { throw FileError(call: "readdir", path: directory, errno: errno) }
        return names.sorted()
    }

    func status(_ path: String) throws(FileError) -> FileStatus? {
        try Self.status(path, followsLinks: true)
    }

    func kind(_ path: String) throws(FileError) -> FileKind? {
        var found = holdfast_status()
        let result = holdfast_file_status(path, false, &found)
        if result == -ENOENT || result == -ENOTDIR { return nil }
        try Self.check(result, "lstat", path)
        if found.is_directory { return .directory }
        if found.is_symbolic_link { return .symbolicLink }
        return found.is_regular ? .file : .special
    }

    func makeDirectory(_ path: String) throws(FileError) {
        if mkdir(path, 0o777) == 0 { return }
        let error = errno
        if error == ENOENT, let parent = Self.parent(of: path) {
            try self.makeDirectory(parent)
            if mkdir(path, 0o777) == 0 { return }
        }
        // The directory may exist already, or another process may have just created it.
        guard try self.status(path)?.isDirectory == true else {
            throw FileError(call: "mkdir", path: path, errno: error)
        }
    }

    func rename(_ from: String, to: String) throws(FileError) {
        guard Glibc.rename(from, to) != 0 else { return }
        let error = errno
        // These errors concern the new name.
        let isAboutName = [EINVAL, ENAMETOOLONG, EILSEQ].contains(error)
        throw FileError(call: "rename", path: isAboutName ? to : from, errno: error)
    }

    func remove(_ path: String) throws(FileError) {
        try Self.check(unlink(path) == 0 ? 0 : -errno, "unlink", path)
    }

    func removeTree(_ path: String) throws(FileError) {
        // A symbolic link to a directory is removed, never followed.
        guard let status = try Self.status(path, followsLinks: false) else { return }
        guard status.isDirectory else { return try self.remove(path) }
        for name in try self.list(path) { try self.removeTree(path + "/" + name) }
        try Self.check(rmdir(path) == 0 ? 0 : -errno, "rmdir", path)
    }

    func syncDirectory(_ path: String) throws(FileError) {
        let number = holdfast_open(path, O_RDONLY | O_DIRECTORY, 0)
        try Self.check(number, "open", path)
        defer { Glibc.close(number) }
        try Self.check(fsync(number) == 0 ? 0 : -errno, "fsync", path)
    }

    private static let pieceBytes = 64 << 10

    func streamedContents(of path: String, limit: Int) throws(FileError) -> [UInt8]? {
        var found = holdfast_status()
        let result = holdfast_file_status(path, true, &found)
        guard result == 0, !found.is_regular, !found.is_directory else { return nil }
        let number = holdfast_open(path, O_RDONLY, 0)
        try Self.check(number, "open", path)
        defer { Glibc.close(number) }
        var bytes: [UInt8] = []
        var piece = [UInt8](repeating: 0, count: Self.pieceBytes)
        while true {
            let count = Glibc.read(number, &piece, piece.count)
            if count == 0 { return bytes }
            if count > 0 {
                bytes += piece[..<count]
            } else if errno != EINTR {
                throw FileError(call: "read", path: path, errno: errno)
            }
            guard bytes.count <= limit else {
                throw .system(call: "read (over \(limit) bytes)", path: path, errno: EFBIG)
            }
        }
    }

    /// Grants execute permission to all who have read permission.
    func makeExecutable(_ path: String) throws(FileError) {
        guard let status = try self.status(path) else { throw .notFound(path: path) }
        let mode = mode_t(status.permissions | (status.permissions & 0o444) >> 2)
        try Self.check(chmod(path, mode) == 0 ? 0 : -errno, "chmod", path)
    }

    func copyPermissions(from: String, to: String, isOwnerOnly: Bool) throws(FileError) {
        let number = holdfast_open(to, O_RDONLY | O_NOFOLLOW, 0)
        try Self.check(number, "open", to)
        defer { Glibc.close(number) }
        let result = holdfast_copy_permissions(from, number, isOwnerOnly)
        try Self.check(result, "copying permissions", from)
    }

    func setModified(_ path: String, to time: Timestamp) throws(FileError) {
        let rest = time.milliseconds - time.seconds * 1000
        try Self.check(holdfast_set_modified(path, time.seconds, rest * 1_000_000), "utimens", path)
    }

    func space(_ path: String) throws(FileError) -> (totalBytes: UInt64, freeBytes: UInt64) {
        var (total, free): (UInt64, UInt64) = (0, 0)
        try Self.check(holdfast_file_system_space(path, &total, &free), "statvfs", path)
        return (total, free)
    }

    private static func status(
        _ path: String, followsLinks: Bool
    ) throws(FileError) -> FileStatus? {
        var found = holdfast_status()
        let result = holdfast_file_status(path, followsLinks, &found)
        if result == -ENOENT || result == -ENOTDIR { return nil }
        try Self.check(result, "stat", path)
        let modified = found.modified_seconds * 1000 + found.modified_nanoseconds / 1_000_000
        return FileStatus(
            isDirectory: found.is_directory, sizeBytes: found.size_bytes,
            modified: Timestamp(milliseconds: modified), permissions: found.permissions,
            device: found.device,
            isOwnerOnly: found.is_regular
                && holdfast_is_owner_only(AT_FDCWD, path, mode_t(found.permissions)))
    }

    /// Returns the parent of a path, or `nil` if that is the root or the working directory.
    private static func parent(of path: String) -> String? {
        let trimmed = path.withoutTrailingSlash
        guard let slash = trimmed.lastByteIndex(of: "/"), slash != trimmed.startIndex else {
            return nil
        }
        return String(trimmed[..<slash])
    }

    private static func check(_ result: Int32, _ call: String, _ path: String) throws(FileError) {
        if result < 0 { throw FileError(call: call, path: path, errno: -result) }
    }
}

extension FileMode {
    /// The flags for open(2).
    var flags: Int32 {
        switch self {
        case .read: O_RDONLY
        case .update: O_RDWR
        case .openOrCreate: O_RDWR | O_CREAT
        case .create: O_RDWR | O_CREAT | O_EXCL
        }
    }
}
