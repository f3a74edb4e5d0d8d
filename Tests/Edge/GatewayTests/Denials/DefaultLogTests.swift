import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// SECURITY.md: only the access log has the names of files.
@Suite(.short) struct DefaultLogTests {
    @Test func `no node logs a file's name by default`() throws {
        try APIClient.run { ada, ben in
            let (name, testbed) = ("dismissal", ada.testbed)
            let cache = try await testbed.addCache(allowsForwarding: true)
            _ = try await SimulatedClamd(in: testbed)
            let file = "ada/\(name)/\(name).txt"
            let id = try await ada.create(file)
            try await ada.create("ada/\(name)/\(name).exe", "a VIRUS")
            try await ada.create("ada/\(name)/\(name).jpg", "no image")
            try await ada.grant("viewer", on: id, to: "ben")
            let link = try await ada.link(ada.id("ada/\(name)")).string("path")
            let targets = [
                "/v1/content/\(file)", "/v1/content/ada/\(name)/\(name).exe", "/\(file)",
                "/v1/archive/ada/\(name)", "/dav/\(file)", "/f/\(file)", "\(link)/\(name).exe",
                "\(link)/\(name).jpg?thumbnail", "/s/wrong/\(name)", "/remote.php/webdav/\(name)",
                "/remote.php/dav/files/ada/\(name)", "/ocs/v2.php/apps/files/api/v1/tags/\(name)",
                "/ocs/v2.php/apps/notes/\(name)", "/index.php/apps/files/\(name)",
            ]
            for client in [ben, ben.anonymous, ben.through(cache)] {
                for target in targets {
                    for method in ["GET", "DELETE", "PATCH"] {
                        try await client.send(method, target)
                    }
                }
            }
            try await ben.request("PATCH files/\(id)", ["path": "ada/\(name)/\(name)-2"])
            try await ada.wait(.seconds(5))
            let lines = testbed.simulator.trace.lines
            for message in ["request denied", "unknown endpoint"] {
                expectTrue(lines.contains { $0.containsBytes(message) }, message)
            }
            expectEqual(Array(lines.filter { $0.containsBytes(name) }.prefix(5)), [])
        }
    }
}
