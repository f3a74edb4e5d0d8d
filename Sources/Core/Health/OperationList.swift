/// Derives the long operations from one round of the nodes' reports: how far each is, and why it
/// waits.
///
/// A repair, a drain or a slot move can take hours. An operator must be able to tell one that is
/// slow from one that will never end, and must not be alerted for one that waits on purpose. No
/// node knows that alone: a drain may be stuck because another store is full. So this type looks at
/// all reports together. It has no memory, and controls nothing.
///
/// `OperationWatch` compares the lists of consecutive rounds. It calls an operation *stalled* after
/// 90 s in which `steps` didn't change, `left` didn't fall, `isAdvancing` was false, and no wait
/// was expected. So a *blocked* wait isn't a stall by itself: it is the reason that is shown.
///
/// What must stay true:
///
/// - An entry's name is unique, and the same in each round, since the watch matches by name. A name
///   with a count in it would restart the 90 s whenever that changed.
/// - `steps` and `left` count work that the operation needs. Unrelated activity would hide a stall.
/// - A wait is expected only if it is deliberate, ends by itself, or can't be judged. An expected
///   wait never causes an alert, however long it lasts.
/// - Of several reasons only the first is shown, and it decides whether the wait is expected. So
///   the order of the checks matters.
///
/// For example, node 4 is being drained, and 1,200 copies are left. In the next round 1,150 are,
/// which is progress. Then store 2 goes down, and copying stops at 900. If nothing else is in the
/// way, both "repair and rebalancing" and "drain of node 4" now wait because "node 2 is down". For
/// the repair that is expected, since an absent store gets time to come back. The drain is blocked,
/// and is stalled once it has shown no progress for 90 s. Had the operator paused node 2, both
/// waits would be expected.
struct OperationList {
    struct Entry: Sendable {
        let name: String
        let progress: String
        /// Whose log explains a stall without a known reason.
        let performer: String
        var wait: Wait?
        /// Any change of this number is progress.
        var steps: UInt64 = 0
        /// A decrease of this number is progress. An increase is not: it only means more work.
        var left: UInt64 = 0
        /// Whether the reports themselves show recent progress.
        var isAdvancing = false
        /// Whether its node has already found it stalled.
        var hasGivenUp = false
        var secondsLeft: UInt64?
    }

    struct Wait: Sendable {
        let reason: String
        /// Whether the wait is by design, and so never a stall.
        let isExpected: Bool

        static func expected(_ reason: String) -> Wait { Wait(reason: reason, isExpected: true) }
        static func blocked(_ reason: String) -> Wait { Wait(reason: reason, isExpected: false) }
    }

    private let status: ClusterStatus
    private let repairs: NodeReport.Repairs
    /// The groups with the voters that they should have.
    private let planned: [ClusterStatus.Group]
    private let activities: [NodeActivity]

    init(_ status: ClusterStatus, planned: [ClusterStatus.Group]) {
        self.status = status
        self.repairs = status.repairs
        self.planned = planned
        self.activities = status.reports.compactMap(\.activity)
    }

    var entries: [Entry] {
        var entries: [Entry?] = [self.restore, self.repair]
        for store in self.status.stores { entries.append(self.drain(of: store)) }
        entries += [self.conversion, self.split, self.keyRotation]
        for group in self.planned {
            entries += [self.move(from: group.id), self.voterChange(to: group)]
        }
        for store in self.status.stores where store.isResponding {
            for disk in store.disks { entries.append(self.work(on: disk, of: store)) }
            entries += [self.holdingsCheck(of: store), self.scrub(of: store)]
        }
        return entries.compactMap { $0 } + self.backups
    }

    /// What the monitors have found stalled.
    ///
    /// A monitor is a node that asks for reports all the time. One that asks only on demand hasn't
    /// watched for 90 s, and relies on these.
    var reportedStalls: [String] {
        self.metaNodes.flatMap { self.activity(of: $0.id)?.stalls ?? [] }
    }

    // MARK: - Chunks

    private var repair: Entry? {
        guard self.repairs.copiesPending > 0 else { return nil }
        return self.copying("repair and rebalancing", self.copyWait(awaitsStores: true))
    }

    /// A drain has three phases: the layout stops assigning chunks to the store, the chunks are
    /// copied elsewhere, and a count of all chunks confirms that no copy is missing.
    private func drain(of store: ClusterStatus.Member) -> Entry? {
        guard store.isDraining, store.share != nil else { return nil }
        let name = "drain of node \(store.id)"
        if store.share == .assigned {
            // No layout has two stores, so a forced drain leaves the chunks where they are.
            guard self.status.stores.count(where: { !$0.isDraining }) != 2 else { return nil }
            return Entry(
                name: name, progress: "not begun", performer: "the leader of group 0",
                wait: self.leaderless([0]) ?? .blocked("the layout still assigns it chunks"))
        }
        if self.repairs.copiesPending > 0 {
            return self.copying(name, self.copyWait(awaitsStores: false))
        }
        // That no copy is pending proves nothing until all groups have counted, so the drain stays
        // listed while anything prevents that.
        let wait: Wait? =
            if self.status.moves != nil || self.status.isRestoring == true {
                Wait.expected("a slot move or restore comes first")
            } else {
                self.countWait
            }
        return wait.map { self.copying(name, $0) }
    }

    /// Returns the entry of a repair or drain. All share one count of pending copies.
    private func copying(_ name: String, _ wait: Wait?) -> Entry {
        let (left, isCounted) = (self.repairs.copiesPending, self.status.hasCountedCopies)
        let count = ClusterStatus.counted(left, "copy", "copies")
        let progress = "\(isCounted ? "" : "at least ")\(count) left"
        // The work can't finish without a store that is stuck, so the others' copies don't count.
        let stuck = self.status.stores.first {
            $0.isResponding && $0.report?.activity?.isRepairOutOfSpace == true
        }
        if let stuck, left > 0 {
            return Entry(
                name: name, progress: progress, performer: "node \(stuck.id)",
                wait: .blocked("node \(stuck.id) has no space left for repairs and drains"))
        }
        return Entry(
            name: name, progress: progress, performer: "each store", wait: wait, left: left,
            isAdvancing: self.repairs.bytesPerSecond != nil,
            secondsLeft: isCounted ? self.repairs.secondsLeft : nil)
    }

    /// Returns why pending copies aren't being made, or `nil` if no reason is known.
    ///
    /// - Parameter awaitsStores: Whether to give an absent store or disk its time to come back.
    private func copyWait(awaitsStores: Bool) -> Wait? {
        if let obstacle = self.status.repairObstacles.first { return .blocked(obstacle) }
        if let wait = self.storeWait { return awaitsStores ? .expected(wait.reason) : wait }
        if let wait = self.throttleWait { return wait }
        if let obstacle = self.status.stuckFragments.first ?? self.status.coding?.obstacle {
            return .blocked(obstacle)
        }
        // The remaining reasons explain only a standstill. While bytes flow, one chunk without a
        // copy isn't what the others wait for.
        guard self.repairs.bytesPerSecond == nil else { return nil }
        if self.repairs.chunksWithoutCopy > 0 {
            return .blocked("some chunks have no readable copy; see holdfast damage")
        }
        return self.countWait
    }

    /// The change between whole copies and erasure coding. Without a configured code, every chunk
    /// that is still coded has yet to be converted back.
    private var conversion: Entry? {
        let (repairs, isDecoding) = (self.repairs, self.status.coding == nil)
        let left = max(repairs.chunksConverting, isDecoding ? repairs.chunksCoded : 0)
        guard left > 0, self.status.layout != nil else { return nil }
        return Entry(
            name: isDecoding ? "conversion to copies" : "conversion to fragments",
            progress: ClusterStatus.counted(left, "chunk") + (isDecoding ? " left" : " under way"),
            performer: "each store", wait: self.conversionWait, steps: repairs.chunksCoded,
            left: left, isAdvancing: repairs.bytesPerSecond != nil)
    }

    private var conversionWait: Wait? {
        if self.repairs.copiesPending > 0 { return .expected("repairs come first") }
        if let wait = self.storeWait { return .expected(wait.reason) }
        if let full = self.status.openStores.first(where: { ChunkSpace($0.disks).isExhausted }) {
            return .blocked("node \(full.id) has no space left for conversions")
        }
        if let wait = self.throttleWait ?? self.countWait { return wait }
        if let obstacle = self.status.conversionObstacle, self.repairs.bytesPerSecond == nil {
            return .blocked(obstacle)
        }
        // With no chunk under way there is nothing whose progress could be measured.
        guard self.repairs.chunksConverting == 0 else { return nil }
        return .expected("the groups are looking for the next chunks")
    }

    // MARK: - One store

    /// Returns the indexing of a disk that is being opened, or its drain to the node's other disks.
    private func work(on disk: NodeReport.ChunkDisk, of store: ClusterStatus.Member) -> Entry? {
        let node = "node \(store.id)"
        if disk.state == .opening {
            let left = store.report?.activity?.indexing.first { $0.disk == disk.id }?.segmentsLeft
            return Entry(
                name: "indexing of \(disk.path) on \(node)",
                progress: left.map { ClusterStatus.counted($0, "segment") + " left" } ?? "begun",
                performer: node, wait: left == nil ? Wait.expected("its index is opening") : nil,
                steps: left ?? 0)
        }
        guard disk.state == .draining, disk.chunks > 0 else { return nil }
        let missing = ChunkSpace(store.disks).shortfall(adding: disk.usedBytes)
        let shortage = Wait.blocked("the node's other disks lack \(missing / 1_000_000 + 1) MB")
        return Entry(
            name: "drain of \(disk.path) on \(node)",
            progress: ClusterStatus.counted(disk.chunks, "chunk") + " left", performer: node,
            wait: missing > 0 ? shortage : nil, left: disk.chunks)
    }

    private func holdingsCheck(of store: ClusterStatus.Member) -> Entry? {
        guard store.state == .up, let report = store.report,
            report.store?.isCheckingHoldings == true || report.hasLostChunks
        else { return nil }
        // `hasLostChunks` means that the groups haven't yet counted the store's lost chunks as
        // missing. The check restarts once they have, so the groups checked so far don't count.
        let checked = report.hasLostChunks ? 0 : report.activity?.checkedGroups ?? 0
        let wait = self.leaderless(self.dataGroups) ?? Self.diskWait(of: store)
        // A store may have to wait for the end of a scan that others have asked for.
        return Entry(
            name: "holdings check of node \(store.id)",
            progress: "\(checked) of \(self.dataGroups.count) groups",
            performer: "node \(store.id)", wait: wait,
            steps: self.activities.reduce(checked) { $0 &+ $1.holdingsPages })
    }

    private func scrub(of store: ClusterStatus.Member) -> Entry? {
        guard let scrub = store.report?.activity?.scrub else { return nil }
        return Entry(
            name: "scrub of node \(store.id)", progress: "\(scrub.percent) %",
            performer: "node \(store.id)",
            wait: scrub.isThrottled ? Wait.expected("it is throttled") : Self.diskWait(of: store),
            steps: scrub.position)
    }

    // MARK: - Metadata

    private var split: Entry? {
        guard let group = self.status.newGroup else { return nil }
        return Entry(
            name: "split into group \(group.id)", progress: "founding the group",
            performer: "the leader of group 0",
            wait: self.leaderless([0]) ?? self.absence(among: group.voters))
    }

    /// A group performs its moves one at a time.
    private func move(from group: UInt32) -> Entry? {
        let moves = (self.status.moves ?? []).filter { $0.from == group }
        guard let move = moves.first else { return nil }
        let leader = self.status.groups.first { $0.id == group }?.leader
        let work = self.activity(of: leader)?.moves.first { $0.group == group }
        let batches = work?.batches ?? 0
        let failure: Wait? = work?.failure.map { Wait.blocked($0) }
        let wait: Wait? = self.leaderless([0, group, move.to]) ?? failure
        return Entry(
            name: "move of slots \(move.first)-\(move.last) from group \(group) to \(move.to)",
            progress: ClusterStatus.counted(batches, "batch", "batches")
                + (moves.count > 1 ? ", \(moves.count - 1) more queued" : ""),
            performer: "the leader of group \(group)", wait: wait,
            steps: batches)
    }

    private func voterChange(to plan: ClusterStatus.Group) -> Entry? {
        // Until the tables are known, the plan only names the first contacts.
        guard self.status.layout != nil,
            let group = self.status.groups.first(where: { $0.id == plan.id }),
            let leader = self.status.leaderReplica(of: group),
            leader.isReconfiguring || Set(leader.voters) != Set(plan.voters)
        else { return nil }
        let joining = plan.voters.filter { !leader.voters.contains($0) }
        let absence = self.absence(among: joining.isEmpty ? plan.voters : joining)
        var entry = Entry(
            name: "voter change of group \(plan.id)",
            progress: "\(plan.voters.count - joining.count) of \(plan.voters.count) voters",
            performer: "the leader of group \(plan.id)", wait: absence)
        // A new voter catches up by a snapshot and then by the log, so both count as progress. But
        // not while a needed node is absent: another new voter applies every write of the clients,
        // which would hide the stall.
        guard absence == nil else { return entry }
        for report in self.status.reports where joining.contains(report.node) {
            entry.steps &+= report.activity?.snapshotBytes ?? 0
            entry.steps &+= report.replica(of: plan.id)?.applied ?? 0
        }
        return entry
    }

    /// A rotation has two phases: all voters get the new key, and then the secrets are encrypted
    /// with it (*rewrapped*), after which the former key is retired.
    private var keyRotation: Entry? {
        let (name, performer) = ("master key rotation", "each meta node")
        let keys = self.status.reports.compactMap(\.masterKeys)
        let isMoving = self.status.moves != nil || self.status.newGroup != nil
        let moveWait: Wait? = isMoving ? Wait.expected("a slot move comes first") : nil
        let groupWait = self.leaderless(self.status.groups.map(\.id))
        let (former, retired) = (Set(keys.flatMap(\.former)), Set(keys.flatMap(\.retired)))
        let used = former.union(retired).union(keys.compactMap(\.active))
        // A file without the active key is another cluster's, and starts no rotation.
        let newest = keys.filter { $0.held.contains($0.active ?? "") }.compactMap(\.held.last)
        // Of concurrent rotations, the greatest ID wins.
        if let key = newest.filter({ !used.contains($0) }).max() {
            let voters = Set(self.planned.flatMap(\.voters))
            let nodes = self.metaNodes.filter { voters.contains($0.id) }
            let lacking = nodes.filter { $0.report?.masterKeys?.held.contains(key) != true }
            let lack = lacking.first.map { Wait.blocked("node \($0.id) lacks the new master.keys") }
            let nodeWait: Wait? = self.absence(among: nodes.map(\.id)) ?? lack
            let holders = nodes.count - lacking.count
            return Entry(
                name: name, progress: "key \(key) held by \(holders) of \(nodes.count) voters",
                performer: performer, wait: nodeWait ?? groupWait ?? moveWait,
                left: UInt64(lacking.count))
        }
        guard !former.isSubset(of: retired) else { return nil }
        let left = keys.map(\.secretsWaiting).max() ?? 0
        let wait: Wait? = groupWait ?? (left == 0 ? moveWait : nil)
        return Entry(
            name: name, progress: ClusterStatus.counted(left, "secret") + " left to rewrap",
            performer: performer, wait: wait, steps: keys.reduce(0) { $0 &+ $1.secretsWaiting })
    }

    // MARK: - Backups

    /// A backup watches its own progress, and loses its hold without any. So its entries always
    /// count as advancing, and only `hasGivenUp` makes one stalled.
    private var backups: [Entry] {
        var entries: [Entry] = []
        var (isHeld, isScheduled) = (false, false)
        for node in self.metaNodes {
            guard let activity = self.activity(of: node.id) else { continue }
            if activity.isBackupHeld { isHeld = true }
            if activity.backupProgress != nil { isScheduled = true }
            guard activity.backupProgress != nil || activity.backupStall != nil else { continue }
            entries.append(
                Entry(
                    name: "scheduled backup on node \(node.id)",
                    progress: activity.backupProgress ?? "to be retried",
                    performer: "node \(node.id)", wait: activity.backupStall.map(Wait.blocked),
                    isAdvancing: true, hasGivenUp: activity.backupStall != nil))
        }
        // A backup hold that no scheduled backup explains belongs to a command run by hand.
        guard isHeld, !isScheduled else { return entries }
        let manual = Entry(
            name: "backup or prune", progress: "running; its command shows how far",
            performer: "holdfast backup", isAdvancing: true)
        return entries + [manual]
    }

    /// The restoring command sends no report, so its progress is inferred from the bytes in the
    /// stores and the entries in the data groups' logs.
    private var restore: Entry? {
        guard self.status.isRestoring == true else { return nil }
        let bytes = self.status.reports.reduce(UInt64(0)) { $0 &+ ($1.store?.usedBytes ?? 0) }
        let leaders = self.status.groups.compactMap { self.status.leaderReplica(of: $0) }
        return Entry(
            name: "restore", progress: "\(bytes / 1_000_000) MB stored",
            performer: "holdfast backup restore, which may have stopped",
            wait: self.leaderless(self.status.groups.map(\.id)),
            steps: leaders.filter { $0.group != 0 }.reduce(bytes) { $0 &+ $1.commit })
    }

    // MARK: - Common reasons

    private var metaNodes: [ClusterStatus.Member] {
        self.status.nodes.filter { $0.roles.contains("meta") }
    }

    private var dataGroups: [UInt32] { self.status.groups.map(\.id).filter { $0 != 0 } }

    /// Returns a node's activity, unless it is silent: its last report may describe work that has
    /// long ended.
    private func activity(of node: UInt32?) -> NodeActivity? {
        self.status.nodes.first { $0.id == node && $0.isResponding }?.report?.activity
    }

    private var throttleWait: Wait? {
        self.status.reports.first { $0.activity?.isRepairThrottled == true }
            .map { Wait.expected("node \($0.node) is throttled") }
    }

    private var countWait: Wait? {
        guard !self.status.hasCountedCopies else { return nil }
        return self.leaderless(self.dataGroups) ?? .expected("the chunks are being counted")
    }

    /// Names a home of chunks that is absent, or lacks a disk.
    private var storeWait: Wait? {
        let homes = self.status.stores.filter { $0.share != .uncounted && $0.share != .leaving }
        return self.absence(among: homes.map(\.id)) ?? homes.compactMap(Self.diskWait).first
    }

    /// A disk that doesn't come back counts as lost after a while, which ends the wait.
    private static func diskWait(of store: ClusterStatus.Member) -> Wait? {
        store.hasUnavailableChunks ? Wait.expected("node \(store.id) waits for a disk") : nil
    }

    /// Names a node that is down. One that the operator has paused comes last, or its expected wait
    /// would hide another node's failure.
    private func absence(among nodes: [UInt32]) -> Wait? {
        let absent = self.status.nodes.filter { $0.state == .down && nodes.contains($0.id) }
        if let node = absent.first(where: { $0.pausedSeconds == nil }) {
            return .blocked("node \(node.id) is down")
        }
        return absent.first.map { Wait.expected("node \($0.id) is paused") }
    }

    private func leaderless(_ groups: [UInt32]) -> Wait? {
        self.status.groups.first { !$0.hasQuorum && groups.contains($0.id) }
            .map { Wait.blocked("group \($0.id) has no leader") }
    }
}
