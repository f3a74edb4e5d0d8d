import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import TestSupport
import Testing

/// Replays the requests behind each screen of the phone apps, and checks what they read of the
/// responses. The apps themselves don't run here. See `ops/reference/phone-apps.md`.
@Suite struct MobileAppTests {
    private static let overwrite = ["Overwrite": "T"]

    /// Checks the properties from which the apps build a row, and returns the items' paths.
    private static func rows(_ items: [DAVItem]) -> [String] {
        for item in items {
            expectEqual(item["d:resourcetype"] == "collection", item.href.hasSuffix("/"))
            for name in ["oc:fileid", "oc:size"] {
                expectTrue(Int64(item.string(name)) != nil, name)
            }
            expectTrue(Int64(item.string("oc:id").prefix(8)) != nil)
            for name in ["d:getetag", "oc:permissions", "oc:owner-id", "oc:owner-display-name"] {
                expectTrue(item.string(name) != "", name)
            }
            expectTrue(isHTTPDate(item.string("d:getlastmodified")))
        }
        return items.map(\.path)
    }

    @Test(.ci, arguments: MobileApp.allCases)
    func `the files screen lists, downloads, moves and copies`(app: MobileApp) throws {
        try app.run { phone in
            // The iOS app doesn't load the capabilities unless this succeeds.
            try await phone.ocs(app == .iOS ? "GET cloud/users/dora" : "GET cloud/user")
                .has(["id": "dora"])
            try await phone.ocs("GET cloud/capabilities")
                .has(["version": ["major": 25, "extendedSupport": true]])
            try await phone.ocs("GET apps/files/api/v1/directEditing")
                .has(["editors": [:], "creators": [:]])
            try await phone.ocs("GET apps/dashboard/api/v1/widgets").has([:])
            try await phone.ocs("GET apps/user_status/api/v1/predefined_statuses").has([])
            let items = try await phone.list("", MobileApp.properties)
            expectEqual(Self.rows(items).first, "")
            try items.only { $0.path == "Own/" }
                .has(["oc:permissions": "RGDNVCK", "oc:owner-id": "dora"])
            for top in MobileApp.folders {
                let file = "\(top)/a.txt"
                try await phone.create(file, "\(top)/b/")
                let listed = try await phone.list(top, MobileApp.properties)
                expectEqual(Self.rows(listed), ["\(top)/", file, "\(top)/b/"])
                let download = try await phone.expectFile(file, "old")
                expectTrue(download.requiredHeader("etag") != "")
                expectTrue(isHTTPDate(download.requiredHeader("last-modified")))
                let rest = try await phone.expect(
                    206, "GET \(file)", headers: ["Range": "bytes=1-"])
                expectEqual(rest.text, "ld")

                // The Android app overwrites whatever HEAD doesn't find, so HEAD must find folders.
                try await phone.expect(200, "HEAD \(top)/b")
                try await phone.expect(404, "HEAD \(top)/c")
                try await phone.expect(
                    201, "MOVE \(top)/b", to: "\(top)/c", headers: Self.overwrite)
                for (method, status) in [("COPY", 201), ("COPY", 412), ("MOVE", 412)] {
                    try await phone.expect(
                        status, "\(method) \(file)", to: "\(top)/c/a.txt",
                        headers: ["Overwrite": "F"])
                }
            }
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `the media screen finds the newest items between two dates, and plays a video`(
        app: MobileApp
    ) throws {
        try app.run { phone in
            for top in MobileApp.folders {
                // One file for each June from 2001.
                for (index, name) in ["1.jpg", "2.jpg", "3.mp4", "4.txt", "5.jpg"].enumerated() {
                    let seconds: Int = 991_353_600 + index * 31_536_000
                    try await phone.expect(
                        201, "PUT \(top)/\(name)", "frames", headers: ["X-OC-Mtime": "\(seconds)"])
                }
            }
            let bounds: [(String, String)] =
                app == .android
                ? [("gt", "1009843200"), ("lt", "1104537600")]
                : [("gte", "2002-06-01T02:00:00+02:00"), ("lte", "2005-01-01T00:00:00Z")]
            let dates = bounds.map { MobileApp.compare($0.0, "d:getlastmodified", $0.1) }
            let types = ["image/%", "video/%"].map {
                MobileApp.compare("like", "d:getcontenttype", $0)
            }
            let condition = "<d:and>\(dates.joined())<d:or>\(types.joined())</d:or></d:and>"
            let newest = try await app.search(phone, condition, limit: 3)
            expectEqual(Self.rows(newest).sorted(), MobileApp.folders.map { "\($0)/3.mp4" })
            for top in MobileApp.folders {
                let found = try await app.search(phone, condition, in: "/\(top)")
                expectEqual(Self.rows(found), ["\(top)/3.mp4", "\(top)/2.jpg"])
                for item in found { item.has(["nc:has-preview": "true"]) }
                let url = try await phone.directURL(of: "\(top)/3.mp4")
                expectTrue(url.hasPrefix(phone.origin), url)
                let part = try await phone.anonymous.at(2)
                    .expect(206, "GET \(url)", headers: ["Range": "bytes=1-3"])
                expectEqual(
                    [part.text, part.requiredHeader("content-type")], ["ram", "video/mp4"])
            }
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `the favorites screen lists what is marked`(app: MobileApp) throws {
        try app.run { phone in
            for top in MobileApp.folders {
                let paths = ["\(top)/", "\(top)/a b.png"]
                try await phone.create(paths[1])
                for value in ["1", "0"] {
                    for path in paths {
                        try await phone.patch(path, "<oc:favorite>\(value)</oc:favorite>")
                    }
                    let listed = try await phone.list(top, MobileApp.properties)
                    expectEqual(listed.map { $0.string("oc:favorite") }, [value, value])
                    let favorites = try await app.favorites(phone)
                    expectEqual(Self.rows(favorites).sorted(), value == "1" ? paths : [])
                }
            }
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `the shares screen lists shares by the paths of their files`(app: MobileApp) throws {
        try app.run(as: "manager") { phone in
            let received = try await app.shares(phone, "shared_with_me=true").only()
            expectEqual(received["path"], "/Trip (carl)")
            let all =
                app == .iOS
                ? "reshares=false&subfiles=false&shared_with_me=false" : "include_tags=true"
            for top in MobileApp.folders {
                let file = "\(top)/a.txt"
                try await phone.create(file)
                try await phone.ocs("POST \(sharing)/shares", "path=/\(file)&shareType=3")
                let link = try await app.shares(phone, all).only()
                let number = try await phone.property("oc:fileid", of: file)
                let expected: [String: String] = [
                    "path": "/\(file)", "file_source": number, "item_type": "file",
                    "share_type": "3", "permissions": "1", "uid_owner": "dora",
                ]
                expectEqual(link.filter { expected[$0.key] != nil }, expected)
                let detail = try await app.shares(phone, "path=/\(file)&reshares=true").only()
                expectTrue(detail["url"]?.contains("/s/") == true)
                let id = link["id"] ?? ""
                expectTrue(app == .iOS || Int32(id) != nil)
                try await phone.ocs("DELETE \(sharing)/shares/\(id)")
            }
            expectEqual(try await app.shares(phone, all).count, 0)
        }
    }

    @Test(.ci, arguments: MobileApp.allCases)
    func `the trash screen opens a deleted folder and restores`(app: MobileApp) throws {
        try app.run { phone in
            let base = "/remote.php/dav/trashbin/dora"
            for top in MobileApp.folders {
                try await phone.create("\(top)/d/", "\(top)/d/a.jpg", "\(top)/d/b", "\(top)/d/c")
                try await phone.expect(204, "DELETE \(top)/d")
                let folder = try await phone.list("\(base)/trash/", MobileApp.properties)
                    .only { $0["nc:trashbin-original-location"] == "\(top)/d" }
                    .has(["d:resourcetype": "collection", "nc:trashbin-filename": "d"])
                // The Android app crashes on an item without a location.
                let photo = try await phone.list(folder.href, MobileApp.properties)
                    .only { $0["nc:trashbin-original-location"] == "\(top)/d/a.jpg" }
                    .has(["nc:trashbin-filename": "a.jpg", "nc:has-preview": "true"])
                for name in ["oc:id", "oc:fileid", "oc:size", "nc:trashbin-deletion-time"] {
                    for item in [folder, photo] {
                        expectTrue(Int64(item.string(name)) != nil, name)
                    }
                }
                // Only the web app deletes permanently.
                try await phone.expect(403, "DELETE \(folder.href)b")
                for item in [photo, folder] {
                    let name = item.string("nc:trashbin-filename")
                    try await phone.expect(
                        201, "MOVE \(item.href)", to: phone.url("\(base)/restore/\(name)"),
                        headers: Self.overwrite)
                }
                for path in ["a.jpg", "d/c"] { try await phone.expectFile("\(top)/\(path)", "old") }
                try await phone.expect(200, "HEAD \(top)/d/b")
            }
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `the versions screen shows activity, and on Android restores a version by its time`(
        app: MobileApp
    ) throws {
        try app.run { phone in
            let base = "/remote.php/dav/versions/dora"
            for top in MobileApp.folders {
                let file = "\(top)/a.txt"
                try await phone.create(file)
                for text in ["second", "third"] {
                    try await phone.api.wait(.seconds(1))
                    try await phone.expect(204, "PUT \(file)", text)
                }
                let id = try await phone.property("oc:fileid", of: file)
                let activity = try await phone.ocs(
                    "GET apps/activity/api/v2/activity/filter?object_type=files&object_id=\(id)")
                expectTrue(
                    activity.string("0.subject") != "" && activity.string("0.datetime") != "")
                guard app == .android else { continue }
                let versions = try await phone.list("\(base)/versions/\(id)", MobileApp.properties)
                expectEqual(versions.map { $0["d:getcontentlength"] }, [nil, "6", "3"])
                for (version, text) in zip(versions.dropFirst(), ["second", "old"]) {
                    let date = Array(version.string("d:getlastmodified").utf8)
                    let seconds = HTTPDate.parse(date[...])?.seconds ?? 0
                    try await phone.expect(
                        204, "MOVE \(base)/versions/\(id)/\(seconds)",
                        to: phone.url("\(base)/restore/\(id)"), headers: Self.overwrite)
                    try await phone.expectFile(file, text)
                }
            }
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `the search screen finds files by name, and opens them`(app: MobileApp) throws {
        try app.run { phone in
            for top in MobileApp.folders {
                try await phone.create("\(top)/day 1/", "\(top)/day 1/beach.jpg", "\(top)/other")
            }
            let paths = MobileApp.folders.map { "\($0)/day 1/beach.jpg" }
            let named = try await app.search(
                phone, MobileApp.compare("like", "d:displayname", "%BEACH%"))
            expectEqual(Self.rows(named).sorted(), paths)
            try await phone.ocs("GET search/providers").has([
                ["id": "files", "name": "Files", "order": 0]
            ])
            let folders = try await phone.ocs("GET search/providers/files/search?term=day")
            expectEqual(folders.list("entries").first?.string("icon"), "icon-folder")
            let result = try await phone.ocs("GET search/providers/files/search?term=beach&limit=3")
                .has(["isPaginated": false, "name": "Files"])
            for path in paths {
                let id = try await phone.property("oc:fileid", of: path)
                let entry = try result.list("entries")
                    .only { $0.string("attributes.path") == "/\(path)" }
                    .has([
                        "title": "beach.jpg", "rounded": false, "attributes": ["fileId": .text(id)],
                    ])
                for name in ["subline", "icon", "thumbnailUrl"] { _ = entry.string(name) }
                expectTrue(entry.string("resourceUrl").hasSuffix("/index.php/f/\(id)"))
                let found = try await app.search(phone, MobileApp.compare("eq", "oc:fileid", id))
                expectEqual(Self.rows(found), [path])
            }
        }
    }

    @Test func `a search that is cut short says so`() throws {
        try MobileApp.iOS.run { phone in
            try await phone.create("plan 1", "plan 2")
            for limit in [1, 2] {
                let response = try await phone.expect(
                    207, "SEARCH /remote.php/dav",
                    """
                    <d:searchrequest xmlns:d="DAV:"><d:basicsearch>
                    <d:select><d:prop><d:displayname/></d:prop></d:select>
                    <d:from><d:scope><d:href>/files/dora</d:href></d:scope></d:from>
                    <d:where>\(MobileApp.compare("like", "d:displayname", "plan%"))</d:where>
                    <d:limit><d:nresults>\(limit)</d:nresults></d:limit>
                    </d:basicsearch></d:searchrequest>
                    """)
                expectEqual(response.text.contains("responsedescription"), limit == 1)
            }
        }
    }

    @Test func `the search screen lists files with the word after those with the name`() throws {
        try MobileApp.iOS.run { phone in
            let paths = MobileApp.folders.map { "\($0)/a.txt" }
            try await phone.create("walrus.txt")
            for path in paths { try await phone.expect(201, "PUT \(path)", "a walrus") }
            let line = "GET search/providers/files/search?term=walrus"
            let sublines = ["/"] + paths.map { _ in "a walrus" }
            try await phone.api.eventually {
                try await phone.ocs(line).rows("entries", "subline") == sublines
            }
            for (pattern, others) in [("%walrus%", paths), ("walrus%", [])] {
                let found = try await MobileApp.iOS.search(
                    phone, MobileApp.compare("like", "d:displayname", pattern))
                expectEqual(Self.rows(found).sorted(), (others + ["walrus.txt"]).sorted())
            }
        }
    }

    @Test func `automatic upload on Android creates missing folders from the bottom up`() throws {
        try MobileApp.android.run { phone in
            for top in MobileApp.folders {
                let (folder, file) = ("\(top)/2026/12", "\(top)/2026/12/IMG 1.jpg")
                try await phone.expect(404, "HEAD \(folder)")
                try await phone.expect(409, "MKCOL \(folder)")
                for path in ["\(top)/2026", folder] {
                    let created = try await phone.expect(201, "MKCOL \(path)")
                    expectTrue(created.requiredHeader("oc-fileid") != "")
                }
                try await phone.expect(404, "HEAD \(file)")
                let headers = [
                    "Content-Type": "image/jpeg", "OC-Total-Length": "5",
                    "X-OC-Mtime": mtime.seconds, "X-OC-Ctime": mtime.seconds,
                ]
                // The second upload is that of a user who has chosen to overwrite.
                for status in [201, 204] {
                    let response = try await phone.expect(
                        status, "PUT \(file)", "photo", headers: headers)
                    try await phone.item(file, MobileApp.properties).has([
                        "d:getetag": .text(response.requiredHeader("etag")),
                        "d:getcontentlength": "5", "d:getlastmodified": .text(mtime.date),
                    ])
                    try await phone.expect(200, "HEAD \(file)")
                }
            }
        }
    }

    @Test func `automatic upload on iOS creates folders again, or lets the server do it`() throws {
        try MobileApp.iOS.run { phone in
            for top in MobileApp.folders {
                let (file, time) = ("\(top)/2026/12/IMG.heic", mtime.seconds + ".250000")
                try await phone.expect(405, "MKCOL \(top)")
                for status in [201, 405] { try await phone.expect(status, "MKCOL \(top)/2026") }
                try await phone.expect(404, "PROPFIND \(file)", headers: ["Depth": "0"])
                try await phone.expect(409, "PUT \(file)", "photo")
                let headers = [
                    "Content-Type": "application/octet-stream", "X-NC-WebDAV-Auto-Mkcol": "1",
                    "X-OC-MTime": time, "X-OC-CTime": time,
                ]
                let response = try await phone.expect(201, "PUT \(file)", "photo", headers: headers)
                expectTrue(response.requiredHeader("oc-etag") != "")
                expectTrue(isHTTPDate(response.requiredHeader("date")))
                try await phone.item(file, MobileApp.properties).has([
                    "d:getcontenttype": "image/heic",
                    "oc:id": .text(response.requiredHeader("oc-fileid")),
                ])
            }
        }
    }

    /// The requests are those of the app's library of September 2023.
    @Test func `ownCloud's Android app gets properties in the form that it can read`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let phone = dora.with(headers: [
                "User-Agent": "Mozilla/5.0 (Android) ownCloud-android/4.1.0",
                "OCS-APIREQUEST": "true",
            ])
            try await phone.anonymous.expect(
                401, "PROPFIND /remote.php/dav/files", headers: ["Depth": "0"])
            try await phone.ocs("GET cloud/capabilities")
                .has(["version": ["major": 10], "capabilities": ["dav": ["chunking": "1.0"]]])
            try await dora.create("a", "b/")
            let items = try await phone.list("", MobileApp.properties)
            // The app parses this date as a number, and would show no folder at all.
            expectEqual(items.map { $0["d:creationdate"] ?? $0.path }, ["", "a", "b/"])
            // This means unlimited. Without a number the app would report a full drive.
            expectEqual(items.first?["d:quota-available-bytes"], "-3")
        }
    }

    @Test func `a viewer's favorite is their own, and the files API lists it`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            let (phone, file) = (try await dora.signIn(.android), "Trip (carl)/a.png")
            try await carl.create("Trip/", "Trip/a.png")
            try await carl.share("Trip", with: dora, as: "viewer")
            try await dora.api.eventually { try await phone.status("HEAD \(file)") == 200 }
            try await phone.patch(file, "<oc:favorite>1</oc:favorite>")
            expectEqual(try await MobileApp.android.favorites(phone).map(\.path), [file])
            try await dora.api.get("favorites").has(["files": [["name": "a.png"]]])
            try await carl.api.get("favorites").has(["files": []])
        }
    }
}
