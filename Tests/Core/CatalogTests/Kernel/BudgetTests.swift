import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct BudgetTests {
    private static func deep(_ top: String, _ depth: Int) -> ItemPath {
        path(top + String(repeating: "/d", count: depth - 1))
    }

    /// Returns every row, except for stored results and the digest that covers them.
    private func rows(of world: DriveWorld) throws -> [KeyValue] {
        // The results of commands, and the applied position.
        let skipped: [UInt8] = [0x22, 0x01]
        return try CatalogFamilies.all.flatMap { family in
            let cursor = world.group.store.scan(family, .all)
            var rows: [KeyValue] = []
            while let row = try cursor.next() {
                if family != CatalogFamilies.rows || !skipped.contains(row.key[0]) {
                    rows.append(row)
                }
            }
            return rows
        }
    }

    /// Applies a command between two others that use the same cached folders and counters.
    private func apply(
        _ make: (DriveWorld) throws -> any Command
    ) throws -> (result: CommandResult, rows: [KeyValue]) {
        let world = try DriveWorld()
        let commands = [
            world.put(path("a/before"), createsParents: true), try make(world),
            world.put(path("a/after")),
        ].map { world.group.command(AnyCommand($0)) }
        let result = try world.group.apply(commands).results[1]
        return (result, try self.rows(of: world))
    }

    @Test(.full) func `a command that is rolled back leaves the same rows as one that did nothing`()
        throws
    {
        let nothing = try self.apply { $0.delete(path("missing")) }
        let tooDeep = try self.apply { $0.makeFolder(Self.deep("a", 64), createsParents: true) }
        expectEqual(tooDeep.result, CommandResult(DriveOutcome.driveRefused(.tooDeep)))
        expectEqual(tooDeep.rows, nothing.rows)

        let tooLarge = try self.apply { world in
            PutFiles(
                (0..<128).map { world.file(Self.deep("a/\($0)", 63), size: 1) }, in: world.drive,
                by: ada)
        }
        expectEqual(tooLarge.result, .refused(.overBudget))
        expectEqual(tooLarge.rows, nothing.rows)
    }

    @Test func `a rolled-back command is charged, and ends the entry after its proposal`() throws {
        let world = try DriveWorld()
        let group = world.group
        let refused = group.command(
            AnyCommand(world.makeFolder(Self.deep("a", 64), createsParents: true)))
        let others = ["b", "c"].map { group.command(AnyCommand(world.put(path($0)))) }
        let evaluation = try group.catalog.evaluate(
            [[refused, others[0]], [others[1]]], at: group.index.next,
            clock: ClockReading(steady: group.time), maxRows: 64, reading: group.store)
        expectEqual(evaluation.results.count, 2)
        #expect((64..<CatalogLimits.rowsPerCommand).contains(evaluation.rowCounts[0]))
    }

    @Test func `a slow query ends its page, and an abandoned one stops`() throws {
        let world = try DriveWorld()
        for number in 0..<100 { try world.change(world.put(path("\(number)"))) }
        func count(_ advice: MeteredReader.Advice) throws -> Int? {
            try CatalogView(metering: MeteredReader(over: world.group.store) { _ in advice })
                .answer(AnyQuery(TreeQuery(below: ItemPath(), in: world.drive, for: ada)))
                .found(by: TreeQuery.self)?.items.count
        }
        try expectEqual(count(.proceed), 100)
        #expect((1...64).contains(try count(.finish) ?? 0))
        #expect(throws: StoreError.aborted) { try count(.abort) }
    }

    @Test func `the maximum epoch doesn't overflow`() throws {
        let group = try CatalogGroup.withBucket()
        try group.apply(operation: RetainSlots(slots: photosSlots, epoch: Epoch(.max)))
        let release = ReleaseSlots(slots: photosSlots, epoch: Epoch(2))
        try expectEqual(group.apply(operation: release), .staleEpoch(Epoch(.max)))
    }

    @Test func `a file with many large versions is purged in steps`() throws {
        let world = try DriveWorld()
        for version in 0..<100 as Range<UInt64> {
            let chunks = (0..<64 as Range<UInt64>).map { chunk(version * 64 + $0, length: 1) }
            let content = ObjectContent(
                .chunks(chunks), placedBy: LayoutVersion(1), sealedFor: world.sealedFor,
                oldestSealed: neverStale)
            try world.change(
                PutFile(
                    NewFile(size: 64, etag: tag("x")), .object(content), to: path("a"),
                    in: world.drive, by: ada))
        }
        let item = try world.change(world.delete(path("a"))).item.number
        try world.change(PurgeItem(item, in: world.drive, by: ada))
        #expect((1..<100).contains(try world.group.manifestCount(of: world.drive)))
        try world.expireRows()
        try expectEqual(world.group.manifestCount(of: world.drive), 0)
    }

    @Test func `deleting a file never prunes folders above a session's scope`() throws {
        let world = try DriveWorld()
        let file = world.file(path("a/b/file"), size: 1)
        try world.change(
            PutFile(
                file.file, .object(file.content), to: file.path, in: world.drive, by: ada,
                missingFolders: .implicit))
        var session = Subject(ada)
        let top = unwrap(try world.item(path("a/b"))).number
        session.scope = AccessScope(.editor, on: DriveItem(top, in: world.drive))
        try world.change(
            DeleteItem(
                path("file", from: top), in: world.drive, by: session, prunesImplicitParents: true))
        #expect(try world.item(path("a/b")) != nil)
    }
}
