import FileClient
import IORuntime
import Primitives
import SyncPlan

extension Engine {
    /// Records the outcomes of a job, and installs what it has downloaded.
    func finish(_ result: JobResult) {
        if result.job.items.count > 1, case .failure(.tooLarge) = result.outcomes.first {
            // The files of a batch that a proxy has refused may get through in smaller ones.
            self.schedule.maxBatchItems = (result.job.items.count + 1) / 2
            return self.schedule.busy.subtract(result.job.items.map(\.entry.id))
        }
        var clock: Int64?
        for (work, outcome) in zip(result.job.items, result.outcomes) {
            let id = work.entry.id
            self.schedule.busy.remove(id)
            do throws(ItemError) {
                switch try outcome.get() {
                case .hashed(let hashes): self.didHash(work, hashes)
                case .versions(let versions): self.trees.didCheckHistory(id, versions: versions)
                case .sent(let item): self.didSend(work, item)
                case .downloaded(let hash): try self.install(work, hash: hash, clock: &clock)
                }
                self.holds.succeed(id, at: self.now)
            } catch {
                self.fail(work, error, in: result.job.lane)
            }
        }
    }

    private func didHash(_ work: JobItem, _ hashes: BlockHashes) {
        let id = work.entry.id
        if case .hashRemote(let stamp) = work.action {
            return self.trees.didHashRemote(id, version: stamp.version, hash: hashes.contentHash)
        }
        guard !work.isPrefix, let entry = self.trees[id], entry.localStamp == work.entry.localStamp,
            entry.local?.content?.sizeBytes == hashes.sizeBytes
        else { return }
        self.schedule.busyFiles.didRead(id, at: self.now)
        self.trees.update(id) { $0.local?.content?.hash = hashes.contentHash }
        // FAT rounds and clamps times at a remount, and shifts them with the time zone.
        if !self.folder.features.hasChangeTimes, let synced = entry.synced,
            synced.content?.hash == hashes.contentHash
        {
            self.trees.update(id) { $0.local?.attributes.modified = synced.attributes.modified }
        }
        self.blockHashes[id] = hashes.sizeBytes > RemoteFolder.maxSmallFileBytes ? hashes : nil
    }

    /// Lets the hashed part of each growing file stand for it until the next scan, so that this
    /// round uploads it. Its stamp matches no file, so the file is never replaced or deleted.
    func adoptPrefixes(_ result: JobResult) {
        for case (let work, .success(.hashed(let hashes))) in zip(result.job.items, result.outcomes)
        {
            guard work.isPrefix, let entry = self.trees[work.entry.id],
                let place = entry.local?.place,
                entry.localStamp?.inode == work.entry.localStamp?.inode,
                self.trees.path(of: entry.id, on: .local) == work.path
            else { continue }
            self.trees.update(entry.id) {
                $0.local?.content = Content(hash: hashes.contentHash, sizeBytes: hashes.sizeBytes)
                $0.localStamp?.changed = -1
            }
            self.blockHashes[entry.id] = hashes
            self.holds.hold(entry.id, until: self.now, problem: .busy)
            self.folder.unscanned.append(place)
        }
    }

    private func didSend(_ work: JobItem, _ item: RemoteItem?) {
        let (id, log) = (work.entry.id, self.setup.options.log)
        if let change = work.sent, let item {
            self.trees.didSend(id, change, stamp: RemoteNode(item).stamp)
        }
        switch work.operation {
        case .upload:
            if work.path == SyncRules.ignoreFile { self.trees.position.acceptedRules = nil }
            self.blockHashes[id] = nil
            self.didTransfer(work)
            log(.uploaded(work.path))
        case .delete:
            self.trees.didDeleteRemote(id)
            log(.deleted(work.path, isLocal: false))
        case .move(_, let place):
            let from = work.entry.remote.flatMap { self.trees.path(to: $0.place, on: .remote) }
            let to = self.trees.path(to: place, on: .remote)
            log(.moved(from ?? work.path, to: to ?? place.name, isLocal: false))
        case .copyRemote(let place):
            log(.conflict(work.path, copy: self.trees.path(to: place, on: .remote) ?? place.name))
        case .createFolder, .setAttributes, .renameAside, .download, .hash, .checkHistory: break
        }
    }

    /// Installs a download, unless the entry has changed in a way that the plan didn't know of.
    private func install(_ work: JobItem, hash: [UInt8], clock: inout Int64?) throws(ItemError) {
        guard case .download(let stamp, _, _) = work.action, let version = work.entry.remote,
            var content = version.content
        else { return }
        content.hash = hash
        self.trees.didHashRemote(work.entry.id, version: stamp.version, hash: hash)
        guard let entry = self.trees[work.entry.id], let remote = entry.remote,
            entry.remoteStamp?.number == stamp.number, entry.localStamp == work.entry.localStamp,
            entry.local?.content == work.entry.local?.content,
            entry.synced?.content == work.entry.synced?.content,
            entry.local != nil
                || (!entry.isExcluded && self.trees.entry(at: remote.place, on: .local) == nil)
        else { return }
        let time = try onItem { [clock] () throws(FileError) in
            if let clock { clock } else { try self.folder.tree.touch(StatePath.clock) }
        }
        clock = time
        try self.folder.install(
            entry, content, version.attributes,
            keepsLocal: work.operation == .download(keepsLocal: true), clock: time)
        self.didTransfer(work)
    }

    private func didTransfer(_ work: JobItem) {
        self.status.transferredBytes &+= work.sizeBytes
        self.status.pendingBytes -= min(work.sizeBytes, self.status.pendingBytes)
        self.status.pendingItems = max(1, self.status.pendingItems - 1)
    }

    // MARK: Failures

    private func fail(_ work: JobItem, _ error: ItemError, in lane: JobLane) {
        self.fail(work.entry.id, error)
        // A write through a memory mapping can change a file without changing its stamp.
        if error == .changed, work.operation == .upload {
            self.trees.update(work.entry.id) { $0.local?.content?.hash = nil }
        }
        if error == .diskFull {
            // If this fails too, the next full scan removes the file.
            do { try self.folder.tree.remove(StatePath.download(work.entry.id)) } catch {}
        }
        guard error.isOverQuota, work.operation == .upload,
            self.schedule.overQuota[lane].map({ work.sizeBytes < $0.sizeBytes }) ?? true
        else { return }
        self.schedule.overQuota[lane] = (work.sizeBytes, error)
    }

    /// Holds the queued uploads that are at least as large as one that the drive had no space for.
    func holdUploadsOverQuota() {
        for lane in JobLane.allCases {
            guard let (sizeBytes, error) = self.schedule.overQuota.removeValue(forKey: lane) else {
                continue
            }
            let steps = self.schedule.queues[lane]?.remove { step in
                step.operation == .upload && self.trees[step.id]?.remote == nil
                    && self.trees[step.id]?.local?.content?.sizeBytes ?? 0 >= sizeBytes
            }
            for step in steps ?? [] { self.holds.fail(step.id, error, at: self.now) }
        }
    }

    /// Holds an entry, and has the scanner look for the cause.
    func fail(_ id: EntryID, _ error: ItemError) {
        // `report` ends this hold when it is the entry's turn.
        if error == .awaitsTrash { return self.holds.hold(id, until: self.now + Self.scanInterval) }
        self.holds.fail(id, error, at: self.now)
        // A missing file of the agent has the same effect. If the repair fails, so does the retry.
        if self.holds.problem(of: id) == .changed, !self.folder.hasLayout {
            do { try LocalFolder.repairLayout(self.folder.tree, self.setup) } catch {}
        }
        guard let entry = self.trees[id] else { return }
        for case let node? in [entry.local, entry.remote] { self.scanner.mark(node.place) }
    }
}
