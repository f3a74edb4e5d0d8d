import Formats
import SimulatedAPI
import TestSupport
import Testing

/// The activity of drives and files in Nextcloud's apps.
@Suite(.short) struct AppActivityTests {
    private static let line = "GET /ocs/v2.php/apps/activity/api/v2/activity"
    private static let all = line + "?format=json"
    private static let ofFile = line + "/filter?format=json&object_type=files&object_id="

    @Test func `pages have each change once, newest first, and end with 304`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            for name in ["a", "b", "c"] {
                try await dora.create(name)
                try await dora.api.wait(.milliseconds(10))
            }
            for app in MobileApp.allCases {
                let phone = dora.with(headers: app.headers)
                var since = "0"
                for paths in [["/c", "/b"], ["/a"]] {
                    let page = try await phone.expect(200, "\(Self.all)&limit=2&since=\(since)")
                    expectEqual(page.rows("ocs.data", "object_name"), paths)
                    since = page.requiredHeader("x-activity-last-given")
                    expectTrue(app == .iOS || Int32(since) != nil)
                }
                try await phone.expect(304, "\(Self.all)&since=\(since)")
            }
        }
    }

    /// Returns the rows in the activity tab of a desktop client's details dialog.
    private static func tab(of client: DAVClient) async throws -> [String] {
        try await client.desktop.expect(200, Self.ofFile + "0&sort=asc").rows("ocs.data", "subject")
    }

    @Test func `a desktop's dialog gets its item's activity, in either order at two edges`() throws
    {
        try SharingPlace.run { dora, _, place in
            let sharingTab = place.files.desktop.at(0)
            try await place.files.create("b")
            _ = try await sharingTab.property("x1:share-permissions", of: "given/a.txt")
            expectEqual(try await Self.tab(of: dora.at(1)), ["dora added a.txt"])

            try await dora.api.wait(.seconds(1))
            async let early = Self.tab(of: dora.at(2))
            try await dora.api.wait(.seconds(1))
            _ = try await sharingTab.property("x1:share-permissions", of: "b")
            let rows = try await early
            expectEqual(rows, ["dora added b"])
            try await dora.api.wait(.seconds(2))
        }
    }

    @Test func `two dialogs that open together never get each other's activity`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("a", "b")
            let hint = ["Couldn't load the latest activity"]
            // The dialog of b asks for its activity between the two sharing tabs.
            _ = try await dora.desktop.property("x1:share-permissions", of: "a")
            async let ofB = Self.tab(of: dora.at(1))
            try await dora.api.wait(.seconds(2))
            _ = try await dora.desktop.property("x1:share-permissions", of: "b")
            let first = try await ofB
            expectEqual(first, hint)

            // The request of b's sharing tab is lost.
            try await dora.api.wait(.seconds(10))
            _ = try await dora.desktop.property("x1:share-permissions", of: "a")
            async let again = Self.tab(of: dora.at(1))
            try await dora.api.wait(.seconds(1))
            expectEqual(try await Self.tab(of: dora), hint)
            let second = try await again
            expectEqual(second, hint)
        }
    }

    @Test func `a desktop's dialog ignores old dialogs, other devices and sync runs`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await dora.create("a")
            try await carl.create("b")
            _ = try await dora.desktop.property("x1:share-permissions", of: "a")
            try await dora.api.wait(.seconds(10))
            _ = try await carl.desktop.property("x1:share-permissions", of: "b")
            _ = try await dora.property("x1:share-permissions", of: "a")
            _ = try await dora.desktop.property("oc:fileid", of: "a")
            _ = try await dora.desktop.list("", "x1:share-permissions")
            expectEqual(try await Self.tab(of: dora), ["Couldn't load the latest activity"])
        }
    }

    @Test func `a recipient sees a file's changes since the share, without former names`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("Plans/", "Plans/old", "secret")
            try await carl.share("Plans", with: dora)
            try await dora.waitFor("Plans (carl)/", permissions: "SGDNVCK")
            try await carl.expect(204, "PUT Plans/old", "new")
            try await carl.api.wait(.milliseconds(10))
            try await carl.expect(201, "MOVE Plans/old", to: "Plans/a")
            let id = try await dora.property("oc:fileid", of: "Plans (carl)/a")
            let page = try await dora.expect(200, Self.ofFile + id)
            expectEqual(page.rows("ocs.data", "subject"), ["carl renamed a", "carl edited a"])
            expectEqual(page.string("ocs.data.0.object_name"), "/Plans (carl)/a")
            let secret = try await carl.property("oc:fileid", of: "secret")
            try await dora.expect(404, Self.ofFile + secret)
            try await dora.expect(304, Self.all)
        }
    }

    @Test func `a team's editor sees a file's changes, but not the drive's log`() throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew"]) { dora, _ in
            try await DAVClient.createTeam(of: dora)
            try await dora.api.eventually { try await dora.permissions()["crew (team)/"] != nil }
            try await dora.create("crew (team)/a")
            let id = try await dora.property("oc:fileid", of: "crew (team)/a")
            let page = try await dora.expect(200, Self.ofFile + id)
            expectEqual(page.rows("ocs.data", "object_name"), ["/crew (team)/a"])
            try await dora.expect(304, Self.all)
        }
    }
}
