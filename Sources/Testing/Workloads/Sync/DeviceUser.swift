import IORuntime
import Primitives
import SimulatedRuntime

/// The user of a device, who changes its folder at random and tells the model what they did.
///
/// An *edit* is one distinct file content, which `EditModel` numbers. The user *requires* each edit
/// that they write, and *releases* it when they overwrite or delete it. If a required edit is in no
/// file at the end, sync has lost data.
final class DeviceUser {
    enum Action: CaseIterable {
        case create, createFolder, createLink, copy
        /// Changes a file in place, often without changing its size or modification time.
        case overwrite
        /// Restores what the user last overwrote.
        case undo
        /// Saves as editors do: it writes a temporary file, and renames that or the old file.
        case save
        /// Opens a file now, and writes to it at the next action.
        case open
        case move, swap, delete, toggleExecutable, toggleOwnerOnly, touch
    }

    typealias Entry = (path: [UInt8], status: EntryStatus)

    private static let slash = UInt8(ascii: "/")
    private static let ignoreFile = Array(".holdfastignore".utf8)
    private static let stateFolder = Array(".holdfast".utf8)

    /// Where the files are, which changes while they are unmounted.
    var folder = SimulatedDevice.folder
    /// The edits that this user has written or moved in the share.
    var sharedEdits: Set<Int> = []
    var hasRenamedShare = false

    let machine: SimulatedNode
    private let simulator: Simulator
    private let scenario: SyncScenario
    let model: EditModel
    private let isOnlyWriter: Bool
    var random: SeededGenerator
    private var openFile: (file: any File, entry: Entry)?
    private var overwritten: (path: [UInt8], content: [UInt8])?
    /// The writes that a power cut may lose or tear.
    private var unsynced: [(inode: UInt64, edit: Int)] = []
    /// The inodes of the files whose edits have kept the modification time.
    private var hidden: Set<UInt64> = []
    private var powerCutCount = 0
    /// The folder as the only writer left it.
    private var expected: [SyncItem]?
    private var lastUniqueName = 0

    init(
        _ machine: SimulatedNode, in simulator: Simulator, _ scenario: SyncScenario,
        _ model: EditModel, isOnlyWriter: Bool
    ) {
        self.machine = machine
        self.simulator = simulator
        self.scenario = scenario
        self.model = model
        self.isOnlyWriter = isOnlyWriter
        self.random = SeededGenerator(seed: simulator.generator.next())
    }

    /// Takes one random action, which `isRacing` if it comes between two of the agent's calls.
    func act(isRacing: Bool = false) {
        self.change { tree throws(FileError) in
            guard self.openFile == nil else { return try self.closeFile() }
            if self.scenario.changesRules, self.random.chance(0.05) {
                let pattern = self.random.pick(["a", "b/", "/a/b", "*.txt", ""]) ?? ""
                let content = self.model.nextHeader + pattern.utf8
                return try self.write(content, to: Self.ignoreFile, in: tree)
            }
            if self.scenario.hasViewer, self.random.chance(0.3) {
                return try self.reorganize(in: tree)
            }
            try self.perform(
                self.random.pick(self.scenario.actions) ?? .create, isRacing: isRacing, in: tree)
        }
    }

    /// Writes and closes the file that is open, if any.
    func finish() { self.change { _ throws(FileError) in try self.closeFile() } }

    /// Takes over what another user has done, whose disk is about to be cloned.
    func continueWork(of other: DeviceUser) {
        self.unsynced = other.unsynced
        self.sharedEdits = other.sharedEdits
    }

    /// Removes every reason for the folder to differ from the drive: the ignore file, ignored
    /// names, and names that collide. It renames files rather than deleting them, so that the model
    /// can look for their edits.
    func tidy() {
        self.change { tree throws(FileError) in
            var taken: Set<[UInt8]> = []
            // Children come first, so that renaming a folder invalidates no path.
            for entry in try self.entries(in: tree).reversed() {
                let (parent, name) = Self.split(entry.path)
                guard
                    !taken.insert(parent + FoldedName.of(Self.text(name))).inserted
                        || name == Self.ignoreFile || name.starts(with: ".a".utf8)
                else { continue }
                try self.move(entry.path, to: parent + self.uniqueName(), in: tree)
            }
        }
    }

    /// Returns the folder's items, sorted by path, and checks that somebody wrote each file.
    func items() -> [SyncItem] {
        do throws(FileError) {
            let tree = try self.machine.openFolder(self.folder)
            return try self.entries(in: tree).map { entry throws(FileError) in
                let kind: SyncItem.Kind =
                    switch entry.status.kind {
                    case .directory: .folder
                    case .symbolicLink: .link
                    case .file, .special: entry.status.isExecutable ? .executable : .file
                    }
                var path = Self.text(entry.path)
                if SyncItem.isShared(path) {
                    path =
                        SyncWorkload.sharedFolder
                        + Self.text(Array(entry.path.drop { $0 != Self.slash }))
                }
                return SyncItem(
                    path: path, kind: kind, edit: try self.edit(entry, in: tree))
            }.sorted { $0.path < $1.path }
        } catch {
            self.model.fail("\(self.machine.name) can't list its folder: \(error)")
            return []
        }
    }

    /// Accepts what a power cut did to the user's own unsynced writes. The agent's get no excuse.
    func reviewPowerCut() {
        guard self.powerCutCount != self.machine.powerCutCount else { return }
        self.powerCutCount = self.machine.powerCutCount
        var survivors: Set<Int> = []
        do throws(FileError) {
            let tree = try self.machine.openFolder(self.folder)
            for entry in try self.entries(in: tree, withState: true)
            where self.unsynced.contains(where: { $0.inode == entry.status.identity.inode }) {
                guard let content = try self.content(of: entry, in: tree) else { continue }
                let edit = self.model.record(content)
                self.model.reveal(edit, isShared: SyncItem.isShared(Self.text(entry.path)))
                self.note("finds edit \(edit) in \(Self.text(entry.path))")
                if !entry.path.split(separator: Self.slash).contains(Self.stateFolder[...]) {
                    survivors.insert(edit)
                }
            }
        } catch { self.model.fail("\(self.machine.name) can't list its folder: \(error)") }
        for (_, edit) in self.unsynced where !survivors.contains(edit) { self.model.release(edit) }
        self.unsynced = []
        self.reviewOwnFolder()
    }

    /// Records what the only writer has on their disk.
    private func reviewOwnFolder() {
        guard self.isOnlyWriter else { return }
        self.expected = self.items()
        self.model.show(self.expected ?? [])
    }

    /// Runs an action, which may fail as a user's do: the name is taken, or the folder is gone.
    func change(_ body: (SimulatedFolderTree) throws(FileError) -> Void) {
        guard self.machine.hasPower else { return }
        if let expected, case let found = self.items(), found != expected {
            self.model.fail(
                "the only writer's folder changed: \(SyncItem.difference(found, from: expected))")
            self.note("sees a change: \(SyncItem.difference(found, from: expected))")
        }
        let before = self.scenario.hasShareInside ? self.items() : nil
        self.model.checkPlaces(before ?? [])
        defer { if let before { self.reviewPlaces(since: before) } }
        // Only the agent runs out of space.
        let capacity = self.machine.disk.capacityBytes
        self.machine.disk.capacityBytes = .max
        do throws(FileError) { try body(try self.machine.openFolder(self.folder)) } catch {}
        self.machine.disk.capacityBytes = capacity
        self.reviewOwnFolder()
    }
}

// MARK: - Actions

extension DeviceUser {
    private func perform(_ action: Action, isRacing: Bool, in tree: SimulatedFolderTree)
        throws(FileError)
    {
        var entries = try self.entries(in: tree).filter { $0.path != Self.ignoreFile }
        let folders = entries.filter { $0.status.kind == .directory }.map { $0.path + [Self.slash] }
        entries.removeAll(where: Self.isFixed)
        let name = self.random.pick(self.scenario.names) ?? ""
        let place = (self.random.pick(folders + [[]]) ?? []) + name.utf8
        let file = self.random.pick(entries.filter { $0.status.kind == .file })
        switch (action, file, self.random.pick(entries)) {
        case (.createFolder, _, _):
            try tree.createFolder(place)
            self.note("creates the folder \(Self.text(place))")
        case (.createLink, _, _):
            let target = self.model.nextHeader
            try tree.createLink(place, to: target)
            try self.wrote(target, to: place, in: tree)
        case (.copy, let file?, _):
            try self.write(try self.content(of: file, in: tree) ?? [], to: place, in: tree)
        case (.overwrite, let file?, _):
            try self.write(try self.revision(of: file, in: tree), to: file.path, in: tree)
            // Without a new change time, and while the agent is renaming the file, which also sets
            // that time, nothing would show such an edit.
            guard self.random.chance(0.2), !isRacing,
                try tree.status(file.path)?.changedNanoseconds != file.status.changedNanoseconds
            else { return }
            try tree.setModified(file.path, nanoseconds: file.status.modifiedNanoseconds)
            self.hidden.insert(file.status.identity.inode)
        case (.undo, _, _):
            guard let (path, content) = self.overwritten else { return }
            try self.write(content, to: path, in: tree)
        case (.save, let file?, _): try self.save(file, in: tree)
        case (.open, let file?, _):
            self.model.release(try self.edit(file, in: tree))
            self.openFile = (try tree.open(file.path, .update), file)
            self.note("opens \(Self.text(file.path))")
        case (.move, _, let entry?): try self.move(entry.path, to: place, in: tree)
        case (.swap, _, let entry?):
            guard let other = self.random.pick(entries) else { return }
            for path in [entry.path, other.path] { try self.showEdit(of: path, in: tree) }
            guard try tree.exchange(entry.path, other.path) else { return }
            self.note("swaps \(Self.text(entry.path)) and \(Self.text(other.path))")
        case (.delete, _, let entry?):
            let below = entries.filter { $0.path.starts(with: entry.path + [Self.slash]) }
            for entry in below.reversed() + [entry] { try self.delete(entry, in: tree) }
        case (.toggleExecutable, let file?, _):
            try self.showEdit(of: file.path, in: tree)
            try tree.setExecutable(file.path, !file.status.isExecutable)
            self.note("sets executable of \(Self.text(file.path)) to \(!file.status.isExecutable)")
        case (.toggleOwnerOnly, _, let entry?):
            try self.showEdit(of: entry.path, in: tree)
            try tree.setOwnerOnly(entry.path, !entry.status.isOwnerOnly)
        case (.touch, let file?, _): _ = try tree.touch(file.path)
        case (.create, _, _), (_, nil, _), (_, _, nil):
            let size = self.random.pick(self.scenario.sizes) ?? 0
            let header = self.model.nextHeader
            let content = header + self.random.bytes(max(0, size - header.count))
            try self.write(self.random.chance(0.05) ? [] : content, to: place, in: tree)
        }
    }

    /// Moves an item into another folder, which may be new. Just before or after that, the user
    /// deletes, edits or takes out a file that moves, too quickly for an agent to see the order.
    private func reorganize(in tree: SimulatedFolderTree) throws(FileError) {
        let entries = try self.entries(in: tree)
        let folders = entries.filter { $0.status.kind == .directory }.map { $0.path + [Self.slash] }
        guard let file = self.random.pick(entries.filter { $0.status.kind == .file }),
            let item = self.random.pick(
                entries.filter {
                    !Self.isFixed($0)
                        && (file.path + [Self.slash]).starts(with: $0.path + [Self.slash])
                })
        else { return }
        var target = (self.random.pick(folders + [[]]) ?? []) + self.uniqueName()
        if self.random.chance(0.4) {
            try tree.createFolder(target)
            target += [Self.slash] + self.uniqueName()
        }
        var path = file.path
        let movesFirst = self.random.chance(0.4)
        if movesFirst {
            try self.move(item.path, to: target, in: tree)
            path = target + file.path.dropFirst(item.path.count)
            self.reviewOwnFolder()
        }
        switch self.random.below(3) {
        case 0: try self.delete((path, file.status), in: tree)
        case 1: try self.write(self.revision(of: (path, file.status), in: tree), to: path, in: tree)
        default:
            let place = (self.random.pick(folders + [[]]) ?? []) + self.uniqueName()
            try self.move(path, to: place, in: tree)
        }
        self.reviewOwnFolder()
        if !movesFirst { try self.move(item.path, to: target, in: tree) }
    }

    /// Touches a file with a hidden edit before its change time is set for another reason. The edit
    /// would otherwise look like corruption, whose conflict copy the only writer doesn't expect.
    private func showEdit(of path: [UInt8], in tree: SimulatedFolderTree) throws(FileError) {
        guard self.isOnlyWriter, let inode = try tree.status(path)?.identity.inode,
            self.hidden.contains(inode)
        else { return }
        _ = try tree.touch(path)
    }

    /// Returns a new edit that keeps most of a file, at the same offsets or shifted.
    private func revision(of file: Entry, in tree: SimulatedFolderTree) throws(FileError) -> [UInt8]
    {
        let header = self.model.nextHeader
        let old = try self.content(of: file, in: tree) ?? []
        return header + old.dropFirst(self.random.chance(0.7) ? header.count : 0)
    }

    func write(
        _ content: [UInt8], to path: [UInt8], in tree: SimulatedFolderTree
    ) throws(FileError) {
        let file = try tree.open(path, .openOrCreate)
        defer { file.close() }
        let old = try file.read(Int(try file.sizeBytes()), at: 0)
        self.model.release(self.checked(old, at: path))
        if !old.isEmpty, path != Self.ignoreFile { self.overwritten = (path, old) }
        if content.count < old.count { try file.truncate(to: 0) }
        try file.write(content, at: 0)
        try self.wrote(content, to: path, in: tree)
    }

    private func wrote(
        _ content: [UInt8], to path: [UInt8], in tree: SimulatedFolderTree
    ) throws(FileError) {
        guard let status = try tree.status(path) else { return }
        let isSynced = self.random.chance(self.scenario.syncProbability)
        if isSynced { try tree.sync([path]) }
        self.record(content, in: (path, status), isSynced: isSynced)
    }

    private func record(_ content: [UInt8], in entry: Entry, isSynced: Bool) {
        let count = self.model.editCount
        let edit = self.model.record(content)
        let path = Self.text(entry.path)
        if edit > count { self.model.require(edit, origin: "\(path) on \(self.machine.name)") }
        if !isSynced { self.unsynced.append((entry.status.identity.inode, edit)) }
        self.note(
            "writes edit \(edit) to \(path) (\(entry.status.kind), \(content.count) bytes, inode "
                + "\(entry.status.identity.inode)\(isSynced ? "" : ", unsynced"))")
    }

    private func save(_ file: Entry, in tree: SimulatedFolderTree) throws(FileError) {
        let content = try self.revision(of: file, in: tree)
        let temporary = Self.split(file.path).parent + self.uniqueName()
        if self.random.chance(0.5) {
            try self.write(content, to: temporary, in: tree)
            try self.move(temporary, to: file.path, in: tree)
        } else {
            try self.move(file.path, to: temporary, in: tree)
            try self.write(content, to: file.path, in: tree)
            try self.delete((temporary, file.status), in: tree)
        }
    }

    private func closeFile() throws(FileError) {
        guard let (file, entry) = self.openFile.take() else { return }
        defer { file.close() }
        try file.write(self.model.nextHeader, at: 0)
        self.record(try file.read(Int(try file.sizeBytes()), at: 0), in: entry, isSynced: false)
    }

    func move(_ from: [UInt8], to: [UInt8], in tree: SimulatedFolderTree) throws(FileError) {
        var replaced: Int?
        if let status = try tree.status(to), try status != tree.status(from) {
            replaced = try self.edit((to, status), in: tree)
        }
        try self.showEdit(of: from, in: tree)
        try tree.rename(from, to: to, replacesFile: true)
        self.model.release(replaced)
        self.note("moves \(Self.text(from)) to \(Self.text(to))")
    }

    private func delete(_ entry: Entry, in tree: SimulatedFolderTree) throws(FileError) {
        self.model.release(try self.edit(entry, in: tree))
        if entry.status.kind == .directory {
            _ = try tree.removeFolder(entry.path)
        } else {
            try tree.remove(entry.path)
        }
        self.note("deletes \(Self.text(entry.path))")
    }
}

// MARK: - Reading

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

    private func content(of entry: Entry, in tree: SimulatedFolderTree) throws(FileError)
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

    private func checked(_ content: [UInt8], at path: [UInt8]) -> Int? {
        if let edit = self.model.edit(of: content) { return edit }
        self.model.fail("\(Self.text(path)) on \(self.machine.name) has content that nobody wrote")
        return nil
    }

    func uniqueName() -> [UInt8] {
        self.lastUniqueName += 1
        return Array("\(self.machine.name)-\(self.lastUniqueName)".utf8)
    }

    func note(_ text: String) { self.simulator.note(self.machine.name, "user \(text)") }

    /// Splits a path after its last slash.
    static func split(_ path: [UInt8]) -> (parent: [UInt8], name: [UInt8]) {
        let start = path.lastIndex(of: Self.slash).map { $0 + 1 } ?? 0
        return (Array(path[..<start]), Array(path[start...]))
    }

    static func text(_ path: [UInt8]) -> String { String(decoding: path, as: UTF8.self) }
}
