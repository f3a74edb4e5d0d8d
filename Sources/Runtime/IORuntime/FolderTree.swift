import Primitives

/// A user's folder, in which other programs change files at any time. Every call may block.
///
/// Paths are bytes relative to the root, joined by `/`; the empty path is the root. No call follows
/// a symbolic link in any component: a path that leads through one is `FileError.notFound`.
public protocol FolderTree: AnyObject, Sendable {
    /// Returns an entry's metadata, or `nil` if it does not exist.
    func status(_ path: [UInt8]) throws(FileError) -> EntryStatus?
    /// Returns a folder's entries, sorted by name. One that can't be examined has an `errno`.
    func list(_ path: [UInt8]) throws(FileError) -> [FolderEntry]
    /// Opens a regular file. Anything else is `.notFound`, or `.exists` for `FileMode.create`.
    /// New files get the permissions that the umask allows.
    func open(_ path: [UInt8], _ mode: FileMode) throws(FileError) -> any File
    /// Creates an empty file with the group, ACL and mode that it would get in another folder.
    func create(_ path: [UInt8], asIn folder: [UInt8]) throws(FileError) -> any File
    /// Returns the target of a symbolic link. Anything else is `.notFound`.
    func readLink(_ path: [UInt8]) throws(FileError) -> [UInt8]
    func createLink(_ path: [UInt8], to target: [UInt8]) throws(FileError)
    /// Creates one folder, or throws `.exists`.
    func createFolder(_ path: [UInt8]) throws(FileError)
    /// Removes an empty folder. Returns `false` if it isn't empty.
    func removeFolder(_ path: [UInt8]) throws(FileError) -> Bool
    /// Removes anything but a folder, which is `.notFound`.
    func remove(_ path: [UInt8]) throws(FileError)
    /// Renames an entry, or throws `.exists`. On a case-insensitive file system it can change only
    /// the case of a name.
    func rename(_ from: [UInt8], to: [UInt8]) throws(FileError)
    /// Swaps two entries atomically. Returns `false` if the file system can't do that.
    func exchange(_ first: [UInt8], _ second: [UInt8]) throws(FileError) -> Bool
    /// Copies a regular file's content to a new, private file, sharing its blocks if possible.
    func copyFile(_ from: [UInt8], to: [UInt8]) throws(FileError)
    /// Sets an entry's modification time, in nanoseconds since 1970.
    func setModified(_ path: [UInt8], nanoseconds: Int64) throws(FileError)
    /// Lets everyone who may read a regular file execute it, or no one.
    func setExecutable(_ path: [UInt8], _ isExecutable: Bool) throws(FileError)
    /// Takes all access to a regular file or a folder from everyone but its owner, or gives them
    /// what they would have to a new one.
    func setOwnerOnly(_ path: [UInt8], _ isOwnerOnly: Bool) throws(FileError)
    /// Gives a regular file the owner, group, mode, ACL and extended attributes of another, as far
    /// as the user may. It never copies privileges, such as the setuid bit.
    func copyPermissions(from: [UInt8], to: [UInt8]) throws(FileError)
    /// Denies everyone but its owner access to a folder.
    func makePrivate(_ folder: [UInt8]) throws(FileError)
    /// Returns whether any process has the file open for writing, or `false` if that is unknown.
    func isOpenForWriting(_ path: [UInt8]) -> Bool
    /// Sets an entry's times to now, and returns its new change time: the file system's clock.
    func touch(_ path: [UInt8]) throws(FileError) -> Int64
    /// Makes these files' contents durable, and the presence or absence of their entries and of
    /// their ancestors' entries.
    func sync(_ paths: [[UInt8]]) throws(FileError)
    func freeBytes() throws(FileError) -> UInt64
    /// Returns whether the path given to `Environment.openFolder` still leads to this folder, which
    /// it doesn't once the folder has been unmounted, moved or deleted.
    func isInPlace() -> Bool
    /// Returns whether only this machine changes the file system, so that a watcher sees every
    /// change. On NFS, SMB or FUSE, a watch is accepted but misses what other machines do.
    func isLocal() -> Bool
    /// Returns a new watcher, or `nil` if the system has reached its limit. It doesn't block.
    func watcher(on loop: any EventLoop) -> (any FolderWatcher)?
    /// Releases the folder. Later calls fail.
    func close()
    /// Returns an absolute path that leads to this folder until it is closed, even if it is moved
    /// or unmounted. It is for code that needs a path, such as a store.
    func pinnedPath() throws(FileError) -> String
    /// Tests whether a write through a memory mapping can leave a synced file's times unchanged.
    /// It writes to the file at `path`, and leaves it empty.
    func hidesMappedWrites(probing path: [UInt8]) throws(FileError) -> Bool
}

/// Reports changes to the entries of folders. Events only say where to look.
public protocol FolderWatcher: AnyObject, Sendable {
    /// Watches a folder's own entries. It may block.
    ///
    /// - Returns: The watch's number, which is the same for the same folder even after a move, or
    ///   `nil` if the system has no watches left.
    func add(_ folder: [UInt8]) throws(FileError) -> Int32?
    func remove(_ watch: Int32)
    /// Waits for events. Returns none once the task is cancelled or the watcher is closed, and
    /// cancellation closes the watcher. Only one task may wait.
    func next() async -> [FolderEvent]
    func close()
}

/// A hint that something has changed.
public enum FolderEvent: Sendable, Equatable {
    /// An entry was created, written, given other attributes, moved or deleted.
    case changed(watch: Int32, name: [UInt8])
    /// A file that was open for writing was closed.
    case closed(watch: Int32, name: [UInt8])
    /// Events were lost, or the file system was unmounted, so anything may have changed.
    case overflow
}

/// Identifies a file across renames. File systems reuse inode numbers at once, but not birth times.
@Memberwise public struct FileIdentity: Sendable, Hashable {
    public var inode: UInt64
    /// The birth time, or 0 if the file system doesn't record it.
    public var createdNanoseconds: Int64
}

/// The metadata of an entry in a `FolderTree`. Times are in nanoseconds since 1970.
@Memberwise public struct EntryStatus: Sendable, Equatable {
    public var kind: FileKind
    public var identity: FileIdentity
    /// The size of a file or of a link's target, and 0 for anything else.
    public var sizeBytes: UInt64
    public var modifiedNanoseconds: Int64
    /// When the content, the attributes or the name last changed. Programs can't set it.
    public var changedNanoseconds: Int64
    /// Whether it is a regular file that its owner may execute.
    public var isExecutable: Bool
    /// Whether it is a regular file or a folder to which its group and others have no access.
    public var isOwnerOnly: Bool = false
    /// Whether it is a file with further names, for which its changes cause no events.
    public var hasHardLinks = false
    public var isMountPoint = false
    /// Tells subvolumes apart while they are mounted. Nothing can be renamed from one to another.
    public var device: UInt64 = 0
    /// Why a listed entry couldn't be examined, or 0. Its kind is then `special`.
    public var errno: Int32 = 0
}

/// A name in a folder, with its metadata.
@Memberwise public struct FolderEntry: Sendable, Equatable {
    public var name: [UInt8]
    public var status: EntryStatus
}
