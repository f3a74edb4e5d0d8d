import Catalog
import OrderedStorage
import Primitives
import Testing
import Wire

/// The items of a drive as read from its raw rows, and the invariants that must hold among them.
struct DriveChecker {
    private let group: CatalogGroup
    private let drive: BucketName
    private(set) var items: [ItemNumber: Item] = [:]

    init(_ drive: BucketName, in group: CatalogGroup) throws {
        self.group = group
        self.drive = drive
        for item: Item in try self.rows(0x4a) {
            guard self.items.updateValue(item, forKey: item.number) != nil else { continue }
            Issue.record("two items have the number \(item.number)")
        }
    }

    /// Checks that every row of a group decodes, and that a cross-check misses none.
    static func checkRows(of group: CatalogGroup) throws {
        #expect(try RowCrossCheckTests.finding(in: group.store.snapshot()) == nil)
        for family in CatalogFamilies.all {
            let cursor = group.store.scan(family, .all)
            while let row = try cursor.next() {
                try RowSchema.check(row.value, at: row.key, in: family)
            }
        }
    }

    /// Returns the item and its ancestors, from the item up.
    func ancestry(of number: ItemNumber) -> [Item] {
        Array(
            sequence(state: number) { next in
                defer { next = self.items[next]?.folder ?? .none }
                return self.items[next]
            }.prefix(self.items.count))
    }

    /// The folder at the end of the longest chain of folders that haven't been deleted.
    var deepest: ItemNumber {
        var level = [ItemNumber.root]
        let children = Dictionary(
            grouping: self.items.values.filter { $0.isFolder && $0.isPresent }, by: \.folder)
        for _ in self.items {
            let next = level.flatMap { children[$0] ?? [] }.map(\.number)
            if next.isEmpty { break }
            level = next
        }
        return level.min() ?? .root
    }

    /// Checks the depth of items, the sums of folders, and the drive's counters.
    func checkSums() throws {
        let children = Dictionary(grouping: self.items.values.filter(\.isPresent), by: \.folder)
        var trashBytes: UInt64 = 0
        var trashItems: UInt64 = 0
        for item in self.items.values {
            if case .deleted = item.state {
                trashBytes += item.bytes
                trashItems += item.weight
            }
            // A purged folder is emptied incrementally, and its sums are never read.
            if case .purged = item.state { continue }
            guard let sums = item.sums else { continue }
            let below = children[item.number] ?? []
            let bytes = below.reduce(0) { $0 + $1.bytes }
            let files = below.reduce(0) { $0 + ($1.sums?.files ?? 1) }
            let folders = below.reduce(0) { $0 + ($1.sums.map { $0.folders + 1 } ?? 0) }
            let weight = below.reduce(0) { $0 + $1.weight }
            guard
                (sums.bytes, sums.files, sums.folders, sums.weight) != (
                    bytes, files, folders, weight
                )
            else {
                continue
            }
            Issue.record("folder \(item.number) has wrong sums")
            throw DriveWorld.Refused()
        }
        try #require(self.ancestry(of: self.deepest).count <= CatalogLimits.itemDepth)
        guard let row = try self.group.drive(self.drive) else { return }
        let versions: [FileVersion] = try self.rows(0x4d)
        let held = try self.rows(0x50).map { (upload: Upload) in
            try self.group.view.heldBytes(of: UploadName(bucket: self.drive, id: upload.id))
        }
        try #require(row.historyItems == versions.reduce(trashItems) { $0 + $1.weight })
        if let counts = row.typeCounts, counts.isComplete { try self.check(counts, versions) }
        try #require(row.trashBytes == trashBytes)
        try #require(row.versionBytes == versions.reduce(0) { $0 + $1.chargedBytes })
        // The owner's buckets also count as reserved bytes.
        let hasBuckets = try !(self.rows(0x7c) as [BucketCharges]).isEmpty
        try #require(hasBuckets || row.reservedBytes == held.reduce(0, +))
    }

    /// Recounts the files by type, and what is ranked by size.
    private func check(_ counts: FileTypeCounts, _ versions: [FileVersion]) throws {
        var (files, bytes) = ([ItemType: UInt64](), [ItemType: UInt64]())
        for item in self.items.values {
            guard let type = FileTypeCounts.countedType(of: item) else { continue }
            files[type, default: 0] += 1
            bytes[type, default: 0] += item.bytes
        }
        try #require(counts.types.count == files.count)
        for total in counts.types {
            try #require(total.files == files[total.type] && total.bytes == bytes[total.type])
        }
        let ranked = self.items.values.filter { $0.isPresent && $0.number != .root }.map(\.bytes)
        let expected = (ranked + versions.map(\.file.head.size)).count {
            $0 >= SizeRanking.minBytes
        }
        let cursor = self.scan(0xf0)
        var count = 0
        while try cursor.next() != nil { count += 1 }
        try #require(count == expected)
    }

    private func scan(_ firstByte: UInt8) -> any OrderedCursor {
        var prefix = KeyWriter()
        prefix.write(firstByte)
        prefix.write(self.drive.slot.rawValue)
        prefix.writeEscaped(self.drive.text.utf8)
        return self.group.store.scan(CatalogFamilies.rows, KeyRange(prefix: prefix.key))
    }

    private func rows<Row: WireMessage>(_ firstByte: UInt8) throws -> [Row] {
        let cursor = self.scan(firstByte)
        var rows: [Row] = []
        while let row = try cursor.next() { rows.append(try Row(decoding: row.value)) }
        return rows
    }
}
