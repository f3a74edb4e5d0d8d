import Formats
import SimulatedAPI
import TestSupport
import Testing

/// The OCS sharing API, which the share dialogs of Nextcloud's clients use.
@Suite struct ShareRequestTests {
    private static let shares = "\(sharing)/shares"
    private static let sharees = "GET \(sharing)/sharees?itemType=file&search="

    /// Sends a request as the Android app does, and returns the shares in the XML response.
    @discardableResult
    private static func xmlShares(
        _ phone: DAVClient, _ method: String, _ suffix: String, form: String? = nil,
        json: JSONValue? = nil, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> [JSONValue] {
        let type =
            json != nil ? ["Content-Type": "application/json"] : form != nil ? DAVClient.form : [:]
        let response = try await phone.expect(
            200, "\(method) /ocs/v2.php/\(self.shares)\(suffix)", form, body: json?.bytes ?? [],
            headers: type, sourceLocation: sourceLocation)
        expectTrue(response.text.hasPrefix("<?xml"))
        let document = try XMLElement.read(response.body)
        expectEqual(document.first("meta")?.first("statuscode")?.text, "200")
        let data = try document.all("data").only()
        let elements = data.first("element") == nil ? [data] : data.all("element")
        return elements.filter { !$0.children.isEmpty }.map { share in
            .object(share.children.map { JSONValue.Member($0.name, .text($0.text)) })
        }
    }

    @Test func `only a manager's listing has a link's URL, at any edge and after restarts`() throws
    {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew", "band"]) { dora, _ in
            var links: [(SharingPlace, JSONValue)] = []
            for place in try await SharingPlace.create(for: dora) {
                try await place.files.create("a.txt")
                let form = "path=\(place.path)/a.txt&shareType=3"
                links.append((place, try await dora.ocs("POST \(Self.shares)", form)))
            }
            let session = try await dora.api.signIn(["scope": ["role": "viewer"]])
            let viewer = dora.with(password: session.token).at(2)
            try await dora.api.testbed.restartEveryNode()

            for (place, link) in links {
                let listing = "GET \(Self.shares)?path=\(place.path)/a.txt"
                try await dora.at(1).ocs(listing).has([["token": link.value("token")]])
                expectEqual(try await viewer.ocs(listing), [])
                try await viewer.ocs("GET \(Self.shares)/\(link.string("id"))", status: 404)
                let log = try await place.owner.at(2).get("audit?drive=\(place.drive)")
                expectEqual(log.list("entries").count { $0.string("action") == "linkCopied" }, 1)
            }
        }
    }

    @Test func `a recipient is found by their name, or its beginning`() throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["car"]) { dora, _ in
            try await dora.api.awaitIndex()
            let carl: JSONValue = [
                "label": "carl", "value": ["shareType": 0, "shareWith": "carl"],
            ]
            try await dora.ocs(Self.sharees + "car")
                .has(["exact": ["users": []], "users": [carl]])
            for client in try await [dora, dora.signIn(.android), dora.signIn(.iOS)] {
                let found = try await client.ocs(
                    Self.sharees + "carl&page=1&perPage=50&lookup=false"
                )
                .has(["exact": ["emails": []]])
                expectEqual(found.list("exact.users"), [carl])
                for name in ["users", "groups", "remotes", "remote_groups"] {
                    _ = found.list(name) + found.list("exact.\(name)")
                }
            }
        }
    }

    @Test(.ci) func `a share with a user is created, listed, changed and deleted`() throws {
        try SharingPlace.run { dora, carl, place in
            try await dora.ocs("GET \(Self.shares)?path=\(place.path)/given").has([])
            let form = "path=\(place.path)/given&shareType=0&permissions=1&shareWith="
            try await dora.ocs("POST \(Self.shares)", form + "unknown", status: 404)
            let id = try await dora.ocs("POST \(Self.shares)", form + "carl")
                .has([
                    "permissions": 1, "item_type": "folder", "path": .text("\(place.path)/given"),
                ]).string("id")
            expectTrue((1 << 52..<1 << 53).contains(Int(id) ?? 0), id)
            try await dora.ocs("GET \(Self.shares)").has([["id": .text(id), "share_with": "carl"]])
            try await carl.api.accept(try await place.id(of: "given"))
            try await carl.waitFor("\(place.mount)/", permissions: "SGDNV")
            try await carl.expectFile("\(place.mount)/a.txt", "old")
            try await carl.ocs("GET \(Self.shares)?shared_with_me=true")
                .has([
                    [
                        "path": .text("/\(place.mount)"), "uid_owner": .text(place.drive),
                        "permissions": 1,
                    ]
                ])
            try await carl.expect(403, "PUT \(place.mount)/a.txt", "x")

            // All permissions make an editor, because a manager could delete permanently.
            try await dora.ocs("PUT \(Self.shares)/\(id)", "permissions=31")
                .has(["id": .text(id), "permissions": 15])
            try await dora.ocs("PUT \(Self.shares)/\(id)", "expireDate=2099-12-31")
                .has(["permissions": 15, "expiration": "2099-12-31 00:00:00"])
            try await carl.expect(204, "PUT \(place.mount)/a.txt", "x")
            try await dora.ocs("DELETE \(Self.shares)/\(id)")
            try await dora.ocs("GET \(Self.shares)/\(id)", status: 404)
            try await carl.api.eventually {
                try await carl.status("GET \(place.mount)/a.txt") == 404
            }
        }
    }

    @Test(.ci) func `a share link is created, changed, listed and deleted`() throws {
        try SharingPlace.run { dora, carl, place in
            try await place.give(to: carl, as: "editor")
            let link = try await dora.ocs(
                "POST \(Self.shares)",
                "path=\(place.path)/given/a.txt&shareType=3"
                    + "&password=open+sesame&expireDate=2099-12-31"
            ).has(["expiration": "2099-12-31 00:00:00"])
            expectTrue(link.string("url").hasPrefix("\(dora.origin)/s/hl_"))
            try await dora.anonymous.expect(401, "GET \(link.string("url"))")

            let (id, target) = (link.value("id"), "\(Self.shares)/\(link.string("id"))")
            try await dora.ocs("PUT \(target)", "password=&expireDate=2098-01-02&label=for+all")
                .has([
                    "id": id, "password": .null, "label": "for all", "permissions": 1,
                    "expiration": "2098-01-02 00:00:00",
                ])
            try await dora.anonymous.expectFile(link.string("url"), "old")
            try await dora.ocs("PUT \(target)", "permissions=3&expireDate=")
                .has(["permissions": 3, "expiration": .null, "label": "for all"])

            let all = try await dora.ocs("GET \(Self.shares)").list("")
            try all.only { $0["id"] == id }.has(["share_type": 3])
            try all.only { $0["id"] != id }.has(["share_with": "carl"])
            try await dora.ocs("GET \(Self.shares)?path=\(place.path)/given&subfiles=true").has([
                ["id": id]
            ])
            try await dora.ocs("DELETE \(target)")
            try await dora.ocs("GET \(target)", status: 404)
            try await dora.anonymous.expect(404, "GET \(link.string("url"))")
        }
    }

    @Test func `a folder has several links, without password or expiry, and two allow uploads`()
        throws
    {
        try SharingPlace.run { dora, _, place in
            try await dora.capabilities().value("files_sharing").has([
                "public": [
                    "enabled": true, "upload": true, "multiple_links": true,
                    "upload_files_drop": true,
                    "password": ["enforced": false], "expire_date": ["enabled": false],
                ],
                "user": ["send_mail": false, "expire_date": ["enabled": false]],
            ])
            var links: [JSONValue] = []
            for permissions in [1, 15, 4] {
                let form = "path=\(place.path)/given&shareType=3&permissions=\(permissions)"
                let link = try await dora.ocs("POST \(Self.shares)", form)
                links.append(link.has(["password": .null, "expiration": .null]))
            }
            for (link, allowsUploads) in zip(links, [false, true, true]) {
                let page = try await dora.anonymous.expect(
                    200, "GET \(link.string("url"))", headers: ["Accept": "text/html"])
                expectEqual(page.text.contains("type=\"file\""), allowsUploads)
            }
        }
    }

    @Test(.ci) func `a share with a team reaches its members with the default permissions`() throws
    {
        try SharingPlace.run { dora, carl, place in
            try await dora.api.eventually {
                try await dora.ocs(Self.sharees + "band").list("exact.groups").map { $0["value"] }
                    == [["shareType": 1, "shareWith": "band"]]
            }
            let permissions = try await dora.capabilities().value(
                "files_sharing.default_permissions")
            try await dora.ocs(
                "POST \(Self.shares)", "path=\(place.path)/given&shareType=1&shareWith=band"
            )
            .has(["share_type": 1, "permissions": permissions])
            try await carl.api.accept(try await place.id(of: "given"))
            try await carl.waitFor("\(place.mount)/", permissions: "SGNVCK")
            try await carl.create("\(place.mount)/a")
        }
    }

    @Test(.ci) func `a manager can reshare, and an editor can't`() throws {
        try SharingPlace.run { dora, carl, place in
            try await dora.capabilities().has(["files_sharing": ["resharing": true]])
            for (role, flags, status) in [("editor", "SGDNVCK", 403), ("manager", "SRGDNVCK", 200)]
            {
                try await place.give(to: carl, as: role)
                try await carl.waitFor("\(place.mount)/", permissions: flags)
                expectEqual(try await carl.property("oc:permissions", of: "\(place.mount)/"), flags)
                try await carl.ocs(
                    "POST \(Self.shares)", "path=/\(place.mount)&shareType=3", status: status)
            }
        }
    }

    @Test func `both mobile apps edit a link without losing its URL or password`() throws {
        try SharingPlace.run { dora, _, place in
            let android = try await dora.signIn(.android)
            let query = "?path=\(place.path)/given%2F&reshares=true&subfiles=false"
            expectEqual(try await Self.xmlShares(android, "GET", query), [])
            let form =
                "path=\(place.path)/given%2F&shareType=3&shareWith="
                + "&password=open+sesame&permissions=1"
            let id = try await Self.xmlShares(android, "POST", "", form: form).only().string("id")
            // The app takes the URL from a second request, which may go to another edge.
            let url = try await Self.xmlShares(android.at(1), "GET", "/\(id)").only().string("url")
            let change: JSONValue = [
                "expireDate": "2099-12-31", "label": "for all", "hideDownload": "false",
            ]
            try await Self.xmlShares(android, "PUT", "/\(id)", json: change).only().has([
                "id": .text(id)
            ])
            try await Self.xmlShares(android, "GET", query).only().has([
                "share_type": "3", "expiration": "2099-12-31 00:00:00", "url": .text(dora.url(url)),
            ])

            let iPhone = try await dora.signIn(.iOS)
            let link = try await iPhone.ocs("GET \(Self.shares)\(query)").list("").only()
                .has(["url": .text(dora.url(url)), "label": "for all"])
            // This app sends every setting back, including the placeholder for the password.
            let again =
                "permissions=1&password=\(link.string("password"))&expireDate=&hideDownload=false"
            let changed = try await iPhone.ocs("PUT \(Self.shares)/\(link.string("id"))", again)
                .has([
                    "expiration": .null
                ])
            expectTrue(changed.string("password") != "")
            try await dora.anonymous.expect(401, "GET \(url)")
            try await Self.xmlShares(android, "DELETE", "/\(id)")
            try await iPhone.ocs("GET \(Self.shares)\(query)").has([])
        }
    }

    @Test func `the Android app changes a share with a user by JSON`() throws {
        try SharingPlace.run { dora, _, place in
            let android = try await dora.signIn(.android)
            let form = "path=\(place.path)/given%2F&shareType=0&shareWith=carl&permissions=31"
            let id = try await Self.xmlShares(android, "POST", "", form: form).only().string("id")
            let change: JSONValue = [
                "permissions": "1", "note": "", "expireDate": "", "hideDownload": "false",
            ]
            try await Self.xmlShares(android, "PUT", "/\(id)", json: change).only().has([
                "id": .text(id)
            ])
            try await Self.xmlShares(android, "GET", "?path=\(place.path)/given%2F").only()
                .has(["id": .text(id), "permissions": "1", "share_with": "carl"])
            try await Self.xmlShares(android, "DELETE", "/\(id)")
            expectEqual(try await Self.xmlShares(android, "GET", ""), [])
        }
    }
}
