import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct FullClusterTests {
    /// Promise P8.
    @Test(.full) func `signing in, reading, deleting and revoking work on a full cluster`() throws {
        try APIClient.run(withSlotsFor: ["cleo", "design"]) { ada, ben in
            let account: JSONValue = ["username": "cleo", "password": "long enough"]
            try await ada.call("POST", "/v1/users", account)
            try await ada.call("POST", "/v1/teams", ["name": "design"])
            try await ada.call("PUT", "/v1/teams/design/members/ben", ["role": "editor"])
            let id = try #require(try await ada.put("ada/a.txt", "hello")["id"]?.text)
            let file = "/v1/files/\(id)"
            for name in ["ben", "cleo"] {
                try await ada.call(
                    "POST", "\(file)/grants", ["username": .text(name), "role": "editor"])
            }
            let link = try #require(try await ada.call("POST", "\(file)/links", [:])["id"]?.text)

            // Below the low-space mark, and above the floor once the ballast is released.
            for machine in ada.testbed.cluster.machines {
                machine.disk.capacityBytes = machine.disk.usedBytes + 480 << 10
            }
            try await ada.wait(.seconds(5))
            func isFull() async throws -> Bool {
                try await ada.send("PUT", "/v1/content/ada/b", body: [1]).status
                    == .insufficientStorage
            }
            try #require(try await isFull())

            let session = try await ada.call("POST", "/v1/sessions", account)
            let cleo = APIClient(ada.testbed, "cleo", token: try #require(session["token"]?.text))
            try await expectEqual(cleo.send("GET", file).status, .ok)
            try await cleo.accept(id)
            let password = "Basic " + Base64.encode(Array("cleo:long enough".utf8))
            let listing = try await cleo.send(
                "PROPFIND", "/remote.php/dav/files/cleo/",
                [("Authorization", password), ("Depth", "1")])
            #expect(listing.text.contains("a%20%28ada%29.txt"))

            try await ada.call("POST", "\(file)/grants", ["username": "ben", "role": "viewer"])
            try await ada.call("DELETE", "\(file)/grants/ben")
            try await expectEqual(ben.send("GET", file).status, .notFound)
            try await ada.call("DELETE", "\(file)/links/\(link)")
            try await ada.call("PUT", "/v1/teams/design/members/ben", ["role": "viewer"])
            try await ada.call("DELETE", "/v1/teams/design/members/ben")
            try await cleo.call(
                "PUT", "/v1/me/password",
                ["current_password": "long enough", "password": "even longer"])
            try await ben.call("DELETE", "/v1/sessions/current")
            try await ada.call("PATCH", "/v1/users/cleo", ["disabled": true])
            try await ada.call("DELETE", file)
            try await ada.call("DELETE", "/v1/trash")
            #expect(try await isFull())
        }
    }
}
