import Primitives

extension SyncCore {
    /// Returns the stages that record the results of a job.
    mutating func outcomeStages(of job: [SyncRound.Ended]) -> [Stage] {
        let lane = job.first.flatMap {
            self.schedule.active.removeValue(forKey: $0.intent.entry.id)
        }?.lane
        guard job.count > 1,
            case .failure(let error) = (job.first { $0.intent.entry.remote != nil } ?? job[0])
                .result,
            error == .tooLarge || (lane == .atomic && error.code == "too-many")
        else { return job.map(Stage.recordOutcome) }
        // The items of a batch that is too large may get through in smaller ones.
        if lane == .atomic {
            self.trees.readers.maxAtomicSteps = job.count / 2
        } else {
            self.schedule.maxBatchItems = (job.count + 1) / 2
        }
        self.schedule.busy.subtract(job.map(\.intent.entry.id))
        return []
    }

    mutating func recordOutcome(_ ended: SyncRound.Ended, into effects: inout [SyncEffect]) {
        let (intent, id) = (ended.intent, ended.intent.entry.id)
        self.schedule.busy.remove(id)
        switch ended.result {
        case .failure(let error):
            self.didNotInstall(intent)
            return self.fail(intent, error, into: &effects)
        case .success(.hashed(let content)): self.didHash(intent, content)
        case .success(.versions(let versions)): self.trees.didCheckHistory(id, versions: versions)
        case .success(.sent(let stamp)):
            self.didSend(intent, stamp)
            effects.append(.logSent(intent))
        case .success(.downloaded(let hash)):
            if let install = self.didDownload(intent, hash: hash) { return effects.append(install) }
            self.didNotInstall(intent)
        }
        self.holds.succeed(id, at: self.now)
    }

    private mutating func didHash(_ intent: Intent, _ content: Content) {
        let id = intent.entry.id
        if intent.operation == .hash(.remote), let stamp = intent.entry.remoteStamp {
            return self.trees.didHashRemote(id, version: stamp.version, hash: content.hash)
        }
        // A file that has changed since the plan no longer has this hash. The hash of a growing
        // file's prefix is left to `adoptPrefixes`.
        guard !intent.isPrefix, let entry = self.trees[id],
            entry.localStamp == intent.entry.localStamp,
            entry.local?.content?.sizeBytes == content.sizeBytes
        else { return }
        self.schedule.busyFiles.didRead(id, at: self.now)
        self.trees.update(id) {
            $0.local?.content?.hash = content.hash
            $0.recheck = nil
        }
        let known = [entry.synced, entry.remote, entry.incoming].map { $0?.content?.hash }
        // Nothing showed a write, but the content is none that we know. That is either corruption
        // or a write without a trace; see `Recheck`.
        if let recheck = entry.recheck, !known.contains(content.hash) {
            if recheck != .copied {
                self.noteHiddenChange(at: intent.path, isCorrupt: recheck == .requested)
            }
            // Without a synced content, both sides count as edited, which is a conflict.
            if recheck != .routine { self.trees.update(id) { $0.synced?.content?.hash = nil } }
        }
        // FAT rounds and clamps times at a remount, and shifts them with the time zone.
        if !self.options.hasChangeTimes, let synced = entry.synced,
            synced.content?.hash == content.hash
        {
            self.trees.update(id) { $0.local?.attributes.modified = synced.attributes.modified }
        }
    }

    /// Lets the hashed part of each growing file stand for it until the next scan, so that this
    /// round uploads it. Its stamp matches no file, so the file is never replaced or deleted.
    mutating func adoptPrefixes(into effects: inout [SyncEffect]) {
        for case (let intent, .success(.hashed(let content))) in self.round.jobs.joined() {
            guard intent.isPrefix, let entry = self.trees[intent.entry.id],
                let place = entry.local?.place,
                entry.localStamp?.inode == intent.entry.localStamp?.inode,
                self.trees.path(of: entry.id, on: .local) == intent.path
            else { continue }
            self.trees.update(entry.id) {
                $0.local?.content = content
                $0.localStamp?.changed = -1
            }
            self.schedule.busyFiles.didTakePrefix(of: entry.id)
            self.holds.hold(entry.id, until: self.now, problem: .busy)
            effects.append(.mark(.nameLater(place)))
        }
    }

    private mutating func didSend(_ intent: Intent, _ stamp: RemoteStamp?) {
        let id = intent.entry.id
        if let change = intent.sent, let stamp { self.trees.didSend(id, change, stamp: stamp) }
        if intent.operation == .delete(.remote) { self.trees.didDeleteRemote(id) }
        guard intent.operation == .upload else { return }
        self.progress.didTransfer(intent.sizeBytes)
    }

    /// Returns the effect that installs a download, unless the entry has changed since its plan.
    private func didDownload(_ intent: Intent, hash: [UInt8]) -> SyncEffect? {
        guard let stamp = intent.entry.remoteStamp, let version = intent.entry.remote,
            var content = version.content
        else { return nil }
        content.hash = hash
        self.trees.didHashRemote(intent.entry.id, version: stamp.version, hash: hash)
        guard let entry = self.trees[intent.entry.id], let remote = entry.remote,
            !self.trees.isWithheld(entry.id),
            entry.remoteStamp?.number == stamp.number, entry.localStamp == intent.entry.localStamp,
            entry.local?.content == intent.entry.local?.content,
            entry.synced?.content == intent.entry.synced?.content,
            entry.local != nil
                || (!entry.isExcluded && self.trees.entry(at: remote.place, on: .local) == nil)
        else { return nil }
        // In a folder whose move is unsent, it would look as if the user had moved it along.
        let above = self.trees.ancestry(of: (entry.local ?? remote).place.parent, on: .local)
        guard !above.contains(where: { self.trees[$0]?.hasUnsentMove == true }) else { return nil }
        return .install(intent, over: entry, content, version.attributes)
    }

    /// Records that a download has ended without touching the file, so an edit isn't one of it.
    func didNotInstall(_ intent: Intent) {
        guard case .download = intent.operation, intent.entry.incoming == nil else { return }
        self.trees.update(intent.entry.id) { $0.incoming = nil }
    }

    // MARK: Failures

    mutating func fail(_ intent: Intent, _ error: ItemError, into effects: inout [SyncEffect]) {
        if intent.isRefusedFolderMode(error) {
            return self.trees.didRefuseFolderMode(intent.entry.id)
        }
        if self.trees.didRefuse(intent.operation, of: intent.entry, code: error.code) {
            return self.holds.succeed(intent.entry.id, at: self.now)
        }
        // Another change of its atomic batch has failed. If this one waited as long, the two would
        // always be sent together again.
        if error.code == "not-applied" {
            return self.holds.hold(intent.entry.id, until: self.now + .milliseconds(50))
        }
        self.fail(intent.entry.id, error, into: &effects)
        // A write through a memory mapping can change a file without changing its stamp.
        if error == .changed, intent.operation == .upload {
            self.trees.update(intent.entry.id) { $0.local?.content?.hash = nil }
        }
        if error == .diskFull { effects.append(.removeDownload(intent.entry.id)) }
        let lane = JobLane(intent.operation, of: intent.entry)
        guard error.isOverQuota, intent.operation == .upload,
            self.schedule.overQuota[lane].map({ intent.sizeBytes < $0.sizeBytes }) ?? true
        else { return }
        self.schedule.overQuota[lane] = (intent.sizeBytes, error)
    }

    /// Holds the queued uploads that are at least as large as one that the drive had no space for.
    mutating func holdUploadsOverQuota() {
        for lane in JobLane.allCases {
            guard let (sizeBytes, error) = self.schedule.overQuota.removeValue(forKey: lane) else {
                continue
            }
            let steps = self.schedule.queues[lane]?.remove { [trees] step in
                step.operation == .upload && trees[step.id]?.remote == nil
                    && trees[step.id]?.local?.content?.sizeBytes ?? 0 >= sizeBytes
            }
            for step in steps ?? [] { self.holds.fail(step.id, error, at: self.now) }
        }
    }

    /// Holds an entry, and has the scanner look for the cause.
    mutating func fail(_ id: EntryID, _ error: ItemError, into effects: inout [SyncEffect]) {
        // `trashReviewed` ends this hold when it is the entry's turn.
        if error == .awaitsTrash { return self.holds.hold(id, until: self.now + Self.scanInterval) }
        self.holds.fail(id, error, at: self.now)
        // A missing file of the agent has the same effect. If the repair fails, so does the retry.
        if self.holds.problem(of: id) == .changed { effects.append(.repairLayout) }
        guard let entry = self.trees[id] else { return }
        for case let node? in [entry.local, entry.remote] {
            effects.append(.mark(.name(node.place)))
        }
    }
}
