import IORuntime
import MetaNode
import Primitives

/// A record of a disk failure, kept in the identity directory across restarts.
///
/// A process that fails to write, or finds its metadata corrupt, leaves an `open` record and exits.
/// The next start recovers: it verifies the Raft logs, fetching lost entries from other replicas,
/// and rereads the ends of the segments from the device. Once that is durable, it marks the record
/// as `recovered`. If the disk fails again soon, the node refuses to start, because a restart loop
/// would hide a dying disk.
///
/// A process that may have lost a Raft vote leaves a `final` record, and the node never starts
/// again.
///
/// The file has the state on its first line, the wall-clock time of the last recovery in
/// milliseconds (or `-`) on the second, and the reason for the exit on the rest.
@Memberwise package struct DiskFailureRecord: Equatable, Sendable {
    package enum State: String, Sendable {
        /// A process has failed. The next start recovers.
        case open
        /// A start has recovered, and the result is durable. The raw value is stored on disk.
        case recovered = "taken"
        /// The node must not start again.
        case final
    }

    @Label("_") package var state: State
    package var lastRecovery: Timestamp?
    package var reason: String

    /// A failure this soon after a recovery needs an operator.
    package static let minFailureInterval = Duration.seconds(3600)

    /// Parses a record. Unrecognized text counts as an open failure, with the text as its reason.
    package init(text: String) {
        let lines = text.split(separator: "\n", maxSplits: 2, omittingEmptySubsequences: false)
        guard lines.count == 3, let state = State(rawValue: String(lines[0])),
            lines[1] == "-" || Int64(lines[1]) != nil
        else {
            self.init(.open, reason: text)
            return
        }
        self.init(
            state, lastRecovery: Int64(lines[1]).map { Timestamp(milliseconds: $0) },
            reason: String(lines[2]))
    }

    package var text: String {
        let time = self.lastRecovery.map { "\($0.milliseconds)" } ?? "-"
        return "\(self.state.rawValue)\n\(time)\n\(self.reason)"
    }

    /// Whether a start at `now` may recover automatically. It may not if the clock went backwards.
    package func mayRecover(at now: Timestamp) -> Bool {
        guard let last = self.lastRecovery else { return true }
        return now - last >= Self.minFailureInterval
    }
}

extension DataDirectory {
    private var failurePath: String {
        self.identityDirectory + "/" + NodeIdentity.File.damaged
    }

    private func failureRecord(_ files: any FileSystem) throws(FileError) -> DiskFailureRecord? {
        try files.textIfExists(self.failurePath).map { DiskFailureRecord(text: $0) }
    }

    /// Returns the failure that this start must recover from, if any. Blocks.
    ///
    /// - Throws: `NodeError.diskFailing` if it came too soon after a recovery, or `.damaged` if it
    ///   is final.
    package func pendingFailure(
        at now: Timestamp, _ files: any FileSystem
    ) throws -> DiskFailureRecord? {
        guard let note = try self.failureRecord(files), note.state != .recovered else { return nil }
        guard note.state != .final else {
            throw NodeError.damaged(directory: self.directory, reason: note.reason)
        }
        guard note.mayRecover(at: now) else {
            throw NodeError.diskFailing(
                directory: self.directory, reason: note.reason, note: self.failurePath)
        }
        return note
    }

    /// Records that the recovery from a failure is complete and durable. Blocks.
    package func markRecovered(
        _ note: DiskFailureRecord, at now: Timestamp, _ files: any FileSystem
    ) throws {
        let recovered = DiskFailureRecord(.recovered, lastRecovery: now, reason: note.reason)
        try files.replace(self.failurePath, with: Array(recovered.text.utf8))
    }

    /// Records why the process is exiting, for the next start. A full disk isn't a failure and
    /// isn't recorded. Write errors are ignored, because the process exits either way.
    package func recordExit(_ status: Int32, _ reason: String, _ files: any FileSystem) {
        guard status != MetaSettings.diskFullStatus else { return }
        do {
            let lastRecovery = try self.failureRecord(files)?.lastRecovery
            let state: DiskFailureRecord.State =
                status == MetaSettings.rolledBackStatus ? .final : .open
            let note = DiskFailureRecord(state, lastRecovery: lastRecovery, reason: reason)
            try files.replace(self.failurePath, with: Array(note.text.utf8))
        } catch { return }
    }
}
