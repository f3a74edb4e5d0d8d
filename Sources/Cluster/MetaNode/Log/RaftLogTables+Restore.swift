import Consensus
import OrderedStorage
import Primitives

/// Restores replicas at startup.
extension RaftLogTables {
    /// A replica's persistent state, with any damage dealt with.
    package struct Restored: Sendable {
        package let finding: ReplicaFinding
        /// The metadata after `repairs`. Meaningless for a dead replica.
        package var metadata: Metadata
        package let log: RestoredLog
        /// The changes to sync before the replica starts, so that a restart finds the same log.
        package let repairs: WriteBatch
        /// Whether the store has corrupt blocks, so that its valid rows must move to a new one.
        package let isStoreCorrupt: Bool
        let logSizes: LogSizes
    }

    /// Verifies a group's log and decides how the replica continues. Blocking.
    ///
    /// - Parameters:
    ///   - applied: The state's durable applied index. Entries through it are verified but not
    ///     returned.
    ///   - stateError: Why the state is unreadable, if it is.
    /// - Throws: `StoreError` for failures other than corruption, which is reported in the result.
    package func restore(
        _ group: GroupID, applied: LogIndex, stateError: String? = nil
    ) throws(StoreError) -> Restored {
        let survey = try self.survey(group, applied: applied, stateError: stateError)
        let finding = survey.finding
        guard case .read(let metadata) = survey.row else {
            return Restored(
                finding: finding, metadata: .initial, log: .empty, repairs: WriteBatch(),
                isStoreCorrupt: false, logSizes: LogSizes())
        }
        var repaired = metadata
        var repairs = WriteBatch()
        var log = RestoredLog(
            truncated: metadata.truncated, before: survey.first.before,
            entries: survey.first.entries)
        switch finding {
        case .new, .intact, .rowMissing, .rowUnreadable, .rowOlderThanLog, .rowOlderThanState:
            break
        case .historyLost, .entriesLost:
            log = Self.keep(survey.kept, of: group, &repaired, &repairs)
        case .stateUnreadable(_, isLogComplete: true):
            repaired.stateGeneration += 1
            Self.put(repaired, of: group, to: &repairs)
        case .stateAheadOfLog, .stateBehindLog, .stateUnreadable(_, isLogComplete: false):
            Self.addReset(
                Reset(
                    removing: metadata.hardState, endingAt: metadata.last.position, isRemoval: false
                ),
                of: group, &repaired, to: &repairs)
            log = .empty
        }
        return Restored(
            finding: finding, metadata: repaired, log: log, repairs: repairs,
            isStoreCorrupt: survey.isStoreCorrupt, logSizes: survey.kept.sizes)
    }

    /// Adds repairs that keep only `run` and remember where the log had ended.
    private static func keep(
        _ run: LogSurvey.Run, of group: GroupID, _ metadata: inout Metadata,
        _ repairs: inout WriteBatch
    ) -> RestoredLog {
        let end = KeyRange(prefix: Self.key(group)).end
        repairs.delete(
            Self.log, in: KeyRange(start: Self.key(group, run.end.index.next), end: end))
        let isComplete = run.end == metadata.last
        let former = metadata.hardState
        metadata.hardState = HardState(
            term: former.term, vote: former.vote, commit: min(former.commit, run.end.index),
            recoveryTarget: isComplete
                ? former.recoveryTarget
                : max(former.recoveryTarget ?? .zero, metadata.last.position))
        metadata.last = run.end
        if run.end.index.rawValue - UInt64(run.count) > metadata.truncated.index.rawValue {
            // The run starts at the applied entry, so drop the broken prefix before it.
            repairs.delete(
                Self.log,
                in: KeyRange(start: Self.key(group), end: Self.key(group, run.before.index.next)))
            metadata.truncated = run.before
        }
        Self.put(metadata, of: group, to: &repairs)
        return RestoredLog(
            truncated: metadata.truncated, before: run.before, entries: run.entries)
    }
}
