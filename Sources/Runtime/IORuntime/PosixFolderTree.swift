import CLinux
import Glibc
import Primitives
import Synchronization

/// A descriptor that is closed with its last reference, so that no thread can use its number after
/// the kernel has given it to another file.
final class SharedDescriptor: Sendable {
    let number: Int32

    init(adopting number: Int32) { self.number = number }

    deinit { Glibc.close(self.number) }

    /// A path that leads to the open file, even if that has no name.
    var path: String { "/proc/self/fd/\(self.number)" }

    /// Keeps the descriptor open during `body`.
    func use<Value>(_ body: (Int32) throws(FileError) -> Value) throws(FileError) -> Value {
        defer { withExtendedLifetime(self) {} }
        return try body(self.number)
    }
}

/// A real folder. Every call resolves its path with `holdfast_open_beneath`, which can neither
/// follow a link nor leave the root.
final class PosixFolderTree: FolderTree {
    /// Above this many paths, one syncfs(2) is faster than an fsync(2) of each.
    private static let maxSeparateSyncs = 16
    private static let slash = UInt8(ascii: "/")

    private let rootPath: String
    private let root: Mutex<SharedDescriptor?>
    private let isOnLocalDisk: Bool

    init(_ path: String) throws(FileError) {
        let number = holdfast_open(path, O_RDONLY | O_DIRECTORY, 0)
        if number < 0 { throw FileError(call: "open", path: path, errno: -number) }
        self.rootPath = path
        self.isOnLocalDisk = holdfast_is_local(number)
        self.root = Mutex(SharedDescriptor(adopting: number))
    }

    func close() { self.root.withLock { $0 = nil } }

    func pinnedPath() throws(FileError) -> String {
        let path = try self.folder([]).path
        // Not `.notFound`, which callers take for a file that doesn't exist yet.
        guard access(path, F_OK) == 0 else {
            throw .system(call: "access (is /proc mounted?)", path: path, errno: errno)
        }
        return path
    }

    // MARK: Reading

    func status(_ path: [UInt8]) throws(FileError) -> EntryStatus? {
        do throws(FileError) { return EntryStatus(try self.entry(path)) } catch {
            guard case .notFound = error else { throw error }
            return nil
        }
    }

    func list(_ path: [UInt8]) throws(FileError) -> [FolderEntry] {
        let number = try self.descriptor(path, O_RDONLY | O_DIRECTORY)
        guard let stream = fdopendir(number) else {
            defer { Glibc.close(number) }
            throw self.failure("fdopendir", path, errno)
        }
        defer { closedir(stream) }
        // A local disk's attributes are current anyway, and asking the server of a mount in the
        // folder could block forever.
        let status = self.isOnLocalDisk ? holdfast_cached_entry_status : holdfast_entry_status
        var entries: [FolderEntry] = []
        while true {
            errno = 0
            guard let next = readdir(stream) else { break }
            let name = withUnsafePointer(to: &next.pointee.d_name.0) {
                Array(UnsafeRawBufferPointer(start: $0, count: strlen($0)))
            }
            guard Self.isName(name[...]) else { continue }
            var found = holdfast_entry()
            let result = withUnsafePointer(to: &next.pointee.d_name.0) {
                status(number, $0, &found)
            }
            if result == -ENOENT { continue }
            var entry = FolderEntry(name: name, status: EntryStatus(found))
            if result < 0 {
                // A dead mount fails alone, but a folder that may not be searched fails as a whole.
                try self.check(holdfast_entry_status(number, ".", &found), "statx", path)
                entry.status.errno = -result
            }
            entries.append(entry)
        }
        if errno != 0 { throw self.failure("readdir", path, errno) }
        entries.sort { $0.name.lexicographicallyPrecedes($1.name) }
        return entries
    }

    func open(_ path: [UInt8], _ mode: FileMode) throws(FileError) -> any File {
        PosixFile(adopting: try self.regularFile(path, mode.flags), path: self.shown(path))
    }

    func readLink(_ path: [UInt8]) throws(FileError) -> [UInt8] {
        var target = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = try self.inParent(of: path) { folder, name in
            Self.result(Int32(readlinkat(folder, name, &target, Int(PATH_MAX))))
        }
        try self.check(count == -EINVAL ? -ENOENT : count, "readlink", path)
        return target.prefix(Int(count)).map(UInt8.init(bitPattern:))
    }

    func isOpenForWriting(_ path: [UInt8]) -> Bool {
        do throws(FileError) {
            return try self.withRegularFile(path) { holdfast_has_writers($0) }
        } catch { return false }
    }

    func freeBytes() throws(FileError) -> UInt64 {
        var found = statvfs()
        let result = try self.folder([]).use { Self.result(fstatvfs($0, &found)) }
        try self.check(result, "fstatvfs", [])
        return UInt64(found.f_bavail) * UInt64(found.f_frsize)
    }

    func isInPlace() -> Bool {
        var found = holdfast_entry()
        // The slash follows a link to the folder, as opening it did.
        guard holdfast_entry_status(AT_FDCWD, self.rootPath + "/", &found) == 0 else {
            return false
        }
        do throws(FileError) { return try self.entry([]).isSame(as: found) } catch { return false }
    }

    func isLocal() -> Bool { self.isOnLocalDisk }

    func watcher(on loop: any EventLoop) -> (any FolderWatcher)? {
        guard let loop = loop as? EpollLoop else { brokenInvariant("the loop is a real one") }
        return InotifyWatcher(self, on: loop)
    }

    // MARK: Names

    func createLink(_ path: [UInt8], to target: [UInt8]) throws(FileError) {
        guard !target.isEmpty, !target.contains(0) else {
            throw self.failure("symlink", path, EINVAL)
        }
        try self.call("symlink", path) { symlinkat(Self.terminated(target[...]), $0, $1) }
    }

    func createFolder(_ path: [UInt8]) throws(FileError) {
        try self.call("mkdir", path) { mkdirat($0, $1, 0o777) }
    }

    func removeFolder(_ path: [UInt8]) throws(FileError) -> Bool {
        let result = try self.inParent(of: path) { Self.result(unlinkat($0, $1, AT_REMOVEDIR)) }
        if result == -ENOTEMPTY || result == -EEXIST { return false }
        try self.check(result, "rmdir", path)
        return true
    }

    func remove(_ path: [UInt8]) throws(FileError) {
        try self.call("unlink", path) { unlinkat($0, $1, 0) }
    }

    func rename(_ from: [UInt8], to: [UInt8]) throws(FileError) {
        var result = try self.move(from, to, exchanges: false)
        let fold = { (path: [UInt8]) in FoldedName.of(String(repairing: path)) }
        if result == -EEXIST, fold(from) == fold(to) {
            // Comparing inodes wouldn't do, since FUSE gives each spelling its own.
            let (prefix, name) = Self.split(to)
            if try !self.list(Array(prefix.dropLast())).contains(where: { $0.name[...] == name }) {
                // Both are spellings of one name, and Linux would leave it unchanged.
                let detour = prefix + Array(".holdfast-\(try self.entry(from).inode)".utf8)
                try self.check(try self.move(from, detour, exchanges: false), "rename", from)
                result = try self.move(detour, to, exchanges: false)
                if result < 0 { _ = try self.move(detour, from, exchanges: false) }
            }
        }
        try self.check(result, "rename", result == -ENOENT ? from : to)
    }

    func exchange(_ first: [UInt8], _ second: [UInt8]) throws(FileError) -> Bool {
        let result = try self.move(first, second, exchanges: true)
        if result == -EINVAL { return false }
        try self.check(result, "rename", second)
        return true
    }

    func copyFile(_ from: [UInt8], to: [UInt8]) throws(FileError) {
        let source = try self.regularFile(from, O_RDONLY)
        defer { Glibc.close(source) }
        try self.check(self.inParent(of: to) { holdfast_copy_file(source, $0, $1) }, "copy", to)
    }

    private func move(_ from: [UInt8], _ to: [UInt8], exchanges: Bool) throws(FileError) -> Int32 {
        try self.inParent(of: from) { (source, fromName) throws(FileError) in
            try self.inParent(of: to) { holdfast_rename(source, fromName, $0, $1, exchanges) }
        }
    }

    // MARK: Attributes

    func setModified(_ path: [UInt8], nanoseconds: Int64) throws(FileError) {
        let result = try self.inParent(of: path) {
            holdfast_set_entry_modified($0, $1, nanoseconds)
        }
        try self.check(result, "utimens", path)
    }

    func setExecutable(_ path: [UInt8], _ isExecutable: Bool) throws(FileError) {
        guard try self.entry(path).kind == .file else { throw self.failure("chmod", path, ENOENT) }
        try self.changeMode(path) { isExecutable ? $0 | ($0 & 0o444) >> 2 : $0 & ~0o111 }
    }

    func setOwnerOnly(_ path: [UInt8], _ isOwnerOnly: Bool) throws(FileError) {
        if isOwnerOnly { return try self.changeMode(path) { $0 & 0o700 } }
        let folder = Array(Self.split(path).prefix.dropLast())
        // Find the permissions of a new file here, which depend on the umask and default ACLs, by
        // creating one without a name. If the file system can't, the folder's own stand in.
        var model = try self.entry(folder)
        model.mode &= 0o644
        _ = try self.unnamedFile(in: folder)?.use { holdfast_entry_status($0, "", &model) }
        let allowed = model.mode | (model.mode & 0o044) >> 2
        // Nobody gets more than the owner has.
        try self.changeMode(path) { $0 | ($0 >> 6 & 7) * 0o011 & allowed }
    }

    func create(_ path: [UInt8], asIn folder: [UInt8]) throws(FileError) -> any File {
        guard let model = try self.unnamedFile(in: folder) else {
            return try self.open(path, .create)
        }
        // Only this very file can have a setgid folder's group if the user isn't a member.
        let isLinked =
            try self.inParent(of: path) {
                linkat(AT_FDCWD, model.path, $0, $1, AT_SYMLINK_FOLLOW)
            } == 0
        let file = try self.open(path, isLinked ? .update : .create)
        if !isLinked { try self.copyPermissions(of: model, to: path) }
        return file
    }

    /// Returns a new file in `folder`, or `nil` if the file system can't create one without a name.
    private func unnamedFile(in folder: [UInt8]) throws(FileError) -> SharedDescriptor? {
        let number = try self.folder(folder).use { holdfast_create_unnamed($0) }
        if number == -EOPNOTSUPP { return nil }
        try self.check(number, "open", folder)
        return SharedDescriptor(adopting: number)
    }

    func copyPermissions(from: [UInt8], to: [UInt8]) throws(FileError) {
        let source = SharedDescriptor(adopting: try self.regularFile(from, O_RDONLY))
        try self.copyPermissions(of: source, to: to)
    }

    private func copyPermissions(of source: SharedDescriptor, to path: [UInt8]) throws(FileError) {
        defer { withExtendedLifetime(source) {} }
        let result = try self.withRegularFile(path) {
            holdfast_copy_permissions(source.path, $0, false)
        }
        try self.check(result, "copying permissions", path)
    }

    func makePrivate(_ folder: [UInt8]) throws(FileError) {
        let mode = try self.entry(folder).mode & 0o7700
        try self.check(self.folder(folder).use { Self.result(fchmod($0, mode)) }, "chmod", folder)
    }

    /// Changes permissions. A folder keeps its setgid and sticky bits, and a file loses them.
    private func changeMode(_ path: [UInt8], _ change: (mode_t) -> mode_t) throws(FileError) {
        let old = try self.entry(path)
        if old.kind == .directory {
            let mode: mode_t = (old.mode & 0o7000) | (change(old.mode) & 0o777)
            let result = try self.folder(path).use { Self.result(fchmod($0, mode)) }
            return try self.check(result, "chmod", path)
        }
        let result = try self.withRegularFile(path) { number in
            var found = holdfast_entry()
            let result = holdfast_entry_status(number, "", &found)
            return result < 0 ? result : Self.result(fchmod(number, change(found.mode) & 0o777))
        }
        try self.check(result, "chmod", path)
    }

    func touch(_ path: [UInt8]) throws(FileError) -> Int64 {
        try self.call("utimens", path) { utimensat($0, $1, nil, AT_SYMLINK_NOFOLLOW) }
        return try self.entry(path).changed
    }

    func hidesMappedWrites(probing path: [UInt8]) throws(FileError) -> Bool {
        let number = try self.regularFile(path, O_RDWR)
        defer {
            ftruncate(number, 0)
            Glibc.close(number)
        }
        try self.check(Self.result(ftruncate(number, 2)), "ftruncate", path)
        let page = mmap(nil, 1, PROT_READ | PROT_WRITE, MAP_SHARED, number, 0)
        // Without shared mappings, there are no such writes.
        guard page != MAP_FAILED else { return errno != ENODEV }
        defer { munmap(page, 1) }
        // The kernel does the write, so that a full or failing disk causes no SIGBUS.
        func write() -> Bool { pread(number, page, 1, 1) == 1 && fsync(number) == 0 }
        // The first write to a page can set the times even where later ones don't.
        guard write() else { return true }
        // An old time makes any update visible, even within one tick of the file system's clock.
        try self.setModified(path, nanoseconds: try self.entry(path).modified / 2)
        let before = try self.entry(path).modified
        guard write() else { return true }
        return try self.entry(path).modified == before
    }

    func sync(_ paths: [[UInt8]]) throws(FileError) {
        // On an old kernel, only the separate syncs report errors. They have nothing left to write.
        if paths.count > Self.maxSeparateSyncs, try self.syncAll() { return }
        var synced: Set<[UInt8]> = []
        for var path in paths {
            // A new entry is durable only once its folder is, so each ancestor is synced too, once.
            while synced.insert(path).inserted {
                // A link has no descriptor to sync, and opening a device can have effects.
                if let kind = try self.status(path)?.kind, kind == .file || kind == .directory {
                    let entry: SharedDescriptor
                    do throws(FileError) {
                        entry = SharedDescriptor(adopting: try self.descriptor(path, O_RDONLY))
                    } catch {
                        if try self.syncAll() { return }
                        break
                    }
                    let result = try entry.use { Self.result(fsync($0)) }
                    // Some file systems can't sync a folder.
                    if result != -EINVAL { try self.check(result, "fsync", path) }
                }
                path = Array(Self.split(path).prefix.dropLast())
            }
        }
    }

    /// Syncs the file system, and returns whether a failed write would have been reported.
    private func syncAll() throws(FileError) -> Bool {
        let result = try self.folder([]).use { holdfast_sync_containing($0) }
        try self.check(result, "syncfs", [])
        return result == 1
    }
}

// MARK: - Resolving paths

extension PosixFolderTree {
    func folder(_ path: [UInt8]) throws(FileError) -> SharedDescriptor {
        guard path.isEmpty else {
            return SharedDescriptor(adopting: try self.descriptor(path, O_RDONLY | O_DIRECTORY))
        }
        guard let root = self.root.withLock({ $0 }) else { throw self.failure("open", path, EBADF) }
        return root
    }

    private func descriptor(_ path: [UInt8], _ flags: Int32) throws(FileError) -> Int32 {
        try self.validate(path)
        // A path that is too long for one call is resolved from one of its ancestors.
        let slash =
            path.count < PATH_MAX ? nil : path.suffix(Int(PATH_MAX)).firstIndex(of: Self.slash)
        let rest = slash.map { path[($0 + 1)...] } ?? path[...]
        let name = Self.terminated(rest.isEmpty ? [UInt8(ascii: ".")] : rest)
        let number = try self.folder(Array(path[..<(slash ?? 0)])).use {
            holdfast_open_beneath($0, name, flags)
        }
        try self.check(number, "open", path)
        return number
    }

    private func regularFile(_ path: [UInt8], _ flags: Int32) throws(FileError) -> Int32 {
        let number = try self.descriptor(path, flags)
        var found = holdfast_entry()
        let result = holdfast_entry_status(number, "", &found)
        if result == 0, found.kind == .file { return number }
        Glibc.close(number)
        throw self.failure("statx", path, result == 0 ? ENOENT : -result)
    }

    private func withRegularFile<Value>(
        _ path: [UInt8], _ body: (Int32) -> Value
    ) throws(FileError) -> Value {
        let number = try self.regularFile(path, O_RDONLY)
        defer { Glibc.close(number) }
        return body(number)
    }

    private func entry(_ path: [UInt8]) throws(FileError) -> holdfast_entry {
        var found = holdfast_entry()
        let result = try self.inParent(of: path) { holdfast_entry_status($0, $1, &found) }
        try self.check(result, "statx", path)
        return found
    }

    /// Calls `body` with the descriptor of an entry's folder, and its name.
    private func inParent(
        of path: [UInt8], _ body: (Int32, [CChar]) throws(FileError) -> Int32
    ) throws(FileError) -> Int32 {
        try self.validate(path)
        let (prefix, name) = Self.split(path)
        return try self.folder(Array(prefix.dropLast())).use { folder throws(FileError) in
            try body(folder, Self.terminated(name))
        }
    }

    /// Makes a system call on an entry that returns -1 and sets errno on failure.
    private func call(
        _ call: String, _ path: [UInt8], _ body: (Int32, [CChar]) -> Int32
    ) throws(FileError) {
        try self.check(try self.inParent(of: path) { Self.result(body($0, $1)) }, call, path)
    }

    private func validate(_ path: [UInt8]) throws(FileError) {
        let names = path.split(separator: Self.slash, omittingEmptySubsequences: false)
        guard path.isEmpty || names.allSatisfy(Self.isName) else {
            throw self.failure("open", path, EINVAL)
        }
    }

    /// Returns whether a path component is valid: not empty, `.` or `..`, and without a NUL.
    private static func isName(_ name: ArraySlice<UInt8>) -> Bool {
        !name.contains(0) && (name.count > 2 || name.contains { $0 != UInt8(ascii: ".") })
    }

    /// Splits a path after its last slash.
    private static func split(_ path: [UInt8]) -> (prefix: [UInt8], name: ArraySlice<UInt8>) {
        let start = path.lastIndex(of: Self.slash).map { $0 + 1 } ?? 0
        return (Array(path[..<start]), path[start...])
    }

    private static func terminated(_ bytes: ArraySlice<UInt8>) -> [CChar] {
        bytes.map(CChar.init(truncatingIfNeeded:)) + [0]
    }

    private static func result(_ returned: Int32) -> Int32 { returned < 0 ? -errno : returned }

    func check(_ result: Int32, _ call: String, _ path: [UInt8]) throws(FileError) {
        if result < 0 { throw self.failure(call, path, -result) }
    }

    private func failure(_ call: String, _ path: [UInt8], _ error: Int32) -> FileError {
        // Something else has taken the place of the entry or of one of its ancestors.
        let isReplaced = [ENOTDIR, ELOOP, EISDIR, ENXIO].contains(error)
        return FileError(call: call, path: self.shown(path), errno: isReplaced ? ENOENT : error)
    }

    private func shown(_ path: [UInt8]) -> String {
        path.isEmpty ? self.rootPath : self.rootPath + "/" + String(repairing: path)
    }
}

extension holdfast_entry {
    fileprivate var kind: FileKind {
        switch self.mode & S_IFMT {
        case S_IFREG: .file
        case S_IFDIR: .directory
        case S_IFLNK: .symbolicLink
        default: .special
        }
    }

    fileprivate func isSame(as other: holdfast_entry) -> Bool {
        self.device == other.device && self.inode == other.inode
    }
}

extension EntryStatus {
    fileprivate init(_ entry: holdfast_entry) {
        let kind = entry.kind
        self.init(
            kind: kind,
            identity: FileIdentity(inode: entry.inode, createdNanoseconds: entry.created),
            sizeBytes: kind == .file || kind == .symbolicLink ? entry.size_bytes : 0,
            modifiedNanoseconds: entry.modified, changedNanoseconds: entry.changed,
            isExecutable: kind == .file && entry.mode & S_IXUSR != 0)
        self.hasHardLinks = kind == .file && entry.link_count > 1
        self.isOwnerOnly = entry.is_owner_only
        self.isMountPoint = entry.is_mount_point
        self.device = entry.device
    }
}
