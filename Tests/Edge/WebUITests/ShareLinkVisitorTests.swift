import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// Links as they arrive through chats and mail, and as programs fetch them.
@Suite(.short) struct ShareLinkVisitorTests {
    private static let curl = ["User-Agent": "curl/8.5.0", "Accept": "*/*"]
    private static let robots = [
        "Slackbot-LinkExpanding 1.0 (+https://api.slack.com/robots)", "WhatsApp/2.23.20.0 A",
        "TelegramBot (like TwitterBot)", "Microsoft Office/16.0 (Microsoft Outlook 16.0; Pro)",
    ].map { ["User-Agent": $0, "Accept": "*/*"] }

    @Test func `a link ignores what trackers and sentences append to it`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let file = try await ben.link(try await ben.id("\(plans)/a.txt")).string("path")
            let page = try await ShareLinkFixture.page(file, visitor)
            for end in [
                "?fbclid=x", "?utm_campaign=download", "?showcase", "/", ").", "%3E", "&a=b",
            ] {
                expectEqual(try await ShareLinkFixture.page(file + end, visitor), page, end)
            }
            expectEqual(
                try await ShareLinkFixture.page("\(file)?fbclid=x&download", visitor), "plan a")
            let folder = try await ben.link(plans).string("path")
            let moved = try await visitor.expect(303, "GET \(folder)/a.txt).")
            expectEqual(moved.requiredHeader("location"), "\(folder)/a.txt")
            let missing = try await visitor.expect(404, "GET \(folder)/b.txt")
            expectTrue(missing.text.hasPrefix("This file isn't in the shared folder"))
        }
    }

    @Test(.ci) func `a folder of 1,001 files has a second page`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            try await ben.create((1_000..<2_000).map { "\($0)" }, in: plans)
            let first = try await ShareLinkFixture.page(
                try await ben.link(plans).string("path"), visitor)
            expectEqual(first.ranges(of: "<li data-size").count, 1_000)
            let next = try #require(first.firstRange(of: #"rel="next" href=""#))
            let url = String(first[next.upperBound...].prefix { $0 != "\"" })
            let second = try await ShareLinkFixture.page(url, visitor)
            expectEqual(second.ranges(of: "<li data-size").count, 1)
            expectTrue(second.contains(">a.txt<") && !second.contains("Next page"))
        }
    }

    @Test func `curl gets a file or a folder under its name, and robots get the page`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            for (id, name) in [(try await ben.id("\(plans)/a.txt"), "a.txt"), (plans, "plans.zip")]
            {
                let path = try await ben.link(id).string("path")
                let saved = try await visitor.expect(200, "GET \(path)", headers: Self.curl)
                expectTrue(
                    saved.requiredHeader("content-disposition").contains("filename=\"\(name)\""))
                let preview = try await visitor.expect(200, "GET \(path)", headers: Self.robots[0])
                expectTrue(preview.text.contains(#"<meta property="og:title""#), name)
            }
        }
    }

    @Test func `a chat shows a folder's first photo, unless the link is restricted`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            func preview(_ path: String) async throws -> String {
                try await visitor.expect(200, "GET \(path)", headers: Self.robots[0]).text
            }
            let open = try await ben.link(plans).string("path")
            try await ben.create("\(plans)/.hidden.jpg", "x")
            expectTrue(!(try await preview(open)).contains("og:image"))
            for name in ["b.mp4", "c.jpg"] { try await ben.create("\(plans)/\(name)", "x") }
            let tag = try await preview(open).split(separator: "\n").first {
                $0.contains("og:image")
            }
            expectTrue(tag?.contains("\(open)/c.jpg?thumbnail=") == true)
            let restricted = [
                try await ben.link(plans, ["password": "a:b"]).string("path"),
                try await ben.link(plans, ["max_downloads": 1]).string("path"),
                try await ben.link(plans, ["role": "uploader"]).string("path"),
            ]
            for path in restricted { expectTrue(!(try await preview(path)).contains("og:image")) }
        }
    }

    @Test func `robots and probes don't use up a download`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let content = String(repeating: "private ", count: 100)
            try await ben.create("\(plans)/once.txt", content)
            let file = try await ben.id("\(plans)/once.txt")
            let path = try await ben.link(file, ["max_downloads": 1]).string("path")
            for robot in Self.robots {
                for target in [path, "\(path)?download"] {
                    let page = try await visitor.expect(200, "GET \(target)", headers: robot).text
                    expectTrue(page.contains("once.txt") && !page.contains("private"))
                }
            }
            try await visitor.expect(403, "GET \(path)", headers: ["User-Agent": "NewChat/1"])
            try await visitor.expect(404, "GET \(path)?thumbnail=1")
            try await visitor.expect(200, "HEAD \(path)", headers: Self.curl)
            try await visitor.expect(
                206, "GET \(path)", headers: ["User-Agent": "curl/8", "Range": "bytes=0-1"])
            expectEqual(
                try await visitor.expect(200, "GET \(path)", headers: Self.curl).text, content)
            for method in ["GET", "HEAD"] {
                try await visitor.expect(403, "\(method) \(path)", headers: Self.curl)
            }
        }
    }

    @Test func `a script must ask for a download only if the link has a limit`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let file = try await ben.id("\(plans)/a.txt")
            let unlimited = try await ben.link(file).string("path")
            for agent in ["python-requests/2.32.3", "Python-urllib/3.12"] {
                let script = ["User-Agent": agent, "Accept": "*/*"]
                let saved = try await visitor.expect(200, "GET \(unlimited)", headers: script)
                expectEqual(saved.text, "plan a")
                let once = try await ben.link(file, ["max_downloads": 1]).string("path")
                try await visitor.expect(403, "GET \(once)", headers: script)
                let ticket = try await visitor.expect(303, "GET \(once)?download", headers: script)
                    .requiredHeader("location")
                expectEqual(
                    try await visitor.expect(200, "GET \(ticket)", headers: script).text, "plan a")
            }
        }
    }

    @Test func `a program needs a link's password, and a robot learns no name`() throws {
        try ShareLinkFixture.run { ben, plans, visitor, _ in
            let path = try await ben.link(plans, ["password": "a:b"]).string("path") + "/a.txt"
            func basic(_ password: String) -> [String: String] {
                ["Authorization": "Basic " + Base64.encode(Array(":\(password)".utf8))]
            }
            let refused = try await visitor.expect(401, "GET \(path)", headers: Self.curl)
            expectTrue(refused.requiredHeader("www-authenticate").hasPrefix("Basic"))
            try await visitor.expect(401, "GET \(path)", headers: basic("wrong"))
            expectEqual(
                try await visitor.expect(200, "GET \(path)", headers: basic("a:b")).text, "plan a")
            let preview = try await visitor.expect(200, "GET \(path)", headers: Self.robots[0]).text
            expectEqual(["a.txt", "plans", "by ben"].filter { preview.contains($0) }, [])
            let opened = try await visitor.expect(303, "POST \(path)", text: "password=a%3Ab")
            expectEqual(opened.requiredHeader("location"), path)
        }
    }
}
