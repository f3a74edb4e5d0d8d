import Catalog
import DriveAccess
import Formats
import ObjectAccess
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// Copying the URL of an existing share link.
@Suite(.short) struct ShareLinkSecretTests {
    @Test func `any manager can copy a link at any edge after restarts, which is audited`() throws {
        try APIClient.run { ada, ben in
            let file = try await ben.create("ben/a.txt")
            let link = try await ben.link(file)
            let reveal = "POST files/\(file)/links/\(link.string("id"))/reveal"
            try await ben.grant("manager", on: file, to: "ada")
            try await ben.testbed.restartEveryNode()

            let listing = try await ada.at(1).get("files/\(file)/links")
            expectTrue(!listing.text.contains("hl_"))
            try await ada.at(2).expect(200, reveal).has(["path": link.value("path")])
            expectEqual(try await ben.auditLog("ben").first, "linkCopied ada a.txt")
        }
    }

    @Test func `neither an editor nor a manager's read-only session gets a secret`() throws {
        try APIClient.run { ada, ben in
            let file = try await ben.create("ben/a.txt")
            let reveal = try await "POST files/\(file)/links/\(ben.link(file).string("id"))/reveal"
            try await ben.grant("editor", on: file, to: "ada")
            try await ada.expect(403, reveal)
            try await ben.signIn(["scope": ["role": "viewer"]]).expect(403, reveal)
            expectTrue(try await !ben.auditLog("ben").contains { $0.hasPrefix("linkCopied") })
        }
    }
}
