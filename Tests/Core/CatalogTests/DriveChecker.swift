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

    /// Checks that each entry of the spelling index is that of a child. Once the drive is migrated,
    /// also checks that a child without one is plain, and follows a row that is.
    ///
    /// - Returns: The number of entries.
    @discardableResult
    func checkSpellings() throws -> Int {
        var unclaimed: Set<[UInt8]> = []
        let cursor = self.scan(0xf6)
        while let row = try cursor.next() { unclaimed.insert(row.key) }
        let count = unclaimed.count
        let isMigrated = try self.group.drive(self.drive)?.isMigrated == true
        var previous: Item?
        for item: Item in try self.rows(0x4a) where item.isPresent && item.number != .root {
            var key = self.prefix(0xf6)
            key.write(item.folder.rawValue)
            key.writeRaw(item.name.utf8 + (item.isFolder ? [0x2f] : []))
            let hasEntry = unclaimed.remove(key.key) != nil
            // Nobody lists a folder that is being purged.
            if case .purged = self.items[item.folder]?.state { continue }
            if isMigrated, !hasEntry {
                for row in [previous, item].compactMap(\.self) where row.folder == item.folder {
                    try #require(!row.isFolder && row.name.utf8 == row.name.key, "\(item.name)")
                }
            }
            previous = item
        }
        try #require(unclaimed.isEmpty)
        try self.checkSubfolders(isComplete: isMigrated)
        return count
    }

    /// Checks that the index of subfolders has nothing else, and once it is complete, all of them.
    private func checkSubfolders(isComplete: Bool) throws {
        var unclaimed: Set<[UInt8]> = []
        let cursor = self.scan(0xf9)
        while let row = try cursor.next() { unclaimed.insert(row.key) }
        for item in self.items.values where item.isFolder && item.isPresent {
            var key = self.prefix(0xf9)
            key.write(item.folder.rawValue)
            key.writeRaw(item.name.key)
            let hasRow = unclaimed.remove(key.key) != nil
            if case .purged = self.items[item.folder]?.state { continue }
            if isComplete { try #require(hasRow == (item.number != .root), "\(item.name)") }
        }
        try #require(unclaimed.isEmpty)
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

    private func prefix(_ firstByte: UInt8) -> KeyWriter {
        var prefix = KeyWriter()
        prefix.write(firstByte)
        prefix.write(self.drive.slot.rawValue)
        prefix.writeEscaped(self.drive.text.utf8)
        return prefix
    }

    private func scan(_ firstByte: UInt8) -> any OrderedCursor {
        self.group.store.scan(CatalogFamilies.rows, KeyRange(prefix: self.prefix(firstByte).key))
    }

    private func rows<Row: WireMessage>(_ firstByte: UInt8) throws -> [Row] {
        let cursor = self.scan(firstByte)
        var rows: [Row] = []
        while let row = try cursor.next() { rows.append(try Row(decoding: row.value)) }
        return rows
    }
}
