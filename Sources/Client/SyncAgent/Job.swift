import FileClient
import Primitives
import SyncPlan

/// A queue of operations. Large files have their own, so that they don't hold up small ones.
enum JobLane: CaseIterable, Sendable {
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

    private static let minHugeBytes = 64 << 20

    init(_ operation: Operation, of entry: SyncEntry) {
        let isLarge = operation.sizeBytes(of: entry) > RemoteFolder.maxSmallFileBytes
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

    /// Returns how many jobs may run at once, and how many items and bytes each may have.
    func limits(_ transferLimits: TransferLimits) -> (jobs: Int, items: Int, bytes: UInt64) {
        let requests = min(max(transferLimits.requestsInFlight, 2), 4)
        return switch self {
        case .local: (1, 4_096, .max)
        case .hash: (2, 1_000, 16 << 20)
        case .hashLarge: (2, 16, 16 << 20)
        case .send, .fetch: (requests, 1_000, UInt64(min(transferLimits.requestBytes, 8 << 20)))
        case .upload, .download, .downloadHuge: (requests, 1, .max)
        }
    }
}

/// An operation with everything that it needs to run without the trees.
struct JobItem: Sendable {
    enum Action: Sendable {
        case hash
        case hashRemote(RemoteStamp)
        case listVersions(RemoteStamp)
        case change(RemoteChange)
        /// The hashes are known unless the agent has restarted since it hashed the file.
        case upload(Destination, FileAttributes, BlockHashes?)
        /// `base` is the path of a local file that may have parts of the content, and `folder`
        /// that of the local folder that the file is for.
        case download(RemoteStamp, base: String?, folder: [UInt8])
    }

    /// The entry when the operation began.
    let entry: SyncEntry
    let operation: Operation
    let action: Action
    /// The entry's local path, or its remote one if it has none.
    let path: String
    var sent: SentChange?
    /// Whether to hash what a growing file has so far.
    var isPrefix = false

    var sizeBytes: UInt64 { self.operation.sizeBytes(of: self.entry) }
}

/// The result of a `JobItem` that has succeeded.
enum Outcome: Sendable {
    case hashed(BlockHashes)
    case versions([(version: String, hash: [UInt8]?)])
    /// The item is `nil` after a deletion.
    case sent(RemoteItem?)
    /// The content is durable at `StatePath.download`.
    case downloaded(hash: [UInt8])
}

/// Operations that run together in the background.
struct Job: Sendable {
    let lane: JobLane
    let items: [JobItem]
}

/// A finished job, with a result for each item.
struct JobResult: Sendable {
    let job: Job
    let outcomes: [Result<Outcome, ItemError>]

    /// The number of the last change that the job has made on the server.
    var newestChange: ChangeNumber? {
        zip(self.job.items, self.outcomes).compactMap { work, outcome -> ChangeNumber? in
            guard case .success(.sent(let item?)) = outcome else { return nil }
            return item.change == work.entry.remoteStamp?.change ? nil : item.change
        }.max()
    }

    /// Whether the server may have changed, or may be unreachable.
    var needsPull: Bool {
        switch self.job.lane {
        case .local, .hash, .hashLarge: false
        case .send, .upload: true
        case .fetch, .download, .downloadHuge:
            self.outcomes.contains { if case .failure = $0 { true } else { false } }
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
