import Consensus
import MetaNode
import OrderedStorage
import Primitives
import TestSupport
import Testing

/// Recovery of a damaged replica. By default the log has five entries of term 1.
@Suite struct RestoreTests {
    private static func position(_ index: UInt64) -> LogPosition {
        LogPosition(term: Term(1), index: LogIndex(index))
    }

    private static func missing(_ index: UInt64) -> LogBreak {
        LogBreak(index: LogIndex(index), cause: .missing)
    }

    /// The lost entries, the applied index, the expected finding and the entries that are kept.
    struct Case: Sendable, CustomTestStringConvertible {
        let dropped: [UInt64]
        let applied: UInt64
        let finding: ReplicaFinding
        let verdict: ReplicaVerdict
        let kept: ClosedRange<UInt64>?

        var testDescription: String { "without \(self.dropped), applied \(self.applied)" }
    }

    private static func lost(from index: UInt64, held: UInt64) -> ReplicaFinding {
        .entriesLost(
            Self.missing(index), held: held == 0 ? .zero : Self.position(held),
            end: Self.position(5))
    }

    static let cases: [Case] = [
        Case(dropped: [], applied: 0, finding: .intact, verdict: .healthy, kept: 1...5),
        Case(dropped: [], applied: 5, finding: .intact, verdict: .healthy, kept: nil),
        // The end is gone.
        Case(
            dropped: [5], applied: 0, finding: Self.lost(from: 5, held: 4), verdict: .recovering,
            kept: 1...4),
        Case(
            dropped: [4, 5], applied: 3, finding: Self.lost(from: 4, held: 3),
            verdict: .recovering, kept: nil),
        // A gap makes the entries after it unusable.
        Case(
            dropped: [3], applied: 1, finding: Self.lost(from: 3, held: 2), verdict: .recovering,
            kept: 2...2),
        Case(
            dropped: [1], applied: 0, finding: Self.lost(from: 1, held: 0), verdict: .recovering,
            kept: nil),
        // The lost entries were applied, and the next entry confirms the last applied one.
        Case(
            dropped: [1, 2], applied: 3,
            finding: .historyLost(Self.missing(1), applied: LogIndex(3)), verdict: .healthy,
            kept: 4...5),
        // Or the metadata confirms it as the last entry.
        Case(
            dropped: [4, 5], applied: 5,
            finding: .historyLost(Self.missing(4), applied: LogIndex(5)), verdict: .healthy,
            kept: nil),
        // Losses before and after the applied index.
        Case(
            dropped: [1, 5], applied: 3, finding: Self.lost(from: 5, held: 4),
            verdict: .recovering, kept: 4...4),
        // Nothing confirms the last applied entry.
        Case(
            dropped: [3], applied: 3,
            finding: .stateAheadOfLog(Self.missing(3), applied: LogIndex(3)),
            verdict: .rebuilding, kept: nil),
        Case(
            dropped: [2, 4], applied: 3,
            finding: .stateAheadOfLog(Self.missing(2), applied: LogIndex(3)),
            verdict: .rebuilding, kept: nil),
        Case(
            dropped: [], applied: 6,
            finding: .rowOlderThanState(end: Self.position(5), applied: LogIndex(6)),
            verdict: .dead, kept: nil),
    ]

    @Test(arguments: Self.cases)
    func `the lost entries determine the verdict`(_ test: Case) throws {
        let (log, entries) = try FormatLog.holding(5, commit: 5)
        for index in test.dropped { try log.drop(index) }
        let restored = try log.restored(applied: test.applied)
        expectEqual(restored.finding, test.finding)
        expectEqual(restored.finding.verdict, test.verdict)
        let kept = test.kept.map { Array(entries[Int($0.lowerBound - 1)..<Int($0.upperBound)]) }
        expectEqual(restored.log.entries, kept ?? [])
        guard test.verdict != .dead else { return }

        // A replica that may have acknowledged a lost entry remembers where its log ended.
        let remembers = test.verdict == .recovering || test.verdict == .rebuilding
        #expect(restored.metadata.hardState.recoveryTarget == (remembers ? Self.position(5) : nil))
        expectEqual(restored.metadata.hardState.term, Term(1))
        expectEqual(restored.metadata.hardState.vote, NodeID(1))
        #expect(restored.metadata.stateGeneration == (test.verdict == .rebuilding ? 1 : 0))
        let applied = test.verdict == .rebuilding ? 0 : test.applied
        expectEqual(restored.log.before.index, LogIndex(applied))
        try self.expectLasting(restored, applied: applied, in: log)
    }

    /// A second start, after the repairs, finds nothing more to repair, and the same replica.
    private func expectLasting(
        _ restored: RaftLogTables.Restored, applied: UInt64, in log: FormatLog
    ) throws {
        try log.store.write(restored.repairs, .synced)
        let again = try log.restored(applied: applied)
        expectEqual(again.finding, .intact)
        #expect(again.repairs.isEmpty)
        expectEqual(again.metadata, restored.metadata)
        expectEqual(again.log, restored.log)
        _ = RaftReplica(
            settings: RaftSettings(node: NodeID(1), voters: [NodeID(1)], seed: 1),
            hardState: again.metadata.hardState, log: again.log, applied: LogIndex(applied))
    }

    @Test func `the remembered end survives further losses until it is reached`() throws {
        let (log, _) = try FormatLog.holding(5)
        try log.drop(4)
        let first = try log.restored()
        try log.store.write(first.repairs, .synced)
        try log.drop(2)
        let second = try log.restored()
        expectEqual(second.metadata.last.position, Self.position(1))
        expectEqual(second.metadata.hardState.recoveryTarget, Self.position(5))
        try self.expectLasting(second, applied: 0, in: log)
    }

    @Test func `a state that ends before its log starts is rebuilt`() throws {
        var (log, entries) = try FormatLog.holding(5)
        try log.truncate(through: entries[2].anchor)
        try expectNil(log.damage(applied: 3))
        let restored = try log.restored(applied: 2)
        expectEqual(
            restored.finding, .stateBehindLog(applied: LogIndex(2), begins: Self.position(3)))
        expectEqual(restored.metadata.hardState.recoveryTarget, Self.position(5))
        expectEqual(restored.metadata.truncated, .zero)
        try self.expectLasting(restored, applied: 0, in: log)
    }

    @Test func `an unreadable state is rebuilt from a complete log`() throws {
        var (log, entries) = try FormatLog.holding(5)
        let complete = try log.restored(stateError: "bad block")
        expectEqual(complete.finding.verdict, .healthy)
        expectEqual(complete.log.entries, entries)
        expectEqual(complete.metadata.stateGeneration, 1)
        expectNil(complete.metadata.hardState.recoveryTarget)

        try log.truncate(through: entries[0].anchor)
        let truncated = try log.restored(stateError: "bad block")
        expectEqual(truncated.finding, .stateUnreadable("bad block", isLogComplete: false))
        expectEqual(truncated.finding.verdict, .rebuilding)
        expectEqual(truncated.metadata.hardState.recoveryTarget, Self.position(5))
        try self.expectLasting(truncated, applied: 0, in: log)
    }

    // MARK: Votes that may be forgotten

    @Test func `without the row of term and vote the replica is dead`() throws {
        let (log, _) = try FormatLog.holding(5)
        let key = RaftLogTables.key(FormatLog.group)
        let row = try log.hardRow
        try log.change { $0.delete(RaftLogTables.hard, key) }
        try expectEqual(log.damage(), .rowMissing)
        try expectEqual(log.damage(applied: 2), .rowMissing)
        try log.change { $0.put(RaftLogTables.hard, key, Array(row.dropLast())) }
        let finding = try #require(try log.damage())
        guard case .rowUnreadable = finding else {
            Issue.record("\(finding)")
            return
        }
        expectEqual(finding.verdict, .dead)
    }

    @Test func `metadata older than its log makes the replica dead`() throws {
        var (log, entries) = try FormatLog.holding(5)
        let old = try log.hardRow
        let key = RaftLogTables.key(FormatLog.group)
        try log.write(FormatLog.entries(1, after: entries[4].anchor, term: 1))
        try log.change { $0.put(RaftLogTables.hard, key, old) }
        try expectEqual(log.damage(), .rowOlderThanLog(end: Self.position(5)))

        // The same length, and another history.
        (log, entries) = try FormatLog.holding(5)
        try log.write(
            FormatLog.entries(1, after: entries[3].anchor, term: 2),
            HardState(term: Term(2), vote: nil, commit: .zero))
        try log.change { $0.put(RaftLogTables.hard, key, old) }
        try expectEqual(log.damage(), .rowOlderThanLog(end: Self.position(5)))
    }

    @Test func `the message names the entries and the consequence`() {
        let finding = Self.lost(from: 4, held: 3)
        expectEqual(
            finding.description,
            "entry 4 is missing; the log is valid through 1/3 but ended at 1/5: until the "
                + "leader has resent the rest, this replica will not lead, and will vote only for "
                + "candidates whose log reaches that far")
    }
}
