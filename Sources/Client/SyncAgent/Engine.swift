import Cryptography
import FileClient
import IORuntime
import OrderedStorage
import Primitives
import SyncPlan
import Synchronization

/// The input of a round.
struct RoundInput: Sendable {
    let arrivals: InboxContents
    let pull: RemoteChanges?
    let transferLimits: (upload: TransferLimits, download: TransferLimits)
}

/// The output of a round. Everything that its jobs rely on has been committed.
struct RoundResult: Sendable {
    let jobs: [Job]
    /// What the server must answer before the next round.
    let questions: [TrashLimit.Question]
    let status: SyncStatus
    /// When the next round is due if nothing arrives.
    let wakeAt: Instant
    /// Whether the whole folder has been scanned since the last operation.
    let hasScannedAll: Bool

    var isIdle: Bool { self.status.state != .syncing }
}

/// The blocking part of a run: it owns the trees, and does all work that needs them.
final class Engine {
    static let scanInterval = Duration.seconds(3_600)
    private static let unwatchedScanInterval = Duration.seconds(30)
    /// How soon the other names of a changed file are looked for.
    private static let hardLinkScanDelay = Duration.seconds(1)
    /// Periodic scans take at most one part in this many of the time.
    private static let scanShare = 20

    let setup: SyncContext
    let trees: SyncTrees
    let folder: LocalFolder
    let scanner: Scanner
    let store: any OrderedStore
    /// Whether the user may still be working, so that it pays to wait before sending a change.
    let isContinuous: Bool
    var holds = Holds()
    var schedule = Schedule()
    var deletionGuard = DeletionGuard()
    var isWritable = true
    /// The server's clock at an instant.
    var serverTime: (time: Timestamp, at: Instant)
    /// The block hashes of the large files that wait for their upload.
    var blockHashes: [EntryID: BlockHashes] = [:]
    var status = SyncStatus()
    var hasScannedAll = false
    private var nextFullScan: Instant
    private var nextExpiry = Instant(nanoseconds: 0)
    private var fullScanDuration = Duration.zero
    /// The state of the ignore file when it was last read, or `nil` if it must be read.
    private var ignoreFile: EntryStatus??

    var now: Instant { self.setup.environment.now }
    private var isOwnDrive: Bool { self.trees.position.drive == self.trees.position.user }
    private var remoteRules: SyncEntry? {
        self.trees.entry(at: Place(.root, SyncRules.ignoreFile), on: .remote)
    }

    init(_ setup: SyncContext, isContinuous: Bool) throws(SyncError) {
        let tree: any FolderTree
        do { tree = try setup.environment.openFolder(setup.options.folder) } catch .notFound {
            throw setup.isShare ? .shareMissing : .notMounted(folder: setup.options.folder)
        } catch { throw .file(error) }
        var store: (any OrderedStore)?
        do throws(SyncError) {
            if setup.isShare, tree.shareID(of: []) == setup.options.remotePath {
                // Here the marker shows that the folder is mounted.
                do { try tree.createFolder(Array(SyncRules.stateFolder.utf8)) } catch .exists {
                } catch { throw .file(error) }
            }
            try Self.checkMounted(tree, setup)
            if let group = setup.group, !setup.isShare {
                // The first scan doesn't wait for the supervisor.
                let records = try onFolder(ShareFolders(tree).records)
                group.records.withLock { if $0.isEmpty { $0 = records } }
            }
            let opened = try Self.openState(setup)
            (store, self.store, self.trees) = (opened.store, opened.store, opened.trees)
            let known = opened.trees.position.remotePath
            guard known.isEmpty || known == Self.normalized(setup.options.remotePath) else {
                throw .syncedElsewhere(remotePath: known)
            }
            self.folder = try onFolder { () throws(FileError) in
                try LocalFolder(tree, opened.trees, setup)
            }
        } catch {
            store?.close()
            tree.close()
            throw error
        }
        if self.trees.position.writer == 0 {
            self.trees.position.writer = setup.environment.randomNumber()
        }
        self.setup = setup
        self.scanner = Scanner(
            self.folder, watcher: isContinuous ? tree.watcher(on: setup.loop) : nil)
        self.isContinuous = isContinuous
        self.nextFullScan = setup.environment.now
        self.serverTime = (setup.environment.wallClock, setup.environment.now)
        self.schedule.lastDeletion = setup.environment.now
        self.scanner.shares = setup.isShare ? nil : setup.group
        let known = exchange(&self.trees.position.localIdentity, with: self.folder.identity)
        guard known != self.folder.identity, known != 0 else { return }
        setup.options.log(.notice("the folder is a copy of a synced one; comparing all files"))
        self.trees.position.writer = setup.environment.randomNumber()
        (self.trees.position.mayBeIncomplete, self.scanner.isCopy) = (true, true)
    }

    func close() {
        self.scanner.watcher?.close()
        self.store.close()
        self.folder.tree.close()
    }

    /// Runs one round. After an error the engine must be closed.
    func advance(_ round: RoundInput) throws(SyncError) -> RoundResult {
        try Self.checkMounted(self.folder.tree, self.setup)
        self.folder.author.time = self.serverTime.time + (self.now - self.serverTime.at)
        let requests = round.arrivals.requests
        try onFolder { () throws(FileError) in
            self.folder.trashLimit.measure(freeBytes: try self.folder.tree.freeBytes())
        }
        if requests.decision == .confirm { self.folder.trashLimit.isWaived = true }
        // This comes first, so that it doesn't cover what this round changes.
        for path in requests.uploads { self.folder.former.rules.confirm(path) }
        for lane in round.arrivals.freedLanes { self.schedule.running[lane, default: 0] -= 1 }
        for result in round.arrivals.results { self.finish(result) }
        self.holdUploadsOverQuota()
        if self.schedule.isFirstRound { try self.recoverLocalChanges() }
        if let pull = round.pull { try self.apply(pull) }
        // Files that change during each download would otherwise keep their lane forever.
        self.trees.postpone(
            round.arrivals.results.flatMap(\.job.items).compactMap {
                if case .download = $0.action { $0.entry.id } else { nil }
            })

        self.noteForGroup(round.arrivals)
        for event in round.arrivals.events { self.scanner.mark(event) }
        if requests.verifies { self.scanner.verify() }
        if requests != Requests() { self.holds.retryAll(at: self.now) }
        if requests.verifies { self.schedule.busyFiles = BusyFiles() }
        let isPlanning = self.schedule.isPlanDue(at: self.now) || requests != Requests()
        let deletions = isPlanning ? self.dueDeletions() : []
        // Without events, a deletion may be a move into a folder that was already scanned.
        if requests != Requests() || self.now >= self.nextFullScan
            || (!deletions.isEmpty && !self.scanner.isWatching)
        {
            self.scanner.mark(.root, .subtree)
        }
        try self.scan()
        for result in round.arrivals.results { self.adoptPrefixes(result) }
        self.acceptIgnored(isConfirmed: requests.decision == .confirm)
        if requests.verifies || self.now >= self.nextExpiry {
            self.nextExpiry = self.now + Self.scanInterval
            self.folder.trashLimit.forgetAnswers(keepsDenials: false)
            try onFolder { () throws(FileError) in
                try self.folder.flush()
                try self.folder.trash.expire()
            }
        }
        if isPlanning {
            self.approve(deletions, requests.decision)
            self.plan()
            self.publishUnsent()
        }
        try onState { () throws(StoreError) in try self.trees.check() }
        // After a crash, the stored trees must explain what was done to the folder.
        let changesFolder = self.schedule.queues[.local]?.isEmpty == false
        if self.trees.hasNewExclusions || changesFolder { try self.commit() }
        let jobs = self.dispatch(round.transferLimits, isPlanFresh: isPlanning)
        try self.commit()
        return self.report(jobs, hasPlanned: isPlanning, nextFullScan: self.nextFullScan)
    }

    func commit() throws(SyncError) {
        try onFolder { () throws(FileError) in try self.folder.flush() }
        try onState { () throws(StoreError) in try self.trees.commit() }
    }

    // MARK: The remote side

    private func apply(_ pull: RemoteChanges) throws(SyncError) {
        var position = self.trees.position
        let (isNew, isFirstPull) = (position.user.isEmpty, position.cursor.isEmpty)
        position.remotePath = Self.normalized(self.setup.options.remotePath)
        (position.drive, position.number) = (pull.folder.drive, pull.folder.number)
        (position.restoreGeneration, position.cursor) = (
            pull.folder.restoreGeneration, pull.state.cursor
        )
        position.user = pull.user
        self.trees.position = position
        self.isWritable = pull.state.isWritable
        self.serverTime = (pull.state.serverTime, self.now)
        self.status.device = try onFolder(self.setup.deviceName)
        self.folder.author = (pull.user, self.status.device, pull.state.serverTime)
        self.trees.setExcludedPaths(self.setup.excludedPaths)
        let oldRules = self.remoteRules?.remoteStamp
        let isTree = self.trees.apply(pull.update)
        if !isFirstPull {
            self.distrustRestoredRules(after: oldRules, accepted: position.acceptedRules)
        }
        let totals = self.trees.totals
        let ours = FolderTotals(files: totals.files, folders: totals.folders, bytes: totals.bytes)
        guard isTree, ours == pull.state.totals else { throw self.outdated("the totals differ") }
        // A lost state may have known of a revocation. The first scan finds out.
        if isNew, !self.isOwnDrive {
            self.trees.position.wasRevoked =
                self.trees.entry(at: Place(.root, Self.unsynced), on: .remote) == nil
        }
        try self.saveExclusions()
    }

    /// Treats a new version of the ignore file as another user's if one may have restored it, which
    /// keeps its author and its modification time.
    private func distrustRestoredRules(after old: RemoteStamp?, accepted: SyncRules?) {
        guard let entry = self.remoteRules, let new = entry.remoteStamp,
            new.version != old?.version,
            !self.isOwnDrive || new.modified <= old?.modified ?? .min
        else { return }
        let isKnown = [entry.local, entry.synced].contains { $0?.content == entry.remote?.content }
        self.trees.position.acceptedRules = accepted ?? (isKnown ? nil : self.trees.rules)
    }

    /// Saves the excluded paths that have followed their folders, before the trees are committed.
    private func saveExclusions() throws(SyncError) {
        let (old, new) = (self.setup.excludedPaths, self.trees.rules.excludedPaths)
        guard old != new else { return }
        try onFolder { () throws(FileError) in
            try self.setup.options.moveExclusions(Dictionary(zip(old, new)) { $1 })
        }
        self.setup.inbox.excludedPaths = new
        self.scanner.mark(.root, .subtree)
    }

    /// Compares the remote tree with the server's digest of it.
    func check(_ digest: TreeDigest) throws(SyncError) {
        var ours = TreeDigest()
        self.trees.walk(.root, on: .remote) { entry in
            if let place = entry.remote.flatMap({ self.remotePlace($0.place) }),
                let stamp = entry.remoteStamp
            {
                ours.add(
                    number: stamp.number, parent: place.parent, name: place.name,
                    version: entry.isFolder ? nil : stamp.version)
            }
            return true
        }
        guard ours == digest else { throw self.outdated("the digests differ") }
        self.trees.position.digestChecked = self.setup.environment.wallClock
        try self.commit()
    }

    private func outdated(_ reason: String) -> SyncError {
        do throws(SyncError) {
            try onState { () throws(StoreError) in try self.trees.check() }
            try self.reset(keepsFolder: true)
        } catch { return error }
        return .outdatedState(reason: "the sync state doesn't match the server (\(reason))")
    }

    // MARK: The local side

    func scan() throws(SyncError) {
        let start = self.now
        if self.scanner.willScanAll {
            try onFolder { () throws(FileError) in try self.folder.cleanUp() }
        }
        self.folder.releaseStranded()
        for place in self.folder.unscanned { self.scanner.mark(place) }
        self.folder.unscanned = []
        let hasRules = try onFolder { () throws(FileError) in try self.reloadRules() }
        guard self.scanner.isDirty else { return }
        let isFull = self.scanner.willScanAll
        let changes = try self.scanner.scan { self.setup.inbox.isCancelled }
        // What an unmounted folder shows must never be committed.
        try Self.checkMounted(self.folder.tree, self.setup)
        for (id, change) in changes where self.isContinuous { self.hold(id, after: change) }
        let deleted = changes.filter { $0.change == .deleted && self.trees[$0.id]?.synced != nil }
        if !deleted.isEmpty { self.schedule.lastDeletion = self.now }
        _ = self.isQuiet(orHolds: deleted.map(\.id))
        if isFull { self.fullScanDuration = self.now - start }
        var interval = self.scanner.isWatching ? Self.scanInterval : Self.unwatchedScanInterval
        if self.scanner.hasMissedLinks { interval = Self.hardLinkScanDelay }
        let next = self.now + max(interval, self.fullScanDuration * Self.scanShare)
        self.nextFullScan = isFull ? next : min(self.nextFullScan, next)
        if isFull { self.hasScannedAll = true }
        let isAllReadable = self.scanner.skipped.values.allSatisfy { $0[[]] == nil }
        if hasRules, isAllReadable, !self.scanner.isDirty {
            self.folder.former.rules.prune(under: self.trees.rules) { path in
                [Side.local, .remote].contains { side in
                    path.splitBytes(separator: "/").reduce(EntryID?.some(.root)) { folder, name in
                        folder.flatMap {
                            self.trees.entry(at: Place($0, String(name)), on: side)?.id
                        }
                    } != nil
                }
            }
        }
        if self.trees.position.wasRevoked {
            self.trees.position.wasRevoked = try onFolder { () throws(FileError) in
                try self.folder.tree.status(Array(Self.unsynced.utf8)) != nil
            }
        }
        self.status.isWatching = self.scanner.isWatching || !self.isContinuous
    }

    private func hold(_ id: EntryID, after change: Scanner.Change) {
        guard change == .written, let content = self.trees[id]?.local?.content, !content.isLink
        else { return self.holds.hold(id, until: self.now + change.delay) }
        let (due, isLagging) = self.schedule.busyFiles.didChange(
            id, sizeBytes: content.sizeBytes, at: self.now, delay: change.delay)
        self.holds.hold(id, until: due, problem: isLagging ? .busy : nil)
    }

    /// Reads the ignore file if it may have changed, unless an editor is in the middle of a save.
    /// Returns whether the rules are current.
    private func reloadRules() throws(FileError) -> Bool {
        let (tree, path) = (self.folder.tree, Array(SyncRules.ignoreFile.utf8))
        let status = try tree.status(path)
        let entry = self.trees.entry(at: Place(.root, SyncRules.ignoreFile), on: .local)
        let isUnhashed = entry != nil && entry?.local?.content?.hash == nil
        guard self.ignoreFile != .some(status) || isUnhashed || self.scanner.willScanAll else {
            return true
        }
        var patterns: [UInt8] = []
        let remote = self.remoteRules
        // The lookups ignore case, so they also find a file that was renamed to another case.
        let isRenamed = entry?.local.map { $0.place.name != SyncRules.ignoreFile } == true
        let isBeingSaved =
            status == nil ? remote?.localStamp != nil && !isRenamed : tree.isOpenForWriting(path)
        if isBeingSaved, self.ignoreFile != nil { return false }
        if status?.kind == .file {
            do {
                let file = try tree.open(path, .read)
                defer { file.close() }
                patterns = try file.read(IgnoreRules.maxTextBytes, at: 0)
            } catch .notFound { return false }
        }
        self.ignoreFile = .some(status)
        let rules = SyncRules(patterns: patterns, excludedPaths: self.setup.excludedPaths)
        guard rules != self.trees.rules else { return true }
        self.trees.setRules(rules)
        self.scanner.mark(.root, .subtree)
        return true
    }

    // MARK: Opening

    private static func checkMounted(_ tree: any FolderTree, _ setup: SyncContext) throws(SyncError) {
        let state = Array(SyncRules.stateFolder.utf8)
        guard tree.isInPlace(), !setup.isShare || tree.shareID(of: []) == setup.options.remotePath,
            try onFolder({ () throws(FileError) in try tree.status(state) })?.kind == .directory
        else { throw setup.isShare ? .shareMissing : .notMounted(folder: setup.options.folder) }
    }

    private static func openState(
        _ setup: SyncContext
    ) throws(SyncError) -> (store: any OrderedStore, trees: SyncTrees) {
        let directory = "\(setup.options.folder)/\(StatePath.store)"
        var unsupportedVersion: Int?
        do throws(StoreError) {
            let store = try setup.stores.open(directory, SyncTrees.storeOptions)
            do throws(StoreError) {
                unsupportedVersion = try SyncTrees.unsupportedVersion(in: store)
                return (store, try SyncTrees(store))
            } catch {
                store.close()
                throw error
            }
        } catch { throw unsupportedVersion.map(SyncError.unsupportedState) ?? .state(error) }
    }

    private static func normalized(_ remotePath: String) -> String {
        remotePath.splitBytes(separator: "/").joined(separator: "/")
    }
}

extension Scanner.Change {
    /// How long to wait for more changes. An editor may move or delete a file in order to save it.
    fileprivate var delay: Duration {
        switch self {
        case .written: .milliseconds(50)
        case .moved: .seconds(1)
        case .deleted: .seconds(2)
        }
    }
}

/// Runs file operations that the whole folder depends on.
func onFolder<Value>(_ work: () throws(FileError) -> Value) throws(SyncError) -> Value {
    do { return try work() } catch { throw .file(error) }
}

/// Runs operations on the stored state.
func onState<Value>(_ work: () throws(StoreError) -> Value) throws(SyncError) -> Value {
    do { return try work() } catch { throw .state(error) }
}
