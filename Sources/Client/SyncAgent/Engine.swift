import Cryptography
import FileClient
import IORuntime
import OrderedStorage
import Primitives
import SyncPlan

/// The input of a round.
struct Round: Sendable {
    let arrivals: Arrivals
    let pull: Pull?
    let transferLimits: (upload: TransferLimits, download: TransferLimits)
}

/// The output of a round. Everything that its jobs rely on has been committed.
struct Report: Sendable {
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

    let setup: Setup
    let trees: SyncTrees
    let folder: LocalFolder
    let scanner: Scanner
    let store: any OrderedStore
    /// Whether the user may still be working, so that it pays to wait before sending a change.
    private let isContinuous: Bool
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

    init(_ setup: Setup, isContinuous: Bool) throws(SyncError) {
        let tree: any FolderTree
        do { tree = try setup.environment.openFolder(setup.options.folder) } catch .notFound {
            throw .notMounted(folder: setup.options.folder)
        } catch { throw .file(error) }
        var store: (any OrderedStore)?
        do throws(SyncError) {
            try Self.checkMounted(tree, setup)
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
    }

    func close() {
        self.scanner.watcher?.close()
        self.store.close()
        self.folder.tree.close()
    }

    /// Runs one round. After an error the engine must be closed.
    func advance(_ round: Round) throws(SyncError) -> Report {
        let identity = try Self.checkMounted(self.folder.tree, self.setup)
        let known = exchange(&self.trees.position.localIdentity, with: identity)
        if known != identity, known != 0 {
            // The copy may be incomplete, and what it lacks must not count as deleted.
            self.trees.position.writer = 0
            try self.reset(keepsFolder: true)
            throw .outdatedState(reason: "the folder is a copy of a synced one")
        }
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
        if let pull = round.pull { try self.apply(pull) }
        // Files that change during each download would otherwise keep their lane forever.
        self.trees.postpone(
            round.arrivals.results.flatMap(\.job.items).compactMap {
                if case .download = $0.action { $0.entry.id } else { nil }
            })

        for event in round.arrivals.events { self.scanner.mark(event) }
        if requests != Requests() { self.holds.retryAll(at: self.now) }
        let isPlanning = self.schedule.isPlanDue(at: self.now) || requests != Requests()
        let deletions = isPlanning ? self.dueDeletions() : []
        // Without events, a deletion may be a move into a folder that was already scanned.
        if requests != Requests() || self.now >= self.nextFullScan
            || (!deletions.isEmpty && !self.scanner.isWatching)
        {
            self.scanner.mark(.root, .subtree)
        }
        try self.scan()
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
        }
        try onState { () throws(StoreError) in try self.trees.check() }
        if self.trees.hasNewExclusions { try self.commit() }
        let jobs = self.dispatch(round.transferLimits, isPlanFresh: isPlanning)
        try self.commit()
        return self.report(jobs, hasPlanned: isPlanning, nextFullScan: self.nextFullScan)
    }

    func commit() throws(SyncError) {
        try onFolder { () throws(FileError) in try self.folder.flush() }
        try onState { () throws(StoreError) in try self.trees.commit() }
    }

    // MARK: The remote side

    private func apply(_ pull: Pull) throws(SyncError) {
        var position = self.trees.position
        position.remotePath = Self.normalized(self.setup.options.remotePath)
        (position.drive, position.number) = (pull.folder.drive, pull.folder.number)
        (position.restoreGeneration, position.cursor) = (
            pull.folder.restoreGeneration, pull.state.cursor
        )
        position.user = pull.user
        self.trees.position = position
        self.isWritable = pull.state.isWritable
        self.serverTime = (pull.state.serverTime, self.now)
        self.folder.author = (pull.user, pull.state.serverTime)
        let isTree = self.trees.apply(pull.update)
        let totals = self.trees.totals
        let ours = FolderTotals(files: totals.files, folders: totals.folders, bytes: totals.bytes)
        guard isTree, ours == pull.state.totals else { throw self.outdated("the totals differ") }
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
        for (id, change) in changes where self.isContinuous {
            self.holds.hold(id, until: self.now + change.delay)
        }
        if isFull { self.fullScanDuration = self.now - start }
        var interval = self.scanner.isWatching ? Self.scanInterval : Self.unwatchedScanInterval
        if self.scanner.hasMissedLinks { interval = Self.hardLinkScanDelay }
        let next = self.now + max(interval, self.fullScanDuration * Self.scanShare)
        self.nextFullScan = isFull ? next : min(self.nextFullScan, next)
        if isFull { self.hasScannedAll = true }
        let errors = self.scanner.skipped.values.flatMap { $0.values.map(\.error) }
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
        if !errors.contains(.setAside) { self.trees.position.wasRevoked = false }
        self.status.isWatching = self.scanner.isWatching || !self.isContinuous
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
        let remote = self.trees.entry(at: Place(.root, SyncRules.ignoreFile), on: .remote)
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
        let rules = SyncRules(patterns: patterns, excludedPaths: self.setup.options.excludedPaths)
        guard rules != self.trees.rules else { return true }
        self.trees.setRules(rules)
        self.scanner.mark(.root, .subtree)
        return true
    }

    // MARK: Opening

    /// Returns the state folder's birth time, or else its inode, which not all file systems keep.
    @discardableResult
    private static func checkMounted(_ tree: any FolderTree, _ setup: Setup) throws(SyncError)
        -> UInt64
    {
        let state = Array(SyncRules.stateFolder.utf8)
        guard tree.isInPlace(),
            let status = try onFolder({ () throws(FileError) in try tree.status(state) }),
            status.kind == .directory
        else { throw .notMounted(folder: setup.options.folder) }
        let created = UInt64(bitPattern: status.identity.createdNanoseconds)
        return created != 0 ? created : status.identity.inode
    }

    /// Opens the state. A corrupt one is replaced, since merging both sides loses nothing.
    private static func openState(
        _ setup: Setup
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
        } catch .corrupt(let detail) {
            if let unsupportedVersion { throw .unsupportedState(version: unsupportedVersion) }
            try onFolder { () throws(FileError) in try setup.environment.files.removeTree(directory)
            }
            throw .outdatedState(reason: "the sync state is corrupt (\(detail))")
        } catch { throw .state(error) }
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
