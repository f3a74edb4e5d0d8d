import FileClient
import IORuntime
import Primitives
import SyncPlan

extension Engine {
    /// Downloads leave this much space free, so that the state can still be saved.
    private static let reservedBytes: UInt64 = 4 << 20

    private func planner(at now: Instant) -> Planner {
        Planner(
            self.trees,
            Planner.Context(
                isWritable: self.isWritable, now: self.folder.author.time,
                user: self.folder.author.user, device: self.folder.author.device,
                busy: self.schedule.busy,
                isHeld: { [unowned self] in self.holds.contains($0, at: now) }))
    }

    // MARK: Deletions

    /// Returns the local deletions whose grace period is over, unless they wait for the user.
    func dueDeletions() -> [EntryID] {
        let now = self.now
        return self.schedule.deletions.filter {
            !self.holds.contains($0, at: now) && !self.deletionGuard.held.contains($0)
        }
    }

    /// Returns the deletions among `ids`, except of what has only been given an unusable name,
    /// or is in a git pack that the server lacks.
    func deletions(among ids: [EntryID]) -> [EntryID] {
        let renamed = Set(self.scanner.skipped.values.flatMap { $0.values.compactMap(\.inode) })
        let packed = self.trees.position.mayBeIncomplete ? [:] : self.trees.packedByGit(ids)
        return ids.filter { id in
            guard let entry = self.trees[id], entry.awaitsApproval, packed[id] != false else {
                return false
            }
            return renamed.isEmpty
                || !sequence(first: entry) { $0.remote.flatMap { self.trees[$0.place.parent] } }
                    .prefix(SyncTrees.maxDepth).prefix { $0.local == nil }
                    .contains { $0.localStamp.map { renamed.contains($0.inode) } == true }
        }
    }

    /// Approves the `due` deletions that the scan has confirmed, or does as the user has decided.
    func approve(_ due: [EntryID], _ decision: Requests.Decision?) {
        if self.trees.position.mayBeIncomplete, decision == nil {
            let missing = self.deletions(among: self.trees.openIDs)
            self.trees.position.mayBeIncomplete = !missing.isEmpty
            return self.deletionGuard.hold(missing)
        }
        guard decision != nil || (!due.isEmpty && !self.scanner.isDirty) else { return }
        let (waiting, now) = (self.deletions(among: self.trees.openIDs), self.now)
        if let decision {
            for id in waiting {
                switch decision {
                case .confirm: self.trees.approveDeletion(id)
                case .restore: self.trees.undoDeletion(id)
                }
            }
            (self.deletionGuard, self.trees.position.mayBeIncomplete) = (DeletionGuard(), false)
            return
        }
        guard self.isQuiet(orHolds: due) else { return }
        let totals = self.trees.totals
        let packed = self.trees.packedByGit(waiting)
        let due = self.deletions(among: due).filter { !self.holds.contains($0, at: now) }
        let approved = self.deletionGuard.approve(
            due.filter { packed[$0] == nil }, waiting: waiting.filter { packed[$0] == nil },
            total: Int(clamping: totals.files + totals.folders), at: now)
        for id in approved + due.filter({ packed[$0] != nil }) { self.trees.approveDeletion(id) }
    }

    /// Accepts what other users' patterns and moves hide, provided that it has been reported.
    func acceptIgnored(isConfirmed: Bool) {
        if isConfirmed || self.trees.position.acceptedRules == nil,
            self.scanner.dismiss(.newlyIgnored)
        {
            self.trees.position.acceptedRules = nil
        }
        if isConfirmed, self.scanner.dismiss(.hiddenByMove) {
            self.folder.former.rules.acceptHidden()
        }
    }

    // MARK: Planning

    func plan() {
        let start = self.now
        var plan = self.planner(at: start).plan()
        // The server's ignore file comes first, so that nothing that it ignores is transferred.
        // A large one would hold up everything else.
        if let rules = self.trees.entry(at: Place(.root, SyncRules.ignoreFile), on: .remote),
            rules.remote?.content?.sizeBytes ?? 0 <= RemoteFolder.maxSmallFileBytes,
            rules.remote?.content != rules.synced?.content, self.holds.problem(of: rules.id) == nil,
            self.schedule.busy.contains(rules.id) || self.holds.contains(rules.id, at: start)
                || plan.steps.contains(where: { $0.id == rules.id })
        {
            plan.steps.removeAll { $0.id != rules.id }
        }
        self.schedule.queues = [:]
        for step in plan.steps {
            guard let entry = self.trees[step.id] else { continue }
            self.schedule.queues[JobLane(step.operation, of: entry), default: Fifo()].append(step)
        }
        self.schedule.readOnly = plan.readOnly
        self.schedule.didPlan(from: start, to: self.now)
    }

    /// Makes the queued local changes, and returns the jobs that may start after the commit.
    func dispatch(
        _ transferLimits: (upload: TransferLimits, download: TransferLimits), isPlanFresh: Bool
    ) -> [Job] {
        let planner = self.planner(at: self.now)
        var jobs: [Job] = []
        for lane in JobLane.allCases {
            var limits = lane.limits(
                lane == .send || lane == .upload ? transferLimits.upload : transferLimits.download)
            if lane == .send { limits.items = min(limits.items, self.schedule.maxBatchItems) }
            for _ in 0..<max(0, limits.jobs - self.schedule.running[lane, default: 0]) {
                let steps = self.take(from: lane, limits.items, limits.bytes) {
                    isPlanFresh || planner.isCurrent($0)
                }
                guard !steps.isEmpty else { break }
                self.hasScannedAll = false
                let items = lane == .local ? [] : self.prepare(steps)
                if lane == .local { for step in steps { self.perform(step) } }
                if items.count < steps.count { self.schedule.isOutdated = true }
                guard !items.isEmpty else { continue }
                self.schedule.running[lane, default: 0] += 1
                jobs.append(Job(lane: lane, items: items))
            }
        }
        for job in jobs { self.schedule.busy.formUnion(job.items.map(\.entry.id)) }
        return jobs
    }

    private func take(
        from lane: JobLane, _ maxItems: Int, _ maxBytes: UInt64, isCurrent: (Step) -> Bool
    ) -> [Step] {
        var (steps, bytes) = ([Step](), UInt64(0))
        while steps.count < maxItems, let step = self.schedule.queues[lane]?.popFirst() {
            guard let entry = self.trees[step.id], isCurrent(step),
                JobLane(step.operation, of: entry) == lane
            else { continue }
            let sizeBytes = step.operation.sizeBytes(of: entry)
            // The size comes from the server, so the sum stops at the maximum.
            bytes += min(sizeBytes, .max - bytes)
            guard steps.isEmpty || bytes <= maxBytes else {
                self.schedule.queues[lane]?.prepend(step)
                break
            }
            steps.append(step)
        }
        return steps
    }

    private func perform(_ step: Step) {
        guard let entry = self.trees[step.id] else { return }
        do throws(ItemError) {
            switch step.operation {
            case .createFolder:
                try self.folder.createFolder(entry, among: self.scanner.shares)
                self.scanner.mark(entry.id, .subtree)
            case .move(_, let place), .renameAside(let place):
                try self.folder.move(
                    entry, to: place, isAside: step.operation == .renameAside(to: place))
                if entry.isFolder, self.trees.rules.dependOnFolders {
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
            self.holds.succeed(entry.id, at: self.now)
        } catch { self.fail(entry.id, error) }
    }

    // MARK: Jobs

    private func prepare(_ steps: [Step]) -> [JobItem] {
        var freeBytes: UInt64?
        return steps.compactMap { step in
            guard let entry = self.trees[step.id] else { return nil }
            do throws(ItemError) {
                if step.operation == .delete(.remote) {
                    guard self.isQuiet(orHolds: [entry.id]) else { return nil }
                    try self.checkNotMoving(entry)
                }
                if step.operation == .createFolder(.remote),
                    try onItem({ () throws(FileError) in try self.holdsAsCopy(entry.id) })
                {
                    return nil
                }
                guard let action = self.action(step.operation, entry),
                    let path = self.trees.path(
                        of: entry.id, on: entry.local == nil ? .remote : .local)
                else { throw .tooDeep }
                if step.operation == .download(keepsLocal: false), entry.local != nil {
                    try self.folder.trashLimit.admit(entry)
                }
                if step.operation == .upload || step.operation == .download(keepsLocal: true) {
                    try self.folder.checkNotFormerlyIgnored(entry, at: path)
                }
                if case .download = action {
                    try self.reserve(for: entry, from: &freeBytes)
                    self.trees.willDownload(entry.id)
                }
                let isPrefix =
                    step.operation == .hash(.local)
                    && self.schedule.busyFiles.isPrefixDue(entry.id, at: self.now)
                if isPrefix { self.schedule.busyFiles.didRead(entry.id, at: self.now) }
                return JobItem(
                    entry: entry, operation: step.operation, action: action, path: path,
                    sent: self.trees.willSend(step), isPrefix: isPrefix)
            } catch {
                self.fail(entry.id, error)
                return nil
            }
        }
    }

    /// Checks that a download fits on the disk.
    private func reserve(for entry: SyncEntry, from freeBytes: inout UInt64?) throws(ItemError) {
        let (tree, known) = (self.folder.tree, freeBytes)
        let size = entry.remote?.content?.sizeBytes ?? 0
        let free = try onItem { () throws(FileError) in
            if let known { return known }
            let partial = try tree.status(StatePath.download(entry.id))?.sizeBytes ?? 0
            return try tree.freeBytes() + partial
        }
        guard free >= Self.reservedBytes, free - Self.reservedBytes >= size else { throw .diskFull }
        freeBytes = free - size
    }

    private func action(_ operation: Operation, _ entry: SyncEntry) -> JobItem.Action? {
        if operation == .upload { return self.upload(entry) }
        if operation == .hash(.local) { return .hash }
        guard let stamp = entry.remoteStamp, let remote = entry.remote,
            let place = self.remotePlace(remote.place)
        else {
            return entry.local.flatMap { self.remotePlace($0.place) }.map {
                .change(.createFolder($0))
            }
        }
        switch operation {
        case .createFolder, .renameAside, .upload: return nil
        case .hash: return .hashRemote(stamp)
        case .checkHistory: return .listVersions(stamp)
        case .download:
            let base = entry.local != nil ? entry : remote.content.flatMap(self.trees.entry(with:))
            let folder = self.trees.path(of: (entry.local ?? remote).place.parent, on: .local) ?? ""
            return .download(
                stamp, base: base.flatMap { self.trees.path(of: $0.id, on: .local) },
                folder: Array(folder.utf8))
        case .move(_, let target):
            return self.remotePlace(target).map {
                .change(.move(stamp.number, from: place, to: $0))
            }
        case .delete:
            return .change(
                entry.isFolder
                    ? .deleteFolder(stamp.number, at: place, change: stamp.change)
                    : .deleteFile(stamp.number, at: place, version: stamp.version))
        case .setAttributes(_, let attributes):
            let new = FileAttributes(
                TreeNode(remote.place, content: remote.content, attributes: attributes))
            return .change(
                .setAttributes(stamp.number, version: stamp.version, from: .init(remote), to: new))
        case .copyRemote(let target):
            var attributes = FileAttributes(remote)
            // See `LocalFolder.keepPrivate`.
            if target.parent != remote.place.parent {
                attributes.isOwnerOnly = !attributes.isSymbolicLink
            }
            return self.remotePlace(target).map {
                .change(.copy(stamp.number, version: stamp.version, to: .new($0), attributes))
            }
        }
    }

    private func upload(_ entry: SyncEntry) -> JobItem.Action? {
        guard let local = entry.local, let content = local.content else { return nil }
        let destination: Destination
        if entry.remote != nil, let remote = entry.remoteStamp {
            destination = .version(of: remote.number, replacing: remote.version)
        } else {
            guard let place = self.remotePlace(local.place) else { return nil }
            destination = .new(place)
        }
        let attributes = FileAttributes(local)
        // If the drive already has the content, the server copies it.
        if !self.holds.hasFailed(entry.id), let twin = self.trees.entry(with: content)?.remoteStamp
        {
            return .change(.copy(twin.number, version: twin.version, to: destination, attributes))
        }
        return .upload(destination, attributes, self.blockHashes[entry.id])
    }

    func remotePlace(_ place: Place) -> RemotePlace? {
        let parent =
            place.parent == .root
            ? self.trees.position.number : self.trees[place.parent]?.remoteStamp?.number
        return parent.map { RemotePlace(parent: $0, name: place.name) }
    }
}

extension FileAttributes {
    fileprivate init(_ node: TreeNode) {
        self.init(
            modifiedNanoseconds: node.attributes.modified,
            isExecutable: node.attributes.isExecutable,
            isOwnerOnly: node.attributes.isOwnerOnly, isSymbolicLink: node.content?.isLink == true)
    }
}
