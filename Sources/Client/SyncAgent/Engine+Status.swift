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
            if self.status.problemCount == 0, self.status.questions.isEmpty {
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
        self.status.notices = self.folder.trash.massChanges.map(\.notice)
        for change in self.trees.agenda.hiddenChanges {
            let error = ItemError.hiddenChange(isCorrupt: change.isCorrupt)
            self.status.notices.append(
                .init(path: change.path, code: error.code, message: error.message))
        }
        let copies = self.trees.conflictCopies
        self.status.conflictCount = copies.count
        self.status.conflicts = copies.suffix(SyncStatus.maxListed)
            .compactMap { self.trees.path(of: $0, on: .local) }
        self.status.questions = self.trees.agenda.openQuestions.map(self.describe)
    }

    private func describe(_ question: Question) -> SyncStatus.Question {
        // The count includes every item, but a folder stands for its contents in the list.
        let all = Set(question.items)
        let topmost = question.items.lazy.filter {
            !all.contains(self.trees[$0]?.remote?.place.parent ?? .root)
        }
        let paths = Array(topmost.prefix(SyncStatus.maxListed)).map(self.core.path(of:))
        return SyncStatus.Question(
            id: question.id, kind: question.kind, path: self.core.path(of: question.subject),
            items: paths + question.paths.prefix(SyncStatus.maxListed),
            itemCount: all.count + question.paths.count, canBeRestored: question.canBeRestored)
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

    func logSent(_ intent: Intent) {
        let log = self.setup.options.log
        switch intent.operation {
        case .upload: log(.uploaded(intent.path))
        case .delete:
            let path = intent.entry.remote.flatMap { self.trees.path(to: $0.place, on: .remote) }
            log(.deleted(path ?? intent.path, isLocal: false))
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
