import Primitives

/// What a `SyncCore` has its shell do.
///
/// Effects are performed in order, and each answer is given before the next effect. An error of the
/// folder or the store ends the run, so nothing that follows a failed `commit` is performed.
public enum SyncEffect {
    /// Tells the next scan where to look.
    case mark(ScanTarget)
    /// Observes what is marked. The answer is `scanned`, unless nothing was marked.
    case scan
    /// Makes the folder's changes durable, and then the trees.
    case commit
    /// Ends the run if a lookup has failed, since its entry would seem to be absent.
    case checkStore
    /// Has the next commit make a path durable.
    case flush(path: String)
    /// Makes those paths durable without a commit, so that the shell can forget them.
    case flushNow
    /// Durably replaces the excluded paths in the settings.
    case saveExclusions(old: [String], new: [String])
    /// Drops the trees, and ends the run.
    case startOver(reason: String)

    /// Changes the local folder. The answer is `changed` or `failed`.
    case change(Step)
    /// Puts a download in its place. The answer is `installed` or `installFailed`.
    case install(Intent, over: SyncEntry, Content, NodeAttributes)
    /// Builds a request, and reserves space for it. The answer is `prepared` or `failed`.
    case prepare(Intent)
    /// Starts a job, whose results come with a later round.
    case start(JobLane, [Intent])
    /// Stops the transfer of a file, whose result still comes with a later round. An upload can be
    /// resumed unless it `isAbandoned`.
    case cancel(EntryID, isAbandoned: Bool)
    /// Keeps a running upload from storing its file. The next attempt gets its parts.
    case postpone(EntryID)
    /// Tells a running upload the new path of its file, which it checks before it commits.
    case relocate(EntryID, path: String)
    case logSent(Intent)
    case removeDownload(EntryID)
    /// Creates the agent's own files if they are missing.
    case repairLayout

    /// Lets formerly ignored files at or below a path be uploaded.
    case allowUpload(path: String)
    case acceptHidden
    case pruneFormerRules
    case waiveTrashLimit(for: [EntryID])
    case restoreTrashLimit
    case expireTrash
    /// The answer is `trashReviewed`.
    case reviewTrash

    /// Looks into what scans leave out. The answer is `probedUnscanned`.
    case probeUnscanned
    /// The answer is `probedNewFolder` or `failed`.
    case probeNewFolder(Intent)
    /// Asks the other agents what they have yet to upload. The answer is `groupAnswered`.
    case askGroup(Intent, asOf: Instant)
    case publishUnsent(Set<Content>, MoveReport, asOf: Instant)
    /// The answer is `movesReported`, and another round follows if it changes.
    case askAboutMoves(asOf: Instant)
    /// Requests a round with a new pass of the feed, and with this time as its `feedAsOf`.
    case readFeed(asOf: Instant)
    /// Durably replaces the trees with empty ones that record a revocation.
    case commitRevocation
    /// Moves these items to the trash unless they have changed, and sets all others aside.
    case clearFolder([(entry: SyncEntry, path: [UInt8])])
}

/// A part of the local folder.
public enum ScanTarget {
    /// What this round's file system events name.
    case events
    case name(Place)
    /// A name whose entry stands until the next round.
    case nameLater(Place)
    case listing(EntryID)
    case subtree(EntryID)
}

/// An operation that runs in the background, once the trees that record it are committed.
public struct Intent: Sendable {
    /// The entry when the operation began.
    public let entry: SyncEntry
    public let operation: Operation
    /// The entry's local path, or its remote one if it has none.
    public let path: String
    public var conditions: [Condition] = []
    var sent: SentChange?
    /// Whether to hash what a growing file has so far.
    public var isPrefix = false
    /// The content with which that prefix must begin, if any.
    public var requiredBeginning: Content?
    /// Whether an earlier attempt has failed.
    public var isRetry = false

    public var sizeBytes: UInt64 { self.operation.sizeBytes(of: self.entry) }

    /// Whether the file must be read from the disk itself, and not from a cache.
    public var bypassesCache: Bool {
        self.entry.recheck == .requested && self.entry.local?.content?.isLink == false
    }

    /// Whether it uploads or downloads content.
    public var isTransfer: Bool {
        if case .download = self.operation { true } else { self.operation == .upload }
    }

    /// Returns whether `error` says that the server doesn't store the modes of folders yet.
    func isRefusedFolderMode(_ error: ItemError) -> Bool {
        self.entry.isFolder && self.sent?.place == nil && error.code == "wrong-kind"
            && self.entry.remote?.attributes.isOwnerOnly == false
    }
}
