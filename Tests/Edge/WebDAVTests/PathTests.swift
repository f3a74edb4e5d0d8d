import Catalog
import WebDAV
import HTTPSyntax
import Testing

@Suite struct PathTests {
    private func path(_ text: String) throws -> DAVPath {
        try DAVPath(Array(text.utf8)[...], for: try #require(UserName("ada")))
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

    @Test func `shared items have paths by their ids`() throws {
        let place = DAVPath.Place.item(
            try #require(BucketName("carl")), ItemPath(from: ItemNumber(rawValue: 35)))
        #expect(try self.path("/dav/carl:z").place == place)
        #expect(try self.path("/dav/./carl:z").place == place)
        #expect(try self.path("/dav").place == .drives)
    }

    @Test(arguments: [
        "/remote.php/dav/files/carl/a", "/dav/ADA!", "/remote.php/dav/uploads/ada/1/2/3",
        "/remote.php/dav/trashbin",
    ])
    func `other paths lead nowhere`(text: String) {
        #expect(throws: DAVProblem.notFound) { try self.path(text) }
    }

    @Test(arguments: [
        "/remote.php", "/remote.php/dav", "/remote.php/dav/calendars/ada", "/index.php/apps",
    ])
    func `what other servers have beside files is unknown`(text: String) {
        #expect(throws: DAVProblem.noSuchCall) { try self.path(text) }
    }

    @Test(arguments: ["/dav/ada/%ff", "/dav/ada/..", "/dav/ada/a%2fb", "/dav/ada/%0a"])
    func `what can't be a name is refused`(text: String) throws {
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
