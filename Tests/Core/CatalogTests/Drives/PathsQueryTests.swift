import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct PathsQueryTests {
    /// Returns the keys and common prefixes of all pages, and the number of rows read for them.
    private static func list(
        _ world: DriveWorld, prefix: [UInt8], delimiter: [UInt8] = [],
        from first: ListStart = .beginning, limit: Int
    ) throws -> (keys: [[UInt8]], rows: Int) {
        let meter = MeteredReader(over: world.group.store)
        var keys: [[UInt8]] = []
        var next: ListStart? = first
        while let start = next {
            let list = ListObjects(
                bucket: world.drive, prefix: prefix, delimiter: delimiter, start: start,
                limit: limit)
            let query = PathsQuery(list, for: world.owner)
            let page = unwrap(try query.answer(from: CatalogView(meter)).found)
            for element in page.items {
                switch element {
                case .entry(let object): keys.append(object.key.utf8)
                case .commonPrefix(let common): keys.append(common)
                }
            }
            next = page.next
        }
        return (keys, meter.rowsRead)
    }

    private static func world(with paths: [String]) throws -> DriveWorld {
        let world = try DriveWorld()
        for start in stride(from: 0, to: paths.count, by: 100) {
            let files = paths[start...].prefix(100).map { world.file(path($0), size: 1) }
            try world.send(PutFiles(files, in: world.drive, by: world.owner))
        }
        return world
    }

    /// Paths whose byte order differs from that of their keys: by case, by a folder's slash, by
    /// marks that combine with what precedes them, and by characters that fold to ASCII.
    private static let paths: [String] = [
        "a/x", "a/Y", "a/z/1", "a-1", "a.txt", "a0", "A1/x", "aB", "Ab2", "aa", "B", "b-1/x", "b-2",
        "e\u{301}1", "\u{e9}2", "\u{c9}3", "e1", "E2", "ee\u{301}/x", "ef", "f", "J\u{30c}", "j1",
        "\u{212a}1", "k2", "K3", "a\u{17f}", "as1", "a\u{131}", "a\u{37e}", "\u{1fef}", "<\u{338}",
        "\u{418}\u{306}1", "\u{439}2", "\u{438}3/x", "\u{5199}1", "\u{5199}2/\u{5199}", "~",
        "a-long-common-stem-1", "A-LONG-COMMON-STEM-2", "a-long-common-Stem-3",
    ]

    @Test(.ci, arguments: ["", "/", "-"])
    func `a drive is listed in byte order, from any key and with any prefix`(
        delimiter: String
    ) throws {
        let world = try Self.world(with: Self.paths)
        let keys = Self.paths.map { Array($0.utf8) }.sorted { $0.lexicographicallyPrecedes($1) }
        let delimiter = Array(delimiter.utf8)
        func check(prefix: [UInt8], after start: [UInt8]?, limit: Int) throws {
            var expected: [[UInt8]] = []
            for key in keys where key.starts(with: prefix) {
                guard start?.lexicographicallyPrecedes(key) ?? true else { continue }
                let end = key.dropFirst(prefix.count).firstIndex { delimiter.contains($0) }
                let line = end.map { Array(key[...$0]) } ?? key
                if expected.last != line { expected.append(line) }
            }
            let listed = try Self.list(
                world, prefix: prefix, delimiter: delimiter,
                from: start.map { .after($0) } ?? .beginning, limit: limit)
            expectEqual(listed.keys, expected, "\(prefix) after \(start ?? [])")
        }
        for limit in [1, 2, 3, 7] { try check(prefix: [], after: nil, limit: limit) }
        for key in keys {
            try check(prefix: [], after: key, limit: 20)
            // Some of these end within a character.
            for count in 1...min(key.count, 4) {
                try check(prefix: Array(key[..<count]), after: nil, limit: 2)
            }
        }
    }

    @Test(.ci, arguments: ["file", "IMG_", "\u{424}\u{43e}\u{442}\u{43e} "])
    func `a listing reads rows in proportion to its keys`(stem: String) throws {
        var (whole, subfolder) = ([Int](), [Int]())
        for count in [100, 1_000] {
            let files = (0..<count).map { "d/\(stem)\(1_000 + $0)" }
            let world = try Self.world(with: files + ["d/sub/x"])
            let all = try Self.list(world, prefix: Array("d/".utf8), limit: 20)
            expectEqual(all.keys.count, count + 1)
            whole.append(all.rows)
            // S3 mounts ask in both ways whether a name is a folder.
            let answers = try ["d/sub/", "d/sub"].map {
                try Self.list(world, prefix: Array($0.utf8), delimiter: [0x2f], limit: 20)
            }
            expectEqual(answers.map(\.keys), [[Array("d/sub/x".utf8)], [Array("d/sub/".utf8)]])
            subfolder.append(answers[0].rows + answers[1].rows)
        }
        expectTrue(whole[1] < 15 * whole[0], "\(whole)")
        expectEqual(subfolder[0], subfolder[1])
    }
}
