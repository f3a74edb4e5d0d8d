import Formats
import IORuntime
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// The URLs from which the mobile apps stream videos.
@Suite struct DirectDownloadTests {
    private static let direct = "POST apps/dav/api/v1/direct"

    private static func secondsLeft(of url: String, _ client: DAVClient) throws -> Int64 {
        let query: [UInt8] = Array(url.utf8.drop { $0 != UInt8(ascii: "?") }.dropFirst())
        let expiry = try SignedURL.read(rawQuery: query)?.policy.expirySeconds ?? 0
        return expiry - client.api.testbed[0].environment.wallClock.seconds
    }

    @Test func `a direct URL is audited, and ends with its share or its session`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            let (phone, player) = (try await dora.signIn(.android), dora.anonymous.at(1))
            try await phone.create("own.mp4")
            try await carl.create("Trip/", "Trip/a.mp4")
            let share = try await carl.share("Trip", with: dora, as: "viewer")
            try await dora.api.eventually { try await phone.list("").count == 3 }
            let own = try await phone.directURL(of: "own.mp4")
            let shared = try await phone.directURL(of: "Trip (carl)/a.mp4")
            try await player.expectFile(shared, "old")
            try await carl.api.eventually {
                try await carl.api.get("audit?drive=carl")
                    .rows("entries", "action", "username", "name").contains("read dora a.mp4")
            }
            try await carl.api.expect(204, "DELETE files/\(share)/grants/dora")
            try await dora.api.wait(.seconds(1))
            try await player.expect(404, "GET \(shared)")
            try await player.expectFile(own, "old")
            try await phone.ocs("DELETE core/apppassword")
            try await dora.api.wait(.seconds(1))
            try await player.expect(403, "GET \(own)")
        }
    }

    @Test func `a direct URL lasts four hours, or one transfer if links are turned off`() throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada"]) { dora, _ in
            try await dora.create("a.mp4")
            let long = try await dora.directURL(of: "a.mp4")
            let longSeconds = try Self.secondsLeft(of: long, dora)
            expectTrue(abs(longSeconds - 14_400) < 20)
            let ada = try await APIClient(dora.api.testbed, "ada")
            try await ada.expect(200, "PATCH config/links", ["allow": "off"])
            try await ada.wait(.seconds(1))
            try await dora.anonymous.expect(403, "GET \(long)")
            let short = try await dora.directURL(of: "a.mp4")
            let shortSeconds = try Self.secondsLeft(of: short, dora)
            expectTrue(abs(shortSeconds - 870) < 20)
            try await dora.anonymous.expectFile(short, "old")
        }
    }

    @Test func `a caller can shorten the lifetime of a direct URL, but not extend it`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("a.mp4")
            let id = try await dora.property("oc:fileid", of: "a.mp4")
            let form = "fileId=\(id)&expirationTime="
            try await dora.ocs(Self.direct, form + "0", status: 400)
            let long = try await dora.ocs(Self.direct, form + "86400").string("url")
            let longSeconds = try Self.secondsLeft(of: long, dora)
            expectTrue(abs(longSeconds - 14_400) < 20)
            let short = try await dora.ocs(Self.direct, form + "3").string("url")
            try await dora.anonymous.expectFile(short, "old")
            try await dora.api.wait(.seconds(5))
            try await dora.anonymous.expect(403, "GET \(short)")
        }
    }

    @Test func `a direct URL keeps its version, and needs a file that the user can read`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await dora.create("a.mp4", "b/")
            let url = try await dora.directURL(of: "a.mp4")
            try await dora.expect(204, "PUT a.mp4", "new")
            try await dora.anonymous.expectFile(url, "old")
            let file = try await dora.property("oc:fileid", of: "a.mp4")
            let folder = try await dora.property("oc:fileid", of: "b")
            try await carl.ocs(Self.direct, "fileId=\(file)", status: 404)
            try await dora.expect(204, "DELETE a.mp4")
            try await dora.anonymous.expect(404, "GET \(url)")
            for (id, status) in [(file, 404), (folder, 400), ("x", 400)] {
                try await dora.ocs(Self.direct, "fileId=\(id)", status: status)
            }
        }
    }
}
