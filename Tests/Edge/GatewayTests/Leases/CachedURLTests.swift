import Formats
import HTTPSyntax
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Which URLs caches may serve again, and which name the client's cache node.
@Suite(.short) struct CachedURLTests {
    /// Requests a URL twice at another edge, and returns whether the second request was a hit.
    private static func isReused(
        _ url: String, _ client: APIClient, headers: [String: String] = [:]
    ) async throws -> Bool {
        var status: String?
        for _ in 0..<2 {
            try await client.wait(.milliseconds(300))
            status = try await client.anonymous.at(1).expect(200, "GET \(url)", headers: headers)
                .headers.text("cache-status")
        }
        return status?.contains("hit") == true
    }

    /// The first lease of a group is dropped when the edge starts following that group.
    private static func expectReuse(_ url: String, _ client: APIClient) async throws {
        try await client.eventually { try await Self.isReused(url, client) }
    }

    private static func signed(_ file: JSONValue, _ client: APIClient) async throws -> JSONValue {
        try await client.expect(200, "POST download-urls", ["files": [file]]).value("files.0")
    }

    @Test func `download URLs, share links and their thumbnails are reused`() throws {
        try APIClient.run { ada, ben in
            let id = try await ben.create("ben/a.gif", "GIF89a")
            try await ben.grant("viewer", on: id, to: "ada")
            // The simulated thumbnail process fails at random.
            try await ben.eventually {
                try await ben.request("GET files/\(id)/thumbnail").status == .ok
            }
            let link = try await ben.link(id)
            let urls = [
                try await Self.signed(["id": .text(id)], ada).string("url"),
                try await Self.signed(["id": .text(id), "thumbnail": "small"], ada).string("url"),
                link.string("path"), "\(link.string("path"))?thumbnail=1",
            ]
            for url in urls { try await Self.expectReuse(url, ben) }
            // A browser gets the link's page, not what was kept for other clients.
            let page = try await ben.anonymous.at(1).expect(
                200, "GET \(link.string("path"))", headers: ["Accept": "text/html"])
            expectTrue(page.text.hasPrefix("<!doctype html>"))

            try await ben.call("DELETE", "/v1/files/\(id)/grants/ada")
            try await ben.call("DELETE", "/v1/files/\(id)/links/\(link.string("id"))")
            try await ben.waitForRevocation()
            for url in urls { try await ben.anonymous.at(1).expect(404, "GET \(url)") }
        }
    }

    @Test func `a link with a password is checked for every request`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a", "secret")
            try await Self.expectReuse(try await ben.link(id).string("path"), ben)
            let path = try await ben.link(id, ["password": "open sesame"]).string("path")
            let cookie = try await ben.anonymous.expect(
                303, "POST \(path)", text: "password=open+sesame"
            )
            .requiredHeader("set-cookie").prefix { $0 != ";" }
            expectTrue(!(try await Self.isReused(path, ben, headers: ["Cookie": String(cookie)])))
            try await ben.anonymous.at(1).expect(401, "GET \(path)")
        }
    }

    @Test func `download URLs and the pages of plain links name the client's cache node`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/photos/a.png")
            let cache = try await ben.testbed.addCache(networks: ["10.0.0.0/8"])
            try await ben.eventually {
                try await Self.signed(["id": .text(id)], ben).string("url").hasPrefix(cache.url)
            }
            let signed = try await Self.signed(["id": .text(id)], ben)
            expectTrue(!signed.string("origin_url").hasPrefix(cache.url))
            let folder = try await ben.id("ben/photos")
            let cases: [(options: JSONValue, namesCache: Bool)] = [
                ([:], true), (["role": "editor"], false), (["max_downloads": 5], false),
            ]
            for (options, namesCache) in cases {
                let path = try await ben.link(folder, options).string("path")
                for target in [path, "\(path)/a.png"] {
                    let page = try await ben.anonymous.expect(
                        200, "GET \(target)", headers: ["Accept": "text/html"])
                    expectEqual(page.text.contains("data-cache-node=\"\(cache.url)\""), namesCache)
                    // The page must work without the node.
                    expectTrue(!page.text.contains("\(cache.url)/"))
                    let policy = page.requiredHeader("content-security-policy")
                    expectEqual(policy.contains(cache.url), namesCache)
                }
            }
        }
    }
}
