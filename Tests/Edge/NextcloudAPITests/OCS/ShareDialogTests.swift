import Formats
import SimulatedAPI
import TestSupport
import Testing

/// What the menus and share dialogs of Nextcloud's clients rely on.
@Suite struct ShareDialogTests {
    private static let shares = SharingPlace.shares

    @Test(.ci) func `the desktop client finds its link again, protects it and removes it`() throws {
        try SharingPlace.run { dora, carl, place in
            let (desktop, path) = (dora.desktop, "\(place.path)/given/a.txt")
            try await desktop.capabilities().has(["files_sharing": ["default_permissions": 31]])
            let link = try await desktop.ocs(
                "POST \(Self.shares)", "path=\(path)&shareType=3&name=Context+menu+share")
            let (url, target) = (link.string("url"), "\(Self.shares)/\(link.string("id"))")
            try await desktop.ocs("GET \(Self.shares)?path=\(path)&reshares=true").list("").only()
                .has(["name": "Context menu share", "url": .text(url), "path": .text(path)])
                .has(["uid_owner": "dora", "uid_file_owner": "dora"])

            try await place.give(to: carl, as: "editor")
            for method in ["GET", "PUT", "DELETE"] {
                try await carl.ocs("\(method) \(target)", status: 404)
            }
            let folder = "path=/\(place.mount)"
            for query in ["reshares=true", "\(folder)/a.txt", "\(folder)&subfiles=true"] {
                expectEqual(try await carl.ocs("GET \(Self.shares)?\(query)"), [])
            }

            let long = String(repeating: "a", count: 257)
            for form in ["note=hello", "hideDownload=true", "permissions=4", "label=\(long)"] {
                try await desktop.ocs("PUT \(target)", "password=open+sesame&\(form)", status: 400)
            }
            try await dora.anonymous.expectFile(url, "old")
            try await desktop.ocs("PUT \(target)", "password=open+sesame")
            try await dora.anonymous.expect(401, "GET \(url)")
            try await desktop.ocs("DELETE \(target)")
            try await dora.anonymous.expect(404, "GET \(url)")
        }
    }

    @Test(.ci) func `a role changes only as the dialog asks`() throws {
        try SharingPlace.run { dora, carl, place in
            let form = "path=\(place.path)/given&shareType=0&shareWith=carl"
            let id = try await dora.ocs("POST \(Self.shares)", form).string("id")
            let (desktop, put) = (dora.desktop, "PUT \(Self.shares)/\(id)")
            try await desktop.ocs(put, "permissions=31", status: 400)
            try await desktop.ocs(put, "permissions=13").has(["permissions": 1])
            try await desktop.ocs("POST \(Self.shares)", form).has(["permissions": 1])
            try await dora.ocs(put, "permissions=3", status: 400)
            try await desktop.ocs(put, "permissions=3").has(["permissions": 15])
            try await dora.with(headers: MobileApp.android.headers).ocs(put, "permissions=31")
                .has(["permissions": 15])
            try await place.give(to: carl, as: "manager")
            try await dora.ocs(put, "permissions=31&expireDate=2099-12-31").has(["permissions": 31])

            let link = try await dora.ocs(
                "POST \(Self.shares)", "path=\(place.path)/given&shareType=3&label=private")
            try await dora.ocs(
                "PUT \(Self.shares)/\(link.string("id"))", "permissions=4&label=private"
            )
            .has(["permissions": 4, "label": ""])
        }
    }

    @Test(.ci) func `listings tell managers what is shared, and others only their permissions`()
        throws
    {
        try SharingPlace.run { dora, carl, place in
            try await place.give(to: carl, as: "viewer")
            try await dora.ocs("POST \(Self.shares)", "path=\(place.path)/given/a.txt&shareType=3")
            let names = "x1:share-permissions oc:share-types nc:sharees"
            func values(_ client: DAVClient, _ path: String) async throws -> [[String?]] {
                try await client.list(path, names).map {
                    [$0["x1:share-permissions"], $0["oc:share-types"], $0["nc:sharees"]]
                }
            }
            expectEqual(
                try await values(place.files, "given/"),
                [["31", "0", "carlcarl0"], ["19", "3", "3"]])
            expectEqual(
                try await values(place.files.desktop, "given/"),
                [["31", nil, nil], ["19", "3", "3"]])
            expectEqual(try await values(carl, place.mount), [["1", nil, nil], ["1", nil, nil]])
            expectEqual(try await carl.ocs("GET \(Self.shares)?path=/\(place.mount)/a.txt"), [])
        }
    }

    @Test(.ci) func `leaving a share deletes nothing of its owner's`() throws {
        try SharingPlace.run { _, carl, place in
            try await place.give(to: carl, as: "editor")
            let menu = carl.desktop.with(headers: ["OCS-APIREQUEST": "true"])
            try await menu.expect(403, "DELETE \(place.mount)/a.txt")
            let mac = menu.with(agent: "Mozilla/5.0 (Macintosh) mirall/3.16.7 (Nextcloud)")
                .with(headers: ["X-Request-ID": "1", "Accept": "*/*"])
            try await mac.expect(403, "DELETE \(place.mount)/a.txt")
            // Virtual files can still delete, even if a proxy adds the request ID.
            let token = try await carl.api.signIn().token
            let finder = mac.with(password: token).with(headers: ["Content-Type": "application/xml"]
            )
            try await finder.create("\(place.mount)/b.txt")
            try await finder.expect(204, "DELETE \(place.mount)/b.txt")
            try await mac.expect(204, "DELETE \(place.mount)")
            try await carl.waitFor("\(place.mount)/", permissions: nil)

            try await place.give(to: carl, as: "editor")
            let received = "GET \(Self.shares)?shared_with_me=true&path=/"
            expectEqual(try await carl.ocs(received), [])
            let id = try await carl.ocs(received + place.mount).list("").only().string("id")
            try await carl.ocs("PUT \(Self.shares)/\(id)", "permissions=31", status: 403)
            try await carl.ocs("DELETE \(Self.shares)/\(id)")
            try await carl.waitFor("\(place.mount)/", permissions: nil)
            try await place.files.expectFile("given/a.txt", "old")
        }
    }

    @Test(.ci) func `an internal link leads to its item for everybody who has access`() throws {
        try SharingPlace.run { dora, carl, place in
            let file = try await place.files.item("given/a.txt", "oc:fileid oc:privatelink")
            let number = file.string("oc:fileid")
            expectEqual(file.string("oc:privatelink"), dora.url("/index.php/f/\(number)"))
            let response = try await dora.anonymous.expect(303, "GET /index.php/f/\(number)")
            expectEqual(response.requiredHeader("location"), "/ui/#/files/:\(number)")
            try await carl.api.expect(404, "GET files?path=:\(number)")

            try await place.give(to: carl, as: "viewer")
            let id = try await place.id(of: "given/a.txt")
            let carls = try await carl.property("oc:fileid", of: "\(place.mount)/a.txt")
            for (user, sent) in [(dora.api, number), (carl.api, number), (place.owner, carls)] {
                expectEqual(try await user.get("files?path=:\(sent)").string("id"), id)
            }
            let top = try await place.files.property("oc:fileid", of: "")
            let parent = try await place.owner.get("files?path=\(place.apiPath)").string("id")
            expectEqual(try await dora.api.get("files?path=:\(top)").string("id"), parent)
        }
    }

    @Test func `an editor controls only their own links, and an inactive one isn't reused`() throws
    {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew", "band"]) { dora, carl in
            _ = try await SharingPlace.create(for: dora)
            try await dora.api.expect(204, "PUT teams/crew/members/carl", ["role": "editor"])
            try await dora.api.expect(204, "PATCH teams/crew", ["member_links": true])
            try await carl.waitFor("crew (team)/", permissions: "MGNVCKR")
            let file = "crew (team)/a.txt"
            try await carl.create(file)
            expectEqual(try await carl.property("oc:permissions", of: file), "GDNVWR")
            expectEqual(try await carl.property("x1:share-permissions", of: file), "19")
            let session = try await carl.api.signIn(["scope": ["role": "editor"]])
            let scoped = carl.with(password: session.token)
            expectEqual(try await scoped.property("x1:share-permissions", of: file), "3")
            try await carl.ocs(
                "POST \(Self.shares)", "path=/\(file)&shareType=0&shareWith=ada", status: 403)
            let form = "path=/crew (team)&shareType=3&name=mine"
            let other = try await dora.ocs("POST \(Self.shares)", form).string("id")
            let own = try await carl.ocs("POST \(Self.shares)", form).string("id")
            try await carl.ocs("DELETE \(Self.shares)/\(other)", status: 404)
            try await carl.ocs("PUT \(Self.shares)/\(own)", "label=logs").has(["name": "logs"])

            try await dora.api.expect(204, "PATCH teams/crew", ["member_links": false])
            try await carl.waitFor("crew (team)/", permissions: "MGNVCK")
            try await carl.ocs("GET \(Self.shares)/\(own)", status: 404)
            try await dora.ocs("GET \(Self.shares)?path=/crew (team)").list("")
                .only { $0.string("id") == own }.has(["name": "", "label": "logs"])
        }
    }
}
