import Consensus
import OrderedStorage
import Primitives

/// Everything that can be read of a group's rows, before any decision.
struct LogSurvey: Sendable {
    enum Row: Sendable {
        case absent(hasEntries: Bool)
        case unreadable(String)
        case read(RaftLogTables.Standing)
    }

    /// Consecutive entries after a known one.
    struct Run: Sendable {
        /// The entry before the first of `entries`.
        var before: LogAnchor
        /// The entries that are not applied.
        var entries: [Entry] = []
        /// The number of consecutive entries, with the applied ones.
        var count = 0
        /// The sizes of all these entries.
        var sizes = LogSizes()
        var end: LogAnchor
        /// Why the run ends before the log does.
        var broken: LogBreak?

        init(from anchor: LogAnchor) {
            self.before = anchor
            self.end = anchor
        }
    }

    let row: Row
    /// The last entry that the state has applied. Zero for a state that cannot be read.
    let applied: LogIndex
    let stateError: String?
    /// The run from the beginning of the log.
    var first: Run
    /// The run from the last applied entry, if `first` does not reach it. Nil unless that entry is
    /// proven by the next one, or by the row as the log's last.
    var behindApplied: Run?
    /// There are entries after the one that the row names as the last.
    var hasEntriesBeyondEnd = false
    /// The store could not read all of its blocks. All good rows have to be moved to another store.
    var isStoreCorrupt = false

    var finding: ReplicaFinding {
        switch self.row {
        case .absent(let hasEntries):
            return hasEntries || self.applied > .zero || self.stateError != nil
                ? .rowMissing : .new
        case .unreadable(let reason):
            return .rowUnreadable(reason)
        case .read(let standing):
            return self.finding(by: standing)
        }
    }

    private func finding(by standing: RaftLogTables.Standing) -> ReplicaFinding {
        let end = standing.last
        if self.hasEntriesBeyondEnd || self.first.end.index == end.index && self.first.end != end {
            return .rowOlderThanLog(end: end.position)
        }
        if let error = self.stateError {
            let isLogComplete = self.first.end == end && standing.truncated == .zero
            return .stateUnreadable(error, isLogComplete: isLogComplete)
        }
        if self.applied > end.index {
            return .rowOlderThanState(end: end.position, applied: self.applied)
        }
        if self.applied < standing.truncated.index {
            return .stateBehindLog(applied: self.applied, begins: standing.truncated.position)
        }
        guard let broken = self.first.broken else { return .whole }
        if self.first.end.index >= self.applied {
            return .entriesLost(
                broken, held: self.first.end.position, end: end.position)
        }
        guard let run = self.behindApplied else {
            return .stateAheadOfLog(broken, applied: self.applied)
        }
        guard let second = run.broken else {
            return .historyLost(broken, applied: self.applied)
        }
        return .entriesLost(second, held: run.end.position, end: end.position)
    }

    /// The run with which the replica continues.
    var kept: Run { self.behindApplied ?? self.first }
}

extension RaftLogTables {
    /// Reads everything that can be read of a group's rows. Blocking.
    ///
    /// - Throws: faults that are no sign of damage: a device that does not answer, or a store that
    ///   is closed.
    func survey(
        _ group: GroupID, applied: LogIndex, stateError: String?
    ) throws(StoreError) -> LogSurvey {
        let row = try self.row(of: group)
        guard case .read(let standing) = row else {
            return LogSurvey(
                row: row, applied: applied, stateError: stateError, first: .init(from: .zero))
        }
        let applied = stateError == nil ? applied : .zero
        var survey = LogSurvey(
            row: row, applied: applied, stateError: stateError,
            first: .init(from: standing.truncated))
        survey.hasEntriesBeyondEnd = try self.hasEntries(of: group, behind: standing.last.index)
        let isFirstCorrupt = try self.read(
            &survey.first, of: group, through: standing.last, applied: applied)
        var isSecondCorrupt = false
        if survey.first.end.index < applied, applied <= standing.last.index {
            (survey.behindApplied, isSecondCorrupt) = try self.run(
                fromApplied: applied, of: group, through: standing.last)
        }
        survey.isStoreCorrupt = isFirstCorrupt || isSecondCorrupt
        return survey
    }

    private func row(of group: GroupID) throws(StoreError) -> LogSurvey.Row {
        do throws(Failure) {
            if let standing = try self.standing(of: group) { return .read(standing) }
        } catch {
            switch error {
            case .damaged(_, let reason), .store(.corrupt(let reason)): return .unreadable(reason)
            case .store(let failure): throw failure
            }
        }
        return .absent(hasEntries: try self.hasEntries(of: group, behind: .zero))
    }

    private func hasEntries(of group: GroupID, behind index: LogIndex) throws(StoreError) -> Bool {
        let range = KeyRange(
            start: Self.key(group, index.next), end: KeyRange(prefix: Self.key(group)).end)
        do throws(StoreError) {
            return try self.store.scan(Self.log, range).next() != nil
        } catch {
            // Rows that cannot be read prove nothing.
            guard case .corrupt = error else { throw error }
            return false
        }
    }

    /// Extends a run to the end of the log, or to the first entry that is not good. Returns whether
    /// the store was the reason to end.
    private func read(
        _ run: inout LogSurvey.Run, of group: GroupID, through last: LogAnchor, applied: LogIndex
    ) throws(StoreError) -> Bool {
        guard run.end.index < last.index else { return false }
        let cursor = self.store.scan(
            Self.log,
            KeyRange(
                start: Self.key(group, run.end.index.next),
                end: Self.key(group, last.index.next)))
        while run.end.index < last.index {
            let index = run.end.index.next
            func end(_ cause: LogBreak.Cause) { run.broken = LogBreak(index: index, cause: cause) }
            do throws(Failure) {
                guard let entry = try self.next(cursor, group), entry.index == index else {
                    end(.missing)
                    return false
                }
                guard entry.follows(run.end) else {
                    end(.strange)
                    return false
                }
                run.end = entry.anchor
                run.count += 1
                run.sizes.append([entry])
                if index <= applied { run.before = entry.anchor } else { run.entries.append(entry) }
            } catch {
                switch error {
                case .damaged(_, let reason):
                    end(.unreadable(reason))
                    return false
                case .store(.corrupt(let reason)):
                    end(.unreadable(reason))
                    return true
                case .store(let failure): throw failure
                }
            }
        }
        return false
    }

    /// The run that begins with the last applied entry. Nil when nothing proves that entry.
    private func run(
        fromApplied applied: LogIndex, of group: GroupID, through last: LogAnchor
    ) throws(StoreError) -> (LogSurvey.Run?, isStoreCorrupt: Bool) {
        if applied == last.index { return (LogSurvey.Run(from: last), false) }
        let anchor: LogAnchor?
        do throws(Failure) { anchor = try self.anchor(of: applied, in: group) } catch {
            switch error {
            case .damaged: return (nil, false)
            case .store(.corrupt): return (nil, true)
            case .store(let failure): throw failure
            }
        }
        guard let anchor else { return (nil, false) }
        var run = LogSurvey.Run(from: anchor)
        let isStoreCorrupt = try self.read(&run, of: group, through: last, applied: applied)
        return (run.count > 0 ? run : nil, isStoreCorrupt)
    }
}
