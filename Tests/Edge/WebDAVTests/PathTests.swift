import Catalog
import HTTPSyntax
import Testing
import WebDAV

@Suite struct PathTests {
    private func path(_ text: String) throws -> DAVPath {
        try DAVPath(
            segments: DAVPath.segments(of: Array(text.utf8)[...]),
            for: try #require(UserName("ada")))
    }

    @Test(arguments: [
        ("/dav/ada/a%20b/c/", "/dav/ada"), ("/remote.php/webdav/a%20b/c", "/remote.php/webdav"),
        ("/remote.php/dav/files/ada/a%20b/c", "/remote.php/dav/files/ada"),
    ])
    func `one file has several paths`(text: String, base: String) throws {
        let path = try self.path(text)
        let names = try ["a b", "c"].map { try #require(ItemName($0)) }
        #expect(path.place == .item(try #require(BucketName("ada")), ItemPath(names)))
        #expect(path.base == base)
    }

    @Test(
        arguments: [
            ("", []), ("//", []), ("a", ["a"]), ("//a/./b%2Fc//.d/%2E/", ["a", "b/c", ".d", "."]),
        ] as [(String, [String])])
    func `empty segments and plain dots are skipped`(text: String, words: [String]) throws {
        #expect(try DAVPath.segments(of: Array("x\(text)".utf8).dropFirst()) == words)
    }

    @Test func `shared items have paths by their ids`() throws {
        let place = DAVPath.Place.item(
            try #require(BucketName("carl")), ItemPath(from: ItemNumber(rawValue: 35)))
        #expect(try self.path("/dav/carl:z").place == place)
        #expect(try self.path("/dav/./carl:z").place == place)
        #expect(try self.path("/dav").place == .drives)
    }

    @Test(arguments: ["/remote.php/dav/files/carl/a", "/dav/ADA!"])
    func `invalid drives and other users' paths are not found`(text: String) {
        #expect(throws: DAVProblem.notFound) { try self.path(text) }
    }

    @Test(arguments: [
        "/remote.php", "/remote.php/dav", "/remote.php/dav/calendars/ada", "/index.php/apps",
    ])
    func `other Nextcloud paths are unknown endpoints`(text: String) {
        #expect(throws: DAVProblem.unknownEndpoint) { try self.path(text) }
    }

    @Test(arguments: ["/dav/ada/%ff", "/dav/ada/..", "/dav/ada/a%2fb", "/dav/ada/%0a"])
    func `invalid file names are refused`(text: String) throws {
        let problem = #expect(throws: DAVProblem.self) { try self.path(text) }
        #expect(problem?.status == .badRequest)
    }

    @Test func `a URL has a host and a path`() throws {
        let url = try #require(DAVPath.path(ofURL: "http://H:80/dav/a?b"))
        #expect(url.host == "h:80" && url.path.elementsEqual("/dav/a".utf8))
        #expect(DAVPath.path(ofURL: "/dav/a")?.host == nil)
        #expect(DAVPath.path(ofURL: "dav") == nil)
    }
}
