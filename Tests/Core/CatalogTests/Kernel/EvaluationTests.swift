import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct EvaluationTests {
    private final class FailingReader: OrderedReader {
        let base: any OrderedReader

        init(_ base: any OrderedReader) { self.base = base }

        func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
            guard family != CatalogFamilies.heads else { throw .corrupt("bad block") }
            return try self.base.get(family, key)
        }

        func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
            self.base.scan(family, range)
        }
    }

    /// Returns a group in which the head of the object `bad` doesn't decode.
    private func groupWithBadRow() throws -> CatalogGroup {
        let group = try CatalogGroup.withBucket()
        var damage = WriteBatch()
        for case .put(CatalogFamilies.heads, let key, _) in try group.apply([
            group.command(put("bad"))
        ]).batch.changes { damage.put(CatalogFamilies.heads, key, [255]) }
        try group.store.write(damage, .unlogged)
        return group
    }

    @Test func `a command that reads an invalid row is refused alone, and its neighbours run`()
        throws
    {
        let group = try self.groupWithBadRow()
        var proposals = ["a", "b", "bad", "c"].map { [group.command(put($0))] }[...]
        var entries: [[CommandResult]] = []
        while !proposals.isEmpty {
            let evaluation = try group.catalog.evaluate(
                Array(proposals), at: group.index.next, clock: ClockReading(steady: group.time),
                reading: group.store)
            try group.apply(payload: evaluation.payload)
            entries.append(evaluation.results)
            proposals = proposals.dropFirst(evaluation.results.count)
        }
        expectEqual(entries.map(\.count), [2, 1, 1])
        expectEqual(entries[1], [.refused(.invalidRow)])
        for name in ["a", "b", "c"] { #expect(try group.view.head(key(name), in: photos) != nil) }
    }

    @Test func `a refusal is logged, so that a delayed duplicate can't succeed`() throws {
        let group = try self.groupWithBadRow()
        let command = group.command(put("bad"))
        try expectEqual(group.apply([command]).results, [.refused(.invalidRow)])
        var repair = WriteBatch()
        repair.delete(CatalogFamilies.heads, in: .all)
        try group.store.write(repair, .unlogged)
        try expectEqual(group.apply([command]).results, [.refused(.invalidRow)])
    }

    @Test func `a failure of the leader's disk isn't blamed on the command`() throws {
        let group = try CatalogGroup.withBucket()
        #expect(throws: StoreError.corrupt("bad block")) {
            try group.catalog.evaluate(
                [[group.command(put("a"))]], at: group.index.next,
                clock: ClockReading(steady: group.time),
                reading: FailingReader(group.store))
        }
    }

    @Test func `adopting all slots fits into one entry`() throws {
        let all = SlotRange(first: Slot(rawValue: 0), last: Slot(rawValue: .max))
        let result = try CatalogGroup().apply(operation: AdoptSlots(slots: all, epoch: Epoch(1)))
        #expect(result?.read(as: AdoptSlots.Outcome.self) != nil)
    }

    @Test func `an entry of an unknown format is an error, and is never skipped`() throws {
        let group = try CatalogGroup.withBucket()
        #expect(throws: StoreError.self) { try group.apply(payload: [250]) }
    }

    @Test func `an entry survives a round trip`() throws {
        var batch = WriteBatch()
        batch.put(CatalogFamilies.heads, [1], [2, 3])
        batch.delete(CatalogFamilies.manifests, [4])
        batch.delete(CatalogFamilies.rows, in: KeyRange(start: [5], end: [6]))
        let name = bucketName("abc")
        let slots = SlotRange(first: Slot(rawValue: 1), last: Slot(rawValue: 2))
        let entry = RowEntry(
            time: Timestamp(milliseconds: 7), batch: batch,
            invalidations: [
                .object(name, key("k")), .bucket(name), .drive(name), .access(name), .urlKeys,
                .slots(slots), .file(DriveItem(.root, in: name)), .allFiles(name),
            ])
        try expectEqual(RowEntry(decoding: entry.encoded), entry)
    }
}
