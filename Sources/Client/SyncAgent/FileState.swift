import IORuntime
import Primitives
import SyncPlan

/// The state of one file, or of a folder with its contents, as `sync status PATH` prints it.
@Memberwise package struct FileState: Codable, Equatable, Sendable {
    package enum State: String, Codable, Sendable {
        case syncing, conflict, ignored, excluded, missing, unknown
        case upToDate = "up-to-date"
        case notSynced = "not-synced"
    }

    @Label("_") package var state: State
    package var reason: String?
}

extension Engine {
    /// Returns the state of a relative path. It checks the disk, since events may be late.
    func state(of path: String) -> FileState {
        let onDisk: EntryStatus?
        do { onDisk = try self.folder.tree.status(Array(path.utf8)) } catch {
            return FileState(.unknown, reason: "\(error)")
        }
        let (names, rules) = (path.splitBytes(separator: "/").map(String.init), self.trees.rules)
        var id = EntryID?.some(.root)
        var ignored = self.trees.folderRules(of: .root, on: .local)
        for (index, name) in names.enumerated() {
            if let skipped = id.flatMap({ self.scanner.skipped[$0]?[Array(name.utf8)] }) {
                return FileState(.notSynced, reason: skipped.error.message)
            }
            let entry = id.map { Place($0, name) }.flatMap {
                self.trees.entry(at: $0, on: .local) ?? self.trees.entry(at: $0, on: .remote)
            }
            let part = names[...index].joined(separator: "/")
            let isFolder = entry?.isFolder ?? (part != path || onDisk?.kind == .directory)
            if ignored.ignores(Array(name.utf8), isFolder: isFolder) { return FileState(.ignored) }
            if entry?.local == nil, rules.deselects(part) { return FileState(.excluded) }
            id = entry?.id
            ignored = ignored.below("\(name)/".utf8).adding(id.map(self.trees.ignoreFile))
        }
        guard let target = id else { return FileState(onDisk == nil ? .missing : .syncing) }
        func isInside(_ id: EntryID) -> Bool {
            [Side.local, .remote].contains { side in
                sequence(first: id) { self.trees[$0]?[side]?.place.parent }
                    .prefix(SyncTrees.maxDepth).contains(target)
            }
        }
        var problem: String?
        self.core.forEachProblem { id, found, error in
            guard problem == nil, isInside(id) else { return }
            problem = (found() == path ? "" : "\(found()): ") + error.message
        }
        for (question, shown) in zip(self.trees.agenda.openQuestions, self.status.questions)
        where question.items.contains(where: isInside) {
            problem = shown.text
        }
        if let problem { return FileState(.notSynced, reason: problem) }
        if self.trees[target]?.isLeftover == true { return FileState(.ignored) }
        let isPending = self.trees.openIDs.contains {
            self.trees[$0]?.isLeftover == false && isInside($0)
        }
        if isPending || self.trees[target]?.isUnchanged(onDisk) == false {
            return FileState(.syncing)
        }
        let copy = self.trees.conflictCopies.lazy.compactMap { self.trees.path(of: $0, on: .local) }
            .first {
                ConflictName.original(of: $0) == path
                    || SyncedFolder.isPath("/" + $0, within: "/" + path)
            }
        return copy.map { FileState(.conflict, reason: "see \($0)") } ?? FileState(.upToDate)
    }
}
