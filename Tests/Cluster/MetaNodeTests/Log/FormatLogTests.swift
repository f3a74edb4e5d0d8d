import Consensus
import MetaNode
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct FormatLogTests {
    @Test func `the encoding of a log's rows is stable`() throws {
        var log = FormatLog()
        let first = Entry(
            term: Term(2), index: LogIndex(1), kind: .noop, payload: [],
            chain: 0x0102_0304_0506_0708)
        let second = Entry(
            term: Term(2), index: LogIndex(2), kind: .command, payload: [0xaa, 0xbb], chain: 0xff)
        try log.write(
            [first, second],
            HardState(
                term: Term(5), vote: NodeID(2), commit: LogIndex(3),
                recoveryTarget: LogPosition(term: Term(5), index: LogIndex(7))))
        expectEqual(
            RaftLogTables.key(FormatLog.group, LogIndex(2)), [0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 2])
        expectEqual(
            Hex.encode(try log.row(1)),
            "01" + "0200000000000000" + "00" + "0807060504030201"
                + "00000000")
        expectEqual(
            Hex.encode(try log.row(2)),
            "01" + "0200000000000000" + "01" + "ff00000000000000"
                + "02000000" + "aabb")

        try log.truncate(
            through: LogAnchor(
                position: LogPosition(term: Term(4), index: LogIndex(1)),
                chain: 0x1122_3344_5566_7788))
        expectEqual(
            Hex.encode(try log.hardRow),
            "01" + "0500000000000000" + "0102000000" + "0300000000000000"
                + "01" + "0500000000000000" + "0700000000000000"
                + "0400000000000000" + "0100000000000000" + "8877665544332211"
                + "0200000000000000" + "0200000000000000" + "ff00000000000000"
                + "0000000000000000" + "00" + "00" + "d6674b5d")
    }

    @Test func `a log that was never written is empty`() throws {
        let (metadata, log) = try FormatLog().restore()
        expectEqual(metadata, .initial)
        expectEqual(log, .empty)
    }

    @Test(arguments: [0, 1, 4, 5] as [UInt64])
    func `an intact log is restored without its applied entries`(applied: UInt64) throws {
        let (log, entries) = try FormatLog.holding(5, commit: 2)
        let (metadata, restored) = try log.restore(applied: applied)
        expectEqual(metadata, log.metadata)
        expectEqual(metadata.last, entries[4].anchor)
        expectEqual(restored.truncated, .zero)
        #expect(restored.before == (applied == 0 ? .zero : entries[Int(applied) - 1].anchor))
        expectEqual(restored.entries, Array(entries.dropFirst(Int(applied))))
    }

    // MARK: Damage

    @Test func `a flipped bit anywhere in an entry's row is damage`() throws {
        let (log, _) = try FormatLog.holding(5)
        let row = try log.row(3)
        for bit in 0..<row.count * 8 {
            var flipped = row
            flipped[bit / 8] ^= 1 << (bit % 8)
            try log.change {
                $0.put(RaftLogTables.log, RaftLogTables.key(FormatLog.group, LogIndex(3)), flipped)
            }
            #expect(try log.damage() != nil, "bit \(bit)")
        }
    }

    @Test func `a flipped bit anywhere in the row of term and vote is damage`() throws {
        let (log, _) = try FormatLog.holding(5)
        let row = try log.hardRow
        for bit in 0..<row.count * 8 {
            var flipped = row
            flipped[bit / 8] ^= 1 << (bit % 8)
            try log.change {
                $0.put(RaftLogTables.hard, RaftLogTables.key(FormatLog.group), flipped)
            }
            #expect(try log.damage() != nil, "bit \(bit)")
        }
    }

    @Test func `a truncated or overlong row is damage`() throws {
        let (log, _) = try FormatLog.holding(5)
        let (entryRow, hardRow) = (try log.row(3), try log.hardRow)
        let entryKey = RaftLogTables.key(FormatLog.group, LogIndex(3))
        for length in 0...entryRow.count where length != entryRow.count {
            try log.change { $0.put(RaftLogTables.log, entryKey, Array(entryRow.prefix(length))) }
            #expect(try log.damage() != nil)
        }
        try log.change { $0.put(RaftLogTables.log, entryKey, entryRow + [0]) }
        #expect(try log.damage() != nil)
        try log.change { $0.put(RaftLogTables.log, entryKey, entryRow) }
        try expectNil(log.damage())

        let hardKey = RaftLogTables.key(FormatLog.group)
        for length in 0..<hardRow.count {
            try log.change { $0.put(RaftLogTables.hard, hardKey, Array(hardRow.prefix(length))) }
            #expect(try log.damage() != nil)
        }
        try log.change { $0.put(RaftLogTables.hard, hardKey, hardRow + [0]) }
        #expect(try log.damage() != nil)
    }

    @Test func `an entry under the wrong key is damage`() throws {
        let (log, _) = try FormatLog.holding(5)
        let other = try log.row(4)
        try log.change {
            $0.put(RaftLogTables.log, RaftLogTables.key(FormatLog.group, LogIndex(3)), other)
        }
        try expectEqual(log.damage(), Self.lost(from: 3, .chainMismatch))
    }

    private static func lost(
        from index: UInt64, _ cause: LogBreak.Cause, of count: UInt64 = 5
    ) -> ReplicaFinding {
        .entriesLost(
            LogBreak(index: LogIndex(index), cause: cause),
            held: LogPosition(term: Term(1), index: LogIndex(index - 1)),
            end: LogPosition(term: Term(1), index: LogIndex(count)))
    }

    @Test func `an entry from another history is damage despite a matching index and term`()
        throws
    {
        var (log, entries) = try FormatLog.holding(2)
        let stranger = FormatLog.entries(1, after: entries[0].anchor, term: 1, payload: [1])
        let next = FormatLog.entries(1, after: stranger[0].anchor, term: 1)
        try log.write(next)
        try expectEqual(log.damage(), Self.lost(from: 3, .chainMismatch, of: 3))
    }

    @Test func `the rows of different groups are independent`() throws {
        let (log, _) = try FormatLog.holding(5)
        for group in [GroupID(2), GroupID(4)] {
            let restored = try log.tables.restore(group, applied: .zero)
            expectEqual(restored.finding, .new)
            expectEqual(restored.metadata, .initial)
            expectEqual(restored.log, .empty)
        }
    }

    // MARK: Replaced suffixes and truncation

    @Test func `a shorter suffix that replaces a longer one leaves nothing of it`() throws {
        var (log, entries) = try FormatLog.holding(9)
        let replacement = FormatLog.entries(2, after: entries[3].anchor, term: 2)
        try log.write(replacement, HardState(term: Term(2), vote: nil, commit: .zero))
        let (metadata, restored) = try log.restore()
        expectEqual(restored.entries, Array(entries.prefix(4)) + replacement)
        expectEqual(metadata.last, replacement.last?.anchor)
        for index in 7...9 {
            let key = RaftLogTables.key(FormatLog.group, LogIndex(UInt64(index)))
            try expectNil(log.store.get(RaftLogTables.log, key))
        }
    }

    @Test func `a truncated log starts after its anchor, and may be empty`() throws {
        var (log, entries) = try FormatLog.holding(5)
        try log.truncate(through: entries[1].anchor)
        var (metadata, restored) = try log.restore(applied: 2)
        expectEqual(
            restored,
            RestoredLog(
                truncated: entries[1].anchor, before: entries[1].anchor,
                entries: Array(entries.dropFirst(2))))
        try log.truncate(through: entries[4].anchor)
        (metadata, restored) = try log.restore(applied: 5)
        expectEqual(
            restored,
            RestoredLog(
                truncated: entries[4].anchor, before: entries[4].anchor, entries: []))
        expectEqual(metadata, log.metadata)
        let cursor = log.store.scan(RaftLogTables.log, .all)
        try expectNil(cursor.next())
        // Appending continues from there.
        let more = FormatLog.entries(1, after: entries[4].anchor, term: 1)
        try log.write(more)
        try expectEqual(log.restore(applied: 5).1.entries, more)
    }

    @Test func `a truncation that comes late changes nothing`() throws {
        var (log, entries) = try FormatLog.holding(5)
        try log.truncate(through: entries[3].anchor)
        let metadata = log.metadata
        try log.truncate(through: entries[1].anchor)
        expectEqual(log.metadata, metadata)
    }

    // MARK: Replicas that begin anew

    @Test func `a reset drops the log, starts after the anchor, and selects the next state`() throws
    {
        var (log, entries) = try FormatLog.holding(5, commit: 4)
        let anchor = FormatLog.entries(4, after: entries[4].anchor, term: 3)[3].anchor
        let replica = RaftReplica(
            settings: RaftSettings(node: NodeID(1), voters: [NodeID(1)], seed: 1),
            hardState: .initial, log: .empty, applied: .zero)
        let restart = try #require(replica.restart(installing: anchor))
        try log.reset(RaftLogTables.Reset(restart))
        let (metadata, restored) = try log.restore(applied: 9)
        expectEqual(metadata, log.metadata)
        expectEqual(metadata.stateGeneration, 1)
        expectEqual(metadata.hardState, restart.hardState)
        expectEqual(metadata.hardState.commit, anchor.index)
        expectEqual(restored, restart.log)
        #expect(try log.damage(applied: 8) != nil, "the old state does not go with the new log")
        try expectEqual(log.tables.allMetadata(), [FormatLog.group: metadata])
    }

    @Test func `a removed replica leaves its term and its vote, and nothing else`() throws {
        var (log, _) = try FormatLog.holding(5, commit: 4)
        let vote = log.metadata.hardState
        let last = log.last.position
        try log.reset(RaftLogTables.Reset(removing: vote, endingAt: last))
        expectEqual(log.metadata.hardState.recoveryTarget, last)
        let (metadata, restored) = try log.restore()
        #expect(metadata.isRemoved && metadata.stateGeneration == 1)
        expectEqual(
            metadata.hardState,
            HardState(term: vote.term, vote: vote.vote, commit: .zero, recoveryTarget: last))
        expectEqual(restored, .empty)
    }

    // MARK: Loads

    private func loaded(_ answer: LoadedEntries) -> (previous: LogAnchor, entries: [Entry])? {
        guard case .entries(let previous, let entries) = answer.outcome else { return nil }
        return (previous, entries)
    }

    @Test func `a load returns exactly the requested range`() throws {
        let (log, entries) = try FormatLog.holding(6)
        for from in 1...6 {
            for through in from...6 {
                let answer = try log.load(UInt64(from), through: UInt64(through))
                #expect(answer.from == LogIndex(UInt64(from)) && answer.peer == NodeID(2))
                let found = try #require(self.loaded(answer))
                #expect(found.previous == (from == 1 ? .zero : entries[from - 2].anchor))
                expectEqual(found.entries, Array(entries[(from - 1)..<through]))
            }
        }
    }

    @Test(arguments: [(0, 1), (1, 1), (35, 1), (36, 2), (70, 2), (71, 3), (1 << 20, 6)])
    func `a load stops at its byte limit, but returns at least one entry`(
        limitBytes: Int, count: Int
    ) throws {
        // Each entry counts 35 bytes.
        let (log, entries) = try FormatLog.holding(6)
        let found = try #require(
            self.loaded(try log.load(1, through: 6, limitBytes: limitBytes)))
        expectEqual(found.entries, Array(entries.prefix(count)))
    }

    @Test func `a load finds its anchor where the log begins, and nothing before`() throws {
        var (log, entries) = try FormatLog.holding(6)
        try log.truncate(through: entries[2].anchor)
        let found = try #require(self.loaded(try log.load(4, through: 6)))
        expectEqual(found.previous, entries[2].anchor)
        expectEqual(found.entries, Array(entries.dropFirst(3)))
        for from in 1...3 as ClosedRange<UInt64> {
            guard case .truncated = try log.load(from, through: 6).outcome else {
                Issue.record("entry \(from) is gone")
                continue
            }
        }
    }

    @Test func `missing entries that were never truncated are damage`() throws {
        let (log, _) = try FormatLog.holding(6)
        try log.change {
            $0.delete(RaftLogTables.log, RaftLogTables.key(FormatLog.group, LogIndex(3)))
        }
        for from in [3, 4] as [UInt64] {
            #expect(throws: RaftLogTables.Failure.self) { try log.load(from, through: 6) }
        }
        try log.change {
            $0.put(RaftLogTables.log, RaftLogTables.key(FormatLog.group, LogIndex(3)), [9])
        }
        #expect(throws: RaftLogTables.Failure.self) { try log.load(2, through: 6) }
        try expectEqual(self.loaded(log.load(1, through: 2))?.entries.count, 2, "it lies behind")
    }

    @Test func `an anchor is that of the entry, or nil where there is none`() throws {
        var (log, entries) = try FormatLog.holding(4)
        try log.truncate(through: entries[1].anchor)
        try expectEqual(log.tables.anchor(of: LogIndex(3), in: FormatLog.group), entries[2].anchor)
        try expectNil(log.tables.anchor(of: LogIndex(2), in: FormatLog.group))
        try expectNil(log.tables.anchor(of: LogIndex(5), in: FormatLog.group))
    }
}
