import Consensus
import OrderedStorage
import Primitives

/// Everything that could be read of a group's log at startup, from which its `finding` follows.
///
/// Damage to entries that were already applied loses nothing, but damage to later ones may lose a
/// write that this replica has acknowledged. To tell them apart, the log is read in up to two runs:
/// from its start, and again from the applied entry if the first ends before that.
///
/// For example, the log has entries 1 to 100, and 60 are applied. If entry 20 is corrupt, the
/// second run has 61 to 100, and the finding is `historyLost`. If entry 80 is, the first run ends
/// at 79, and the finding is `entriesLost`. `ReplicaFinding` lists the remedies.
struct LogSurvey: Sendable {
    enum Row: Sendable {
        case absent(hasEntries: Bool)
        case unreadable(String)
        case read(RaftLogTables.Metadata)
    }

    /// Consecutive valid entries that follow a known anchor.
    struct Run: Sendable {
        /// The entry before the first of `entries`.
        var before: LogAnchor
        /// The entries that have not been applied.
        var entries: [Entry] = []
        /// The number of entries, including applied ones.
        var count = 0
        var sizes = LogSizes()
        var end: LogAnchor
        /// Why the run ends before the log does, if it does.
        var broken: LogBreak?

        init(from anchor: LogAnchor) {
            self.before = anchor
            self.end = anchor
        }
    }

    let row: Row
    /// The state's applied index, or zero if the state is unreadable.
    let applied: LogIndex
    let stateError: String?
    /// The run from the start of the log.
    var first: Run
    /// The run from the applied entry, if `first` does not reach it. `nil` unless the next entry or
    /// the metadata confirms that entry.
    var afterApplied: Run?
    /// Whether entries exist after the last one that the metadata records.
    var hasEntriesBeyondEnd = false
    /// Whether the store has corrupt blocks, so that its valid rows must move to a new one.
    var isStoreCorrupt = false

    var finding: ReplicaFinding {
        switch self.row {
        case .absent(let hasEntries):
            // Any trace of an earlier replica means that it may have voted. Starting as a new one
            // could then give a second vote in the same term.
            return hasEntries || self.applied > .zero || self.stateError != nil
                ? .rowMissing : .new
        case .unreadable(let reason):
            return .rowUnreadable(reason)
        case .read(let metadata):
            return self.finding(by: metadata)
        }
    }

    private func finding(by metadata: RaftLogTables.Metadata) -> ReplicaFinding {
        let end = metadata.last
        // The row and the entries are written in one batch. If the log goes further or ends in
        // another entry, the row is stale, and so may be its term and vote.
        if self.hasEntriesBeyondEnd || self.first.end.index == end.index && self.first.end != end {
            return .rowOlderThanLog(end: end.position)
        }
        if let error = self.stateError {
            // Only a log that begins at index 1 and has no gap can rebuild the state.
            let isLogComplete = self.first.end == end && metadata.truncated == .zero
            return .stateUnreadable(error, isLogComplete: isLogComplete)
        }
        if self.applied > end.index {
            return .rowOlderThanState(end: end.position, applied: self.applied)
        }
        if self.applied < metadata.truncated.index {
            return .stateBehindLog(applied: self.applied, begins: metadata.truncated.position)
        }
        guard let broken = self.first.broken else { return .intact }
        if self.first.end.index >= self.applied {
            return .entriesLost(
                broken, held: self.first.end.position, end: end.position)
        }
        guard let run = self.afterApplied else {
            return .stateAheadOfLog(broken, applied: self.applied)
        }
        guard let second = run.broken else {
            return .historyLost(broken, applied: self.applied)
        }
        return .entriesLost(second, held: run.end.position, end: end.position)
    }

    /// The run that the replica keeps.
    var kept: Run { self.afterApplied ?? self.first }
}

extension RaftLogTables {
    /// Reads as much of a group's log as possible. Blocking.
    ///
    /// - Throws: `StoreError` for failures other than corruption, such as a device error.
    func survey(
        _ group: GroupID, applied: LogIndex, stateError: String?
    ) throws(StoreError) -> LogSurvey {
        let row = try self.row(of: group)
        guard case .read(let metadata) = row else {
            return LogSurvey(
                row: row, applied: applied, stateError: stateError, first: .init(from: .zero))
        }
        let applied = stateError == nil ? applied : .zero
        var survey = LogSurvey(
            row: row, applied: applied, stateError: stateError,
            first: .init(from: metadata.truncated))
        survey.hasEntriesBeyondEnd = try self.hasEntries(of: group, after: metadata.last.index)
        let isFirstCorrupt = try self.read(
            &survey.first, of: group, through: metadata.last, applied: applied)
        var isSecondCorrupt = false
        if survey.first.end.index < applied, applied <= metadata.last.index {
            (survey.afterApplied, isSecondCorrupt) = try self.run(
                fromApplied: applied, of: group, through: metadata.last)
        }
        survey.isStoreCorrupt = isFirstCorrupt || isSecondCorrupt
        return survey
    }

    private func row(of group: GroupID) throws(StoreError) -> LogSurvey.Row {
        do throws(Failure) {
            if let metadata = try self.metadata(of: group) { return .read(metadata) }
        } catch {
            switch error {
            case .damaged(_, let reason), .store(.corrupt(let reason)): return .unreadable(reason)
            case .store(let failure): throw failure
            }
        }
        return .absent(hasEntries: try self.hasEntries(of: group, after: .zero))
    }

    private func hasEntries(of group: GroupID, after index: LogIndex) throws(StoreError) -> Bool {
        let range = KeyRange(
            start: Self.key(group, index.next), end: KeyRange(prefix: Self.key(group)).end)
        do throws(StoreError) {
            return try self.store.scan(Self.log, range).next() != nil
        } catch {
            // Unreadable rows prove nothing.
            guard case .corrupt = error else { throw error }
            return false
        }
    }

    /// Extends a run to the end of the log or the first invalid entry. Returns whether a corrupt
    /// block ended it.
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
                    end(.chainMismatch)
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

    /// Returns the run that starts at the applied entry, or `nil` if nothing confirms that entry.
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
        // The applied entry counts only if the next one continues its chain hash.
        return (run.count > 0 ? run : nil, isStoreCorrupt)
    }
}
