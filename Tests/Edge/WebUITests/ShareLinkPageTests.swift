import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

@Suite struct ShareLinkPageTests {
    // MARK: Viewing

    @Test func `a link gives browsers a page, and other clients the content`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let link = try await ben.link(plans, ["label": "for eve"])
            let url = link.string("url")
            let folder = try await visitor.expect(
                200, "GET \(url)", headers: ShareLinkFixture.browser)
            expectTrue(folder.text.contains("a.txt") && !folder.text.contains("secret"))
            expectTrue(!folder.text.contains("for eve"))
            expectTrue(
                folder.requiredHeader("content-security-policy").contains("script-src 'self'"))
            let file = try await ShareLinkFixture.page("\(url)/a.txt", visitor)
            expectTrue(file.contains("?download") && file.contains("plan a</pre>"), file)
            expectEqual(try await ShareLinkFixture.page("\(url)/a.txt?download", visitor), "plan a")
            let plain = try await visitor.expect(
                200, "GET \(url)/a.txt", headers: ["Accept": "*/*"])
            expectEqual(plain.text, "plan a")
            try await ben.get("files/\(plans)/links")
                .has(["links": [["label": "for eve", "id": link.value("id")]]])
        }
    }

    @Test func `a link opens nothing outside its folder`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let url = try await ben.link(plans).string("url")
            for wrong in [
                "\(url)/none", "\(url)/..", "\(url)/%2e%2e/other.txt", "\(url.dropLast())",
            ] {
                try await visitor.expect(404, "GET \(wrong)", headers: ShareLinkFixture.browser)
            }
        }
    }

    @Test func `a link's page makes blank names visible, and never runs a file's HTML`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let url = try await ben.link(plans).string("url")
            try await ben.create("\(plans)/\u{2003}")
            expectTrue(try await ShareLinkFixture.page(url, visitor).contains(">␣</a>"))

            try await ben.create("\(plans)/run.html", "<script>alert(1)</script>")
            let page = try await ShareLinkFixture.page("\(url)/run.html", visitor)
            expectTrue(page.contains("&lt;script&gt;alert(1)") && !page.contains("<script>alert"))
            let shown = try await visitor.expect(
                200, "GET \(url)/run.html?show", headers: ShareLinkFixture.browser)
            expectEqual(shown.requiredHeader("content-security-policy"), "sandbox")
            try await visitor.expect(
                404, "GET \(url)/run.html?thumbnail=1", headers: ShareLinkFixture.browser)
        }
    }

    @Test(arguments: ["viewer", "uploader", "editor"])
    func `a link allows what its role allows`(role: String) throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "\(role)"]).string("path")
            let isUploader = role == "uploader"
            for place in ["", "/a.txt", "?archive", "/none"] {
                let status = place == "/none" && !isUploader ? 404 : 200
                let text = try await visitor.expect(status, "GET \(path)\(place)").text
                if isUploader {
                    expectTrue(!text.contains("plan a") && !text.contains("plans"), place)
                } else if place == "/a.txt" {
                    expectEqual(text, "plan a")
                }
            }
            try await visitor.expect(
                role == "viewer" ? 405 : 200, "POST \(path)", body: Form.file("sent", "x"),
                headers: Form.headers)
        }
    }

    @Test func `a resumed download doesn't count against the download limit again`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            try await ben.create("\(plans)/b.txt", "plan b")
            let path = try await ben.link(plans, ["max_downloads": 2]).string("path")
            func download(_ target: String) async throws -> String {
                let ticket = try await visitor.expect(303, "GET \(target)").requiredHeader(
                    "location")
                expectEqual(try await visitor.get(ticket).text, "plan a")
                return ticket
            }
            let ticket = try await download("\(path)/a.txt?download")
            let rest = try await visitor.at(1).expect(
                206, "GET \(ticket)", headers: ["Range": "bytes=2-"])
            expectEqual(rest.text, "an a")
            _ = try await download("\(path)/a.txt")

            let otherFile = ticket.replacing("a.txt", with: "b.txt")
            for target in ["\(path)/a.txt?download", "\(path)?archive", ticket, otherFile] {
                let redirect = try await visitor.request("GET \(target)").headers.text("location")
                try await visitor.expect(403, "GET \(redirect ?? target)")
            }
            let end = try await visitor.expect(206, "GET \(ticket)", headers: ["Range": "bytes=4-"])
            expectEqual(end.text, " a")
            try await ben.get("files/\(plans)/links")
                .has(["links": [["role": "viewer", "downloads": 2, "max_downloads": 2]]])
        }
    }

    // MARK: Passwords and expiry

    @Test func `a link with a password opens after the right one is entered`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            try await ben.expect(400, "POST files/\(plans)/links", ["password": ""])
                .has(["field": "password"])
            let url = try await ben.link(plans, ["password": "open sesame"]).string("url")
            let form = try await visitor.request("GET \(url)", headers: ShareLinkFixture.browser)
                .text
            expectTrue(!form.contains("a.txt") && form.contains(#"type="password""#))
            let again = try await visitor.expect(403, "POST \(url)", text: "password=wrong").text
            expectTrue(again != form && again.contains(#"type="password""#))
            let opened = try await visitor.expect(303, "POST \(url)", text: "password=open+sesame")
            let cookie = String(opened.requiredHeader("set-cookie").prefix { $0 != ";" })
            let page = try await visitor.expect(
                200, "GET \(url)", headers: ["Cookie": cookie, "Accept": "text/html"])
            expectTrue(page.text.contains("a.txt"))
        }
    }

    @Test func `guesses of a link's password are throttled per address, across all edges`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["password": "open sesame"]).string("path")
            let delay = try await expectThrottling { guess in
                try await visitor.at(guess % 3).request("POST \(path)", text: "password=\(guess)")
            }
            let (right, testbed) = (Array("password=open+sesame".utf8), ben.testbed)
            let elsewhere = await testbed.send(
                .post, path, right, token: "", at: testbed[2], from: testbed[0])
            expectEqual(elsewhere?.status, .seeOther)
            try await ben.wait(delay)
            try await visitor.expect(303, "POST \(path)", body: right)
        }
    }

    @Test func `a link keeps its URL when its settings change`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let link = try await ben.link(plans)
            let (url, line) = (
                link.string("url"), "PATCH files/\(plans)/links/\(link.string("id"))"
            )
            let listed = try await ben.get("files/\(plans)/links").value("links.0")
            let locked = try await ben.expect(
                200, line, ["password": "open sesame", "lifetime_seconds": 60])
            locked.has(
                listed.with(["password": true, "expires_at": .text(locked.string("expires_at"))]))
            let form = try await visitor.request("GET \(url)", headers: ShareLinkFixture.browser)
                .text
            expectTrue(!form.contains("a.txt") && form.contains(#"type="password""#))

            let change: JSONValue = ["label": "for all", "role": "uploader"]
            try await ben.expect(
                200, line, change.with(["password": .null, "lifetime_seconds": .null])
            )
            .has(listed.with(change))
            let page = try await ShareLinkFixture.page(url, visitor)
            expectTrue(page.contains(#"type="file""#), page)
            expectTrue(!page.contains("a.txt") && page.contains("for all"), page)
            try await ben.expect(400, line, ["role": "manager"]).has(["field": "role"])
        }
    }

    @Test func `a link stops working when it expires or is deleted`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let brief = try await ben.link(plans, ["lifetime_seconds": 1])
            let shortened = try await ben.link(plans)
            let deleted = try await ben.link(plans)
            let links = "files/\(plans)/links"
            for link in [brief, shortened, deleted] { try await visitor.get(link.string("url")) }
            try await ben.expect(
                200, "PATCH \(links)/\(shortened.string("id"))", ["lifetime_seconds": 1])
            try await ben.expect(204, "DELETE \(links)/\(deleted.string("id"))")
            try await ben.expect(404, "PATCH \(links)/\(deleted.string("id"))", ["label": "x"])
            try await ben.wait(.milliseconds(1_500))
            for link in [brief, shortened, deleted] {
                try await visitor.expect(404, "GET \(link.string("url"))")
            }
            try await ben.expect(204, "DELETE \(links)/\(shortened.string("id"))")
        }
    }

    // MARK: The link's creator

    @Test func `a link works only while its creator could still create it`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, ada in
            func check(_ link: APIResponse, _ status: Int, _ state: String) async throws {
                try await visitor.expect(status, "GET \(link.string("url"))")
                let links = try await ben.get("files/\(plans)/links").list("links")
                let listed = links.first { $0["id"] == link.value("id") } ?? .null
                listed.has(["status": "\(state)"])
                expectEqual(listed.value("detail") == .null, status == 200)
            }
            try await ben.grant("manager", on: plans, to: "ada")
            let owners = try await ben.link(plans)
            let managers = try await ada.link(plans)
            try await check(managers, 200, "active")
            try await ben.expect(204, "DELETE files/\(plans)/grants/ada")
            try await check(managers, 404, "creator-lost-role")
            try await ben.grant("editor", on: plans, to: "ada")
            try await check(managers, 404, "creator-lost-role")
            try await check(owners, 200, "active")
        }
    }

    @Test func `a deleted user's links stop working, and the new owner can delete them`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, ada in
            let link = try await ben.link(plans)
            let (id, url) = (link.string("id"), link.string("url"))
            try await visitor.get(url)
            try await ada.expect(204, "DELETE users/ben?new_owner=ada")
            try await ada.eventually { try await ada.drives().contains("ben manager") }
            for edge in visitor.atEveryEdge { try await edge.expect(404, "GET \(url)") }
            let listed = try await ada.get("files/\(plans)/links")
            expectTrue(
                listed.has(["links": [["status": "creator-removed"]]]).string("links.0.detail")
                    != "")
            try await ada.get("shares/by-me").has(["links": [["id": "\(id)"]]])
            try await ada.expect(204, "DELETE files/\(plans)/links/\(id)")
            try await visitor.expect(404, "GET \(url)")
        }
    }

    // MARK: Upload links

    @Test func `an upload link shows the same page for every path`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "uploader", "label": "Offers"]).string(
                "path")
            let page = try await visitor.get(path).text
            expectTrue(page.contains(#"type="file""#))
            expectEqual(["Offers", "a.txt", "plans"].filter { page.contains($0) }, ["Offers"])
            for place in ["/a.txt", "/a.txt?download", "/none", "?archive"] {
                expectEqual(try await visitor.get(path + place).text, page, place)
            }
        }
    }

    @Test func `an upload link stores files without replacing or revealing existing ones`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["role": "uploader"]).string("path")
            func send(_ form: [UInt8]) async throws -> String {
                try await visitor.expect(200, "POST \(path)", body: form, headers: Form.headers)
                    .text
            }
            let large = [UInt8].large(9 << 20)
            _ = try await send(Form.body(files: [("Grüße.bin", large), ("small", [1])]))
            expectTrue(try await ben.get("content/\(plans)/Grüße.bin").body == large)

            let taken = try await send(Form.file("a.txt", "new"))
            let free = try await send(Form.file("b.txt", "new"))
            expectTrue(taken.contains("a.txt"))
            expectEqual(taken, free.replacing("b.txt", with: "a.txt"))
            expectEqual(try await ben.content("\(plans)/a.txt"), "plan a")
            expectEqual(try await ben.names(in: plans).count, 5)
        }
    }

    @Test func `an upload link needs a folder, and a creator who may still add to it`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, ada in
            let file = try await ben.id("ben/secret/other.txt")
            try await ben.expect(409, "POST files/\(file)/links", ["role": "uploader"])
            try await ben.grant("manager", on: plans, to: "ada")
            let path = try await ada.link(plans, ["role": "uploader"]).string("path")
            try await visitor.get(path)
            try await ben.expect(204, "DELETE files/\(plans)/grants/ada")
            try await ben.waitForRevocation()
            try await visitor.expect(404, "GET \(path)")
            try await visitor.expect(
                404, "POST \(path)", body: Form.file("a", "x"), headers: Form.headers)
        }
    }

    @Test func `a file isn't stored if its link is deleted during the upload`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let link = try await ben.link(plans, ["role": "uploader"])
            let form = Form.body(files: [("late", .large(600_000))])
            let headers = [Form.contentType, "Content-Length: \(form.count)", "Connection: close"]
            let upload = try await OpenRequest(
                visitor, "POST \(link.string("path"))", headers: headers, body: form.dropLast(2_000)
            )
            try await ben.expect(204, "DELETE files/\(plans)/links/\(link.string("id"))")
            try await ben.waitForRevocation()
            try await upload.write(form.suffix(2_000))
            expectTrue((400..<500).contains(try await upload.read().status))
            expectEqual(try await ben.names(in: plans), ["a.txt"])
            expectTrue(try await ben.auditLog("ben").contains("linkDeleted ben plans"))
        }
    }

    @Test func `an upload link obeys the drive's quota`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, ada in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 10, "disabled": .null])
            try await ben.expect(507, "PUT content/ben/large", text: "too large")
            let path = try await ben.link(plans, ["role": "uploader"]).string("path")
            let page = try await visitor.expect(
                507, "POST \(path)", body: Form.file("large", "too large"), headers: Form.headers)
            // A visitor can't delete files, so the advice for the drive's users doesn't apply.
            expectTrue(page.text.contains("no space for this file"), page.text)
        }
    }

    // MARK: Static files

    @Test func `the web app and the assets of link pages are served with ETags`() throws {
        try APIClient.run { ada, _ in
            let visitor = ada.anonymous
            let root = try await visitor.expect(303, "GET /", headers: ShareLinkFixture.browser)
            expectEqual(root.requiredHeader("location"), "/ui/")
            expectTrue(
                try await ShareLinkFixture.page("/ui/", visitor).lowercased().hasPrefix(
                    "<!doctype html>"))
            expectTrue(try await !visitor.get("/ui/link.js").text.contains("from\"./"))
            let etag = try await visitor.get("/ui/link.css").requiredHeader("etag")
            try await visitor.expect(304, "GET /ui/link.css", headers: ["If-None-Match": etag])
            try await visitor.expect(404, "GET /ui/none.js")
        }
    }
}
