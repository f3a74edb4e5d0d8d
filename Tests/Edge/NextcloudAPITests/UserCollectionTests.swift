import Catalog
import NextcloudAPI
import Testing
import WebDAV

@Suite struct UserCollectionTests {
    @Test(arguments: ["uploads/ada/1/2/3", "uploads/carl/1", "trashbin", "versions/ada/other"])
    func `malformed paths and those of other users are not found`(path: String) throws {
        let ada = try #require(UserName("ada"))
        let segments = try DAVPath.segments(of: Array("/remote.php/dav/\(path)".utf8)[...])
        #expect(throws: DAVProblem.notFound) { try UserCollection(segments: segments, for: ada) }
    }
}
