import Primitives
import SyncPlan

/// What an agent knows about its folder. Paths are relative to the folder.
package struct SyncStatus: Equatable, Sendable {
    /// The maximum number of problems and of conflict copies that are listed per drive.
    package static let maxListed = 100

    /// What the agent is doing.
    package enum State: Equatable, Sendable {
        /// It is comparing the folder with its state, after a start or on request.
        case scanning
        case syncing
        /// Both sides are equal.
        case upToDate
        /// It is idle, but `problems` or `questions` keep the sides from being equal.
        case incomplete
        /// It can't sync at all, and retries.
        case stopped(SyncError)
    }

    /// A large file in transit.
    @Memberwise package struct Transfer: Codable, Equatable, Sendable {
        package var path: String
        package var isUpload: Bool
        package var doneBytes: UInt64
        package var sizeBytes: UInt64
    }

    /// A file or folder that is not synced and why, or a notice.
    @Memberwise package struct Problem: Codable, Equatable, Sendable {
        package var path: String
        /// A stable identifier, such as `name-collision`, `disk-full` or the server's `locked`.
        package var code: String
        package var message: String
        /// What `sync undo` takes, for a mass change.
        package var id: String?

        var text: String { self.path.isEmpty ? self.message : "\(self.path): \(self.message)" }
    }

    package var state = State.scanning
    /// When both sides became equal, or were last found equal by `SyncAgent.verify`. Unless the
    /// state is `upToDate`, they may have differed since.
    package var verified: Timestamp?
    /// What conflict copies call this device. It is empty before the first round.
    package var device = ""
    /// The totals of the remote folder.
    package var files: UInt64 = 0
    package var folders: UInt64 = 0
    package var bytes: UInt64 = 0
    /// The number of files and folders that differ between the sides.
    package var pendingItems = 0
    /// The size of the files that have yet to be transferred.
    package var pendingBytes: UInt64 = 0
    /// The size of the files that have been transferred since both sides were last equal.
    package var transferredBytes: UInt64 = 0
    package var transfers: [Transfer] = []
    /// The first `maxListed` of `problemCount` problems, and one for each further code.
    package var problems: [Problem] = []
    package var problemCount = 0
    /// What the user should know of, although it leaves nothing to sync.
    package var notices: [Problem] = []
    /// The paths of the last `maxListed` of `conflictCount` conflict copies.
    package var conflicts: [String] = []
    package var conflictCount = 0
    /// What waits for `SyncAgent.answer`.
    package var questions: [Question] = []
    /// The number of ignored local items. An ignored folder counts as one.
    package var ignoredCount = 0
    /// Whether all folders are watched. If not, the system has run out of watches, and the agent
    /// scans periodically.
    package var isWatching = true

    package init() {}

    /// The number of local deletions that wait for an answer.
    package var heldDeletions: Int {
        self.questions.filter { $0.kind == .deletions }.reduce(0) { $0 + $1.itemCount }
    }
}

/// Something that an agent has done. Paths are relative to the synced folder.
package enum SyncEvent: Equatable, Sendable, CustomStringConvertible {
    case uploaded(String)
    case downloaded(String)
    /// `isLocal` tells whether the agent changed the local folder, or else the drive.
    case moved(String, to: String, isLocal: Bool)
    case deleted(String, isLocal: Bool)
    case conflict(String, copy: String)
    case notice(String)

    package var description: String {
        func place(_ isLocal: Bool) -> String { isLocal ? "on this device" : "on the server" }
        return switch self {
        case .uploaded(let path): "uploaded \(path)"
        case .downloaded(let path): "downloaded \(path)"
        case .moved(let from, let to, let isLocal): "moved \(from) to \(to) \(place(isLocal))"
        case .deleted(let path, let isLocal): "deleted \(path) \(place(isLocal))"
        case .conflict(let path, let copy): "conflict in \(path): kept the other edit as \(copy)"
        case .notice(let text): text
        }
    }
}
