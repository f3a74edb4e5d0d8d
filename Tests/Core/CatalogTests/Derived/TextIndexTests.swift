import Catalog
import CatalogSupport
import Formats
import Primitives
import TestSupport
import Testing

extension Searcher {
    /// A search for a word whose token is 7.
    fileprivate var wordQuery: SearchQuery {
        var query = self.query(SearchOptions("word"))
        query.tokens = [7]
        return query
    }

    fileprivate func index(_ file: String, _ tokens: [UInt64] = [7], isTruncated: Bool = false)
        throws
    {
        let manifest = unwrap(try self.world.item(path(file))?.file).head.manifest
        let derivation = Derivation(
            revision: 1, isTruncated: isTruncated, filter: WordFilter(tokens: tokens, salt: 1).bytes
        )
        try self.world.send(
            StoreDerived(.text, of: manifest, in: self.world.drive, derivation: derivation))
    }

    fileprivate func hits() throws -> [String] {
        try self.page(self.wordQuery).results.map(\.located.item.name.description)
    }
}

@Suite struct TextIndexTests {
    static let extendedSample = AnyQuery(
        SearchQuery(
            SearchOptions("a"), below: [.root], in: ada.drive, for: ada, tokens: [7],
            alternatives: [TokenChoice([8, 9])]))

    @Test func `a candidate has all tokens, or one of each choice`() throws {
        let searcher = try Searcher(["a.txt", "b.txt", "c.txt"])
        try searcher.index("a.txt", [7])
        try searcher.index("b.txt", [2, 3])
        try searcher.index("c.txt", [1, 2])
        var query = searcher.wordQuery
        query.alternatives = [TokenChoice([1, 2]), TokenChoice([3, 4])]
        let names = try searcher.page(query).results.map(\.located.item.name.description)
        expectEqual(names.sorted(), ["a.txt", "b.txt"])
    }

    @Test func `candidates follow names, and aren't counted`() throws {
        let searcher = try Searcher(["word.txt", "a.txt", "b.txt", "c.txt", "d.jpg"])
        try searcher.index("word.txt")
        try searcher.index("a.txt")
        try searcher.index("b.txt", [8], isTruncated: true)
        try expectEqual(searcher.hits(), ["word.txt", "a.txt"])
        let page = try searcher.page(searcher.wordQuery)
        expectEqual(page.results.items.map { $0.text != nil }, [false, true])
        expectEqual(page.total, 1)
        expectEqual(page.content, ContentStatus(unindexed: 1, truncated: 1))
        try expectEqual(searcher.page(searcher.query()).content, ContentStatus())
    }

    @Test func `the next search sees new texts, renames, deletions and new versions`() throws {
        let searcher = try Searcher(["a.txt"])
        let world = searcher.world
        try expectEqual(searcher.hits(), [])
        try searcher.index("a.txt")
        try expectEqual(searcher.hits(), ["a.txt"])
        try world.change(world.move(path("a.txt"), to: path("a.jpg")))
        try expectEqual(searcher.hits(), [])
        try world.change(world.move(path("a.jpg"), to: path("b.txt")))
        try expectEqual(searcher.hits(), ["b.txt"])
        let file = try world.change(world.delete(path("b.txt"))).item.number
        try expectEqual(searcher.hits(), [])
        try world.change(world.move(ItemPath(from: file), to: path("c.txt")))
        // More former contents than the index keeps.
        for _ in 0..<6 {
            try expectEqual(searcher.hits(), ["c.txt"])
            try searcher.add("c.txt")
            try expectEqual(searcher.hits(), [])
            try searcher.index("c.txt")
        }
    }

    @Test func `the words of a hidden file change nothing in an answer`() throws {
        let searcher = try Searcher(["hidden.txt", "inbox/sent.txt", "open/a.txt"])
        let (world, bob) = (searcher.world, user("bob"))
        var tops = [ItemNumber.root]
        for (role, item) in [(DriveRole.viewer, "open"), (.uploader, "inbox")] {
            let grant = SetGrant(role, to: bob, on: path(item), in: world.drive, by: ada)
            tops.append(try world.change(grant).item.number)
        }
        try searcher.index("open/a.txt")
        var query = SearchQuery(SearchOptions("word"), below: tops, in: world.drive, for: bob)
        (query.tokens, query.limit) = ([7], 1)
        let before = try searcher.page(query)
        expectEqual(before.results.items.count, 1)
        for file in ["hidden.txt", "inbox/sent.txt"] { try searcher.index(file, isTruncated: true) }
        try expectEqual(searcher.page(query), before)
    }

    @Test func `a query reads a bounded number of filters, and of candidates`() throws {
        let files = (0..<70).map { "\($0).txt" }
        let searcher = try Searcher(files, rowsPerQuery: 40)
        for file in files { try searcher.index(file) }
        try expectEqual(searcher.page(searcher.query()).total, 70)
        var query = searcher.wordQuery
        try expectEqual(searcher.step(query)?.status, .indexing)
        for count in [64, 6] {
            let page = try searcher.page(query)
            expectEqual(page.results.items.count, count)
            query.after = page.results.next
        }
        #expect(query.after == nil)
    }

    @Test(arguments: DecodeFailure.allCases)
    func `the answer says that a document couldn't be decoded`(failure: DecodeFailure) throws {
        let searcher = try Searcher(["a.pdf"])
        let manifest = unwrap(try searcher.world.item(path("a.pdf"))?.file).head.manifest
        let failed = Derivation(revision: 1, failure: failure)
        try searcher.world.send(
            StoreDerived(.text, of: manifest, in: searcher.world.drive, derivation: failed))
        try expectEqual(searcher.page(searcher.wordQuery).content, ContentStatus(isLimited: true))
    }

    @Test func `filters give way to names, and the answer says so`() throws {
        let searcher = try Searcher(["a.txt"], capacityBytes: 8_000)
        try searcher.index("a.txt", (0..<2_000).map { UInt64($0) })
        try expectEqual(searcher.hits(), ["a.txt"])
        for number in 0..<30 { try searcher.add("word \(number).zip") }
        let page = try searcher.page(searcher.wordQuery)
        expectEqual(page.results.items.count, 30)
        expectEqual(page.content, ContentStatus(isLimited: true))
        #expect(searcher.cache.sizeBytes <= 7_000)
    }
}
