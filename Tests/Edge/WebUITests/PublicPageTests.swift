import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

@Suite(.short) struct PublicPageTests {
    @Test func `every page has the branding, escaped and dark enough for white text`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, ada in
            let branding: JSONValue = ["name": "<F>", "color": "#ffffff", "logo": "iVBORw0KGgo="]
            try await ada.expect(204, "PUT branding", branding)
            try await ada.get("branding").has(branding)
            var urls = ["/ui/", "/s/unknown", "/index.php/login/flow"]
            for options: JSONValue in [[:], ["password": "open sesame"], ["role": "uploader"]] {
                urls.append(try await ben.link(plans, options).string("url"))
            }
            for url in urls {
                let page = try await visitor.request(
                    "GET \(url)", headers: ShareLinkFixture.browser)
                for part in ["&lt;F&gt;", "757575", "/ui/brand/4c4b6a3be1314ab8.png"] {
                    expectTrue(page.text.contains(part), "\(url) lacks \(part)")
                }
            }
            let logo = try await visitor.get("/ui/brand/4c4b6a3be1314ab8.png")
            expectEqual(logo.requiredHeader("content-type"), "image/png")
        }
    }

    @Test func `branding can't contain a script or a style sheet`() throws {
        try APIClient.run { ada, _ in
            try await ada.expect(400, "PUT branding", ["logo": "PHN2Zy8+"])
            try await ada.expect(400, "PUT branding", ["color": "#0}a{b:"])
            try await ada.expect(404, "GET /ui/brand/0;a:bc.css")
        }
    }

    /// The simulated process returns the file as the image of its page.
    @Test func `pages of a PDF follow versions, passwords, download limits and revocation`() throws
    {
        try ShareLinkFixture.run { ben, _, visitor, _ in
            let id = try await ben.create("ben/a.pdf", "%PDF old")
            let old = try await ben.get("files/\(id)").string("version_id")
            try await ben.expect(200, "PUT content/ben/a.pdf", text: "%PDF new")
            expectEqual(try await ben.get("files/\(id)/pages/1?version_id=\(old)").text, "%PDF old")
            try await ben.expect(404, "GET files/\(id)/pages/0")
            let counted = try await ben.expect(204, "GET files/\(id)/pages/count")
            expectEqual(counted.requiredHeader("holdfast-page-count"), "1")

            let query = "?thumbnail&page=1"
            let locked = try await ben.link(id, ["password": "open sesame"]).string("url")
            try await visitor.expect(401, "GET \(locked)\(query)")
            let limited = try await ben.link(id, ["max_downloads": 1]).string("url")
            try await visitor.expect(404, "GET \(limited)\(query)")
            let link = try await ben.link(id, [:])
            let request = "GET \(link.string("url"))\(query)"
            let page = try await visitor.expect(200, request)
            expectEqual(page.text, "%PDF new")
            let etag = page.requiredHeader("etag")
            try await visitor.expect(304, request, headers: ["If-None-Match": etag])
            try await ben.expect(204, "DELETE files/\(id)/links/\(link.string("id"))")
            try await visitor.expect(404, request, headers: ["If-None-Match": etag])
        }
    }

    /// Gets a conversion. The simulator kills one converter in sixteen, which is answered with 503.
    private static func converted(_ target: String, _ ben: APIClient) async throws -> APIResponse {
        try await ben.eventually { try await ben.request("GET \(target)").status.rawValue != 503 }
        return try await ben.get(target)
    }

    /// The simulated conversion puts "%PDF " before the file.
    @Test func `an office file is served as a PDF, except under a download limit`() throws {
        try ShareLinkFixture.run { ben, _, visitor, _ in
            let id = try await ben.create("ben/a.docx", "words")
            let whole = try await Self.converted("files/\(id)/pages/all", ben)
            expectEqual(whole.text, "%PDF words")
            expectEqual(whole.requiredHeader("content-type"), "application/pdf")
            expectEqual(whole.requiredHeader("cache-control"), "private, no-cache")
            let open = try await ben.link(id, [:]).string("url")
            let limited = try await ben.link(id, ["max_downloads": 1]).string("url")
            for query in ["?thumbnail&page=1", "?thumbnail&page=all"] {
                expectEqual(try await visitor.expect(200, "GET \(open)\(query)").text, "%PDF words")
                try await visitor.expect(404, "GET \(limited)\(query)")
            }
            let other = try await ben.create("ben/a.txt", "words")
            try await ben.expect(404, "GET files/\(other)/pages/all")
            try await ben.expect(404, "GET files/\(id)/pages/grid")
        }
    }

    @Test func `a spreadsheet is served as a grid, except under a download limit`() throws {
        try ShareLinkFixture.run { ben, _, visitor, _ in
            let id = try await ben.create("ben/a.xlsx", "cells")
            // A file that has its PDF already gets a grid too.
            _ = try await Self.converted("files/\(id)/pages/all", ben)
            let grid = try await Self.converted("files/\(id)/pages/grid", ben)
            expectEqual(grid.text, "grid cells")
            expectEqual(grid.requiredHeader("content-type"), "application/json")
            expectEqual(grid.requiredHeader("cache-control"), "private, no-cache")
            let open = try await ben.link(id, [:]).string("url")
            let limited = try await ben.link(id, ["max_downloads": 1]).string("url")
            let query = "?thumbnail&page=grid"
            expectEqual(try await visitor.expect(200, "GET \(open)\(query)").text, "grid cells")
            try await visitor.expect(404, "GET \(limited)\(query)")
        }
    }

    @Test func `a PDF has a URL that ends in its name, except under a download limit`() throws {
        try ShareLinkFixture.run { ben, _, visitor, _ in
            let id = try await ben.create("ben/a.pdf", "%PDF a")
            let whole = try await ben.get("files/\(id)/pages/a.pdf")
            expectEqual(whole.text, "%PDF a")
            expectEqual(whole.requiredHeader("content-type"), "application/pdf")
            let open = try await ben.link(id, [:]).string("url")
            let limited = try await ben.link(id, ["max_downloads": 1]).string("url")
            let end = "/a.pdf?thumbnail&page=named"
            expectEqual(try await visitor.expect(200, "GET \(open)\(end)").text, "%PDF a")
            try await visitor.expect(404, "GET \(limited)\(end)")
        }
    }
}
