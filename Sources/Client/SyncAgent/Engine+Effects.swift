import FileClient
import IORuntime
import OrderedStorage
import Primitives
import SyncPlan

extension Engine {
    /// Performs an effect, and returns its answer if it has one.
    func perform(_ effect: SyncEffect) throws(SyncError) -> SyncInput? {
        let (folder, setup) = (self.folder, self.setup)
        switch effect {
        case .mark(let target): self.mark(target)
        case .scan: return try self.scan().map(SyncInput.scanned)
        case .commit: try self.commit()
        case .checkStore: try onState(self.trees.check)
        case .flush(let path): folder.didChange(Array(path.utf8))
        case .flushNow: try onFolder(folder.flush)
        case .saveExclusions(let old, let new): try self.saveExclusions(old, as: new)
        case .startOver(let reason): throw self.outdated(reason)
        case .change(let step):
            do { try self.change(step) } catch { return .failed(step.id, error) }
            return .changed(step.id)
        case .install(let intent, let entry, let content, let attributes):
            return self.install(intent, over: entry, content, attributes)
        case .prepare(let intent):
            do { try self.prepare(intent) } catch { return .failed(intent.entry.id, error) }
            return .prepared(intent)
        case .start(let lane, let intents): self.start(intents, in: lane)
        case .cancel(let id, let isAbandoned): self.cancel(id, isAbandoned: isAbandoned)
        case .postpone(let id): self.gates[id]?.close()
        case .relocate(let id, let path): self.gates[id]?.relocate(to: path)
        case .logSent(let intent): self.logSent(intent)
        case .removeDownload(let id):
            // If this fails, the next full scan removes the file.
            do { try folder.tree.remove(StatePath.download(id)) } catch {}
        case .repairLayout:
            guard !folder.hasLayout else { break }
            do { try LocalFolder.repairLayout(folder.tree, setup) } catch {}
        case .allowUpload(let path): self.allowUpload(of: path)
        case .acceptHidden: self.acceptHidden()
        case .pruneFormerRules: self.pruneFormerRules()
        case .waiveTrashLimit(let ids): folder.trashLimit.waived.formUnion(ids)
        case .restoreTrashLimit:
            folder.trashLimit.waived = []
            folder.trashLimit.forgetAnswers(keepsDenials: true)
        case .expireTrash: try onFolder(self.expireTrash)
        case .reviewTrash: return self.reviewTrash()
        case .probeUnscanned: return .probedUnscanned(self.probeUnscanned())
        case .probeNewFolder(let intent):
            let path = Array(intent.path.utf8)
            do { return .probedNewFolder(intent, try self.probeNewFolder(path)) } catch {
                return .failed(intent.entry.id, ItemError(error))
            }
        case .askGroup(let intent, let time):
            let unsent = setup.group?.unsent(asOf: time, besides: setup.inbox)
            return .groupAnswered(intent, unsent: unsent)
        case .publishUnsent(let unsent, let moves, let time):
            setup.group?.publish(unsent, moves, asOf: time, by: setup.inbox)
        case .askAboutMoves(let time):
            return setup.group?.moves(
                asOf: time, for: setup.inbox, retries: self.isContinuous, now: self.now)
        case .readFeed(let time): setup.inbox.post { $0.feedAsOf = time }
        case .commitRevocation: try self.reset(keepsFolder: true, isRevoked: true)
        case .clearFolder(let synced): try self.clearFolder(synced)
        }
        return nil
    }

    private func reviewTrash() -> SyncInput {
        let (questions, retries) = self.folder.trashLimit.nextQuestions()
        self.scratch.questions = questions
        return .trashReviewed(retries: retries, hasQuestions: !questions.isEmpty)
    }

    private func change(_ step: Step) throws(ItemError) {
        guard let entry = self.trees[step.id] else { return }
        switch step.operation {
        case .createFolder:
            try self.folder.createFolder(entry, among: self.scanner.shares)
            self.scanner.mark(entry.id, .subtree)
        case .move(_, let place), .renameAside(let place):
            try self.folder.move(
                entry, to: place, isAside: step.operation == .renameAside(to: place))
            // Patterns with a path may ignore other items at the new place.
            if entry.isFolder, self.trees.rulesDependOnFolders {
                self.scanner.mark(entry.id, .subtree)
            }
        case .delete:
            try self.folder.delete(entry)
            if self.trees[entry.id]?.isLeftover == true {
                self.scanner.mark(entry.id, .listing)
            }
        case .setAttributes(_, let new): try self.folder.setAttributes(of: entry, to: new)
        case .upload, .download, .copyRemote, .hash, .checkHistory: break
        }
    }

    private func install(
        _ intent: Intent, over entry: SyncEntry, _ content: Content, _ attributes: NodeAttributes
    ) -> SyncInput {
        do throws(ItemError) {
            let clock = try onItem {
                if let known = self.scratch.clock { return known }
                return try self.folder.tree.touch(StatePath.clock)
            }
            self.scratch.clock = clock
            try self.folder.install(
                entry, content, attributes,
                keepsLocal: intent.operation == .download(keepsLocal: true), clock: clock)
            return .installed(intent)
        } catch { return .installFailed(intent, error) }
    }

    private func start(_ intents: [Intent], in lane: JobLane) {
        let items = intents.compactMap { intent in
            self.scratch.actions[intent.entry.id].map { JobItem(intent: intent, action: $0) }
        }
        invariant(items.count == intents.count, "the core starts only what has been prepared")
        if items.count == 1, case .upload(_, _, _, let gate, _) = items[0].action {
            self.gates[items[0].entry.id] = gate
        }
        self.scratch.jobs.append(Job(lane: lane, items: items))
    }

    private func cancel(_ id: EntryID, isAbandoned: Bool) {
        self.gates[id]?.isAbandoned = isAbandoned
        self.scratch.canceled.append(id)
    }

    private func saveExclusions(_ old: [String], as new: [String]) throws(SyncError) {
        try onFolder { () throws(FileError) in
            try self.setup.options.moveExclusions(Dictionary(zip(old, new)) { $1 })
        }
        self.setup.inbox.excludedPaths = new
    }

    private func expireTrash() throws(FileError) {
        self.folder.trashLimit.forgetAnswers(keepsDenials: false)
        try self.folder.flush()
        try self.folder.trash.expire()
    }

    // MARK: Scanning

    private func mark(_ target: ScanTarget) {
        switch target {
        case .events: for event in self.scratch.events { self.scanner.mark(event) }
        case .name(let place): self.scanner.mark(place)
        case .nameLater(let place): self.folder.unscanned.append(place)
        case .listing(let id): self.scanner.mark(id, .listing)
        case .subtree(let id): self.scanner.mark(id, .subtree)
        }
    }

    private func scan() throws(SyncError) -> ScanResult? {
        let start = self.now
        if self.scanner.willScanAll {
            try onFolder { () throws(FileError) in try self.folder.cleanUp() }
        }
        self.folder.releaseStranded()
        for place in self.folder.unscanned { self.scanner.mark(place) }
        self.folder.unscanned = []
        try onFolder { () throws(FileError) in try self.reloadRules() }
        guard self.scanner.isDirty else { return nil }
        let isFull = self.scanner.willScanAll
        try self.scanner.scan { self.setup.inbox.isCancelled }
        // If the disk was unmounted during the scan, every file looks deleted. That result must
        // never be committed.
        try self.checkMounted()
        let hasUnsynced = try onFolder { () throws(FileError) in
            guard self.trees.position.wasRevoked else { return false }
            return try self.folder.tree.status(Array(SyncCore.unsynced.utf8)) != nil
        }
        return ScanResult(
            fullDuration: isFull ? self.now - start : nil,
            hasRules: self.scanner.rules.unread.isEmpty,
            hasUnsynced: hasUnsynced)
    }
}
