import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

/// The simulated thumbnail process returns the last 100, 1,000 and 10,000 bytes of its input, and
/// fails at random.
@Suite(.short) struct ThumbnailTests {
    private static let image = "GIF89a" + String(repeating: "x", count: 20_000)

    @Test func `each size is served through any edge, and an unknown size is refused`() throws {
        try APIClient.run { _, ben in
            let url = "GET files/\(try await ben.create("ben/a", Self.image))/thumbnail"
            try await ben.eventually { try await ben.request(url).status == .ok }
            for (query, count) in [("", 100), ("?size=medium", 1_000), ("?size=large", 10_000)] {
                expectEqual(try await ben.at(1).expect(200, url + query).text.utf8.count, count)
            }
            try await ben.expect(400, url + "?size=huge")
        }
    }

    @Test func `an uploaded image has thumbnails before its first view`() throws {
        try APIClient.run { _, ben in
            var ids: [String] = []
            for name in ["a.gif", "b.gif", "c.gif"] {
                ids.append(try await ben.create("ben/\(name)", Self.image))
            }
            try await ben.wait(.seconds(5))
            _ = try await ben.create("ben/later")
            let now = try await ben.expect(200, "GET content/ben/later").headers
                .text("last-modified")
            var earlier = 0
            for id in ids {
                let response = try await ben.request("GET files/\(id)/thumbnail")
                let generated = response.headers.text("last-modified")
                // Within a day, HTTP dates sort as text.
                if let generated, let now, generated < now { earlier += 1 }
            }
            expectTrue(earlier >= 2)
        }
    }
}
