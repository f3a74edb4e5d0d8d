import IORuntime
import Primitives

/// A node's chunk disks, as in the file `disks` of its data directory. Calls with files block.
///
/// Each line has an ID, `active` or `draining`, and a path. The last line is the others' CRC-32C.
/// A disk is recognized by its marker, the file `disk-ID`, which names its cluster and node.
package struct DiskList: Equatable, Sendable {
    package struct Entry: Equatable, Sendable {
        package let id: String
        package var path: String
        package var isDraining = false
    }

    /// Why the list can't be read or changed, for the operator.
    package struct Refusal: Error, CustomStringConvertible {
        package let description: String
        /// Whether the disk belongs to another node of this cluster.
        var isAdoptable = false
        init(_ description: String) { self.description = description }
    }

    package static let maxDisks = 128
    private static let idLength = 16

    /// The data directory.
    package let directory: String
    package var entries: [Entry] = []
    /// The IDs of the disks that may hang, and that `add` therefore doesn't look at. Not stored.
    package var offline: [String] = []

    /// The only disk of a node that was given no others.
    package var defaultPath: String { self.directory + "/chunks" }
    /// Has each disk's index under its ID. RocksDB's threads are shared by all databases, so an
    /// index on a hung disk would stop the metadata too.
    package var indexDirectory: String { self.directory + "/index" }

    /// Reads the list, which is empty before a store's first start.
    ///
    /// - Throws: `FileError`, or `Refusal` if it is damaged.
    package init(of directory: String, _ files: any FileSystem) throws {
        self.directory = directory
        guard try files.status(directory + "/disks") != nil else { return }
        let bytes = try files.contents(of: directory + "/disks")
        for line in bytes.split(separator: 0x0a).dropLast() {
            let words = line.split(separator: 0x20, maxSplits: 2).map {
                String(repairing: $0)
            }
            guard words.count == 3 else { continue }
            let path = words[2] == "chunks" ? self.defaultPath : words[2]
            self.entries.append(Entry(id: words[0], path: path, isDraining: words[1] != "active"))
        }
        guard bytes == self.bytes else {
            throw Refusal(
                "\(directory)/disks is damaged. Stop the node, delete the file, and list the disks "
                    + "again with `holdfast disk add`, which keeps their chunks")
        }
    }

    private var bytes: [UInt8] {
        let text = self.entries.map {
            let path = $0.path == self.defaultPath ? "chunks" : $0.path
            return "\($0.id) \($0.isDraining ? "draining" : "active") \(path)\n"
        }.joined()
        return Array("\(text)\(CRC32C.of(Array(text.utf8)))\n".utf8)
    }

    package func save(_ files: any FileSystem) throws(FileError) {
        try files.replace(self.directory + "/disks", with: self.bytes)
    }

    // MARK: Markers

    static func marker(of id: String, at path: String) -> String { path + "/disk-" + id }

    static func isID(_ name: String) -> Bool {
        name.utf8.count == Self.idLength && UInt64(name, radix: 16) != nil
    }

    /// Returns the ID of the disk that is mounted at a path, if there is one.
    package static func id(at path: String, _ files: any FileSystem) throws(FileError) -> String? {
        guard try files.status(path) != nil else { return nil }
        return try files.list(path).filter { $0.hasBytePrefix("disk-") }
            .map { String($0.dropFirst(5)) }.first(where: Self.isID)
    }

    /// Parses a marker, which reads "cluster ID node ID format N".
    package static func owner(in marker: [UInt8]) -> (cluster: String, node: NodeID)? {
        let words = marker.split(separator: 0x20).map { String(repairing: $0) }
        guard words.count > 3, let node = UInt32(words[3]) else { return nil }
        return (words[1], NodeID(node))
    }

    // MARK: Changes

    /// Marks a directory as a disk. One that was this node's keeps its chunks, and stops draining.
    ///
    /// - Parameters:
    ///   - isForced: Accepts a directory that isn't empty or shares its file system.
    ///   - removed: The removed nodes of this cluster whose disks to adopt with their chunks.
    /// - Throws: `Refusal` or `FileError`.
    package mutating func add(
        _ path: String, random: UInt64, isForced: Bool = false, adopting removed: [NodeID] = [],
        _ files: any FileSystem
    ) throws {
        guard let status = try files.status(path), status.isDirectory, !path.containsByte("\n")
        else { throw Refusal("\(path) is not a directory; mount the disk first") }
        let owner = try files.contents(of: self.directory + "/node")
        let found = try Self.id(at: path, files)
        if let position = self.entries.firstIndex(where: { $0.id == found }) {
            self.entries[position] = Entry(id: self.entries[position].id, path: path)
            return
        }
        guard !self.entries.contains(where: { $0.path == path }) else {
            throw Refusal(
                "another disk belongs at \(path). Mount it, or give it up with "
                    + "`holdfast disk remove --lost`")
        }
        guard self.entries.count < Self.maxDisks else { throw Refusal("too many disks") }
        let former =
            try found.map { try files.contents(of: Self.marker(of: $0, at: path)) } ?? owner
        if former != owner { try Self.checkAdoption(of: path, from: former, by: owner, removed) }
        if !isForced { try self.check(path, on: status.device, isNew: found == nil, files) }
        // With the top bit set, the ID has all 16 digits that `isID` requires.
        var id = String(random | 1 << 63, radix: 16)
        if let found, former != owner {
            id = try Self.adopt(found, at: path, as: id, owner: owner, files)
        } else if let found {
            id = found
        } else {
            try files.replace(Self.marker(of: id, at: path), with: owner)
        }
        self.entries.append(Entry(id: id, path: path))
    }

    /// Refuses all but a removed node's disk: one copy would otherwise count for two nodes.
    private static func checkAdoption(
        of path: String, from marker: [UInt8], by own: [UInt8], _ removed: [NodeID]
    ) throws {
        let former = Self.owner(in: marker)
        guard let node = former?.node, former?.cluster == Self.owner(in: own)?.cluster else {
            throw Refusal(
                "\(path) belongs to another cluster (\(former?.cluster ?? "unknown")). Return it "
                    + "there, read it with `holdfast export`, or erase it to use it here")
        }
        guard !removed.contains(node) else { return }
        var refusal = Refusal(
            "\(path) belongs to another node, node \(node); don't erase it. If that node is "
                + "permanently gone, run `holdfast node remove \(node) --lost`, and then, while "
                + "this node runs, `holdfast disk add --adopt \(path)`, which keeps the chunks")
        refusal.isAdoptable = true
        throw refusal
    }

    /// Makes a marker this node's, and returns the disk's ID. After a crash at any step, the disk
    /// has one marker, with either owner, and can be added again.
    private static func adopt(
        _ former: String, at path: String, as id: String, owner: [UInt8], _ files: any FileSystem
    ) throws -> String {
        var lock: (any File)?
        defer { lock?.close() }
        do throws(FileError) { lock = try files.open(path + "/lock", .openOrCreate) } catch {
            guard error.isReadOnly else { throw error }
            // The crash that took the system disk may have left this one read-only.
            return former
        }
        guard try lock?.tryLock() == true else {
            throw Refusal("\(path) is in use; stop the process of the removed node")
        }
        // With a new ID, the former owner can't open the disk with a stale index if it returns.
        try files.rename(Self.marker(of: former, at: path), to: Self.marker(of: id, at: path))
        try files.syncDirectory(path)
        try files.replace(Self.marker(of: id, at: path), with: owner)
        return id
    }

    private func check(_ path: String, on device: UInt64, isNew: Bool, _ files: any FileSystem)
        throws
    {
        func isOnDevice(_ other: String) -> Bool {
            // A failed disk must not prevent its replacement.
            do { return try files.status(other)?.device == device } catch { return false }
        }
        let hint = " (`holdfast disk add --force` accepts that)"
        if isNew, let other = ["/", self.directory].first(where: isOnDevice) {
            throw Refusal(
                "no disk is mounted at \(path): it is on the same file system as \(other)" + hint)
        }
        let others = self.entries.filter { !self.offline.contains($0.id) }
        if let other = others.map(\.path).first(where: isOnDevice) {
            throw Refusal("\(path) and \(other) are one file system, and would count twice" + hint)
        }
        let names = try files.list(path).filter { $0 != "lost+found" && !$0.hasBytePrefix("disk-") }
        if isNew, !names.isEmpty { throw Refusal("\(path) is not empty" + hint) }
    }

    /// Returns the position of the disk with this path or ID.
    ///
    /// - Throws: `Refusal` unless there is exactly one.
    package func position(of name: String) throws -> Int {
        let found = self.entries.indices.filter {
            self.entries[$0].id == name || self.entries[$0].path == name
        }
        guard found.count == 1 else {
            throw Refusal("\(name) doesn't name one disk; use an ID from `holdfast disk list`")
        }
        return found[0]
    }

    /// Has a disk's chunks moved to the others.
    ///
    /// - Throws: `Refusal` if there is no other.
    package mutating func drain(_ name: String) throws {
        let position = try self.position(of: name)
        guard self.entries.contains(where: { $0 != self.entries[position] && !$0.isDraining })
        else { throw Refusal("no other disk can take the chunks; add one, or drain the node") }
        self.entries[position].isDraining = true
    }

    /// Gives up a disk with whatever it holds. Nothing on it is erased.
    package mutating func remove(_ name: String) throws {
        self.entries.remove(at: try self.position(of: name))
    }
}
