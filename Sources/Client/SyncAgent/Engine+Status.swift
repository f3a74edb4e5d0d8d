import Primitives
import SyncPlan

extension Engine {
    /// Describes the core's progress for the user.
    func updateStatus() {
        let progress = self.core.progress
        self.status.device = self.core.author.device
        self.status.isWatching = self.isWatching || !self.isContinuous
        self.status.pendingItems = progress.pendingItems
        self.status.pendingBytes = progress.pendingBytes
        self.status.transferredBytes = progress.transferredBytes
        if progress.isPlanFresh { self.updateLists() }
        switch progress.state {
        case .syncing: self.status.state = .syncing
        case .upToDate: self.status.state = .upToDate
        case .incomplete:
            self.status.state = .incomplete
            // Nothing explains why the sides differ, so list the unsettled (*open*) entries as
            // waiting. A *leftover* is a folder kept only for its ignored files, and has nothing to
            // sync.
            if self.status.problemCount == 0, self.status.heldDeletions == 0 {
                for id in self.trees.openIDs where self.trees[id]?.isLeftover == false {
                    self.addProblem(self.core.path(of: id), .waiting)
                }
            }
        }
    }

    private func updateLists() {
        self.status.files = self.trees.totals.files
        self.status.folders = self.trees.totals.folders
        self.status.bytes = self.trees.totals.bytes
        self.status.problems = []
        self.status.problemCount = 0
        self.core.forEachProblem { _, path, error in self.addProblem(path(), error) }
        self.status.ignoredCount = self.scanner.ignored.values.reduce(0) { $0 + $1.count }
        self.status.notices = self.folder.trash.massChanges.map(\.notice) + self.hiddenChanges
        let copies = self.trees.conflictCopies
        self.status.conflictCount = copies.count
        self.status.conflicts = copies.suffix(SyncStatus.maxListed)
            .compactMap { self.trees.path(of: $0, on: .local) }
        // The count includes every held item, but a held folder stands for its contents in the
        // list.
        let held = self.core.heldDeletions
        self.status.heldDeletions = held.count
        self.status.heldPaths =
            held
            .filter { !held.contains(self.trees[$0]?.remote?.place.parent ?? .root) }
            .sorted().prefix(SyncStatus.maxListed).map(self.core.path(of:))
    }

    private func addProblem(_ path: @autoclosure () -> String, _ error: ItemError) {
        self.status.problemCount += 1
        // Beyond the limit, the first problem of each kind is still listed. Otherwise many invalid
        // names could hide a full disk, and `SyncAlert` would never report it.
        let isListed = self.status.problems.reversed().contains { $0.code == error.code }
        guard self.status.problems.count < SyncStatus.maxListed || !isListed else { return }
        self.status.problems.append(
            SyncStatus.Problem(path: path(), code: error.code, message: error.message))
    }

    func reportHiddenChange(_ path: String, _ recheck: Recheck) {
        let error = ItemError.hiddenChange(recheck)
        self.hiddenChanges =
            self.hiddenChanges.filter { $0.path != path }.suffix(SyncStatus.maxListed - 1)
            + [SyncStatus.Problem(path: path, code: error.code, message: error.message)]
    }

    func logSent(_ intent: Intent) {
        let log = self.setup.options.log
        switch intent.operation {
        case .upload: log(.uploaded(intent.path))
        case .delete: log(.deleted(intent.path, isLocal: false))
        case .move(_, let place):
            let from = intent.entry.remote.flatMap { self.trees.path(to: $0.place, on: .remote) }
            let to = self.trees.path(to: place, on: .remote)
            log(.moved(from ?? intent.path, to: to ?? place.name, isLocal: false))
        case .copyRemote(let place):
            log(.conflict(intent.path, copy: self.trees.path(to: place, on: .remote) ?? place.name))
        case .createFolder, .setAttributes, .renameAside, .download, .hash, .checkHistory: break
        }
    }
}
