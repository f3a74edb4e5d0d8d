import Cryptography
import FileClient
import IORuntime
import Primitives
import SyncPlan

// Replaces and deletes the user's files without losing an edit that is made at that very moment.
//
// A program can write to a file between the agent's last check and its replacement, and no system
// call replaces a file only if it is unchanged. So a file is never overwritten or unlinked in
// place. It is first *displaced*: renamed to a temporary name, where no program looks for it. Only
// then does `release` examine it and decide.
//
// The agent may die in between, so the temporary name itself lists the *states* in which the file
// may be discarded or go to the local trash. A state is "inode.size.modification time".
//
// What must stay true:
//
// - A displaced file is discarded or trashed only in a state that its name lists, and only if no
//   program is known to have it open for writing. Otherwise it goes back to the user.
// - After each rename, `release` is right for whichever file has the temporary name. So recovery
//   from a crash is just `release` again, called by `cleanUp`.
// - A file is displaced by a rename, never a copy, which would miss later writes. So in another
//   subvolume it gets the temporary name in its own folder.
//
// For example, entry 7 is `notes.txt`, in state 41.120.1000, and its download is in 52.130.2000:
//
// 1. The download is renamed to `old_7_52.130.2000_t41.120.1000_h<hash>`. That says: discard the
//    download; trash ("t") the old file if it still has this hash ("h"). After a crash here, the
//    download is discarded, and `notes.txt` is untouched.
// 2. That name and `notes.txt` are exchanged atomically.
// 3. `release` finds 41.120.1000 and the hash, and moves the file to the trash. Had Ada saved just
//    before step 2, it would find, say, 41.125.3000, which isn't listed. Her file would come back
//    as a conflict copy beside the download.
extension LocalFolder {
    /// How many names a conflict copy tries. If all are taken, it stays in the temporary folder.
    private static let maxCopyNames = 1_000

    /// Marks the state in which a displaced file goes to the trash.
    private static let trashMark = "t"
    /// Marks the hash that a displaced file must have in the state before it in the name.
    private static let hashMark = "h"

    /// Moves a downloaded file into place.
    ///
    /// - Parameters:
    ///   - content: The downloaded version, which may no longer be the current one.
    ///   - keepsLocal: Whether the local file must become a conflict copy.
    ///   - clock: The file system's time before this call.
    func install(
        _ entry: SyncEntry, _ content: Content, _ attributes: NodeAttributes, keepsLocal: Bool,
        clock: Int64
    ) throws(ItemError) {
        guard let place = (entry.local ?? entry.remote)?.place else { return }
        let text = try entry.local == nil ? self.path(to: place) : self.path(of: entry)
        let (path, download) = (Array(text.utf8), StatePath.download(entry.id))
        // A program that has the file open would go on writing to the displaced one.
        if entry.local != nil, self.tree.isOpenForWriting(path) { throw .inUse }
        // With no state listed for it, the old file comes back as a conflict copy.
        let old = entry.local == nil || keepsLocal ? [] : [try self.willDisplace(entry, at: text)]
        let (new, installed) = try onItem {
            try self.willChange(text, of: entry, to: download)
            // Permissions come before the rename, so that a private file is never readable.
            if !content.isLink, let model = self.permissionSource(for: entry, at: place) {
                try self.tree.copyPermissions(from: model, to: download)
            }
            try self.setFlags(attributes, at: download, mayOpen: false)
            guard let new = try self.tree.status(download) else {
                throw FileError.notFound(path: text)
            }
            if entry.local == nil {
                // This throws if the user has just created a file of that name.
                try self.tree.move(download, to: path)
            } else {
                try self.replace(path, of: entry.id, discarding: old)
            }
            return (new, try self.tree.status(path))
        }
        self.didChange(path)
        var node = TreeNode(place, content: content, attributes: attributes)
        // If the server has cleared the flag, the next plan opens the file.
        if new.isOwnerOnly, entry.synced?.attributes.isOwnerOnly == true {
            node.attributes.isOwnerOnly = true
        }
        self.report(.wrote(entry.id, node, LocalStamp(installed ?? new)))
        // A write since the rename shows in the modification time only if that was in the past.
        if installed.map(Self.fileState) != Self.fileState(new)
            || new.modifiedNanoseconds >= clock
        {
            self.report(.mayHaveChanged(entry.id))
            self.unscanned.append(place)
        }
        self.log(.downloaded(text))
    }

    /// Returns the file whose permissions a download gets: the one that it replaces, or that it is
    /// a conflict copy of.
    private func permissionSource(for entry: SyncEntry, at place: Place) -> [UInt8]? {
        let original = ConflictName.original(of: place.name).flatMap {
            self.trees.entry(at: Place(place.parent, $0), on: .local)
        }
        guard let source = entry.local == nil ? original : entry, let node = source.local,
            node.content?.isLink == false, let path = self.trees.path(of: source.id, on: .local)
        else { return nil }
        return Array(path.utf8)
    }

    /// Deletes a file by displacing it. If it was edited meanwhile, it gets its name back.
    func removeFile(_ entry: SyncEntry, at path: [UInt8]) throws(ItemError) {
        if self.tree.isOpenForWriting(path) { throw .inUse }
        let text = String(repairing: path)
        let state = try self.willDisplace(entry, at: text)
        try onItem {
            try self.willChange(text, of: entry, to: nil)
            let displaced = try self.temporary(for: path) + Self.displacedName(entry.id, [state])
            try self.tree.rename(path, to: displaced)
            self.release(displaced)
        }
    }

    /// Prepares the trash for a synced file, and returns the state in which it may be removed.
    private func willDisplace(_ entry: SyncEntry, at path: String) throws(ItemError) -> String {
        let state = Self.fileState(entry)
        let (isKept, id) = (try self.trashLimit.admit(entry), LocalTrash.id(entry.id, state))
        if !self.features.hasChangeTimes || self.features.hidesMappedWrites {
            // Here an edit often leaves the stamp unchanged. `release` would find it too, but could
            // only make it a conflict copy, even if it is the later edit.
            let bytes = Array(path.utf8)
            let hash = try onItem { () throws(FileError) -> [UInt8]? in
                guard let status = try self.tree.status(bytes) else { return nil }
                return try self.contentHash(of: bytes, status)
            }
            guard hash == entry.local?.content?.hash else {
                self.report(.mayHaveChanged(entry.id))
                throw .changed
            }
        }
        var record = self.trash.newRecord(entry, at: path)
        // Otherwise the user has excluded the file, or has lost access to it.
        if entry.remote?.content != entry.local?.content
            || self.trees.path(of: entry.id, on: .remote) != path
        {
            let changed =
                (entry.remote == nil ? nil : entry.remoteStamp?.updated) ?? self.author.time
            self.trash.addToBurst(
                &record, id: id, delay: self.author.time.milliseconds &- changed.milliseconds,
                total: self.trees.totals.files)
        }
        let condition = "\(state)_\(Self.label(ofHash: entry.local?.content?.hash))"
        guard isKept else { return condition }
        try onItem { try self.trash.describe(id, record) }
        return Self.trashMark + condition
    }

    /// Deals with what a crash has left in the temporary folder, and removes obsolete downloads.
    func cleanUp() throws(FileError) {
        for file in try self.tree.list(Array(StatePath.temporary.utf8)) {
            try self.cleanUp(Array("\(StatePath.temporary)/".utf8) + file.name)
        }
    }

    /// Deals with one temporary file. Among the user's files, it deletes only names of its own.
    func cleanUp(_ path: [UInt8]) throws(FileError) {
        let name = Self.name(of: path)
        if name.hasBytePrefix("old_") { return self.release(path) }
        // A download whose entry still has work to do is kept, since it may yet be needed.
        let isOwn =
            path.starts(with: "\(StatePath.temporary)/".utf8) || name == "new"
            || name.hasBytePrefix("copy.")
        if isOwn, self.entry(inName: name).map({ $0.isSettled || $0.remote == nil }) ?? true {
            do { try self.tree.remove(path) } catch .notFound {}
        }
    }

    /// Puts an entry's download at `path`, and releases the file that was there.
    ///
    /// - Parameter discarding: The conditions from `willDisplace`, or none to keep that file.
    private func replace(_ path: [UInt8], of id: EntryID, discarding: [String]) throws(FileError) {
        let prefix = try self.temporary(for: path)
        var download = StatePath.download(id)
        // A rename can't cross subvolumes, so the download is first brought beside the file.
        if !download.starts(with: prefix) {
            download = prefix + "new".utf8
            // An earlier replacement in this folder may have left `new` behind, if it crashed or
            // failed while its download had that name. It is never the user's file.
            try self.cleanUp(download)
            try self.tree.move(StatePath.download(id), to: download)
        }
        let new = try self.tree.status(download).map(Self.fileState) ?? ""
        // The download's own state is listed too. Otherwise a crash or error before the exchange
        // would give it to the user as a conflict copy.
        let displaced = prefix + Self.displacedName(id, [new] + discarding)
        try self.tree.rename(download, to: displaced)
        defer { self.release(displaced) }
        guard try !self.tree.exchange(displaced, path) else { return }
        // This file system can't exchange. Three renames do the same, though `path` is missing for
        // a moment. None of them overwrites a file that has appeared meanwhile.
        try self.tree.rename(displaced, to: download)
        try self.tree.rename(path, to: displaced)
        try self.tree.rename(download, to: path)
    }

    /// Tries again to give back the files for which that has failed.
    func releaseStranded() {
        for path in self.stranded.keys.sorted() { self.release(Array(path.utf8)) }
    }

    /// Discards or trashes a displaced file, or gives it back. After an error it is `stranded`.
    private func release(_ path: [UInt8]) {
        let (name, text) = (Self.name(of: path), String(repairing: path))
        self.stranded[text] = nil
        // This comes first, or a program could write and close the file between the two checks.
        let isOpen = self.tree.isOpenForWriting(path)
        do {
            guard let status = try self.tree.status(path) else { return }
            // An open file may still be written, so no state allows its removal.
            let states = isOpen ? [] : name.splitBytes(separator: "_").map(String.init)
            let entry = self.entry(inName: name)
            let state = try self.state(of: path, status, among: states, entry)
            if try self.hasHiddenEdit(path, status, in: state, among: states, entry) {
                let origin = entry.flatMap { self.trees.path(of: $0.id, on: .local) } ?? text
                self.log(.notice("\(origin): it has changed without a trace, so it is kept"))
                return try self.giveBack(path, status, of: entry)
            }
            if states.contains(state) {
                self.didChange(path)
                return try self.tree.remove(path)
            }
            guard states.contains(Self.trashMark + state), let owner = Self.id(inName: name) else {
                return try self.giveBack(path, status, of: entry)
            }
            let id = LocalTrash.id(owner, state)
            // If a power failure has lost the record, the trees haven't been committed either.
            if try self.trash.record(id) == nil, let entry,
                let origin = self.trees.path(of: owner, on: .local)
            {
                try self.trash.describe(id, self.trash.newRecord(entry, at: origin))
            }
            try self.trash.add(id, from: path, sizeBytes: status.sizeBytes)
            // Among the user's files, it would keep its folder from being deleted.
            if !text.hasBytePrefix(StatePath.temporary) { try self.flush() }
        } catch {
            self.stranded[text] = ItemError(
                code: "stranded", message: "a file with your edits can't be put back: \(error)")
        }
    }

    /// Returns whether a displaced file has the size and time of the synced one, but not its
    /// content, as after a write through a memory mapping.
    private func hasHiddenEdit(
        _ path: [UInt8], _ status: EntryStatus, in state: String, among states: [String],
        _ entry: SyncEntry?
    ) throws(FileError) -> Bool {
        // The hash is last in the name, and applies only to the state just before it.
        guard let expected = states.last, expected.hasBytePrefix(Self.hashMark),
            [state, Self.trashMark + state].contains(states.dropLast().last)
        else { return false }
        let hash = try self.contentHash(of: path, status)
        return Self.label(ofHash: hash) != expected && hash != entry?.incoming?.content?.hash
    }

    /// Returns a displaced file's state.
    ///
    /// Some file systems, such as exFAT, renumber inodes when they are mounted. An unchanged file
    /// would then match no state after a restart, and become a false conflict copy. So if only the
    /// inode differs, it is recognized by its content, and gets the state that it had.
    private func state(
        of path: [UInt8], _ status: EntryStatus, among states: [String], _ entry: SyncEntry?
    ) throws(FileError) -> String {
        let state = Self.fileState(status)
        let similar = states.map { String($0.trimmingPrefix(Self.trashMark)) }
            .filter { $0.drop { $0 != "." } == state.drop { $0 != "." } }
        guard !similar.contains(state), let new = similar.first, let old = similar.last,
            let entry, entry.isSame(as: status), !entry.isFolder
        else { return state }
        let hash = try self.contentHash(of: path, status)
        if hash == entry.synced?.content?.hash { return old }
        return hash == entry.incoming?.content?.hash ? new : state
    }

    /// Hashes a file's blocks, or a symbolic link's target, as the trees' hashes were computed.
    func contentHash(of path: [UInt8], _ status: EntryStatus) throws(FileError) -> [UInt8] {
        guard status.kind == .file else {
            return BlockHashes(bytes: try self.tree.readLink(path)).contentHash
        }
        let (file, size) = (try self.tree.open(path, .read), Int(BlockHashes.blockBytes))
        defer { file.close() }
        let blocks = try stride(from: 0, to: status.sizeBytes, by: size).map {
            offset throws(FileError) in
            SHA256.hash(try file.read(size, at: offset))
        }
        return BlockHashes(sizeBytes: status.sizeBytes, blocks: blocks).contentHash
    }

    /// Returns a displaced file to the user: under its own name if that is free, and otherwise as a
    /// conflict copy. If its folder is gone, it goes to the top of the synced folder.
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
        let site = self.trees.conflictPlace(for: place, on: .local)
        for number in 0...Self.maxCopyNames {
            let name =
                number == 0
                ? place.name
                : ConflictName.make(
                    site.name, isFolder: status.kind == .directory,
                    origin: .local(user: self.author.user, device: self.author.device),
                    time: time, number: number)
            let copy = Place(number == 0 ? place.parent : site.parent, name)
            let target = self.trees.path(to: copy, on: .local) ?? name
            // A name that the server has would cause another conflict.
            if number > 0, self.trees.entry(at: copy, on: .remote) != nil { continue }
            // Outside its folder, that folder's permissions no longer protect it.
            if copy.parent != place.parent {
                self.keepPrivate(path, isFolder: status.kind == .directory)
            }
            // Across subvolumes `move` copies, and a program that has the file open would go on
            // writing to the deleted original. `rename` fails instead, so the file is tried later.
            let move = self.tree.isOpenForWriting(path) ? self.tree.rename : self.tree.move
            do { try move(path, Array(target.utf8)) } catch .exists { continue }
            self.didChange(Array(target.utf8))
            self.unscanned.append(copy)
            if number > 0 { self.log(.conflict(prefix + place.name, copy: target)) }
            return
        }
        throw .exists(path: prefix + place.name)
    }

    // MARK: Names

    /// Returns the beginning of the temporary paths that a file can be renamed to.
    private func temporary(for path: [UInt8]) throws(FileError) -> [UInt8] {
        try self.tree.status(path)?.device == self.tree.status(StatePath.clock)?.device
            ? Array("\(StatePath.temporary)/".utf8) : StatePath.temporary("", beside: path)
    }

    /// Returns what follows that beginning.
    private static func name(of path: [UInt8]) -> String {
        let name = path.split(separator: UInt8(ascii: "/")).last ?? []
        return String(repairing: name.trimmingPrefix(SyncRules.temporaryPrefix.utf8))
    }

    private static func displacedName(_ id: EntryID, _ states: [String]) -> [UInt8] {
        Array((["old", "\(id.rawValue)"] + states).joined(separator: "_").utf8)
    }

    private static func label(ofHash hash: [UInt8]?) -> String {
        Self.hashMark + Hex.encode(Array((hash ?? []).prefix(16)))
    }

    private func entry(inName name: String) -> SyncEntry? {
        Self.id(inName: name).flatMap { self.trees[$0] }
    }

    private static func id(inName name: String) -> EntryID? {
        name.splitBytes(separator: "_").dropFirst().first.flatMap { UInt64($0) }
            .map(EntryID.init)
    }

    /// Returns what identifies a state of a file across renames, which set its change time.
    private static func fileState(_ status: EntryStatus) -> String {
        "\(LocalStamp(status).inode).\(status.sizeBytes).\(status.modifiedNanoseconds)"
    }

    private static func fileState(_ entry: SyncEntry) -> String {
        guard let stamp = entry.localStamp, let content = entry.local?.content else { return "" }
        return "\(stamp.inode).\(content.sizeBytes).\(stamp.modified)"
    }
}
