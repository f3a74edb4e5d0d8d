import FileClient
import Formats
import Primitives
import SyncPlan

/// The status of a synced folder, as `sync status --json` prints it.
package struct SyncReport: Codable, Equatable, Sendable {
    package enum State: String, Codable, Sendable {
        case scanning, syncing, incomplete, error, paused
        case upToDate = "up-to-date"
        case notRunning = "not-running"

        package var isBusy: Bool { self == .scanning || self == .syncing }
    }

    /// Something that the agent has done.
    @Memberwise package struct Change: Codable, Equatable, Sendable {
        package let time: String
        package let text: String
    }

    /// What only the command that has sent a request needs. It is never printed.
    @Memberwise package struct Reply: Codable, Equatable, Sendable {
        /// The state of the path that was asked for.
        package var file: FileState?
        /// In a busy state, whether the agent has completed the last request and has new work.
        package var isPassComplete: Bool?
    }

    package let folder: String
    package let remote: String
    package let device: String
    /// The release of the process that syncs the folder, or of this program if there is none.
    package var release = RunningRelease.current
    package var state: State
    /// Why nothing can be synced, in the state `error`.
    package var error: String?
    /// Since when both sides are known to be equal, or else when they last were.
    package var verified: String?
    package let files: UInt64
    package let folders: UInt64
    package let sizeBytes: UInt64
    package let pendingItems: Int
    package let pendingBytes: UInt64
    package let transferredBytes: UInt64
    package var transfers: [SyncStatus.Transfer]
    package let problems: [SyncStatus.Problem]
    package let problemCount: Int
    package let conflicts: [String]
    package let conflictCount: Int
    package let heldDeletions: Int
    /// A report that release 0.3.0 has saved has none.
    package let questions: [SyncStatus.Question]?
    package let notices: [SyncStatus.Problem]
    package let ignoredCount: Int
    /// The last changes, newest first.
    package var recent: [Change] = []
    package var isWatching: Bool
    package var reply: Reply?

    package init(_ folder: SyncedFolder, _ status: SyncStatus = SyncStatus()) {
        self.folder = folder.path
        self.remote = folder.remotePath
        self.device = status.device
        switch status.state {
        case .scanning: self.state = .scanning
        case .syncing: self.state = .syncing
        case .upToDate: self.state = .upToDate
        case .incomplete: self.state = .incomplete
        case .stopped(let error):
            self.state = .error
            self.error = error.description
        }
        self.verified = status.verified.map(ISOTime.textInSeconds)
        self.files = status.files
        self.folders = status.folders
        self.sizeBytes = status.bytes
        self.pendingItems = status.pendingItems
        let partialBytes = min(
            status.pendingBytes, status.transfers.reduce(0) { $0 &+ $1.doneBytes })
        self.pendingBytes = status.pendingBytes - partialBytes
        self.transferredBytes = status.transferredBytes &+ partialBytes
        self.transfers = status.transfers
        self.problems = status.problems
        self.problemCount = status.problemCount
        self.conflicts = status.conflicts
        self.conflictCount = status.conflictCount
        self.heldDeletions = status.heldDeletions
        self.questions = status.questions
        self.notices = status.notices
        self.ignoredCount = status.ignoredCount
        self.isWatching = status.isWatching
    }

    /// Returns what remains true of this report while no agent runs.
    package func withoutAgent(isPaused: Bool) -> SyncReport {
        var report = self
        report.state = isPaused ? .paused : .notRunning
        report.error = nil
        report.release = .current
        report.transfers = []
        // Without an agent nothing is scanned, so `warnings` must not mention periodic scans.
        report.isWatching = true
        return report
    }

    /// Whether a file's content has changed although its size and modification time haven't.
    package var hasHiddenChanges: Bool {
        self.notices.contains { $0.code == ItemError.hiddenChange(isCorrupt: true).code }
    }

    /// The state in one line.
    package var headline: String {
        switch self.state {
        case .scanning: return "scanning"
        case .syncing:
            let count = TransferText.counted(self.pendingItems, "change")
            let done = TransferText.size(self.transferredBytes)
            let total = self.transferredBytes &+ self.pendingBytes
            return "syncing" + (self.pendingItems > 0 ? ": \(count) left" : "")
                + (self.pendingBytes > 0 ? ", \(done) of \(TransferText.size(total))" : "")
        case .upToDate:
            let conflicts = TransferText.counted(self.conflictCount, "conflict")
            return "up to date: \(TransferText.counted(Int(clamping: self.files), "file")), "
                + TransferText.size(self.sizeBytes)
                + (self.conflicts.isEmpty ? "" : ", \(conflicts)")
        case .incomplete:
            let parts = [
                (self.problemCount, "item", "not synced"), (self.heldDeletions, "deletion", "held"),
            ]
            return "incomplete: "
                + parts.filter { $0.0 > 0 }.map { "\(TransferText.counted($0.0, $0.1)) \($0.2)" }
                .joined(separator: ", ")
        case .error: return "error: \(self.error ?? "")"
        case .paused: return "paused; continue with holdfast sync resume"
        case .notRunning: return "not running"
        }
    }

    /// What needs the user's attention, one line each.
    package var warnings: [String] {
        var lines = self.problems.map { "not synced: \($0.text)" }
        lines += self.questions?.map(\.text) ?? []
        if !self.isWatching {
            lines.append(
                "some changes are found only by periodic scans; unless this is a network disk, "
                    + "raise the sysctl fs.inotify.max_user_watches")
        }
        return lines + self.notices.map(\.text)
    }

    /// Returns the folder's paragraph in `sync status`.
    package func text(_ folder: SyncedFolder) -> String {
        var lines = [self.headline] + self.release.warnings
        if let time = self.verified.map(ListTime.zoned) {
            let isCurrent = self.state == .upToDate
            lines.append(
                "\(isCurrent ? "verified equal since" : "last verified equal") \(time)")
        }
        lines += self.transfers.map {
            "\($0.isUpload ? "uploading" : "downloading") \($0.path): "
                + "\(TransferText.size($0.doneBytes)) of \(TransferText.size($0.sizeBytes))"
        }
        lines += self.warnings
        if self.problemCount > self.problems.count {
            lines.append("not synced: \(self.problemCount - self.problems.count) more")
        }
        for question in self.questions ?? [] {
            let label = question.kind == .deletions ? "deletion held" : "waits for an answer"
            let id = self.questions?.count == 1 ? "" : " (\(question.id))"
            lines += question.items.map { "\(label): \($0)\(id)" }
        }
        lines += self.conflicts.map { "conflict: \($0)" }
        if !self.conflicts.isEmpty { lines.append("this device: \(self.device)") }
        if self.ignoredCount > 0 {
            lines.append("ignored: \(TransferText.counted(self.ignoredCount, "item"))")
        }
        lines += folder.excludedPaths.map {
            $0.hasByteSuffix(SyncRules.inclusionSuffix)
                ? "included: \($0.dropLast(SyncRules.inclusionSuffix.count))" : "excluded: \($0)"
        }
        for (name, limit) in [
            ("upload", folder.maxUploadBytesPerSecond),
            ("download", folder.maxDownloadBytesPerSecond),
        ] {
            if let limit { lines.append("\(name) limit: \(TransferText.size(limit))/s") }
        }
        if !self.recent.isEmpty { lines.append("recent changes:") }
        lines += self.recent.map { "  \(ListTime.text($0.time))  \($0.text)" }
        return (["\(self.folder) <-> \(self.remote)"] + lines.map { "  " + $0 })
            .map { TransferText.printable($0) + "\n" }.joined()
    }
}
