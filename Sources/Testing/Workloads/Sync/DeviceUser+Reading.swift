import IORuntime
import Primitives
import SimulatedRuntime

// How a user looks at their folder, and chooses from it.
extension DeviceUser {
    /// Returns everything in the folder, parents first.
    func entries(
        in tree: SimulatedFolderTree, withState: Bool = false
    ) throws(FileError) -> [Entry] {
        var entries: [Entry] = try tree.list([])
            .filter { withState || $0.name != Self.stateFolder }.map { ($0.name, $0.status) }
        var index = 0
        while index < entries.count {
            let (path, status) = entries[index]
            index += 1
            guard status.kind == .directory else { continue }
            entries += try tree.list(path)
                .filter { withState || ![Self.stateFolder, Self.shareMarker].contains($0.name) }
                .map { (path + [Self.slash] + $0.name, $0.status) }
        }
        return entries
    }

    /// Returns the entries that ordinary actions may change.
    func movableEntries(in tree: SimulatedFolderTree) throws(FileError) -> [Entry] {
        try self.entries(in: tree).filter {
            !Self.isFixed($0) && !Self.isIgnoreFixture(Self.split($0.path).name)
        }
    }

    static func isIgnoreFixture(_ name: [UInt8]) -> Bool {
        name == Self.ignoreFile || name == Self.ignoredFile
    }

    /// Picks an element by the hash of its path, so that the choice stays the same in a shrunk run
    /// that lacks other files.
    func choose<Element>(_ elements: [Element], by path: (Element) -> [UInt8]) -> Element? {
        let salt = self.random.next()
        return elements.map { ($0, StableHash.mix(salt ^ StableHash.of(path($0)))) }
            .min { $0.1 < $1.1 }?.0
    }

    /// Picks a folder, and returns its path with a slash, or the empty path of the top.
    func chooseFolder(in tree: SimulatedFolderTree) throws(FileError) -> [UInt8] {
        let folders = try self.entries(in: tree).filter { $0.status.kind == .directory }
        return self.choose(folders.map { $0.path + [Self.slash] } + [[]], by: { $0 }) ?? []
    }

    func content(of entry: Entry, in tree: SimulatedFolderTree) throws(FileError)
        -> [UInt8]?
    {
        if entry.status.kind == .symbolicLink { return try tree.readLink(entry.path) }
        guard entry.status.kind == .file else { return nil }
        let file = try tree.open(entry.path, .read)
        defer { file.close() }
        return try file.read(Int(entry.status.sizeBytes), at: 0)
    }

    func edit(_ entry: Entry, in tree: SimulatedFolderTree) throws(FileError) -> Int? {
        try self.content(of: entry, in: tree).flatMap { self.checked($0, at: entry.path) }
    }

    func checked(_ content: [UInt8], at path: [UInt8]) -> Int? {
        if let edit = self.model.edit(of: content) { return edit }
        self.model.fail(.foreignContent, "\(Self.text(path)) on \(self.machine.name)")
        return nil
    }

    func note(_ text: String) {
        guard !self.isQuiet else { return self.simulator.note(self.machine.name, "user \(text)") }
        self.model.script.tell(self.machine.name, "user \(text)")
    }

    /// Splits a path after its last slash.
    static func split(_ path: [UInt8]) -> (parent: [UInt8], name: [UInt8]) {
        let start = path.lastIndex(of: Self.slash).map { $0 + 1 } ?? 0
        return (Array(path[..<start]), Array(path[start...]))
    }

    static func text(_ path: [UInt8]) -> String { String(decoding: path, as: UTF8.self) }
}
