import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

extension Searcher {
    fileprivate var timeline: SearchQuery { self.query(SearchOptions(order: .taken)) }

    fileprivate func decode(_ file: String, _ date: MediaDate) throws {
        let manifest = unwrap(try self.world.item(path(file))?.file).head.manifest
        try self.world.send(
            StoreThumbnail(
                nil, details: MediaDetails(taken: date), of: manifest, in: self.world.drive))
    }

    /// Stores what the current decoders find. A time of 0 is none.
    fileprivate func examine(
        _ file: String, time: Int64 = 0, id: UInt64 = 0, hasLocation: Bool = false
    ) throws {
        let manifest = unwrap(try self.world.item(path(file))?.file).head.manifest
        let details = MediaDetails(
            taken: MediaDate.checked(.wallClock, time), hasLocation: hasLocation, pairID: id)
        var command = StoreThumbnail(nil, details: details, of: manifest, in: self.world.drive)
        command.derivation.revision = Coverage.currentRevision
        try self.world.send(command)
    }

    fileprivate func paired(below top: String? = nil) throws -> SearchPage {
        var number = ItemNumber.root
        if let top { number = unwrap(try self.world.item(path(top))).number }
        var query = SearchQuery(
            SearchOptions(order: .taken), below: [number], in: self.world.drive, for: ada)
        query.pairsPhotos = true
        return try self.page(query)
    }

    /// Returns the names of each tile's files, joined by `+`.
    fileprivate func tiles(below top: String? = nil) throws -> [String] {
        let tiles = try self.paired(below: top).results.items.map { [$0.located] + $0.companions }
        return tiles.map { $0.map(\.item.name.description).joined(separator: "+") }.sorted()
    }

    fileprivate func times() throws -> [Int64] {
        try self.page(self.timeline).results.map(\.position.date.milliseconds)
    }
}

@Suite struct PhotoIndexTests {
    private static let long = String(repeating: "x", count: 40)
    private static let dates: [(String, [Int]?)] = [
        ("2015:01:31 07:30:09", [7, 30, 9]), ("2015-01-31T07:30:09-0800", [7, 30, 9]),
        ("img_20150131_073009123.jpg", [7, 30, 9]), ("img20150131073009.jpg", [7, 30, 9]),
        ("screenshot 2015-01-31 at 7.30.09 pm.png", [19, 30, 9]),
        ("2015-01-31 at 12.30.09 am.png", [0, 30, 9]), ("img-20150131-wa0001.jpg", [12, 0, 0]),
        ("2015-01-31 rome 001.jpg", [12, 0, 0]), ("0000:00:00 00:00:00", nil),
        ("1970-01-01T00:00:00", nil), ("1904-01-01T00:00:00", nil), ("20150231.jpg", nil),
        ("120150131.jpg", nil), ("201501319.jpg", nil), ("e20150131f.jpg", nil), ("img_2015", nil),
    ]
    private static let sidecars: [(String, String, Bool)] = [
        ("a.JPG", "a.jpg.json", true), ("a.jpg", "a.jpg.supplemental-metadata.json", true),
        ("a(1).jpg", "a.jpg(1).json", true), ("a(1).jpg", "a(1).jpg.json", true),
        ("a-edited(1).jpg", "a.jpg.supplemental-metadata(1).json", true),
        ("a-modifié.jpg", "a.jpg.json", true), ("a.mp4", "a.heic.json", true),
        ("\(long).jpg", "\(long).jpg.s.json", true), ("\(long)1.jpg", "\(long)1.jpg..json", true),
        ("\(long)1234.jpg", "\(long)1234.j.json", true),
        ("\(long)1234567(1).jpg", "\(long)123456(1).json", true),
        ("a(1).jpg", "a.jpg.json", false), ("a.jpg", "a.jpg(1).json", false),
        ("a.jpg", "b/a.jpg.json", false), ("ab.jpg", "a.jpg.json", false),
        // The forms that users of immich-go, ente and GooglePhotosTakeoutHelper have reported.
        ("b(3516).jpg", "b.jpg(3516).json", true), ("b(3516).jpg", "b.jpg(3517).json", false),
        ("b(3516).jpg", "b.jpg.supplemental-metadata(3516).json", true),
        ("b(3516).mp4", "b.heic.supplemental-metadata(3516).json", true),
        ("a-editat.jpg", "a.jpg.json", true), ("a-편집됨.jpg", "a.jpg.json", true),
        ("a-EFFECTS.jpg", "a.jpg.json", true), ("a(1)-edited.jpg", "a.jpg(1).json", true),
        ("a-edited.jpg", "a-edited.jpg.json", true), ("a-2.jpg", "a.jpg.json", false),
        ("a.jpg", "a-edited.jpg.json", false), ("\(long)-ha edi.jpg", "\(long).jpg.s.json", true),
        ("Nut Balls.jpg", "Nut Balls.supplemental-metadata.json", true),
        ("Shot 10.15.30.png", "Shot 10.15.30.supplemental-metadata.json", true),
        ("\(long)12345_P(1).jpg", "\(long)12345_.json", true),
        ("\(Self.repeated("😀", 24)).jpg", "\(Self.repeated("😀", 23)).json", true),
        ("\(Self.repeated("한", 47)).jpg", "\(Self.repeated("한", 46)).json", true),
        ("\(Self.repeated("한", 20))1.jpg", "\(Self.repeated("한", 20))2.jpg.json", false),
    ]
    /// A file beside `a.jpg`, the times and identifiers of both, and whether they are one photo.
    private static let pairs: [(String, [Int64], [UInt64], Bool)] = [
        ("A.MOV", [5, 6], [1, 1], true), ("a.dng", [5, 5], [0, 0], true),
        ("a.dng", [5, 5], [1, 0], true), ("a.mov", [5, 5], [1, 2], false),
        ("a.dng", [5, 6], [0, 0], false), ("a.dng", [0, 0], [0, 0], false),
        ("b/a.mov", [5, 5], [1, 1], false), ("a_3.mov", [5, 5], [1, 1], false),
        ("ä.mov", [5, 5], [1, 1], false), ("a.png", [5, 5], [1, 1], false),
    ]

    private static func repeated(_ text: String, _ count: Int) -> String {
        String(repeating: text, count: count)
    }

    @Test(arguments: Self.dates)
    func `dates are found in tags and names`(text: String, time: [Int]?) {
        let expected = time.map {
            CalendarTime(year: 2015, month: 1, day: 31, hour: $0[0], minute: $0[1], second: $0[2])
        }
        let found = MediaDate.first(in: ArraySlice(text.utf8), isUTC: false)
        expectEqual(found?.milliseconds, expected?.timestamp.milliseconds)
    }

    @Test(arguments: Self.sidecars)
    func `a sidecar dates its photo, whichever comes first`(
        photo: String, sidecar: String, matches: Bool
    ) throws {
        for files in [[photo, sidecar], [sidecar, photo]] {
            let searcher = try Searcher()
            for file in files {
                try searcher.add(file)
                _ = try searcher.times()
                if file == sidecar { try searcher.decode(file, MediaDate(.instant, 5)) }
            }
            try expectEqual(searcher.times().map { $0 == 5 }, [matches])
            try searcher.decode(photo, MediaDate(.wallClock, 9))
            try expectEqual(searcher.times(), [9])
        }
    }

    @Test(arguments: Self.pairs)
    func `a pair has one folder, one stem, and one identifier or time`(
        other: String, times: [Int64], ids: [UInt64], isPair: Bool
    ) throws {
        for files in [["a.jpg", other], [other, "a.jpg"]] {
            let searcher = try Searcher(files)
            try expectEqual(searcher.tiles().count, 2)
            try searcher.examine("a.jpg", time: times[0], id: ids[0])
            try searcher.examine(other, time: times[1], id: ids[1])
            try expectEqual(searcher.tiles().contains("a.jpg+\(other)"), isPair)
            try expectEqual(searcher.paired().months, [197001: isPair ? 1 : 2])
            // Edges of release 0.1.0 don't ask for pairs.
            try expectEqual(searcher.times().count, 2)
            try searcher.world.change(searcher.world.delete(path("a.jpg")))
            try expectEqual(searcher.tiles().count, 1)
        }
    }

    @Test func `an older copy hides neither a still nor a pair`() throws {
        let searcher = try Searcher(["a.mov"])
        let world = searcher.world
        for name in ["a.jpg", "b.jpg"] {
            try world.change(CopyFile(path("a.mov"), to: path(name), in: world.drive, by: ada))
        }
        try expectEqual(searcher.tiles(), ["a.jpg"])
        try world.change(world.delete(path("a.mov")))
        try searcher.add("b.dng")
        for file in ["b.jpg", "b.dng"] { try searcher.examine(file, time: 5) }
        try expectEqual(searcher.tiles(), ["b.jpg+b.dng"])
    }

    @Test func `litter has no tile, unless its folder is chosen or moved`() throws {
        let folders = [
            ".@__thumb", "@__thumb", "@Recycle", "#recycle", "$RECYCLE.BIN", ".thumbnails",
            ".stversions", ".dtrash", "@Transcode", "Catalog Previews.lrdata",
        ]
        let searcher = try Searcher([
            "@home/a.jpg", "#1/b.jpg", "@eaDir/x.jpg/c.jpg", "._a.jpg", ".trashed-1-a.jpg",
            ".pending-1-a.jpg", ".Trash-1000/x.jpg", "SYNOFILE_THUMB_M.jpg",
        ])
        for folder in folders { try searcher.add("\(folder)/x.jpg") }
        try expectEqual(searcher.tiles(), ["a.jpg", "b.jpg"])
        try expectEqual(searcher.tiles(below: "@eaDir"), ["c.jpg"])
        try searcher.world.change(searcher.world.move(path("@eaDir/x.jpg"), to: path("x")))
        try expectEqual(searcher.tiles(), ["a.jpg", "b.jpg", "c.jpg"])
    }

    @Test(arguments: [".nomedia", ".noimage", "CACHEDIR.TAG"])
    func `a marker hides its folder for as long as it is there`(marker: String) throws {
        let searcher = try Searcher(["a.jpg", "x/b.jpg", "x/deep/c.jpg", "y/d.jpg"])
        let (world, all) = (searcher.world, ["a.jpg", "b.jpg", "c.jpg", "d.jpg"])
        try expectEqual(searcher.tiles(), all)
        try searcher.add("x/\(marker)")
        try expectEqual(searcher.tiles(), ["a.jpg", "d.jpg"])
        try expectEqual(searcher.tiles(below: "x"), ["b.jpg", "c.jpg"])
        try world.change(world.move(path("x/\(marker)"), to: path("y/\(marker)")))
        try expectEqual(searcher.tiles(), ["a.jpg", "b.jpg", "c.jpg"])
        try world.change(world.move(path("y/\(marker)"), to: path("y/other")))
        try expectEqual(searcher.tiles(), all)
        try world.change(world.move(path("y/other"), to: path(marker)))
        try expectEqual(searcher.tiles(), [])
        try world.change(world.delete(path(marker)))
        try expectEqual(searcher.tiles(), all)
    }

    @Test func `a sidecar with a long counter is read`() throws {
        let world = try DriveWorld(quotaBytes: 1 << 20)
        try world.change(world.put(path("b.jpg(3516).json")))
        try expectEqual(world.tasks().count, 1)
    }

    @Test func `locations are counted in files without a tile, and once old rows are replaced`()
        throws
    {
        let files = ["x/a.jpg", "x/a.mov", "x/#recycle/b.jpg", "c.jpg"]
        let searcher = try Searcher(files + ["x/old.jpg", "x/._a.jpg", "x/a.jpg.json"])
        func counts(_ top: String) throws -> [UInt64] {
            let page = try searcher.paired(below: top)
            return [page.withLocation, page.undecoded]
        }
        try expectEqual(counts("x"), [0, 4])
        for file in files { try searcher.examine(file, id: 1, hasLocation: true) }
        try searcher.decode("x/old.jpg", MediaDate(.wallClock, 5))
        try expectEqual(counts("x"), [2, 1])
        try expectEqual(counts("x/a.mov"), [1, 0])
        try searcher.world.send(
            CoverDrive(searcher.world.drive, with: Coverage(revision: Coverage.currentRevision)))
        try expectEqual(counts("x"), [2, 1])
        try searcher.examine("x/old.jpg", hasLocation: true)
        try expectEqual(counts("x"), [3, 0])
    }

    @Test func `a failed photo may have a location, and a pair has that of either file`() throws {
        let searcher = try Searcher(["a.jpg", "a.mov"])
        try searcher.examine("a.jpg", id: 1)
        try searcher.examine("a.mov", id: 1, hasLocation: true)
        let page = try searcher.paired()
        expectEqual([page.withLocation, page.undecoded], [1, 1])
        #expect(page.results.items.first?.details?.hasLocation == true)
    }

    @Test func `dates are read in bounded steps, and only once`() throws {
        let files = (0..<60).map { "\($0).jpg" }
        let searcher = try Searcher(files, rowsPerQuery: 40)
        try expectEqual(searcher.page(searcher.timeline).months, [197001: 60])
        for file in files { try searcher.decode(file, MediaDate(.wallClock, -1)) }
        try expectEqual(searcher.step(searcher.timeline)?.status, .indexing)
        try expectEqual(searcher.page(searcher.timeline).months, [196912: 60])
        try expectEqual(searcher.step(searcher.timeline)?.status, .ready)
    }
}
