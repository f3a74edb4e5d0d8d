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
    /// The files whose running transfers must stop.
    let canceled: [EntryID]
    /// What the server must answer before the next round.
    let questions: [TrashLimit.Question]
    let status: SyncStatus
    let progress: SyncProgress
}

/// The shell of a `SyncCore`: it performs the core's effects on the folder and the store. Blocks.
final class Engine {
    /// What the effects of one round pass on to each other.
    struct Scratch {
        var events: [FolderEvent] = []
        /// The file system's clock before the first download was installed.
        var clock: Int64?
        /// The space that is left for the downloads that this round prepares.
        var freeBytes: UInt64?
        var actions: [EntryID: JobItem.Action] = [:]
        var jobs: [Job] = []
        var canceled: [EntryID] = []
        var questions: [TrashLimit.Question] = []
    }

    let setup: SyncContext
    let trees: SyncTrees
    let folder: LocalFolder
    let scanner: Scanner
    let store: any OrderedStore
    let isContinuous: Bool
    var core: SyncCore
    var scratch = Scratch()
    /// The block hashes of the large files that wait for their upload.
    var blockHashes: [EntryID: BlockHashes] = [:]
    /// The gates of the running uploads of single files.
    var gates: [EntryID: UploadGate] = [:]
    /// The error of a scan between two rounds, after which the engine must be closed.
    private(set) var failure: SyncError?
    var status = SyncStatus()
    /// Whether events report every change of the folder.
    var isWatching: Bool { self.scanner.isWatching && self.folder.features.isLocal }
    /// The state of the ignore file when it was last read, or `nil` if it must be read.
    var ignoreFile: EntryStatus??

    var now: Instant { self.setup.environment.now }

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
            let opened = try Self.openState(in: tree, setup)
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
        self.setup = setup
        self.scanner = Scanner(
            self.folder, watcher: isContinuous ? tree.watcher(on: setup.loop) : nil)
        self.isContinuous = isContinuous
        let options = SyncCore.Options(
            isContinuous: isContinuous, hasChangeTimes: self.folder.features.hasChangeTimes,
            hasPermissions: self.folder.features.hasPermissions,
            trustsInodes: self.folder.features.trustsInodes,
            createsPrivateFolders: self.folder.features.createsPrivateFolders,
            isInGroup: setup.group != nil, isShare: setup.isShare)
        self.core = SyncCore(
            self.trees, options, author: self.folder.author, now: setup.environment.now)
        self.scanner.shares = setup.isShare ? nil : setup.group
        self.folder.report = { [unowned self] in self.core.observe($0) }
        self.core.observe(
            .opened(identity: self.folder.identity, randomNumber: setup.environment.randomNumber))
        guard self.core.isCopy else { return }
        setup.options.log(.notice("the folder is a copy of a synced one; comparing all files"))
    }

    func close() {
        self.scanner.watcher?.close()
        self.store.close()
        self.folder.tree.close()
    }

    /// Runs one round. After an error the engine must be closed.
    func advance(_ round: RoundInput) throws(SyncError) -> RoundResult {
        try self.checkMounted()
        self.folder.trashLimit.measure(freeBytes: try onFolder(self.folder.tree.freeBytes))
        let (arrivals, (upload, download)) = (round.arrivals, round.transferLimits)
        var input = SyncRound(
            requests: arrivals.requests, freedLanes: arrivals.freedLanes,
            jobs: arrivals.results.map(self.outcomes), askedAt: arrivals.askedAt,
            feedAsOf: arrivals.feedAsOf, upload: (upload.requestsInFlight, upload.requestBytes),
            download: (download.requestsInFlight, download.requestBytes))
        if let pull = round.pull { input.feed = try self.feedPass(pull) }
        self.forwardToGroup(arrivals.events)
        self.scratch.events = arrivals.events
        defer { self.scratch = Scratch() }
        try self.run(.roundBegan(input))
        self.updateStatus()
        if self.status.state == .upToDate { self.blockHashes = [:] }
        return RoundResult(
            jobs: self.scratch.jobs, canceled: self.scratch.canceled,
            questions: self.scratch.questions, status: self.status,
            progress: self.core.progress)
    }

    /// Brings the local tree up to date while no round can begin, and answers the other agents.
    func scan(_ events: [FolderEvent], askedAt: Instant?) {
        // A server that keeps failing ends each run, which must not cost a full scan each time.
        var isFailing = false
        if case .stopped(let error) = self.setup.inbox.status.state { isFailing = !error.isOffline }
        let isDue = !events.isEmpty || askedAt != nil || (self.scanner.isDirty && !isFailing)
        guard self.failure == nil, isDue else { return }
        guard !self.trees.position.cursor.isEmpty else {
            // The first round will scan everything, and delete nothing.
            guard let askedAt, case .stopped = self.setup.inbox.status.state else { return }
            self.setup.group?.publish([], .empty, asOf: askedAt, by: self.setup.inbox)
            return
        }
        self.forwardToGroup(events)
        self.scratch.events = events
        defer { self.scratch = Scratch() }
        do throws(SyncError) {
            try self.checkMounted()
            try self.run(.stalled(askedAt: askedAt))
        } catch { self.failure = error }
    }

    /// Takes an input through the core, and then all stages that it has caused.
    func run(_ input: SyncInput) throws(SyncError) {
        try self.step(input)
        while !self.core.isBetweenRounds {
            let view = FolderView(
                isDirty: self.scanner.isDirty, hasUnscanned: !self.folder.unscanned.isEmpty,
                isWatching: self.isWatching, skipped: self.scanner.skipped,
                stranded: self.folder.stranded)
            try self.step(.ready(view))
        }
    }

    private func step(_ input: SyncInput) throws(SyncError) {
        var effects: [SyncEffect] = []
        self.core.step(input, at: self.now, into: &effects)
        self.folder.author = self.core.author
        for effect in effects {
            if let answer = try self.perform(effect) { try self.step(answer) }
        }
    }

    /// Makes the changes to the folder durable, and then the state that describes them.
    ///
    /// In the other order, a power failure could leave a download recorded as synced but missing
    /// from the disk. The next scan would take that for a deletion by the user.
    func commit() throws(SyncError) {
        try onFolder { () throws(FileError) in try self.folder.flush() }
        try onState { () throws(StoreError) in try self.trees.commit() }
    }

    // MARK: The remote side

    private func feedPass(_ pull: RemoteChanges) throws(SyncError) -> FeedPass {
        var position = self.trees.position
        position.remotePath = Self.normalized(self.setup.options.remotePath)
        position.drive = pull.folder.drive
        position.number = pull.folder.number
        position.restoreGeneration = pull.folder.restoreGeneration
        position.cursor = pull.state.cursor
        position.user = pull.user
        let totals = pull.state.totals
        return FeedPass(
            update: pull.update, position: position,
            totals: (totals.files, totals.folders, totals.bytes), isWritable: pull.state.isWritable,
            serverTime: pull.state.serverTime, device: try onFolder(self.deviceName),
            excludedPaths: self.setup.excludedPaths, editableItems: pull.state.editableItems)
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
        self.core.observe(.digestMatched(at: self.setup.environment.wallClock))
        try self.commit()
    }

    /// Discards the stored trees, and returns the error that makes the next run merge both sides.
    ///
    /// If the store fails its own check or the reset, that error is returned instead.
    func outdated(_ reason: String) -> SyncError {
        do throws(SyncError) {
            try onState { () throws(StoreError) in try self.trees.check() }
            try self.reset(keepsFolder: true)
        } catch { return error }
        return .outdatedState(reason: "the sync state doesn't match the server (\(reason))")
    }

    // MARK: Opening

    func checkMounted() throws(SyncError) { try Self.checkMounted(self.folder.tree, self.setup) }

    private static func checkMounted(_ tree: any FolderTree, _ setup: SyncContext) throws(SyncError)
    {
        let state = Array(SyncRules.stateFolder.utf8)
        guard tree.isInPlace(), !setup.isShare || tree.shareID(of: []) == setup.options.remotePath,
            try onFolder({ () throws(FileError) in try tree.status(state) })?.kind == .directory
        else { throw setup.isShare ? .shareMissing : .notMounted(folder: setup.options.folder) }
    }

    private static func openState(
        in tree: any FolderTree, _ setup: SyncContext
    ) throws(SyncError) -> (store: any OrderedStore, trees: SyncTrees) {
        let directory = "\(try onFolder(tree.pinnedPath))/\(StatePath.store)"
        var unsupportedVersion: Int?
        do throws(StoreError) {
            let store = try setup.stores.open(directory, SyncTrees.storeOptions)
            do {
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

/// Runs file operations that the whole folder depends on.
func onFolder<Value>(_ work: () throws(FileError) -> Value) throws(SyncError) -> Value {
    do { return try work() } catch { throw .file(error) }
}

/// Runs operations on the stored state.
func onState<Value>(_ work: () throws(StoreError) -> Value) throws(SyncError) -> Value {
    do { return try work() } catch { throw .state(error) }
}
