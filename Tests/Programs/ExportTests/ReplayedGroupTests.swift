import Catalog
import Consensus
import Export
import MetaNode
import OrderedStorage
import Primitives
import Testing

struct ReplayedGroupTests {
    private static let group = GroupID(1)

    /// Returns a log whose entries have these terms.
    private func entries(_ terms: UInt64...) -> [Entry] {
        terms.reduce(into: []) { entries, term in
            entries.append(
                Entry(
                    after: entries.last?.anchor ?? .zero, term: Term(term), kind: .noop, payload: []
                ))
        }
    }

    /// Stores entries, none of which is known to be committed, and then loses some.
    private func log(_ entries: [Entry], without lost: [UInt64] = []) throws -> RaftLogTables {
        let store = MemoryStore(families: RaftLogTables.options.families)
        var (batch, metadata) = (WriteBatch(), RaftLogTables.Metadata.initial)
        let write = LogWrite(
            entries: entries, hardState: nil, messages: [], token: WriteToken(number: 1))
        RaftLogTables.add(write, of: Self.group, &metadata, to: &batch)
        for index in lost {
            batch.delete(RaftLogTables.log, RaftLogTables.key(Self.group, LogIndex(index)))
        }
        try store.write(batch, .unlogged)
        return RaftLogTables(store: store)
    }

    private func state(after entries: some Sequence<Entry>) throws -> MemoryStore {
        let store = MemoryStore(families: CatalogFamilies.all)
        for entry in entries {
            try store.write(
                Catalog(group: Self.group).apply(entry, reading: store).batch, .unlogged)
        }
        return store
    }

    @Test func `the whole log is applied, and the stored state doesn't change`() throws {
        let entries = self.entries(1, 1, 2, 2)
        let state = try self.state(after: entries[..<2])
        let replayed = ReplayedGroup(Self.group, states: [state], logs: [try self.log(entries)])
        #expect(try CatalogView(replayed.state).applied()?.index == LogIndex(4))
        #expect(replayed.shortfall == nil)
        #expect(try CatalogView(state).applied()?.index == LogIndex(2))
    }

    @Test func `the replay stops at a lost entry, and says so`() throws {
        let entries = self.entries(1, 1, 1, 1)
        let replayed = ReplayedGroup(
            Self.group, states: [], logs: [try self.log(entries, without: [3])])
        #expect(replayed.position == entries[1].position)
        #expect(replayed.shortfall == "its log ended at entry 4, but entry 3 is lost")
    }

    @Test func `lost entries that were already applied cost nothing`() throws {
        let entries = self.entries(1, 1, 1, 1)
        let replayed = ReplayedGroup(
            Self.group, states: [try self.state(after: entries[..<2])],
            logs: [try self.log(entries, without: [1, 2])])
        #expect(replayed.position == entries[3].position)
        #expect(replayed.shortfall == nil)
    }

    @Test func `one replica's log fills the gaps of another`() throws {
        let entries = self.entries(1, 1, 1, 1)
        let logs = [try self.log(entries, without: [2]), try self.log(Array(entries[..<3]))]
        #expect(ReplayedGroup(Self.group, states: [], logs: logs).position == entries[3].position)
    }

    @Test func `a longer log of an earlier term is not the newest`() throws {
        let (old, new) = (self.entries(1, 1, 1, 1), self.entries(1, 2))
        let replayed = ReplayedGroup(
            Self.group, states: [], logs: [try self.log(old), try self.log(new)])
        #expect(replayed.position == new[1].position)
        #expect(replayed.shortfall == nil)
    }

    @Test func `an older intact state is preferred if the log brings it as far`() throws {
        let entries = self.entries(1, 1, 1)
        let (newer, older) = (try self.state(after: entries), try self.state(after: entries[..<1]))
        var batch = WriteBatch()
        batch.put(CatalogFamilies.heads, [0xff], [1])
        for state in [newer, older] { try state.write(batch, .unlogged) }
        let replayed = ReplayedGroup(
            Self.group, states: [DamagedReader(newer, bad: KeyRange(prefix: [0xff])), older],
            logs: [try self.log(entries, without: [1])])
        #expect(replayed.position == entries[2].position)
        #expect(try replayed.state.get(CatalogFamilies.heads, [0xff]) == [1])
    }
}
