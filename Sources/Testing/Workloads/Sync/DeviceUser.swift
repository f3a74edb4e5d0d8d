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
        /// Changes a file in place, keeps its time, and renames it, as a music tagger does.
        case tag
        case move, swap, delete, toggleExecutable, toggleOwnerOnly, touch
    }

    typealias Entry = (path: [UInt8], status: EntryStatus)

    static let slash = UInt8(ascii: "/")
    static let ignoreFile = Array(".holdfastignore".utf8)
    static let stateFolder = Array(".holdfast".utf8)

    /// Where the files are, which changes while they are unmounted.
    var folder = SimulatedDevice.folder
    /// The edits that this user has written or moved in the share.
    var sharedEdits: Set<Int> = []
    var hasRenamedShare = false
    /// Whether notes go only to the trace, and not into the story.
    var isQuiet = false

    let machine: SimulatedNode
    let simulator: Simulator
    let scenario: SyncScenario
    let model: EditModel
    /// Not `nil` for the only writer.
    let checker: OnlyWriterChecker?
    private var step: SyncScript.Step
    private var openFile: (file: any File, entry: Entry)?
    private var overwritten: (path: [UInt8], content: [UInt8])?
    /// The writes that a power cut may lose or tear.
    private var unsynced: [(inode: UInt64, edit: Int)] = []
    private var powerCutCount = 0
    private var losses = LossHistory()

    init(
        _ machine: SimulatedNode, in simulator: Simulator, _ scenario: SyncScenario,
        _ model: EditModel, checker: OnlyWriterChecker?
    ) {
        self.machine = machine
        self.simulator = simulator
        self.scenario = scenario
        self.model = model
        self.checker = checker
        self.step = SyncScript.Step(name: machine.name, random: model.script.generator("user"))
    }

    /// The generator of the current step.
    var random: SeededGenerator {
        get { self.step.random }
        set { self.step.random = newValue }
    }

    /// Begins a step, and returns whether it is to be taken.
    func begin(_ name: String) -> Bool {
        guard let step = self.model.script.step(name) else { return false }
        self.step = step
        return true
    }

    /// Makes up a name that depends only on the current step.
    func uniqueName() -> [UInt8] {
        self.step.nameCount += 1
        let name = "\(self.step.name)_\(self.step.nameCount)"
        self.model.type(name)
        return Array(name.utf8)
    }

    /// Takes a step between two of the agent's system calls, perhaps in the middle of a story.
    func race(as name: String) {
        let interrupted = self.step
        defer { self.step = interrupted }
        guard self.begin(name) else { return }
        self.note("acts between two of the agent's system calls")
        self.act(isRacing: true)
    }

    /// Takes one random action, which `isRacing` if it comes between two of the agent's calls.
    func act(isRacing: Bool = false) {
        self.change { tree throws(FileError) in
            guard self.openFile == nil else { return try self.closeFile() }
            if self.scenario.changesRules, self.random.chance(0.05) {
                let pattern = self.random.pick(["a", "b/", "/a/b", "*.txt", ""]) ?? ""
                let content = self.model.nextHeader + pattern.utf8
                self.note("ignores '\(pattern)'")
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
        self.model.ignoredEdits = []
        self.change { tree throws(FileError) in
            var taken: Set<[UInt8]> = []
            // Children come first, so that renaming a folder invalidates no path.
            for entry in try self.entries(in: tree).reversed() {
                let (parent, name) = Self.split(entry.path)
                guard
                    !taken.insert(parent + FoldedName.of(Self.text(name))).inserted
                        || Self.isIgnoreFixture(name) || name.starts(with: ".a".utf8)
                else { continue }
                try self.move(entry.path, to: parent + self.uniqueName(), in: tree)
            }
        }
    }

    /// Returns the folder's items, sorted by path, and checks that somebody wrote each file.
    func items() -> [SyncItem] { self.listing().map(\.item) }

    /// Returns whether so many items have gone that the agent may ask about their deletion.
    func hasLostMany() -> Bool {
        self.losses.record(self.items())
        return self.losses.justifiesQuestion(syncsAll: self.checker != nil)
    }

    private func listing() -> [TrackedFolder.Listed] {
        do throws(FileError) {
            let tree = try self.machine.openFolder(self.folder)
            var chains: [[UInt8]: [UInt64]] = [:]
            return try self.entries(in: tree).map { entry throws(FileError) in
                let identity = entry.status.identity
                let inodes =
                    (chains[Self.split(entry.path).parent] ?? [])
                    + [identity.inode &+ UInt64(bitPattern: identity.createdNanoseconds) &* 1021]
                chains[entry.path + [Self.slash]] = inodes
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
                let item = SyncItem(path: path, kind: kind, edit: try self.edit(entry, in: tree))
                return TrackedFolder.Listed(item: item, inodes: inodes)
            }.sorted { $0.item.path < $1.item.path }
        } catch {
            self.model.fail(.run, "\(self.machine.name) can't list its folder: \(error)")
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
        } catch { self.model.fail(.run, "\(self.machine.name) can't list its folder: \(error)") }
        for (_, edit) in self.unsynced where !survivors.contains(edit) { self.model.release(edit) }
        self.unsynced = []
        self.reviewOwnFolder()
    }

    /// Records what the only writer has on their disk.
    private func reviewOwnFolder() { self.checker?.userChanged(self.listing()) }

    /// Runs an action, which may fail as a user's do: the name is taken, or the folder is gone.
    func change(_ body: (SimulatedFolderTree) throws(FileError) -> Void) {
        guard self.machine.hasPower else { return }
        let listing = self.listing()
        let before = listing.map(\.item)
        self.checker?.userFinds(listing)
        self.losses.record(before)
        if self.scenario.hasShareInside { self.model.checkPlaces(before) }
        defer { if self.scenario.hasShareInside { self.reviewPlaces(since: before) } }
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
        let entries = try self.movableEntries(in: tree)
        let name = self.random.pick(self.scenario.names) ?? ""
        let place = try self.chooseFolder(in: tree) + name.utf8
        let file = self.choose(entries.filter { $0.status.kind == .file }, by: \.path)
        switch (action, file, self.choose(entries, by: \.path)) {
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
            if self.random.chance(0.2), !isRacing { try self.restoreTime(of: file, in: tree) }
        case (.tag, let file?, _): try self.tag(file, isRacing: isRacing, in: tree, near: place)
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
            guard let other = self.choose(entries, by: \.path) else { return }
            for path in [entry.path, other.path] {
                self.model.type(Self.text(Self.split(path).name))
            }
            guard try tree.exchange(entry.path, other.path) else { return }
            self.note("swaps \(Self.text(entry.path)) and \(Self.text(other.path))")
        case (.delete, _, let entry?):
            let below = entries.filter { $0.path.starts(with: entry.path + [Self.slash]) }
            for entry in below.reversed() + [entry] { try self.delete(entry, in: tree) }
        case (.toggleExecutable, let file?, _):
            try tree.setExecutable(file.path, !file.status.isExecutable)
            self.note("sets executable of \(Self.text(file.path)) to \(!file.status.isExecutable)")
        case (.toggleOwnerOnly, _, let entry?):
            try tree.setOwnerOnly(entry.path, !entry.status.isOwnerOnly)
            self.note("sets owner-only of \(Self.text(entry.path)) to \(!entry.status.isOwnerOnly)")
        case (.touch, let file?, _):
            _ = try tree.touch(file.path)
            self.note("touches \(Self.text(file.path))")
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
        let entries = try self.movableEntries(in: tree)
        guard let file = self.choose(entries.filter { $0.status.kind == .file }, by: \.path),
            let item = self.choose(
                entries.filter { (file.path + [Self.slash]).starts(with: $0.path + [Self.slash]) },
                by: \.path)
        else { return }
        var target = try self.chooseFolder(in: tree) + self.uniqueName()
        let place = try self.chooseFolder(in: tree) + self.uniqueName()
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
        default: try self.move(path, to: place, in: tree)
        }
        self.reviewOwnFolder()
        if !movesFirst { try self.move(item.path, to: target, in: tree) }
    }

    private func tag(
        _ file: Entry, isRacing: Bool, in tree: SimulatedFolderTree, near place: [UInt8]
    ) throws(FileError) {
        let content = try self.revision(of: file, in: tree)
        try self.write(content, to: file.path, in: tree)
        if !isRacing { try self.restoreTime(of: file, in: tree) }
        // The edit has been in both places, and a power cut may undo the move.
        let isShared = SyncItem.isShared(Self.text(file.path))
        self.model.place(self.model.record(content), isShared: isShared)
        self.reviewOwnFolder()
        try self.move(file.path, to: Self.split(place).parent + self.uniqueName(), in: tree)
    }

    /// Gives a file that was just written its former modification time, if its change time is new.
    /// Otherwise nothing would show the edit. The same goes while the agent is renaming the file,
    /// which also sets that time, so a racing user must not do this.
    private func restoreTime(of file: Entry, in tree: SimulatedFolderTree) throws(FileError) {
        guard try tree.status(file.path)?.changedNanoseconds != file.status.changedNanoseconds
        else { return }
        try tree.setModified(file.path, nanoseconds: file.status.modifiedNanoseconds)
        self.note("keeps the time of \(Self.text(file.path))")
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
        var replaced: (inode: UInt64, edit: Int?)?
        if let status = try tree.status(to), try status != tree.status(from) {
            replaced = (status.identity.inode, try self.edit((to, status), in: tree))
        }
        self.model.type(Self.text(Self.split(to).name))
        try tree.rename(from, to: to, replacesFile: true)
        if let replaced {
            self.model.release(replaced.edit)
            self.checker?.userRemoves(inode: replaced.inode, edit: nil)
        }
        self.note("moves \(Self.text(from)) to \(Self.text(to))")
    }

    func delete(_ entry: Entry, in tree: SimulatedFolderTree) throws(FileError) {
        let edit = try self.edit(entry, in: tree)
        self.model.release(edit)
        if entry.status.kind == .directory {
            guard try tree.removeFolder(entry.path) else { return }
        } else {
            try tree.remove(entry.path)
            // What a program still wrote to it would be in no folder.
            if self.openFile?.entry.status.identity.inode == entry.status.identity.inode {
                self.openFile.take()?.file.close()
            }
        }
        self.checker?.userRemoves(inode: entry.status.identity.inode, edit: edit)
        self.note("deletes \(Self.text(entry.path))")
    }
}
