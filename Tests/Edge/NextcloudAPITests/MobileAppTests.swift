import Formats
import SimulatedAPI
import TestSupport
import Testing

/// The requests with which mobile apps browse, search and upload, and what they read of the
/// responses. The apps themselves don't run here.
@Suite struct MobileAppTests {
    private static func compare(_ operation: String, _ name: String, _ literal: String) -> String {
        "<d:\(operation)>\(DAVClient.prop(name))<d:literal>\(literal)</d:literal></d:\(operation)>"
    }

    private static func search(
        _ phone: DAVClient, _ condition: String, in folder: String = "", limit: Int = 100,
        orderBy order: String = "d:getlastmodified"
    ) async throws -> [DAVItem] {
        try await phone.multiStatus(
            "SEARCH /remote.php/dav",
            """
            <d:searchrequest xmlns:d="DAV:"><d:basicsearch>
            <d:select>\(DAVClient.prop(MobileApp.properties))</d:select>
            <d:from><d:scope><d:href>/files/dora\(folder)</d:href><d:depth>infinity</d:depth></d:scope>
            </d:from><d:where>\(condition)</d:where>
            <d:orderby><d:order>\(DAVClient.prop(order))<d:descending/></d:order></d:orderby>
            <d:limit><d:nresults>\(limit)</d:nresults></d:limit></d:basicsearch></d:searchrequest>
            """)
    }

    private static func favorites(_ phone: DAVClient, _ app: MobileApp) async throws -> [DAVItem] {
        guard app == .iOS else {
            return try await self.search(phone, self.compare("eq", "oc:favorite", "yes"))
        }
        return try await phone.multiStatus(
            "REPORT /remote.php/dav/files/dora",
            """
            <oc:filter-files xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns">
            \(DAVClient.prop(MobileApp.properties))
            <oc:filter-rules><oc:favorite>1</oc:favorite></oc:filter-rules></oc:filter-files>
            """)
    }

    @Test(arguments: MobileApp.allCases)
    func `every listed item has the properties that the app needs`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            let phone = try await dora.signIn(app)
            try await phone.create("folder/", "file")
            try await carl.create("Plans/")
            try await carl.share("Plans", with: dora)
            try await dora.waitFor("Plans (carl)/", permissions: "SGDNVCK")
            let items = try await phone.list("", MobileApp.properties)
            expectTrue(items.count == 4 && items.first?.href == dora.root)
            for item in items {
                expectEqual(item["d:resourcetype"] == "collection", item.href.hasSuffix("/"))
                expectTrue(
                    Int(item.string("oc:fileid")) ?? 0 > 0 && UInt(item.string("oc:size")) != nil)
                expectTrue(item.string("oc:id") != "" && item.string("d:getetag") != "")
                expectTrue(isHTTPDate(item.string("d:getlastmodified")))
            }
            try items.only { $0.path == "folder/" }
                .has(["oc:permissions": "RGDNVCK", "oc:owner-id": "dora"])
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

    @Test(arguments: MobileApp.allCases)
    func `a file is marked and unmarked as a favorite`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (phone, file) = (try await dora.signIn(app), "top/a b.png")
            try await phone.create("top/", file)
            for (value, favorites) in [("1", [file]), ("0", [])] {
                try await phone.patch(file, "<oc:favorite>\(value)</oc:favorite>")
                try await phone.list("top", MobileApp.properties).only { $0.path == file }
                    .has(["oc:favorite": .text(value)])
                expectEqual(try await Self.favorites(phone, app).map(\.path), favorites)
            }
        }
    }

    @Test func `a viewer's favorite is their own, and the files API lists it`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            let (phone, file) = (try await dora.signIn(.android), "Trip (carl)/a.png")
            try await carl.create("Trip/", "Trip/a.png")
            try await carl.share("Trip", with: dora, as: "viewer")
            try await dora.api.eventually { try await phone.status("HEAD \(file)") == 200 }
            try await phone.patch(file, "<oc:favorite>1</oc:favorite>")
            expectEqual(try await Self.favorites(phone, .android).map(\.path), [file])
            try await dora.api.get("favorites").has(["files": [["name": "a.png"]]])
            try await carl.api.get("favorites").has(["files": []])
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `the gallery finds the newest images between two dates`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let phone = try await dora.signIn(app)
            let options = try await phone.expect(200, "OPTIONS /remote.php/dav")
            expectTrue(options.requiredHeader("allow").contains("SEARCH"))
            try await phone.create("gallery/")
            for year in 2001...2005 {
                let june = ["X-OC-Mtime": "\(991_353_600 + (year - 2001) * 365 * 86_400)"]
                for type in ["jpg", "txt"] {
                    try await phone.expect(201, "PUT gallery/\(year).\(type)", "x", headers: june)
                }
            }
            let (start, end) =
                app == .android
                ? ("1009843200", "1104537600")
                : ("2002-01-01T01:00:00+01:00", "2005-01-01T00:00:00Z")
            let types = ["image/%", "video/%"].map { Self.compare("like", "d:getcontenttype", $0) }
            let dates = [("gt", start), ("lt", end)].map {
                Self.compare($0, "d:getlastmodified", $1)
            }
            let found = try await Self.search(
                phone, "<d:and>\(dates.joined())<d:or>\(types.joined())</d:or></d:and>",
                in: "/gallery",
                limit: 2)
            expectEqual(found.map(\.path), ["gallery/2004.jpg", "gallery/2003.jpg"])
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `searches by name and by file ID include shares`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            let (phone, path) = (try await dora.signIn(app), "Trip (carl)/day 1/beach.jpg")
            try await dora.create("gallery/", "gallery/beach.txt", "gallery/other.txt")
            try await carl.create("x/", "x/Trip/", "x/Trip/day 1/", "x/Trip/day 1/beach.jpg")
            try await carl.share("x/Trip", with: dora, as: "viewer")
            try await dora.api.eventually { try await phone.status("HEAD \(path)") == 200 }
            let found = try await Self.search(
                phone, Self.compare("like", "d:displayname", "%BEACH%"), orderBy: "d:displayname")
            expectEqual(found.map(\.path).sorted(), [path, "gallery/beach.txt"])
            let id = try found.only { $0.path == path }.has(["oc:permissions": "SG"]).string(
                "oc:fileid")
            expectEqual(
                try await Self.search(phone, Self.compare("eq", "oc:fileid", id)).map(\.path),
                [path])

            let providers = try await phone.ocs("GET search/providers").list("")
            expectTrue(providers.contains(["id": "files", "name": "Files", "order": 0]))
            let result = try await phone.ocs("GET search/providers/files/search?term=beach&limit=5")
            expectTrue(result.has(["isPaginated": false]).string("name") != "")
            let entry = try result.list("entries").only { $0["title"] == "beach.jpg" }
            expectEqual(entry["attributes"], ["fileId": .text(id), "path": "/\(path)"])
            for name in ["subline", "resourceUrl", "icon", "thumbnailUrl"] {
                _ = entry.string(name)
            }
        }
    }

    @Test func `the Android app creates missing folders and uploads a photo`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (phone, folder) = (try await dora.signIn(.android), "InstantUpload/2026/12")
            try await phone.expect(404, "HEAD \(folder)")
            for path in [folder, "InstantUpload/2026"] {
                try await phone.expect(409, "MKCOL \(path)")
            }
            for path in ["InstantUpload", "InstantUpload/2026", folder] {
                expectTrue(
                    try await phone.expect(201, "MKCOL \(path)").requiredHeader("oc-fileid") != "")
            }
            try await phone.expect(200, "HEAD \(folder)")
            let file = "\(folder)/IMG 1.jpg"
            try await phone.expect(404, "HEAD \(file)")
            let headers = [
                "Content-Type": "image/jpeg", "OC-Total-Length": "5", "X-OC-Mtime": mtime.seconds,
                "X-OC-Ctime": mtime.seconds,
            ]
            let response = try await phone.expect(201, "PUT \(file)", "photo", headers: headers)
            try await phone.item(file, MobileApp.properties).has([
                "d:getetag": .text(response.requiredHeader("etag")), "d:getcontentlength": "5",
                "d:getlastmodified": .text(mtime.date),
            ])
            // The name is taken now, so the app looks for another.
            try await phone.expect(200, "HEAD \(file)")
            try await phone.expect(404, "HEAD \(folder)/IMG 1 (2).jpg")
        }
    }

    @Test func `the iOS app lets the server create the folders of a photo`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (phone, file) = (try await dora.signIn(.iOS), "Photos/2026/12/IMG.heic")
            try await phone.expect(404, "PROPFIND Photos/2026/12", headers: ["Depth": "0"])
            try await phone.expect(409, "PUT \(file)", "photo")
            let time = mtime.seconds + ".250000"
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

    @Test(arguments: MobileApp.allCases)
    func `an app downloads, moves and copies`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let phone = try await dora.signIn(app)
            try await phone.create("full/", "full/a.txt", "empty/")
            let download = try await phone.expectFile("full/a.txt", "old")
            expectTrue(download.requiredHeader("etag") != "")
            expectTrue(isHTTPDate(download.requiredHeader("last-modified")))
            let rest = try await phone.expect(206, "GET full/a.txt", headers: ["Range": "bytes=1-"])
            expectEqual(rest.text, "ld")

            // The Android app overwrites whatever HEAD doesn't find, so HEAD must find folders.
            try await phone.expect(200, "HEAD full")
            try await phone.expect(404, "HEAD new")
            try await phone.expect(201, "MOVE empty", to: "new", headers: ["Overwrite": "T"])
            for (method, status) in [("COPY", 201), ("COPY", 412), ("MOVE", 412)] {
                try await phone.expect(
                    status, "\(method) full/a.txt", to: "new/a.txt", headers: ["Overwrite": "F"])
            }
        }
    }
}
