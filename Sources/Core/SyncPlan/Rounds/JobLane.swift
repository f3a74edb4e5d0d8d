import Primitives

/// A queue of operations, with its own limit of running jobs.
///
/// In a single queue, a rename would wait for a video, and a download for the hashing of a new
/// folder. So each resource has its lanes, and large files don't share one with small ones. Within
/// a lane, `Operation.rank` decides the order.
public enum JobLane: CaseIterable, Sendable {
    /// Changes of the local folder, which the engine makes itself.
    case local
    case hash, hashLarge
    /// Everything that fits into a batch request.
    case send
    case upload
    case fetch
    /// Large downloads, and questions about single files.
    case download
    /// Downloads that may take hours.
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
        case .hash(.remote), .checkHistory: self = .download
        }
    }

    /// Returns whether a job's results wait for the feed, because the server may have changed or
    /// may be unreachable.
    public func needsFeed(hasFailure: Bool) -> Bool {
        switch self {
        case .local, .hash, .hashLarge: false
        case .send, .upload: true
        case .fetch, .download, .downloadHuge: hasFailure
        }
    }

    /// Returns how many jobs may run at once, and how many items and bytes each may have.
    func limits(_ capacity: Capacity) -> (jobs: Int, items: Int, bytes: UInt64) {
        let requests = min(max(capacity.requestsInFlight, 2), 4)
        return switch self {
        case .local: (1, 4_096, .max)
        case .hash: (2, 1_000, 16 << 20)
        case .hashLarge: (2, 16, 16 << 20)
        case .send, .fetch: (requests, 1_000, UInt64(min(capacity.requestBytes, 8 << 20)))
        case .upload, .download, .downloadHuge: (requests, 1, .max)
        }
    }
}

extension Operation {
    /// Changes that are older than this all count as equally old.
    private static let maxRankedAgeSeconds: UInt64 = 100

    /// Returns the operation's position in its lane: lower ranks come first.
    ///
    /// The user waits for what they have just saved, not for an import that takes hours. So the
    /// rank grows with the file's size times its age. It is the logarithm of that, so that similar
    /// files keep the order of the scan, in which a disk reads them fastest.
    func rank(of entry: SyncEntry, at now: Timestamp) -> Int {
        let sizeBytes = self.sizeBytes(of: entry)
        guard sizeBytes > 0 else { return 0 }
        // Moving or copying a file into the folder sets its change time.
        var changed = entry.localStamp.map { max($0.modified, $0.changed) }
        if case .download = self { changed = entry.remoteStamp?.modified }
        let age = UInt64(clamping: now.milliseconds / 1_000 &- (changed ?? 0) / 1_000_000_000)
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
