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
    ]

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
