import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

/// Searches a drive as a meta node does: with an index that it keeps between queries.
final class Searcher {
    let world: DriveWorld
    var cache: SearchCache

    init(
        _ files: [String] = [], capacityBytes: Int = 1 << 20, rowsPerQuery: Int = 1_000,
        rowsPerScan: Int = 1_000
    ) throws {
        self.world = try DriveWorld()
        self.cache = SearchCache(
            capacityBytes: capacityBytes, rowsPerQuery: rowsPerQuery, rowsPerScan: rowsPerScan)
        for file in files { try self.add(file) }
    }

    /// Stores a file a second after the previous one.
    func add(_ file: String) throws {
        self.world.group.pass(.seconds(1))
        try self.world.change(self.world.put(path(file), createsParents: true))
    }

    func query(_ options: SearchOptions = SearchOptions()) -> SearchQuery {
        SearchQuery(options, below: [.root], in: self.world.drive, for: ada)
    }

    func step(_ query: SearchQuery, isOverdue: Bool = false) throws -> SearchPage? {
        var loan = self.cache.lend(query.drive)
        defer { self.cache.takeBack(loan) }
        return try self.world.group.view.answer(query, using: &loan, isOverdue: { isOverdue })
            .found(by: SearchQuery.self)
    }

    func page(_ query: SearchQuery) throws -> SearchPage {
        for _ in 0..<10_000 {
            let page = unwrap(try self.step(query))
            if page.status != .indexing { return page }
        }
        throw DriveWorld.Refused()
    }

    func names(_ options: SearchOptions) throws -> [String] {
        try self.page(self.query(options)).results.map(\.located.item.name.description)
    }
}

@Suite struct SearchTests {
    private static let long = String(repeating: "ab", count: 50)

    @Test(arguments: [
        ("muller", "Müller.txt", true), ("MÜLLER", "mu\u{308}ller", true),
        ("2026 rechnung", "Rechnung März 2026.pdf", true), ("strasse", "Straße", true),
        ("lodz", "Łódź", true), ("file", "ﬁle", true), ("αθηνα", "ΑΘΉΝΑ", true),
        ("写真", "家族の写真.jpg", true), ("aab", "aaab", true), ("a b", "ba", true),
        ("محمد", "مُحَمَّد", true), ("*.pdf", "a.pdf", true), ("\"a b\"", "a b", true),
        ("Straße", "STRASSE", true), ("istanbul", "İSTANBUL", true), ("ISIK", "ışık", true),
        ("ΟΔΟΣ", "οδός", true), ("οδος", "οδοστρωμα", true), ("กิน", "กำลังกินข้าว", true),
        ("ข่าว", "ข้าว", false), ("한", "\u{1112}\u{1161}\u{11ab}글", true),
        ("rechnung april", "Rechnung März", false), ("ab cd", "acd", false),
        ("が", "か", false), (long + " x", "x" + long, true), (long + "c", long, false),
    ])
    func `words match in any order, without case or accents`(
        text: String, name: String, isFound: Bool
    ) throws {
        #expect(try Searcher([name]).names(SearchOptions(text)) == (isFound ? [name] : []))
    }

    @Test func `whole names come first, then beginnings of words, and then newer files`() throws {
        let searcher = try Searcher(["tax.pdf", "old taxes", "new_taxes", "syntax"])
        try expectEqual(
            searcher.names(SearchOptions("tax")), ["tax.pdf", "new_taxes", "old taxes", "syntax"])
    }

    @Test func `words match along the path, after names, and follow renames and moves`() throws {
        let searcher = try Searcher(["taxes 2024.pdf", "Taxes/2024/Return", "Taxes/2023/Old"])
        let world = searcher.world
        for text in ["taxes 2024", "2024 TAX", "Taxes/2024"] {
            try expectEqual(
                searcher.names(SearchOptions(text)), ["taxes 2024.pdf", "2024", "Return"])
        }
        try world.change(world.move(path("Taxes"), to: path("Duty")))
        try expectEqual(searcher.names(SearchOptions("taxes return")), [])
        try expectEqual(searcher.names(SearchOptions("duty return")), ["Return"])
        try world.change(world.move(path("Duty/2024"), to: path("2024")))
        try expectEqual(searcher.names(SearchOptions("duty return")), [])
    }

    @Test(arguments: [("secret", 0), ("secret plan", 0), ("open plan", 1), ("plan", 2)])
    func `a folder above a share or a link never matches`(text: String, total: Int) throws {
        let searcher = try Searcher(["secret/open/in/plan", "secret/plan"])
        let (world, bob) = (searcher.world, user("bob"))
        let tops = try ["secret/open", "secret/open/in", "secret/plan"].map {
            try world.change(SetGrant(.viewer, to: bob, on: path($0), in: world.drive, by: ada))
                .item.number
        }
        var link = Subject(ada)
        link.scope = AccessScope(.viewer, on: DriveItem(tops[0], in: world.drive))
        for (subject, total) in [(Subject(bob), total), (link, min(total, 1))] {
            var query = SearchQuery(
                SearchOptions(text), below: [.root] + tops, in: world.drive, for: subject)
            query.includesTops = true
            try expectEqual(searcher.page(query).total, total)
        }
    }

    @Test func `types and dates filter the results`() throws {
        let searcher = try Searcher(["a.JPG", "b.pdf", "c.mov"])
        var options = SearchOptions()
        options.types = [.image, .video]
        try expectEqual(searcher.names(options), ["c.mov", "a.JPG"])
        options.types = []
        options.from = try searcher.world.item(path("b.pdf"))?.modified
        options.until = try searcher.world.item(path("c.mov"))?.modified
        try expectEqual(searcher.names(options), ["b.pdf"])
    }

    @Test func `a photo moves to its date taken once it has a thumbnail`() throws {
        let searcher = try Searcher(["a.jpg", "b.jpg"])
        var options = SearchOptions()
        options.order = .taken
        try expectEqual(searcher.names(options), ["b.jpg", "a.jpg"])
        let manifest = unwrap(try searcher.world.item(path("b.jpg"))?.file).head.manifest
        try searcher.world.send(
            StoreThumbnail(
                nil, details: MediaDetails(taken: MediaDate(.wallClock, 5)), of: manifest,
                in: searcher.world.drive))
        try expectEqual(searcher.names(options), ["a.jpg", "b.jpg"])
        try searcher.add("b.jpg")
        try expectEqual(searcher.names(options), ["b.jpg", "a.jpg"])
    }

    @Test func `counts and pages cover only what the user can read`() throws {
        let searcher = try Searcher(["x/open/1", "x/open/2", "x/open/3", "inbox/4", "5", "6"])
        let (world, bob) = (searcher.world, user("bob"))
        for (role, item) in [(DriveRole.viewer, "x/open"), (.uploader, "inbox"), (.editor, "5")] {
            try world.change(SetGrant(role, to: bob, on: path(item), in: world.drive, by: ada))
        }
        let tops = try ["", "x/open", "inbox", "5", "6"].map {
            unwrap(try world.item(path($0))).number
        }
        var query = SearchQuery(SearchOptions(), below: tops, in: world.drive, for: bob)
        (query.includesTops, query.limit) = (true, 2)
        var found: [String] = []
        for hasMore in [true, true, false] {
            let page = try searcher.page(query)
            #expect(page.total == 5 && page.results.hasMore == hasMore)
            #expect(page.results.allSatisfy { $0.located.folders.isEmpty })
            found += page.results.map { "\($0.located.item.name) \($0.located.role)" }
            query.after = page.results.last?.position
        }
        expectEqual(found, ["5 editor", "3 viewer", "2 viewer", "1 viewer", "open viewer"])
        let stranger = SearchQuery(SearchOptions(), below: tops, in: world.drive, for: user("eve"))
        try expectNil(searcher.step(stranger))
    }

    @Test func `a query does bounded work, and later ones read only the changes`() throws {
        let searcher = try Searcher((0..<100).map { "a/\($0)" }, rowsPerQuery: 40)
        try expectEqual(searcher.step(searcher.query())?.status, .indexing)
        try expectEqual(searcher.page(searcher.query()).total, 101)
        try searcher.add("a/new")
        try expectEqual(searcher.step(searcher.query())?.total, 102)
    }

    @Test func `a query stops among empty folders too`() throws {
        let searcher = try Searcher(rowsPerQuery: 20)
        for number in 0..<40 {
            try searcher.add("\(number)/a")
            try searcher.world.change(searcher.world.delete(path("\(number)/a")))
        }
        // Listing the folders takes three queries, and looking into them four more.
        for _ in 0..<5 { try expectEqual(searcher.step(searcher.query())?.status, .indexing) }
        try expectEqual(searcher.page(searcher.query()).total, 40)
    }

    @Test(arguments: ["\u{fdfa}", "\u{fdfb}", "\u{3316}"])
    func `names count with their size after folding, up to a limit`(ligature: String) throws {
        let name = String(repeating: ligature, count: 83)
        let searcher = try Searcher((0..<4).map { "\($0)\(name)" }, rowsPerQuery: 100)
        for _ in 0..<4 { try expectEqual(searcher.step(searcher.query())?.status, .indexing) }
        for text in [ligature, name] {
            try expectEqual(searcher.page(searcher.query(SearchOptions(text))).total, 4)
        }
        #expect(searcher.cache.sizeBytes < 5_000)
    }

    @Test func `the longest Korean name is found by its end, and by all of it`() throws {
        let name = String(repeating: "한", count: 84) + "글"
        let searcher = try Searcher([name])
        for text in ["한글", name] { try expectEqual(searcher.names(SearchOptions(text)), [name]) }
    }

    @Test(arguments: [(1_000, true), (16, false)])
    func `a scan ends when its time or work runs out, and says so`(rows: Int, isOverdue: Bool)
        throws
    {
        let name = String(repeating: "\u{fdfa}", count: 83)
        let searcher = try Searcher((0..<16).map { "\($0)\(name)" }, rowsPerScan: rows)
        try expectEqual(searcher.page(searcher.query(SearchOptions("\u{fdfa}"))).status, .ready)
        let query = searcher.query(SearchOptions(name))
        let page = unwrap(try searcher.step(query, isOverdue: isOverdue))
        expectEqual(page.status, .tooLarge)
        #expect((1..<16).contains(page.results.items.count))
    }

    @Test func `an index doesn't follow into another history of its drive`() throws {
        let (lost, kept) = (try Searcher(["plan"]), try Searcher(["plan"]))
        for (seed, searcher) in [lost, kept].enumerated() {
            searcher.world.group.histories = SeededGenerator(seed: UInt64(seed))
        }
        try lost.world.change(lost.world.move(path("plan"), to: path("thesis")))
        _ = try lost.names(SearchOptions())
        // The node's replica is rebuilt from a majority that has used the same log positions.
        for file in ["shopping", "taxes"] { try kept.add(file) }
        kept.cache = lost.cache
        try expectEqual(kept.names(SearchOptions("plan")), ["plan"])
    }

    @Test func `an index that is lent still counts, and can be evicted`() throws {
        let searcher = try Searcher((0..<20).map { "\($0)" }, capacityBytes: 4_000)
        _ = try searcher.page(searcher.query())
        let loan = searcher.cache.lend(searcher.world.drive)
        let other = try DriveWorld(searcher.world.group, owner: user("bob"))
        _ = try searcher.page(
            SearchQuery(SearchOptions(), below: [.root], in: other.drive, for: other.owner))
        searcher.cache.takeBack(loan)
        #expect(searcher.cache.sizeBytes < 2_000)
    }

    @Test func `indexes stay within the node's memory limit`() throws {
        let searcher = try Searcher((0..<20).map { "\($0)" }, capacityBytes: 4_000)
        try expectEqual(searcher.page(searcher.query()).total, 20)
        let other = try DriveWorld(searcher.world.group, owner: user("bob"))
        let query = SearchQuery(SearchOptions(), below: [.root], in: other.drive, for: other.owner)
        try expectEqual(searcher.page(query).status, .ready)
        #expect(searcher.cache.sizeBytes < 2_000, "the first index was evicted")
        for number in 20..<50 { try searcher.add("\(number)") }
        try expectEqual(searcher.page(searcher.query()).status, .tooLarge)
    }

    @Test func `a large index is evicted before a small one that is a little older`() throws {
        let searcher = try Searcher((0..<30).map { "\($0)" }, capacityBytes: 6_000)
        let others = try ["bob", "eve"].map { name in
            let other = try DriveWorld(searcher.world.group, owner: user(name))
            return SearchQuery(SearchOptions(), below: [.root], in: other.drive, for: other.owner)
        }
        _ = try searcher.page(others[0])
        let small = searcher.cache.sizeBytes
        try expectEqual(searcher.page(searcher.query()).total, 30)
        _ = try searcher.page(others[1])
        expectEqual(searcher.cache.sizeBytes, 2 * small)
    }

    @Test(.full, arguments: 1...6 as ClosedRange<UInt64>)
    func `the index matches the tree, whatever changes while it is updated`(seed: UInt64) throws {
        let searcher = try Searcher(capacityBytes: 1 << 24, rowsPerQuery: Int(seed) * 60)
        let world = searcher.world
        var fuzzer = try DriveFuzzer(world, seed: seed)
        var options = SearchOptions()
        options.order = .updated
        for step in 1...60 {
            try fuzzer.step()
            _ = try searcher.step(searcher.query(options))
            guard step.isMultiple(of: 6) else { continue }
            let tree = TreeQuery(below: ItemPath(), in: world.drive, for: ada)
            let items = unwrap(try world.query(tree).found).items.sorted {
                ($0.updated, $0.number) > ($1.updated, $1.number)
            }
            let page = try searcher.page(searcher.query(options))
            expectEqual(page.total, items.count)
            expectEqual(
                page.results.map(\.located.item), Array(items.prefix(CatalogLimits.listPage)))
        }
    }

    @Test func `renames, moves, deletions and restores show in the next search`() throws {
        let searcher = try Searcher(["a/old", "a/b/gone", "c/kept"])
        let world = searcher.world
        func names() throws -> [String] { try searcher.names(SearchOptions()).sorted() }
        try expectEqual(names(), ["a", "b", "c", "gone", "kept", "old"])
        try world.change(world.move(path("a/old"), to: path("a/b/new")))
        try world.change(world.delete(path("a/b/gone")))
        let folder = try world.change(world.delete(path("a"))).item.number
        try expectEqual(names(), ["c", "kept"])
        try world.change(world.move(ItemPath(from: folder), to: path("c/a")))
        try expectEqual(names(), ["a", "b", "c", "kept", "new"])
        try expectEqual(searcher.names(SearchOptions("old")), [])
    }
}
