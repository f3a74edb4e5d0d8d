import Primitives

/// A queue of operations. Large files have their own, so that they don't hold up small ones.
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
