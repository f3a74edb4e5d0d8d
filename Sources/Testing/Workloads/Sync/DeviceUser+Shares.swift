import IORuntime
import Primitives
import SimulatedRuntime
import SyncAgent

// What a user does to the folder of a share itself. Other actions change only what is in it.
extension DeviceUser {
    static let shareMarker = Array(".holdfast-share".utf8)

    /// Renames the share's folder.
    func renameShare() {
        self.change { tree throws(FileError) in
            guard let share = try self.entries(in: tree).first(where: Self.isShare) else { return }
            try tree.rename(share.path, to: SyncWorkload.sharedFolder.utf8 + self.uniqueName())
            self.hasRenamedShare = true
            self.note("renames the share")
        }
    }

    /// Removes some or all of the share's folder, in any order, as `rm -rf` does. That may lose
    /// only what this user has written or moved.
    func removeShare(partly: Bool) {
        self.finish()
        // Without birth times, nothing identifies a folder that has lost both name and marker.
        if partly, self.hasRenamedShare, !self.machine.disk.folderConditions.hasBirthTimes {
            return
        }
        self.change { tree throws(FileError) in
            let entries = try self.entries(in: tree, withState: true)
            for entry in entries.reversed() where SyncItem.isShared(Self.text(entry.path)) {
                if partly, self.random.chance(0.5) { continue }
                if entry.status.kind == .directory {
                    _ = try tree.removeFolder(entry.path)
                } else {
                    // If `A` couldn't be synced beside `a`, removing only `a` replaces it.
                    let key = FoldedName.of(Self.text(entry.path))
                    if entries.count(where: { FoldedName.of(Self.text($0.path)) == key }) > 1 {
                        self.model.release(try self.edit(entry, in: tree))
                    }
                    try tree.remove(entry.path)
                }
                try tree.sync([entry.path])
            }
            for edit in self.sharedEdits { self.model.release(edit) }
            self.note("removes the share\(partly ? " partly" : "")")
        }
    }

    /// Asks for a share again that the user has removed.
    func include(_ name: String) {
        self.change { tree throws(FileError) in try ShareFolders(tree).include(name) }
    }

    /// Tells the model in which drives an action has put edits, given the items before it.
    func reviewPlaces(since before: [SyncItem]) {
        for item in self.items() where !before.contains(item) {
            guard let edit = item.edit else { continue }
            if item.isShared { self.sharedEdits.insert(edit) }
            if !before.contains(where: { $0.edit == edit && $0.isShared == item.isShared }) {
                self.model.place(edit, isShared: item.isShared)
            }
        }
    }

    /// Creates the folders that a `ShareViewer` reads, each with a subfolder.
    func createSharedFolders() {
        self.change { tree throws(FileError) in
            for path in ShareViewer.folders.flatMap({ [Array($0.utf8), Array("\($0)/old".utf8)] }) {
                self.model.type(Self.text(path))
                try tree.createFolder(path)
                try tree.sync([path])
            }
        }
    }

    /// Creates a file in a new folder, and another folder, in the first of the viewer's shares.
    func prepareToTakeOut(_ file: String, besides folder: String) {
        let (file, folder) = (Self.inFirstShare(file), Self.inFirstShare(folder))
        self.change { tree throws(FileError) in
            for path in [file, folder] { self.model.type(Self.text(path)) }
            try tree.createFolder(folder)
            try tree.createFolder(Array(Self.split(file).parent.dropLast()))
            try self.write(self.model.nextHeader, to: file, in: tree)
        }
    }

    /// Moves an item from the first of the viewer's shares to the second or to the top, and then
    /// edits `file`, which is that item or is in it.
    func takeOut(_ item: String, editing file: String) {
        let folder = self.random.chance(0.5) ? "" : ShareViewer.folders[1] + "/"
        let target = Array(folder.utf8) + self.uniqueName()
        self.change { tree throws(FileError) in
            try self.move(Self.inFirstShare(item), to: target, in: tree)
            let path = target + file.utf8.dropFirst(item.utf8.count)
            try self.write(self.model.nextHeader, to: path, in: tree)
        }
        // Both shares may have the same readers. Then the move takes nothing from anybody, and the
        // member's is followed as usual. If it isn't so, `ShareViewer` finds the leak.
        guard !folder.isEmpty, item != file else { return }
        self.checker?.expectReturn(of: Self.text(target + file.utf8.dropFirst(item.utf8.count)))
    }

    private static func inFirstShare(_ path: String) -> [UInt8] {
        Array("\(ShareViewer.folders[0])/\(path)".utf8)
    }

    /// Returns whether an entry is a shared folder, which ordinary actions leave where it is.
    static func isFixed(_ entry: Entry) -> Bool {
        Self.isShare(entry) || ShareViewer.folders.contains(Self.text(entry.path))
    }

    static func isShare(_ entry: Entry) -> Bool {
        SyncItem.isShared(Self.text(entry.path)) && Self.split(entry.path).parent.isEmpty
    }
}
