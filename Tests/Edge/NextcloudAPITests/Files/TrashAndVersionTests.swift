import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import TestSupport
import Testing

/// The trash and old versions, as Nextcloud's clients see them.
@Suite struct TrashAndVersionTests {
    private static let trashbin = "/remote.php/dav/trashbin/dora"
    private static let versions = "/remote.php/dav/versions/dora"

    /// Returns the entry of a recently deleted item.
    private static func entry(_ location: String, _ client: DAVClient) async throws -> DAVItem {
        let entry = try await client.list("\(self.trashbin)/trash/", MobileApp.properties)
            .only { $0["nc:trashbin-original-location"] == location }
        let deleted = Int64(entry.string("nc:trashbin-deletion-time")) ?? 0
        expectTrue(abs(client.api.testbed[0].environment.wallClock.seconds - deleted) < 60)
        for name in ["oc:id", "oc:fileid"] { expectTrue(Int(entry.string(name)) ?? 0 > 0, name) }
        return entry
    }

    /// Returns the only old version of a file, and the destination of a MOVE that restores it.
    private static func version(of path: String, _ client: DAVClient) async throws -> (
        item: DAVItem, restore: String
    ) {
        let file = try await client.item(path, "oc:fileid oc:id")
        let id = file.string("oc:fileid")
        expectTrue(file.string("oc:id").drop { $0 == "0" }.hasPrefix(id + "oc"))
        let items = try await client.list("\(self.versions)/versions/\(id)", MobileApp.properties)
        expectEqual(items.map { $0["d:getcontentlength"] }, [nil, "3"])
        return (try Array(items.dropFirst()).only(), client.url("\(self.versions)/restore/\(id)"))
    }

    @Test func `a deleted file is restored under another name if its own is taken`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("bin/", "bin/a b.txt")
            try await dora.expect(204, "DELETE bin/a b.txt")
            let entry = try await Self.entry("bin/a b.txt", dora)
                .has(["nc:trashbin-filename": "a b.txt", "d:getcontentlength": "3"])
            expectTrue(entry.href.hasPrefix("\(Self.trashbin)/trash/a%20b.txt.d"), entry.href)
            try await dora.expect(201, "PUT bin/a b.txt", "new")
            let restore = dora.url("\(Self.trashbin)/restore/a b.txt")
            try await dora.expect(403, "MOVE \(entry.href)", to: "bin/elsewhere")
            try await dora.expect(201, "MOVE \(entry.href)", to: restore)
            try await dora.expectFile("bin/a b (restored).txt", "old")
            try await dora.expect(404, "MOVE \(entry.href)", to: restore)
        }
    }

    @Test func `a deleted folder can be browsed and purged, and the trash emptied`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("old/", "old/inner", "a")
            for path in ["old", "a"] { try await dora.expect(204, "DELETE \(path)") }
            let (trash, folder) = ("\(Self.trashbin)/trash", try await Self.entry("old", dora).href)
            try await dora.list(folder, "d:getcontentlength").only { $0.href == folder + "inner" }
                .has(["d:getcontentlength": "3"])
            // Only a recent sign-in may, not an app.
            let signedIn = dora.with(password: dora.api.token)
            try await signedIn.expect(204, "DELETE \(folder)")
            let left = try await dora.list(trash, "nc:trashbin-filename").dropFirst()
            expectEqual(left.map { $0["nc:trashbin-filename"] }, ["a"])
            try await signedIn.expect(204, "DELETE \(trash)")
            expectEqual(try await dora.list(trash).count, 1)
        }
    }

    @Test func `another user's trash is not found`() throws {
        try DAVClient.run(.nextcloud) { _, carl in
            try await carl.expect(404, "PROPFIND \(Self.trashbin)/trash", headers: ["Depth": "1"])
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `a mobile app restores a version and a deleted folder`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (phone, overwrite) = (try await dora.signIn(app), ["Overwrite": "T"])
            try await phone.create("top/", "top/full/", "top/full/a.txt")
            try await phone.expect(204, "PUT top/full/a.txt", "second")
            let (version, restore) = try await Self.version(of: "top/full/a.txt", phone)
            expectTrue(isHTTPDate(version.string("d:getlastmodified")))
            try await phone.expect(204, "MOVE \(version.href)", to: restore, headers: overwrite)
            try await phone.expectFile("top/full/a.txt", "old")

            try await phone.expect(204, "DELETE top/full")
            let entry = try await Self.entry("top/full", phone)
                .has(["d:resourcetype": "collection", "nc:trashbin-filename": "full"])
            try await phone.expect(
                201, "MOVE \(entry.href.dropLast())",
                to: phone.url("\(Self.trashbin)/restore/full"),
                headers: overwrite)
            try await phone.expectFile("top/full/a.txt", "old")
        }
    }

    @Test func `an editor reads and restores a version in a shared folder`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("Plans/", "Plans/a.txt")
            try await carl.share("Plans", with: dora)
            try await dora.waitFor("Plans (carl)/", permissions: "SGDNVCK")
            try await dora.expect(204, "PUT Plans (carl)/a.txt", "second")
            let (version, restore) = try await Self.version(of: "Plans (carl)/a.txt", dora)
            try await dora.expectFile(version.href, "old")
            try await dora.expect(204, "MOVE \(version.href)", to: restore)
            try await dora.expectFile("Plans (carl)/a.txt", "old")
        }
    }

    @Test func `a time that several versions had restores none, even if only one is left`() throws {
        try DAVClient.run(.nextcloud) { user, _ in
            let dora = user.with(headers: MobileApp.android.headers)
            try await dora.create("a")
            for text in ["1", "2", "3", "last"] { try await dora.expect(204, "PUT a", text) }
            let id = try await dora.item("a", "oc:fileid").string("oc:fileid")
            let base = "\(Self.versions)/versions/\(id)"
            let dates = try await dora.list(base, MobileApp.properties).dropFirst()
                .map { $0.string("d:getlastmodified") }
            let shared = try #require(dates.first { date in dates.count { $0 == date } > 1 })
            let seconds = try #require(HTTPDate.parse(Array(shared.utf8)[...])).seconds
            let restore = dora.url("\(Self.versions)/restore/\(id)")
            try await dora.expect(409, "MOVE \(base)/\(seconds)", to: restore)
            let all = "files/\(try await dora.id(of: "a"))/versions"
            let versions = try await dora.api.get(all).rows("versions", "version_id")
            for (index, version) in versions.enumerated()
            where index != dates.firstIndex(of: shared) {
                try await dora.api.expect(204, "DELETE \(all)/\(version)")
            }
            try await dora.expect(409, "MOVE \(base)/\(seconds)", to: restore)
            try await dora.expectFile("a", "last")
        }
    }

    @Test func `a version doesn't replace a locked file`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("a")
            try await dora.expect(204, "PUT a", "new")
            try await dora.lock("/dav/dora/a")
            let version = try await Self.version(of: "a", dora).item
            try await dora.expect(
                423, "MOVE \(version.href)", to: dora.url("\(Self.versions)/restore/target"))
            try await dora.expectFile("a", "new")
        }
    }
}
