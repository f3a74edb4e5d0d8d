import Catalog
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing

@Suite struct RowCrossCheckTests {
    static func finding(in snapshot: any OrderedSnapshot) throws -> String? {
        var check = RowCrossCheck(of: RowInterval.all)
        while !check.isFinished { try check.step(over: snapshot) }
        return check.finding
    }

    private static func group(seed: UInt64) throws -> CatalogGroup {
        var groups = try SlotMoveGroups(seed: seed)
        _ = try groups.work(150, at: groups.source, watching: SlotMoveGroups.slots)
        try groups.leaveWork(chunk: 1_000)
        return groups.source
    }

    private static func keys(_ family: Family, _ range: KeyRange, in group: CatalogGroup) throws
        -> [[UInt8]]
    {
        var keys: [[UInt8]] = []
        let cursor = group.store.scan(family, range)
        while let row = try cursor.next() { keys.append(row.key) }
        return keys
    }

    @Test(arguments: Tier.sample(1...8 as ClosedRange<UInt64>))
    func `a complete scan has no finding`(seed: UInt64) throws {
        try expectNil(Self.finding(in: Self.group(seed: seed).store.snapshot()))
    }

    /// The tables hold buckets, chunks, drives, items, their locations, old versions and spellings.
    @Test(.ci) func `a scan that skips files or their content is found`() throws {
        let group = try Self.group(seed: 11)
        let tables: [UInt8] = [0x40, 0x43, 0x49, 0x4a, 0x4b, 0x4d, 0xf6]
        let ranges =
            [(CatalogFamilies.heads, KeyRange.all), (CatalogFamilies.manifests, .all)]
            + tables.map { (CatalogFamilies.rows, KeyRange(prefix: [$0])) }
        for (family, range) in ranges {
            let keys = try Self.keys(family, range, in: group)
            try #require(!keys.isEmpty, "no rows in \(range) of \(family)")
            // The whole table, and the rest of the family from its middle.
            for skipped in [range, KeyRange(start: keys[keys.count / 2], end: nil)] {
                let snapshot = SkippingSnapshot(group.store.snapshot(), family, skipped)
                #expect(try Self.finding(in: snapshot) != nil, "\(skipped) of \(family)")
            }
        }
    }

    @Test func `a skipped part of an unfinished upload is found, whatever its number`() throws {
        let (world, size) = (try DriveWorld(), CatalogLimits.blockBytes)
        let plan = FileUpload.Plan(sizeBytes: 4 * size, partBytes: size)
        let open = OpenFileUpload(plan, to: path("a"), in: ada.drive, by: ada)
        guard case .fileUploadOpened(let upload) = try world.send(open) else {
            throw DriveWorld.Refused()
        }
        let chunk = ChunkReference(
            name: ChunkName(high: 77, low: 1), plainLength: UInt32(size),
            sealedLength: UInt32(size) + 16, holders: [NodeID(1), NodeID(2), NodeID(3)])
        let content = ObjectContent(
            .chunks([chunk]), placedBy: LayoutVersion(1), sealedFor: world.sealedFor,
            oldestSealed: world.group.time)
        try world.send(
            PutPart(
                upload: UploadName(bucket: ada.drive, id: upload.id), number: unwrap(PartNumber(3)),
                size: size, etag: tag("p"), source: .content(content)))
        let rows = world.group.store.snapshot()
        try expectNil(Self.finding(in: rows))
        #expect(
            try Self.finding(in: SkippingSnapshot(rows, CatalogFamilies.manifests, .all)) != nil)
    }

    @Test func `pages add up to the same digest however the rows are divided`() throws {
        let store = MemoryStore(families: CatalogFamilies.all)
        var (batch, expected) = (WriteBatch(), RowDigest())
        for number in 0..<5_000 {
            let row = KeyValue(key: [UInt8(number / 256), UInt8(number % 256)], value: [1])
            batch.put(CatalogFamilies.heads, row.key, row.value)
            expected.add(row, in: CatalogFamilies.heads)
        }
        try store.write(batch, .unlogged)
        let narrow = (0...UInt8.max).map {
            RowInterval(CatalogFamilies.heads, KeyRange(prefix: [$0]))
        }
        for intervals in [RowInterval.all, narrow] {
            var (rest, digest, pageCount) = (intervals, RowDigest(), 0)
            while !rest.isEmpty {
                let page = try RowPage(of: rest, in: store)
                digest.add(page.digest)
                (rest, pageCount) = (page.rest(of: rest), pageCount + 1)
            }
            expectEqual(digest, expected)
            #expect(pageCount >= 3)
        }
    }

    @Test func `an entry pins a view only if it is asked to, and stores nothing for it`() throws {
        let catalog = Catalog(group: GroupID(1))
        let group = try CatalogGroup.withBucket()
        for (command, pinsView) in [
            (AnyCommand(PinView()), true), (AnyCommand(ExpireRows([])), false),
        ] {
            let index = group.index.next
            let entry = try catalog.evaluate(
                [[CatalogCommand(operation: command)]], at: index, clock: group.reading,
                reading: group.store)
            let applied = try catalog.apply(
                payload: entry.payload, at: index, term: Term(1), reading: group.store)
            expectEqual(applied.pinsView, pinsView)
        }
        let before = try Self.keys(CatalogFamilies.rows, .all, in: group)
        try group.apply(operation: PinView())
        try expectEqual(Self.keys(CatalogFamilies.rows, .all, in: group), before)
    }
}

/// Leaves a range out of scans, but not out of lookups.
private final class SkippingSnapshot: OrderedSnapshot {
    private let base: any OrderedSnapshot
    private let scanned: OverlayReader

    init(_ base: any OrderedSnapshot, _ family: Family, _ keys: KeyRange) {
        var batch = WriteBatch()
        batch.delete(family, in: keys)
        (self.base, self.scanned) = (base, OverlayReader(over: base))
        self.scanned.append(batch)
    }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.base.get(family, key)
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.scanned.scan(family, range)
    }
}
