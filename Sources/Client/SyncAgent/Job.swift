import FileClient
import Primitives
import SyncPlan

/// An operation with everything that it needs to run without the trees.
@dynamicMemberLookup struct JobItem: Sendable {
    enum Action: Sendable {
        case hash
        case hashRemote(RemoteStamp)
        case listVersions(RemoteStamp)
        case change(RemoteChange)
        /// The hashes are known unless the agent has restarted since it hashed the file.
        case upload(Destination, FileAttributes, BlockHashes?, UploadGate, if: ChangeCondition?)
        /// `base` is the path of a local file that may have parts of the content, and `folder`
        /// that of the local folder that the file is for.
        case download(RemoteStamp, base: String?, folder: [UInt8])
    }

    let intent: Intent
    let action: Action

    subscript<Value>(dynamicMember path: KeyPath<Intent, Value>) -> Value {
        self.intent[keyPath: path]
    }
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

    var needsPull: Bool {
        self.job.lane.needsFeed(
            hasFailure: self.outcomes.contains { if case .failure = $0 { true } else { false } })
    }
}
