import IORuntime
import Primitives
import SyncPlan

extension ShareRecord {
    /// Returns whether a folder is this one even without its marker, which `rm -rf` may take first.
    func claims(_ item: FolderEntry, isAtTop: Bool) -> Bool {
        if let identity { return identity == item.lastingIdentity }
        return isAtTop && !self.isRemoved && self.name == item.text
    }
}

/// Finds, creates and removes the folders of shares at the top of a synced folder. All methods
/// block.
///
/// A share's *marker* is the file `.holdfast-share` in its folder, which holds the share's ID. Its
/// *record* (`ShareRecord`) says where that folder was last seen. Neither is enough alone: a copy
/// of the folder has the marker too, and `rm -rf` may delete the marker before the other files.
///
/// Methods throw a `FileError` if the records or the folders can't be read or written.
package struct ShareFolders {
    private static let maxNames = 100
    private static let removalPrefix = "remove-"

    private let tree: any FolderTree
    private let file: JSONFile<ShareRecord>

    package init(_ tree: any FolderTree) {
        self.tree = tree
        self.file = JSONFile(tree: tree, path: Array("\(SyncRules.stateFolder)/shares".utf8))
    }

    /// Has the agent download a share again that the user has removed. Returns whether it is one.
    @discardableResult
    package func include(_ name: String) throws(FileError) -> Bool {
        let requests = try self.records()
            .filter { $0.isRemoved && FoldedName.of($0.name) == FoldedName.of(name) }
            .map(Self.includeRequest)
        for path in requests { try self.tree.open(path, .openOrCreate).close() }
        try self.tree.sync(requests)
        return !requests.isEmpty
    }

    /// Returns the path of an empty file that asks `survey`, the only writer of the records, to
    /// forget a removal.
    private static func includeRequest(for record: ShareRecord) -> [UInt8] {
        Array("\(SyncRules.stateFolder)/include-\(Hex.encode(Array(record.id.utf8)))".utf8)
    }

    /// Returns the names of the shares' folders that have a state, and so a local trash.
    package func names() throws -> [String] {
        try self.file.read().filter { !$0.isRemoved }.map(\.name).filter {
            name in
            try self.tree.status(Array("\(name)/\(SyncRules.stateFolder)".utf8)) != nil
        }
    }

    /// Returns the names of all folders that have a marker, even if no agent has seen them yet.
    package func markedNames() throws(FileError) -> [String] {
        try self.tree.list([])
            .filter { $0.status.kind == .directory && self.tree.shareID(of: $0.name) != nil }
            .map(\.text)
    }

    func records() throws(FileError) -> [ShareRecord] { try self.file.read() }

    /// Matches the records with the folders, and saves them.
    ///
    /// - Parameters:
    ///   - mounts: The names of the user's shares by ID.
    ///   - willRename: Called before a folder's new name is saved, so again after a failure.
    func survey(
        _ mounts: [String: String],
        willRename: (_ from: String, _ to: String) throws(FileError) -> Void
    ) throws(FileError) -> ShareSurvey {
        try self.file.finishReplacing()
        var survey = ShareSurvey(records: try self.records())
        for record in survey.records
        where try self.tree.status(Self.includeRequest(for: record)) != nil {
            survey.records.removeAll { $0 == record && $0.isRemoved }
            try self.save(survey.records)
            try self.tree.remove(Self.includeRequest(for: record))
        }
        var folders = try self.tree.list([]).filter { $0.status.kind == .directory }
            .map { (item: $0, id: self.tree.shareID(of: $0.name)) }
        for case (_, let id?) in folders where !survey.records.contains(where: { $0.id == id }) {
            if let name = mounts[id] {
                survey.records.append(ShareRecord(id: id, name: name, isRemoved: true))
            }
        }
        for (index, record) in survey.records.enumerated() {
            let marked = folders.filter { $0.id == record.id }.map(\.item)
            let unmarked = folders.filter { $0.id == nil }.map(\.item)
            // A copy has the marker too, and must not take over when the original is deleted.
            let isOnlyOne = record.identity == nil && marked.count == 1 && !record.hasCopies
            let item =
                marked.first { record.claims($0, isAtTop: true) }
                ?? marked.first { $0.text == record.name || isOnlyOne }
                ?? unmarked.first { record.claims($0, isAtTop: true) }
            survey.records[index].isRemoved = item == nil
            guard let item else { continue }
            if item.text != record.name { try willRename(record.name, item.text) }
            survey.records[index] = ShareRecord(
                id: record.id, name: item.text, identity: item.lastingIdentity,
                hasCopies: marked.contains { $0 != item })
            if marked.contains(item) {
                survey.marked.insert(record.id)
                for copy in marked where copy != item { self.voidMarker(of: copy.name) }
            } else {
                survey.strays.append(item.text)
            }
            folders.removeAll { $0.item == item }
        }
        survey.strays += folders.filter { $0.id != nil }.map(\.item.text)
        survey.records.removeAll { $0.isRemoved && mounts[$0.id] == nil }
        try self.save(survey.records)
        return survey
    }

    /// Keeps a copy from passing for the share once the record is gone. After a failure, the next
    /// survey tries again.
    private func voidMarker(of copy: [UInt8]) {
        let marker = self.tree.shareMarker(of: copy)
        do {
            if try self.tree.status(marker.path)?.hasHardLinks == false { try marker.append("") }
        } catch {}
    }

    private func save(_ records: [ShareRecord]) throws(FileError) {
        if try records != self.file.read() { try self.file.replace(with: records) }
    }

    /// Creates a share's folder under a free name. It is never there without its marker.
    func create(_ id: String, named name: String) throws(FileError) {
        // Another user chose the name, which must be visible, and valid on any file system.
        let name =
            (name.hasBytePrefix(".") ? "_" : "")
            + String(name.map { DiskFeatures.reserved.contains($0) ? "_" : $0 })
        let draft = Array("\(SyncRules.stateFolder)/new-share".utf8)
        do { try self.tree.createFolder(draft) } catch .exists {}
        try self.tree.shareMarker(of: draft).replace(with: [id])
        for number in 1...Self.maxNames {
            let free =
                number == 1 ? name : ConflictName.adding("\(number)", to: name, isFolder: true)
            do { try self.tree.rename(draft, to: Array(free.utf8)) } catch .exists { continue }
            return try self.tree.sync([draft, Array(free.utf8)])
        }
        throw .exists(path: name)
    }

    /// Moves a revoked share's trash to that of the synced folder, and removes its folder unless
    /// that has unsent edits.
    func retire(_ record: ShareRecord, _ environment: any Environment) throws(FileError) {
        let name = record.name
        guard self.tree.shareID(of: Array(name.utf8)) == record.id else { return }
        let share = try environment.openFolder("\(self.tree.pinnedPath())/\(name)")
        defer { share.close() }
        try LocalTrash(self.tree, environment).adopt(LocalTrash(share, environment), of: name)
        // An `old_` file may be a user's file that the agent has displaced, with an edit in it.
        // Removing the state folder would delete it.
        var temporary: [FolderEntry] = []
        do { temporary = try share.list(Array(StatePath.temporary.utf8)) } catch .notFound {}
        guard try share.list([]).allSatisfy({ SyncRules.ownNames.contains($0.text) }),
            !temporary.contains(where: { $0.text.hasBytePrefix("old_") })
        else { return }
        // Without its marker, only this intent tells the folder from one that the user is deleting.
        let intent = Self.removalIntent(for: record)
        try self.tree.open(intent, .openOrCreate).close()
        try self.tree.sync([intent])
        try share.shareMarker(of: []).remove()
        try self.finishRetiring(environment)
    }

    /// Removes the folders whose markers `retire` has removed, possibly before a crash. One into
    /// which the user has put anything since then stays.
    func finishRetiring(_ environment: any Environment) throws(FileError) {
        try self.file.finishReplacing()
        for record in try self.records()
        where try self.tree.status(Self.removalIntent(for: record)) != nil {
            var isGone = true
            for item in try self.tree.list([])
            where item.status.kind == .directory && record.claims(item, isAtTop: true) {
                isGone = false
                guard self.tree.shareID(of: item.name) == nil else { continue }
                let root = try self.tree.pinnedPath()
                try environment.files.removeTree("\(root)/\(item.text)/\(SyncRules.stateFolder)")
                isGone = try self.tree.removeFolder(item.name)
            }
            try self.tree.sync([Array(record.name.utf8)])
            // A record without a folder would count as the user's removal if it is shared again.
            if isGone { try self.save(self.records().filter { $0 != record }) }
        }
        // After a crash at this point, an intent has no record, so only a listing finds it.
        for item in try self.tree.list(Array(SyncRules.stateFolder.utf8))
        where item.status.kind == .file && item.text.hasBytePrefix(Self.removalPrefix) {
            try self.tree.remove(Array("\(SyncRules.stateFolder)/".utf8) + item.name)
        }
    }

    /// Returns the path of an empty file that says that the agent is removing a share's folder.
    private static func removalIntent(for record: ShareRecord) -> [UInt8] {
        let name = Self.removalPrefix + Hex.encode(Array(record.id.utf8))
        return Array("\(SyncRules.stateFolder)/\(name)".utf8)
    }
}

extension FolderTree {
    fileprivate func shareMarker(of folder: [UInt8]) -> JSONFile<String> {
        JSONFile(
            tree: self, path: (folder.isEmpty ? [] : folder + "/".utf8) + SyncRules.shareMarker.utf8
        )
    }

    /// Returns the ID in a folder's marker, which is empty if that is damaged or unreadable, or
    /// `nil` if the folder has none or can't be read.
    func shareID(of folder: [UInt8]) -> String? {
        let marker = self.shareMarker(of: folder)
        do { if try self.status(marker.path) == nil { return nil } } catch { return nil }
        do { return try marker.read().last ?? "" } catch { return "" }
    }
}

extension FolderEntry {
    var text: String { String(repairing: self.name) }
    var lastingIdentity: String? { self.status.lastingIdentity }
}

extension EntryStatus {
    /// The inode and the birth time, without which a new folder could pass for a deleted one.
    var lastingIdentity: String? {
        let identity = self.identity
        return identity.createdNanoseconds == 0
            ? nil : "\(identity.inode).\(identity.createdNanoseconds)"
    }
}
