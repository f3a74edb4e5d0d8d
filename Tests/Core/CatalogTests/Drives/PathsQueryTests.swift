import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing

extension DriveWorld {
    /// Returns the keys and common prefixes of the pages, and the rows that each page has read.
    fileprivate func list(
        prefix: [UInt8], delimiter: [UInt8] = [], after marker: [UInt8]? = nil, limit: Int,
        maxPages: Int = .max
    ) throws -> (keys: [[UInt8]], rows: [Int]) {
        var (keys, rows) = ([[UInt8]](), [Int]())
        var next: ListStart? = marker.map { .after($0) } ?? .beginning
        while let start = next, rows.count < maxPages {
            let meter = MeteredReader(over: self.group.store)
            let list = ListObjects(
                bucket: self.drive, prefix: prefix, delimiter: delimiter, start: start,
                limit: limit)
            let query = PathsQuery(list, for: self.owner)
            let page = unwrap(try query.answer(from: CatalogView(meter)).found)
            for element in page.items {
                switch element {
                case .entry(let object): keys.append(object.key.utf8)
                case .commonPrefix(let common): keys.append(common)
                }
            }
            rows.append(meter.rowsRead)
            next = page.next
        }
        return (keys, rows)
    }

    /// Compares a listing with the result of filtering and sorting all keys.
    fileprivate func checkListing(
        of keys: [[UInt8]], prefix: [UInt8] = [], delimiter: [UInt8] = [],
        after marker: [UInt8]? = nil, limit: Int
    ) throws {
        var expected: [[UInt8]] = []
        for key in keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            guard key.starts(with: prefix), marker?.lexicographicallyPrecedes(key) ?? true else {
                continue
            }
            let end = (prefix.count..<key.count).first { key[$0...].starts(with: delimiter) }
            let line = delimiter.isEmpty ? key : end.map { Array(key[..<$0]) + delimiter } ?? key
            if expected.last != line { expected.append(line) }
        }
        let listed = try self.list(
            prefix: prefix, delimiter: delimiter, after: marker, limit: limit)
        try #require(listed.keys == expected, "\(prefix), \(delimiter), after \(marker ?? [])")
    }

    fileprivate func add(_ paths: [String]) throws {
        for start in stride(from: 0, to: paths.count, by: 100) {
            let files = paths[start...].prefix(100).map { self.file(path($0), size: 1) }
            try self.send(PutFiles(files, in: self.drive, by: self.owner))
        }
    }

    fileprivate var spellingCount: Int {
        get throws { try DriveChecker(self.drive, in: self.group).checkSpellings() }
    }
}

@Suite struct PathsQueryTests {
    /// Paths whose byte order differs from that of their keys: by case, by a folder's slash, by
    /// marks that combine with what precedes them, and by characters that fold to ASCII.
    private static let paths: [String] = [
        "a/x", "a/Y", "a/z/1", "a-1", "a.txt", "a0", "A1/x", "aB", "Ab2", "aa", "B", "b-1/x", "b-2",
        "e\u{301}1", "\u{e9}2", "\u{c9}3", "e1", "E2", "ee\u{301}/x", "ef", "f", "J\u{30c}", "j1",
        "\u{212a}1", "k2", "K3", "a\u{17f}", "as1", "a\u{131}", "a\u{37e}", "\u{1fef}", "<\u{338}",
        "\u{418}\u{306}1", "\u{439}2", "\u{438}3/x", "\u{5199}1", "\u{5199}2/\u{5199}", "~",
        "a-long-common-stem-1", "A-LONG-COMMON-STEM-2", "a-long-common-Stem-3",
    ]

    @Test(.ci, arguments: ["", "/", "-"], [false, true])
    func `a drive is listed in byte order, from any key and with any prefix`(
        delimiter: String, isMigrated: Bool
    ) throws {
        let world = try DriveWorld()
        try world.add(Self.paths)
        if isMigrated { try world.migrate() }
        let (keys, delimiter) = (Self.paths.map { Array($0.utf8) }, Array(delimiter.utf8))
        for limit in [1, 2, 3, 7] {
            try world.checkListing(of: keys, delimiter: delimiter, limit: limit)
        }
        for key in keys {
            try world.checkListing(of: keys, delimiter: delimiter, after: key, limit: 20)
            // Some of these end within a character.
            for count in 1...min(key.count, 4) {
                try world.checkListing(
                    of: keys, prefix: Array(key[..<count]), delimiter: delimiter, limit: 2)
            }
        }
    }

    /// With an even seed, the drive is migrated in steps between the changes. With an odd one, it
    /// is migrated first, so that `d` begins with files that have no entries.
    @Test(.ci, arguments: 1...Tier.pick(4, long: 60) as ClosedRange<UInt64>)
    func `a listing equals the sorted keys, whatever has changed`(seed: UInt64) throws {
        let world = try DriveWorld()
        var changes = RandomChanges(world: world, random: SeededGenerator(seed: seed))
        if !seed.isMultiple(of: 2) { try world.migrate() }
        try world.add(RandomChanges.plainNames.map { "d/\($0)" })
        try world.confirmUpgrade()
        for _ in 0..<25 {
            try changes.applySome()
            try world.send(MigrateDrive(world.drive, maxRows: 2))
            let state = try DriveChecker(world.drive, in: world.group)
            try state.checkSpellings()
            let keys = Self.keys(in: state)
            try world.checkListing(of: keys, limit: 1_000)
            for _ in 0..<2 {
                try world.checkListing(
                    of: keys, prefix: changes.start(ofOneOf: keys) ?? [],
                    delimiter: Array(changes.pick(["", "/", "/", "-", "/a"]).utf8),
                    after: changes.start(ofOneOf: keys), limit: changes.pick([1, 2, 5]))
            }
        }
        try world.migrate()
        try world.checkListing(
            of: Self.keys(in: DriveChecker(world.drive, in: world.group)), limit: 3)
        try world.send(TransferDrive(world.drive, from: world.owner, to: nil))
        try world.expireRows()
        try expectEqual(world.spellingCount, 0)
    }

    /// Returns the keys of a drive's files and empty folders, from its items' rows alone.
    private static func keys(in state: DriveChecker) -> [[UInt8]] {
        state.items.values.compactMap { item in
            let ancestry = state.ancestry(of: item.number)
            guard item.number != .root, item.sums?.isEmpty ?? true,
                ancestry.last?.number == .root, ancestry.allSatisfy(\.isPresent)
            else { return nil }
            return ancestry.dropLast().reversed().flatMap { item -> [UInt8] in
                item.name.utf8 + (item.isFolder ? [0x2f] : [])
            }
        }
    }

    /// Each pattern gives one round of uploads, with a number in place of `#`. In the last two, the
    /// folder is large before it gets a name that isn't plain.
    @Test(
        .ci,
        arguments: [
            ["file#"], ["IMG_#"], ["\u{424}#"], ["e\u{301}#"], ["img#/x"], ["IMG_#", "z#"],
            ["a#", "z#", "IMG_#"], ["img#a", "IMG#b"],
        ])
    func `a page reads rows in proportion to its keys, in a folder of any size`(
        patterns: [String]
    ) throws {
        let (folder, slash, limit) = (Array("d/".utf8), [UInt8(ascii: "/")], 4)
        var totals: [Int] = []
        for count in [12, 120] {
            let world = try DriveWorld()
            try world.migrate()
            for pattern in patterns {
                try world.add(
                    (0..<count).map { "d/" + pattern.replacing("#", with: "\(100 + $0)") })
            }
            let all = try world.list(prefix: folder, delimiter: slash, limit: limit)
            expectEqual(all.keys.count, count * patterns.count)
            totals.append(all.rows.reduce(0, +))
            var pages = all.rows
            // These lie before, among and after the names, or differ from them only in case.
            for text in [
                "d/0", "d/FILE", "d/IMG_105", "d/Z", "d/b", "d/img", "d/sub/", "d/\u{444}",
            ] {
                let bytes = Array(text.utf8)
                for (prefix, marker) in [(bytes, nil), (folder, bytes)] {
                    let page = try world.list(
                        prefix: prefix, delimiter: slash, after: marker, limit: limit, maxPages: 1)
                    pages += page.rows
                }
            }
            // A child costs at most three rows. The rest is the drive and the way to the folder.
            expectTrue(pages.allSatisfy { $0 <= 3 * (limit + 2) + 12 }, "\(count): \(pages)")
        }
        expectTrue(totals[1] <= 12 * totals[0], "\(totals)")
    }

    @Test func `a folder above the prefix is not read, even before the migration`() throws {
        let rows = try [3, 30].map { count in
            let world = try DriveWorld()
            try world.add((0..<count).map { "d/IMG_\($0)" } + ["d/Sub/x"])
            let listed = try world.list(prefix: Array("d/Sub/".utf8), limit: 9)
            expectEqual(listed.keys, [Array("d/Sub/x".utf8)])
            return listed.rows
        }
        expectEqual(rows[0], rows[1])
    }

    @Test func `plain names get no entries, except after a row that isn't plain`() throws {
        let world = try DriveWorld()
        try world.migrate()
        try world.add(RandomChanges.plainNames.map { "d/\($0)" })
        // The one entry is that of the folder.
        try expectEqual(world.spellingCount, 1)
        try world.add(["d/B2"])
        try expectEqual(world.spellingCount, 3)
        try world.change(world.delete(path("d/c")))
        try expectEqual(world.spellingCount, 3)
    }
}

/// Changes a drive in all the ways in which a name comes or goes. Many of the commands are refused.
private struct RandomChanges {
    static let plainNames = [
        "a", "a-1", "a.txt", "a0", "a~", "b", "c", "d", "e", "f", "g", "h", "i", "j", "k", "l", "m",
        "z", "\u{e9}", "\u{444}",
    ]
    private static let otherNames = [
        "A", "A-1", "a.TXT", "a b", "A0", "B2", "C", "G1", "J\u{30c}", "\u{212a}", "Z", "e\u{301}",
        "\u{c9}", "\u{424}", "\u{5199}", "0", "_",
    ]

    let world: DriveWorld
    var random: SeededGenerator

    mutating func pick<Element>(_ elements: [Element]) -> Element {
        unwrap(elements.randomElement(using: &self.random))
    }

    /// Returns some first bytes of one of the keys, or now and then `nil`.
    mutating func start(ofOneOf keys: [[UInt8]]) -> [UInt8]? {
        guard !keys.isEmpty, self.pick([false, true, true]) else { return nil }
        let key = self.pick(keys.sorted { $0.lexicographicallyPrecedes($1) })
        return Array(key.prefix(self.pick(Array(1...key.count))))
    }

    /// Applies a few commands in one log entry.
    mutating func applySome() throws {
        let group = self.world.group
        let items = try DriveChecker(self.world.drive, in: group).items.values.sorted {
            $0.number < $1.number
        }
        let commands = (0..<self.pick([1, 2, 4])).map { _ in self.command(on: items) }
        try group.apply(commands.map { group.command(AnyCommand($0)) })
    }

    private mutating func command(on items: [Item]) -> any Command {
        let (item, other, world) = (self.pick(items), self.pick(items), self.world)
        let source = ItemPath(from: item.number)
        let names = [name(self.pick(Self.plainNames + Self.otherNames))]
        let target = ItemPath(from: other.isFolder ? other.number : other.folder, names)
        switch self.pick(Array(0..<10)) {
        case 0, 1, 2: return world.put(target)
        case 3: return world.makeFolder(target)
        // This also restores from the trash, changes a spelling, and saves as editors do.
        case 4, 5: return world.move(source, to: target, replaces: true)
        case 6, 7: return world.delete(source)
        case 8:
            let deleted = items.first { !$0.isPresent } ?? item
            return PurgeItem(deleted.number, in: world.drive, by: world.owner)
        case _:
            guard item.number != .root, other.number != .root, item != other else {
                return world.put(target)
            }
            let swap = [(item, other), (other, item)].map {
                RearrangeItems.Change($0.number, to: ItemPath(from: $1.folder, [$1.name]))
            }
            return RearrangeItems(swap, in: world.drive, by: world.owner)
        }
    }
}
