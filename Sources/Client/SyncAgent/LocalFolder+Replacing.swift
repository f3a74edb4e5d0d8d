import IORuntime
import Primitives
import SyncPlan

// A program can write to a file between the last check and its replacement. So a file is never
// overwritten or unlinked in place. It is moved to the temporary folder, under a name that lists
// the states in which it may be discarded or go to the trash. In any other state it goes back to
// the user, also after a crash.
extension LocalFolder {
    /// How many names a conflict copy tries. If all are taken, it stays in the temporary folder.
    private static let maxCopyNames = 1_000

    /// Marks the state in which a displaced file goes to the trash.
    private static let trashMark = "t"

    /// Moves a downloaded file into place.
    ///
    /// - Parameters:
    ///   - content: The downloaded version, which may no longer be the current one.
    ///   - clock: The file system's time before this call.
    func install(
        _ entry: SyncEntry, _ content: Content, isExecutable: Bool, keepsLocal: Bool, clock: Int64
    ) throws(ItemError) {
        guard let place = (entry.local ?? entry.remote)?.place else { return }
        let text = try entry.local == nil ? self.path(to: place) : self.path(of: entry)
        let (path, download) = (Array(text.utf8), StatePath.download(entry.id))
        if entry.local != nil, self.tree.isOpenForWriting(path) { throw .inUse }
        let old = entry.local == nil || keepsLocal ? [] : [try self.willDisplace(entry, at: text)]
        let (new, installed) = try onItem { () throws(FileError) in
            try self.willChange(text)
            if self.hasExecutableBit, !content.isLink {
                let model = self.permissionSource(for: entry, at: place)
                if let model { try self.tree.copyPermissions(from: model.path, to: download) }
                if isExecutable != (model?.isExecutable == true) {
                    try self.tree.setExecutable(download, isExecutable)
                }
            }
            guard let new = try self.tree.status(download) else { throw .notFound(path: text) }
            if entry.local == nil {
                try self.tree.rename(download, to: path)
            } else {
                try self.replace(path, of: entry.id, discarding: [Self.fingerprint(new)] + old)
            }
            return (new, try self.tree.status(path))
        }
        self.didChange(path)
        let node = TreeNode(place, content: content, isExecutable: isExecutable)
        self.trees.didWriteLocal(entry.id, node, stamp: LocalStamp(installed ?? new))
        // A write since the rename shows in the modification time only if that was in the past.
        if installed.map(Self.fingerprint) != Self.fingerprint(new)
            || new.modifiedNanoseconds >= clock
        {
            self.trees.update(entry.id) { $0.local?.content?.hash = nil }
            self.unscanned.append(place)
        }
        self.log(.downloaded(text))
    }

    /// Returns the file whose permissions a download gets: the one that it replaces, or that it is
    /// a conflict copy of.
    private func permissionSource(
        for entry: SyncEntry, at place: Place
    ) -> (path: [UInt8], isExecutable: Bool)? {
        let original = ConflictName.original(of: place.name).flatMap {
            self.trees.entry(at: Place(place.parent, $0), on: .local)
        }
        guard let source = entry.local == nil ? original : entry, let node = source.local,
            node.content?.isLink == false, let path = self.trees.path(of: source.id, on: .local)
        else { return nil }
        return (Array(path.utf8), node.isExecutable)
    }

    func removeFile(_ entry: SyncEntry, at path: [UInt8]) throws(ItemError) {
        if self.tree.isOpenForWriting(path) { throw .inUse }
        let text = String(decoding: path, as: UTF8.self)
        let name = try Self.displacedName(
            entry.id, discarding: [self.willDisplace(entry, at: text)])
        try onItem { () throws(FileError) in
            try self.willChange(text)
            try self.tree.rename(path, to: Self.temporary(name))
        }
        self.release(name)
    }

    /// Prepares the trash for a synced file, and returns the state in which it may be removed.
    private func willDisplace(_ entry: SyncEntry, at path: String) throws(ItemError) -> String {
        let state = Self.fingerprint(entry)
        guard try self.trashLimit.admit(entry) else { return state }
        try onItem { () throws(FileError) in
            try self.trash.describe(LocalTrash.id(entry.id, state), entry, at: path)
        }
        return Self.trashMark + state
    }

    /// Deals with what a crash has left in the temporary folder, and removes obsolete downloads.
    func cleanUp() throws(FileError) {
        for file in try self.tree.list(Array(StatePath.temporary.utf8)) {
            let name = String(decoding: file.name, as: UTF8.self)
            if name.hasBytePrefix("old_") {
                self.release(name)
            } else if self.entry(inName: name).map({ $0.isSettled || $0.remote == nil }) ?? true {
                try self.tree.remove(Self.temporary(name))
            }
        }
    }

    private func replace(_ path: [UInt8], of id: EntryID, discarding: [String]) throws(FileError) {
        let name = Self.displacedName(id, discarding: discarding)
        let (download, displaced) = (StatePath.download(id), Self.temporary(name))
        try self.tree.rename(download, to: displaced)
        defer { self.release(name) }
        guard try !self.tree.exchange(displaced, path) else { return }
        try self.tree.rename(displaced, to: download)
        try self.tree.rename(path, to: displaced)
        try self.tree.rename(download, to: path)
    }

    /// Tries again to give back the files for which that has failed.
    func releaseStranded() {
        for name in self.stranded.keys.sorted() { self.release(name) }
    }

    /// Discards or trashes a displaced file, or gives it back. After an error it is `stranded`.
    private func release(_ name: String) {
        let path = Self.temporary(name)
        self.stranded[name] = nil
        // This comes first, or a program could write and close the file between the two checks.
        let isOpen = self.tree.isOpenForWriting(path)
        do throws(FileError) {
            guard let status = try self.tree.status(path) else { return }
            let states = isOpen ? [] : name.splitBytes(separator: "_").map(String.init)
            let (state, entry) = (Self.fingerprint(status), self.entry(inName: name))
            if states.contains(state) { return try self.tree.remove(path) }
            guard states.contains(Self.trashMark + state), let owner = Self.id(inName: name) else {
                return try self.giveBack(path, status, of: entry)
            }
            let id = LocalTrash.id(owner, state)
            // If a power failure has lost the record, the trees haven't been committed either.
            if try self.trash.record(id) == nil, let entry,
                let origin = self.trees.path(of: owner, on: .local)
            {
                try self.trash.describe(id, entry, at: origin)
            }
            try self.trash.add(id, from: path, sizeBytes: status.sizeBytes)
        } catch {
            self.stranded[name] = ItemError(
                code: "stranded", message: "a file with your edits can't be put back: \(error)")
        }
    }

    private func giveBack(_ path: [UInt8], _ status: EntryStatus, of entry: SyncEntry?)
        throws(FileError)
    {
        var place = (entry?.local ?? entry?.remote)?.place ?? Place(.root, "recovered")
        var folder = self.trees.path(of: place.parent, on: .local)
        if try folder.map({ (path) throws(FileError) in try self.hasFolder(place.parent, at: path) }
        )
            != true
        {
            (place.parent, folder) = (.root, "")
        }
        let prefix = folder.map { $0.isEmpty ? "" : "\($0)/" } ?? ""
        let time = min(
            Timestamp(milliseconds: status.modifiedNanoseconds / 1_000_000), self.author.time)
        for number in 0...Self.maxCopyNames {
            let name =
                number == 0
                ? place.name
                : ConflictName.make(
                    place.name, isFolder: status.kind == .directory, user: self.author.user,
                    time: time, number: number)
            let copy = Place(place.parent, name)
            if number > 0, self.trees.entry(at: copy, on: .remote) != nil { continue }
            do { try self.tree.rename(path, to: Array((prefix + name).utf8)) } catch .exists {
                continue
            }
            self.didChange(Array((prefix + name).utf8))
            self.unscanned.append(copy)
            if number > 0 { self.log(.conflict(prefix + place.name, copy: prefix + name)) }
            return
        }
        throw .exists(path: prefix + place.name)
    }

    // MARK: Names

    private static func temporary(_ name: String) -> [UInt8] {
        Array("\(StatePath.temporary)/\(name)".utf8)
    }

    private static func displacedName(_ id: EntryID, discarding fingerprints: [String]) -> String {
        (["old", "\(id.rawValue)"] + fingerprints).joined(separator: "_")
    }

    private func entry(inName name: String) -> SyncEntry? {
        Self.id(inName: name).flatMap { self.trees[$0] }
    }

    private static func id(inName name: String) -> EntryID? {
        name.splitBytes(separator: "_").dropFirst().first.flatMap { UInt64($0) }
            .map(EntryID.init)
    }

    /// Returns what identifies a state of a file across renames, which set its change time.
    private static func fingerprint(_ status: EntryStatus) -> String {
        "\(status.identity.inode).\(status.sizeBytes).\(status.modifiedNanoseconds)"
    }

    private static func fingerprint(_ entry: SyncEntry) -> String {
        guard let stamp = entry.localStamp, let content = entry.local?.content else { return "" }
        return "\(stamp.inode).\(content.sizeBytes).\(stamp.modified)"
    }
}
