import Catalog
import Cryptography
import IORuntime
import OrderedStorage
import Primitives
import Synchronization

/// The directory that an export fills. Every call blocks.
///
/// Users choose names and the targets of symbolic links, so all access goes through a `FolderTree`,
/// which neither follows a link nor accepts `..`. A file gets its name only once it is complete.
/// One that is incomplete, or whose name can't be used, goes to `incomplete/` or `renamed/` under a
/// hash of its path, and the path goes to a `.name` file beside it.
final class ExportTarget: Sendable {
    /// A file that is being written.
    struct Draft: Sendable {
        let path: [UInt8]
        let file: any File
    }

    private let directory: String
    private let files: any FileSystem
    private let tree: any FolderTree
    private let stores: any StoreFactory
    private let scratchStores = Mutex<[any OrderedStore]>([])
    /// The paths that were created since the last sync.
    private let unsynced = Mutex<[[UInt8]]>([])

    private static let scratch = ".holdfast-export"
    private static let slash = UInt8(ascii: "/")
    /// Linux's limit on the target of a symbolic link.
    private static let maxLinkBytes: UInt64 = 4095

    /// Creates the directory, or opens an empty one.
    init(_ directory: String, stores: any StoreFactory, in environment: any Environment) throws {
        self.directory = directory
        self.files = environment.files
        self.stores = stores
        try environment.files.makeDirectoryDurably(directory)
        let names = try environment.files.list(directory)
        guard names.allSatisfy({ $0 == "lost+found" }) else {
            throw ExportError.notEmpty(directory: directory)
        }
        self.tree = try environment.openFolder(directory)
        try self.tree.createFolder(Array(Self.scratch.utf8))
    }

    /// Closes the scratch stores, and removes the temporary files.
    func close() throws {
        for store in self.scratchStores.withLock({ $0 }) { store.close() }
        self.tree.close()
        try self.files.removeTree("\(self.directory)/\(Self.scratch)")
    }

    /// Creates a temporary store, for tables that may not fit in memory.
    func scratchStore(_ name: String, families: [Family]) throws -> any OrderedStore {
        do throws(StoreError) {
            let store = try self.stores.open(
                "\(self.directory)/\(Self.scratch)/\(name)",
                StoreOptions(families: families, isLogged: false))
            self.scratchStores.withLock { $0.append(store) }
            return store
        } catch { throw ExportError.scratch(error) }
    }

    /// Returns the free space, or `nil` if the file system reports no size.
    func freeBytes() throws -> UInt64? {
        let space = try self.files.space(self.directory)
        return space.totalBytes == 0 ? nil : space.freeBytes
    }

    /// Creates a folder and its missing ancestors.
    func createFolders(_ path: [UInt8]) throws {
        for end in path.indices.filter({ path[$0] == Self.slash }) + [path.count] {
            do { try self.tree.createFolder(Array(path[..<end])) } catch {
                guard case FileError.exists = error else { throw error }
            }
        }
        self.unsynced.withLock { $0.append(path) }
    }

    func draft(_ number: Int) throws -> Draft {
        let path = Array("\(Self.scratch)/file-\(number)".utf8)
        return Draft(path: path, file: try self.tree.open(path, .create))
    }

    /// Gives a complete file its attributes and its path. Returns its other path if that failed.
    func place(_ draft: Draft, as stored: StoredFile, at path: [UInt8]) throws -> [UInt8]? {
        let (head, details) = (stored.head, stored.details)
        if details.isSymbolicLink, head.size <= Self.maxLinkBytes {
            try self.turnIntoLink(draft, sizeBytes: Int(head.size))
        }
        let modified = details.modifiedNanoseconds ?? head.modified.milliseconds &* 1_000_000
        // A file system without times or permissions must not end the export.
        do {
            try self.tree.setModified(draft.path, nanoseconds: modified)
            if details.isExecutable == true { try self.tree.setExecutable(draft.path, true) }
        } catch {}
        do {
            try self.move(draft, to: path)
            return nil
        } catch { return try self.setAside(draft, at: path, in: "renamed") }
    }

    /// Keeps what could be read of a file, and returns its path, or `nil` if it is nothing.
    func keepIncomplete(
        _ draft: Draft, of stored: StoredFile, at path: [UInt8]
    ) throws -> [UInt8]? {
        guard try draft.file.sizeBytes() > 0 else {
            try self.tree.remove(draft.path)
            return nil
        }
        // If the last chunks are unreadable, the draft is short. Extend it to the file's size.
        try draft.file.truncate(to: stored.head.size)
        return try self.setAside(draft, at: path, in: "incomplete")
    }

    func sync() throws {
        try self.tree.sync(self.unsynced.withLock { exchange(&$0, with: []) })
    }

    /// Replaces a draft with a link to its content, unless the file system refuses that link.
    private func turnIntoLink(_ draft: Draft, sizeBytes: Int) throws {
        let (target, link) = (try draft.file.read(sizeBytes, at: 0), draft.path + ".link".utf8)
        do { try self.tree.createLink(link, to: target) } catch { return }
        try self.tree.remove(draft.path)
        try self.tree.rename(link, to: draft.path)
    }

    private func move(_ draft: Draft, to path: [UInt8]) throws {
        do { try self.tree.rename(draft.path, to: path) } catch {
            guard case FileError.notFound = error, let end = path.lastIndex(of: Self.slash) else {
                throw error
            }
            try self.createFolders(Array(path[..<end]))
            try self.tree.rename(draft.path, to: path)
        }
        self.unsynced.withLock { $0.append(path) }
    }

    private func setAside(_ draft: Draft, at path: [UInt8], in folder: String) throws -> [UInt8] {
        let aside = Array("\(folder)/\(Hex.encode(Array(SHA256.hash(path).prefix(16))))".utf8)
        try self.move(draft, to: aside)
        let name = try self.tree.open(aside + ".name".utf8, .create)
        defer { name.close() }
        try name.write(path, at: 0)
        try name.sync()
        return aside
    }
}
