import Primitives

/// A queue of sync operations, with its own limit of running jobs.
///
/// In a single queue, a rename would wait for a video, and a download for the hashing of a new
/// folder. So each resource (the disk, and each direction of the connection) has its lanes, and
/// large files don't share one with small ones. A *job* is one or more operations from the front of
/// a lane that run together, such as one batch request.
///
/// What must stay true:
///
/// - Lanes and ranks decide only when an operation runs. The steps of a plan are safe in any order,
///   so nothing may rely on the order here.
/// - An operation in `send` or `fetch` fits into a batch request.
/// - The outcome of a change on the server is recorded only together with a later reading of the
///   *feed*, the server's list of changes. See `needsFeed`.
///
/// For example, Ada copied 5,000 photos of 100 KiB and a video of 1 GiB into the folder ten minutes
/// ago. Now she renames a folder, and saves `notes.txt`. Once the files are hashed:
///
///     operation                   lane     size factor x age   rank
///     rename the folder           send     no content          0
///     upload notes.txt, 2 s old   send     1 x 2               2
///     upload a photo              send     1 x 100             7
///     upload the video            upload   4,096 x 100         19
///
/// So the next batch begins with the rename and the notes, and the video delays neither.
public enum JobLane: CaseIterable, Sendable {
    /// Changes of the local folder, which the engine makes itself.
    case local
    /// Hashing of local files up to `maxSmallFileBytes`, and of larger ones.
    case hash, hashLarge
    /// Changes on the server that fit into a batch request: all but large uploads.
    case send
    /// The changes of `Plan.atomic`, all in one job.
    case atomic
    /// Uploads of large files, one in each job.
    case upload
    /// Downloads of small files, in batches.
    case fetch
    /// Large downloads, and questions about single files.
    case download
    /// Downloads of 64 MiB or more. They may take hours, and would occupy all jobs of `download`.
    case downloadHuge

    /// What the connection can carry in one direction.
    public typealias Capacity = (requestsInFlight: Int, requestBytes: Int)

    /// The largest file that a batch request takes (`RemoteFolder.maxSmallFileBytes`).
    public static let maxSmallFileBytes = 256 << 10
    private static let minHugeBytes = 64 << 20

    init(_ operation: Operation, of entry: SyncEntry) {
        let isLarge = operation.sizeBytes(of: entry) > JobLane.maxSmallFileBytes
        switch operation {
        case .createFolder(let side), .move(let side, _), .delete(let side),
            .setAttributes(let side, _):
            self = side == .local ? .local : .send
        case .renameAside: self = .local
        case .copyRemote: self = .send
        case .upload: self = isLarge ? .upload : .send
        case .download where operation.sizeBytes(of: entry) >= Self.minHugeBytes:
            self = .downloadHuge
        case .download: self = isLarge ? .download : .fetch
        case .hash(.local): self = isLarge ? .hashLarge : .hash
        // Each is a question about one file, and so needs a lane without batches.
        case .hash(.remote), .checkHistory: self = .download
        }
    }

    /// Returns whether a job's results wait for the next reading of the feed.
    ///
    /// Only the feed updates the agent's record of the server. If an upload were recorded as
    /// synced without it, the next plan would find the file missing or older there, and take that
    /// for another user's deletion or edit. A download changes nothing on the server. But if it
    /// fails, the file may have changed or the server may be unreachable, and the feed shows which.
    public func needsFeed(hasFailure: Bool) -> Bool {
        switch self {
        case .local, .hash, .hashLarge: false
        case .send, .atomic, .upload: true
        case .fetch, .download, .downloadHuge: hasFailure
        }
    }

    /// Returns how many jobs may run at once, and how many items and bytes each may have.
    ///
    /// A job always takes its first item, however large. `SyncCore` may start a much smaller file
    /// beyond the limit of jobs (`Schedule.mayOvertake`).
    func limits(_ capacity: Capacity) -> (jobs: Int, items: Int, bytes: UInt64) {
        // With at least two, a lane goes on during one slow request. The limit is per lane, and
        // several lanes share the connection.
        let requests = min(max(capacity.requestsInFlight, 2), 4)
        return switch self {
        case .local: (1, 4_096, .max)
        case .atomic: (1, .max, .max)
        case .hash: (2, 1_000, 16 << 20)
        case .hashLarge: (2, 16, 16 << 20)
        // Batches are smaller on a slow connection, since what is saved next waits for one.
        case .send, .fetch: (requests, 1_000, UInt64(min(capacity.requestBytes, 8 << 20)))
        case .upload, .download, .downloadHuge: (requests, 1, .max)
        }
    }
}

extension Operation {
    /// Changes that are older than this all count as equally old. Otherwise age would outweigh
    /// size, and a small file from last year would wait for a large one from today.
    private static let maxRankedAgeSeconds: UInt64 = 100

    /// Returns the operation's position in its lane: lower ranks come first.
    ///
    /// The user waits for what they have just saved, not for an import that takes hours. So the
    /// rank grows with the file's size times its age. It is the logarithm of that, so that similar
    /// files keep the order of the scan, in which a disk reads them fastest.
    func rank(of entry: SyncEntry, at now: Timestamp) -> Int {
        let sizeBytes = self.sizeBytes(of: entry)
        // A step without content is quick, and others may wait for it, as files do for their
        // folder.
        guard sizeBytes > 0 else { return 0 }
        // Moving or copying a file into the folder may keep its old modification time, but sets its
        // change time. Both are in nanoseconds.
        var changed = entry.localStamp.map { max($0.modified, $0.changed) }
        if case .download = self { changed = entry.remoteStamp?.modified }
        // In seconds. A time in the future gives 0.
        let age = UInt64(clamping: now.milliseconds / 1_000 &- (changed ?? 0) / 1_000_000_000)
        // Both factors are at least 1, or a zero would cancel the other. The result is the number
        // of bits in their product.
        let weight = max(sizeBytes / UInt64(JobLane.maxSmallFileBytes), 1)
        return UInt64.bitWidth
            - (weight * min(max(age, 1), Self.maxRankedAgeSeconds)).leadingZeroBitCount
    }

    /// Returns the size of the content that the operation reads or transfers.
    func sizeBytes(of entry: SyncEntry) -> UInt64 {
        switch self {
        case .upload, .hash(.local): entry.local?.content?.sizeBytes ?? 0
        case .download: entry.remote?.content?.sizeBytes ?? 0
        case .createFolder, .move, .renameAside, .delete, .setAttributes, .copyRemote,
            .hash(.remote), .checkHistory:
            0
        }
    }
}
