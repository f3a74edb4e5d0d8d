import Catalog
import DriveAccess
import Formats
import ObjectAccess
import Primitives
import SimulatedAPI
import Simulation
import Testing

/// Copying the URL of an existing share link.
@Suite struct LinkSecretTests {
    @Test func `any manager can copy a link at any edge after restarts, which is audited`() throws {
        try APIClient.run { ada, ben in
            let file = try await ben.create("ben/a.txt")
            let link = try await ben.link(file)
            let reveal = "POST files/\(file)/links/\(link.string("id"))/reveal"
            try await ben.grant("manager", on: file, to: "ada")
            try await ben.testbed.restartEveryNode()

            let listing = try await ada.at(1).get("files/\(file)/links")
                .has(["links": [["copyable": true]]])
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

    @Test func `a link without a stored secret works, and says that it can't be copied`() throws {
        try APIClient.run { _, ben in
            let file = try await ben.create("ben/a.txt", "old")
            let user = try #require(UserName("ben"))
            let secret = BearerToken(.link, in: user.slot, random: [1, 2, 3])
            let token = TokenHash(of: secret.text)
            let path = ItemPath([try #require(ItemName("a.txt"))])
            let create = CreateDriveLink(token, to: path, in: user.drive, by: user)
            try await ben.testbed.retry {
                await $0.withAccess(on: ben.testbed[0]) { access, _, deadline throws(AccessError) in
                    try await access.metadata.submit(create, deadline: deadline)
                }
            }

            expectEqual(try await ben.anonymous.get("/s/\(secret.text)").text, "old")
            let links = try await ben.get("files/\(file)/links")
                .has(["links": [["copyable": false]]])
            try await ben.expect(
                409, "POST files/\(file)/links/\(links.string("links.0.id"))/reveal"
            )
            .has(["type": "https://holdfast.invalid/problems/link-not-copyable"])
        }
    }
}
