import Primitives

extension SyncCore {
    private func planner(at now: Instant) -> Planner {
        Planner(
            self.trees,
            Planner.Context(
                isWritable: self.isWritable, now: self.author.time,
                user: self.author.user, device: self.author.device,
                busy: self.schedule.busy,
                isHeld: { [holds] in holds.contains($0, at: now) }))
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
        let renamed = Set(self.folder.skipped.values.flatMap { $0.values.compactMap(\.inode) })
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
    mutating func approve(_ due: [EntryID], _ decision: UserRequests.Decision?) {
        if self.trees.position.mayBeIncomplete, decision == nil {
            let missing = self.deletions(among: self.trees.openIDs)
            self.trees.position.mayBeIncomplete = !missing.isEmpty
            return self.deletionGuard.hold(missing)
        }
        guard decision != nil || (!due.isEmpty && !self.folder.isDirty) else { return }
        let (waiting, now) = (self.deletions(among: self.trees.openIDs), self.now)
        if let decision {
            for id in waiting {
                switch decision {
                case .confirm: self.trees.approveDeletion(id)
                case .restore: self.trees.undoDeletion(id)
                }
            }
            self.deletionGuard = DeletionGuard()
            self.trees.position.mayBeIncomplete = false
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

    // MARK: Planning

    mutating func plan() {
        let start = self.now
        var plan = self.planner(at: start).plan()
        // The server's ignore file comes first, so that nothing that it ignores is transferred.
        // A large one would hold up everything else.
        if let rules = self.trees.entry(at: Place(.root, SyncRules.ignoreFile), on: .remote),
            rules.remote?.content?.sizeBytes ?? 0 <= JobLane.maxSmallFileBytes,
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
        self.runNext([.finishPlan(began: start)])
    }

    // MARK: Dispatching

    /// Makes the queued local changes, and puts together a job for each free slot.
    mutating func dispatch(into effects: inout [SyncEffect]) {
        // After a crash, the stored trees must explain what was done to the folder.
        let changesFolder = self.schedule.queues[.local]?.isEmpty == false
        effects.append(.checkStore)
        if self.trees.hasNewExclusions || changesFolder { effects.append(.commit) }
        let lanes = JobLane.allCases.filter { self.schedule.queues[$0]?.isEmpty == false }
        self.runNext(
            lanes.map {
                .fill($0, slots: self.limits(of: $0).jobs - self.schedule.running[$0, default: 0])
            })
    }

    private func limits(of lane: JobLane) -> (jobs: Int, items: Int, bytes: UInt64) {
        var limits = lane.limits(
            lane == .send || lane == .upload ? self.round.upload : self.round.download)
        if lane == .send { limits.items = min(limits.items, self.schedule.maxBatchItems) }
        return limits
    }

    /// Takes the steps for one of a lane's free slots.
    mutating func fill(_ lane: JobLane, slots: Int, into effects: inout [SyncEffect]) {
        guard slots > 0, case let steps = self.take(from: lane), !steps.isEmpty else { return }
        self.progress.hasScannedAll = false
        if lane == .local {
            self.schedule.isOutdated = true
            effects += steps.map(SyncEffect.change)
            return
        }
        if steps.contains(where: { $0.operation == .delete(.remote) }) {
            self.probeUnscanned(into: &effects)
        }
        self.runNext(
            steps.map(Stage.admit) + [
                .closeJob(lane, steps: steps.count), .fill(lane, slots: slots - 1),
            ])
    }

    private mutating func take(from lane: JobLane) -> [Step] {
        let (limits, planner) = (self.limits(of: lane), self.planner(at: self.now))
        var (steps, bytes) = ([Step](), UInt64(0))
        while steps.count < limits.items, let step = self.schedule.queues[lane]?.popFirst() {
            guard let entry = self.trees[step.id],
                self.progress.isPlanFresh || planner.isCurrent(step),
                JobLane(step.operation, of: entry) == lane
            else { continue }
            let sizeBytes = step.operation.sizeBytes(of: entry)
            // The size comes from the server, so the sum stops at the maximum.
            bytes += min(sizeBytes, .max - bytes)
            guard steps.isEmpty || bytes <= limits.bytes else {
                self.schedule.queues[lane]?.prepend(step)
                break
            }
            steps.append(step)
        }
        return steps
    }

    /// Has a step prepared, after any check that the shares in the folder call for.
    mutating func admit(_ step: Step, into effects: inout [SyncEffect]) {
        guard let entry = self.trees[step.id] else { return }
        guard let path = self.trees.path(of: entry.id, on: entry.local == nil ? .remote : .local)
        else { return self.fail(entry.id, .tooDeep, into: &effects) }
        let intent = Intent(
            entry: entry, operation: step.operation, path: path,
            isRetry: self.holds.hasFailed(entry.id))
        if step.operation == .delete(.remote), !self.isQuiet(orHolds: [entry.id]) { return }
        effects.append(self.shareCheck(for: intent) ?? self.preparation(of: intent))
    }

    func preparation(of intent: Intent) -> SyncEffect {
        .prepare(intent, beginsJob: self.schedule.batch.isEmpty)
    }

    /// Records an intent in the trees, so that the next run recognizes its result after a crash.
    mutating func record(_ intent: Intent) {
        var intent = intent
        let id = intent.entry.id
        if case .download = intent.operation { self.trees.willDownload(id) }
        if intent.operation == .hash(.local), self.schedule.busyFiles.isPrefixDue(id, at: self.now)
        {
            intent.isPrefix = true
            self.schedule.busyFiles.didRead(id, at: self.now)
        }
        intent.sent = self.trees.willSend(Step(id: id, operation: intent.operation))
        self.schedule.batch.append(intent)
    }

    mutating func closeJob(in lane: JobLane, steps: Int) {
        let intents = exchange(&self.schedule.batch, with: [])
        if intents.count < steps { self.schedule.isOutdated = true }
        if !intents.isEmpty { self.schedule.jobs.append((lane, intents)) }
    }

    /// Commits the intents, and only then starts their jobs.
    mutating func startJobs(into effects: inout [SyncEffect]) {
        effects.append(.commit)
        for (lane, intents) in exchange(&self.schedule.jobs, with: []) {
            self.schedule.running[lane, default: 0] += 1
            self.schedule.busy.formUnion(intents.map(\.entry.id))
            effects.append(.start(lane, intents))
        }
        effects.append(.reviewTrash)
    }
}
