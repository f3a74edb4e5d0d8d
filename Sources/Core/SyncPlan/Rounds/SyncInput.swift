import Primitives

/// An input of a `SyncCore`.
public enum SyncInput {
    case roundBegan(SyncRound)
    /// No round can begin, because the server doesn't answer, but the folder has changed or another
    /// agent has asked. Scanning each step shows what the end state can't: that a file was saved,
    /// and then renamed.
    case stalled(askedAt: Instant?)
    /// The server has marked the share as revoked.
    case revoked
    /// All effects so far have been performed, so the next stage may run.
    case ready(FolderView)

    // The answers to effects.
    case scanned(ScanResult)
    case changed(EntryID)
    case installed(Intent)
    case installFailed(Intent, ItemError)
    case prepared(Intent)
    /// An effect on one entry has failed.
    case failed(EntryID, ItemError)
    /// The entries whose turn it is to try the local trash again.
    case trashReviewed(retries: [EntryID], hasQuestions: Bool)
    case probedUnscanned(FolderProbe)
    /// The probe is `nil` unless the folder has only names that some share has.
    case probedNewFolder(Intent, FolderProbe?)
    /// What each other agent has yet to upload, or `nil` if one hasn't answered.
    case groupAnswered(Intent, unsent: [Set<Content>]?)
    /// The other agents' reports, and the time that all cover, or `nil` if one is missing. That
    /// `isFinal` if its agent can't answer.
    case movesReported([MoveReport], asOf: Instant?, isFinal: Bool)
}

/// What has happened since the previous round.
@Memberwise public struct SyncRound {
    /// The result of an operation that has succeeded.
    public enum Outcome {
        case hashed(Content)
        case versions([(version: String, hash: [UInt8]?)])
        /// The stamp is `nil` after a deletion.
        case sent(RemoteStamp?)
        case downloaded(hash: [UInt8])
    }

    public typealias Ended = (intent: Intent, result: Result<Outcome, ItemError>)

    public var requests: UserRequests = UserRequests()
    /// The lanes of the jobs that have ended. Their results may come in a later round.
    public var freedLanes: [JobLane] = []
    /// The results of each job. `feed` must include what they have changed on the server.
    public var jobs: [[Ended]] = []
    public var feed: FeedPass?
    /// When another agent of the folder asked what this one has yet to upload.
    public var askedAt: Instant?
    /// The time of the `readFeed` that `feed` answers.
    public var feedAsOf: Instant?
    public var upload: JobLane.Capacity = (1, 1 << 20)
    public var download: JobLane.Capacity = (1, 1 << 20)
}

/// What the user has asked for.
@Memberwise public struct UserRequests: Equatable, Sendable {
    /// The answers by the IDs of their questions.
    public var answers: [String: Question.Answer] = [:]
    /// Whether the user has seen the notices about hidden changes.
    public var dismisses = false
    /// The paths at and below which formerly ignored files may be uploaded.
    public var uploads: [String] = []
    public var verifies = false
    /// Whether the verification also reads every file, and compares it with its hash.
    public var comparesContents = false
}

/// One complete pass over the change feed.
@Memberwise public struct FeedPass {
    public var update: RemoteUpdate
    /// The remote folder, the user and the new cursor. Its other properties are not used.
    public var position: FolderPosition
    /// The server's totals, which the updated tree must have.
    public var totals: (files: UInt64, folders: UInt64, bytes: UInt64)
    public var isWritable: Bool
    public var serverTime: Timestamp
    public var device: String
    public var excludedPaths: [String] = []
    /// The numbers of the items that the user may edit, although the folder isn't writable.
    public var editableItems: [UInt64] = []
}

/// What is known about the local folder besides its tree.
@Memberwise public struct FolderView {
    /// Whether anything is marked for the next scan.
    public var isDirty = false
    /// Whether the agent has made changes that the local tree doesn't show yet.
    public var hasUnscanned = false
    public var isWatching = true
    /// The names that can't be synced, by folder. The empty name is the folder itself.
    public var skipped: [EntryID: [[UInt8]: SkippedItem]] = [:]
    /// The displaced files that have edits and couldn't be put back, by their path.
    public var stranded: [String: ItemError] = [:]

    var misplacedInodes: Set<UInt64> {
        Set(self.skipped.values.flatMap { $0.values.flatMap(\.inodes) })
    }
}

/// A file or folder that can't be synced.
@Memberwise public struct SkippedItem {
    @Label("_") public let error: ItemError
    /// The inodes of synced items that now have this name, or are in this folder. They are missing
    /// from the local tree, but the user hasn't deleted them.
    public var inodes: Set<UInt64> = []
}

/// How a scan has ended. What it found has been observed already.
@Memberwise public struct ScanResult {
    /// How long the scan took, if it covered the whole folder.
    public var fullDuration: Duration?
    /// Whether every ignore file could be read whole.
    public var hasRules = true
    /// Whether the folder in which a revocation leaves unsent edits is still there.
    public var hasUnsynced = false
}

/// A look into folders that the scanner may not cover. Two of them show whether `rm` or `cp` is at
/// work there.
@Memberwise public struct FolderProbe: Equatable {
    /// The number of items in each folder. The empty path has the number of roots.
    public var counts: [[UInt8]: Int]
    public var sizeBytes: UInt64 = 0

    func hasShrunk(since old: FolderProbe) -> Bool {
        self.counts.contains { $0.value < old.counts[$0.key, default: 0] }
    }
}
