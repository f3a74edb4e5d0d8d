import Consensus
import OrderedStorage
import Primitives

/// Restores replicas at a start.
extension RaftLogTables {
    /// A replica as its rows describe it, after damage was handled.
    package struct Restored: Sendable {
        package let finding: ReplicaFinding
        /// The rows once `repairs` is written. Without meaning for a dead replica.
        package var standing: Standing
        package let log: RestoredLog
        /// Written and synced before the replica starts, so that another start finds the same.
        package let repairs: WriteBatch
        /// The store cannot read all of its blocks, and would fail when it moves them. All good
        /// rows have to be moved to a new store.
        package let isStoreCorrupt: Bool
        /// The sizes of the entries that are kept.
        let logSizes: LogSizes
    }

    /// Reads and verifies a group's log, and decides how the replica continues. Damage is part of
    /// the result and not an error. Blocking.
    ///
    /// - Parameters:
    ///   - applied: the last entry that the state holds durably. Entries up to it are verified but
    ///     not returned.
    ///   - stateError: why the state cannot be read. Nil when it can.
    /// - Throws: faults that are no sign of damage.
    package func restore(
        _ group: GroupID, applied: LogIndex, stateError: String? = nil
    ) throws(StoreError) -> Restored {
        let survey = try self.survey(group, applied: applied, stateError: stateError)
        let finding = survey.finding
        guard case .read(let standing) = survey.row else {
            return Restored(
                finding: finding, standing: .initial, log: .empty, repairs: WriteBatch(),
                isStoreCorrupt: false, logSizes: LogSizes())
        }
        var repaired = standing
        var repairs = WriteBatch()
        var log = RestoredLog(
            truncated: standing.truncated, before: survey.first.before,
            entries: survey.first.entries)
        switch finding {
        case .new, .whole, .rowMissing, .rowUnreadable, .rowOlderThanLog, .rowOlderThanState:
            break
        case .historyLost, .entriesLost:
            log = Self.keep(survey.kept, of: group, &repaired, &repairs)
        case .stateUnreadable(_, isLogComplete: true):
            repaired.stateGeneration += 1
            Self.put(repaired, of: group, to: &repairs)
        case .stateAheadOfLog, .stateBehindLog, .stateUnreadable(_, isLogComplete: false):
            Self.addReset(
                Reset(beginningAnew: standing.hardState, from: standing.last.position),
                of: group, &repaired, to: &repairs)
            log = .empty
        }
        return Restored(
            finding: finding, standing: repaired, log: log, repairs: repairs,
            isStoreCorrupt: survey.isStoreCorrupt, logSizes: survey.kept.sizes)
    }

    /// Adds to a batch that only this run of the log is left, and where the log had ended.
    private static func keep(
        _ run: LogSurvey.Run, of group: GroupID, _ standing: inout Standing,
        _ repairs: inout WriteBatch
    ) -> RestoredLog {
        let end = KeyRange(prefix: Self.key(group)).end
        repairs.delete(
            Self.log, in: KeyRange(start: Self.key(group, run.end.index.next), end: end))
        let isWhole = run.end == standing.last
        let former = standing.hardState
        standing.hardState = HardState(
            term: former.term, vote: former.vote, commit: min(former.commit, run.end.index),
            remembered: isWhole
                ? former.remembered
                : max(former.remembered ?? .zero, standing.last.position))
        standing.last = run.end
        if run.end.index.rawValue - UInt64(run.count) > standing.truncated.index.rawValue {
            // Behind the last applied entry: what is before it has no way back to the beginning.
            repairs.delete(
                Self.log,
                in: KeyRange(start: Self.key(group), end: Self.key(group, run.before.index.next)))
            standing.truncated = run.before
        }
        Self.put(standing, of: group, to: &repairs)
        return RestoredLog(
            truncated: standing.truncated, before: run.before, entries: run.entries)
    }
}
