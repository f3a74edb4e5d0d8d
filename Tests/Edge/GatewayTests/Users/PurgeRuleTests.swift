import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import TestSupport
import Testing

/// Only a recent sign-in destroys a drive's history, through every API (P9).
@Suite(.short) struct PurgeRuleTests {
    private static let trashbin = "/remote.php/dav/trashbin/ada/trash"

    /// A file with one old version, and another in the trash.
    private struct History {
        let file: String
        let version: String
        let deleted: String

        init(of user: APIClient) async throws {
            self.file = try await user.create("ada/kept", "old")
            try await user.put("ada/kept", "new")
            let versions = try await user.get("files/\(self.file)/versions")
            self.version = versions.rows("versions", "version_id")[0]
            self.deleted = try await user.create("ada/deleted")
            try await user.expect(200, "DELETE files/\(self.deleted)")
        }

        /// Tries every way, and returns the text of each refusal, which must have status 403.
        func refusals(of client: APIClient) async throws -> [String] {
            let number = UInt64(self.deleted.dropFirst("ada:".count), radix: 36) ?? 0
            let targets = [
                "trash", "trash/\(self.deleted)", "files/\(self.file)/versions",
                "files/\(self.file)/versions/\(self.version)", PurgeRuleTests.trashbin,
                "\(PurgeRuleTests.trashbin)/deleted.d\(number)",
            ]
            var texts: [String] = []
            for target in targets {
                texts.append(try await client.expect(403, "DELETE \(target)").text)
            }
            let change: JSONValue = ["action": "delete-permanently", "id": .text(self.deleted)]
            let batch = try await client.expect(200, "POST batch", ["changes": [change]])
            batch.has(["results": [["problem": ["status": 403]]]])
            return texts + [batch.text]
        }

        func expectIntact(for user: APIClient) async throws {
            let old = try await user.get("content/\(self.file)?version_id=\(self.version)")
            expectEqual(old.text, "old")
            expectEqual(try await user.get("trash").rows("files", "id"), [self.deleted])
        }
    }

    @Test func `devices and apps are sent to the web app`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            let history = try await History(of: ada)
            let token = try await ada.expect(201, "POST me/file-sessions", [:]).string("token")
            let app = try await ada.signIn(["scope": ["role": "manager"]])
            for client in [APIClient(ada.testbed, "ada", token: token), app] {
                for text in try await history.refusals(of: client) {
                    expectTrue(text.contains("Use the web app"), text)
                }
            }
            // An app that was given the account's own password is no recent sign-in either.
            let refusal = try await DAVClient(ada, root: "/dav/ada/")
                .expect(403, "DELETE \(Self.trashbin)")
            expectTrue(refusal.text.contains("Use the web app"), refusal.text)
            try await history.expectIntact(for: ada)
        }
    }

    @Test(.ci) func `an access key reaches neither versions nor the trash`() throws {
        try APIClient.run(nodeCount: 1, hasAllSlots: true) { ada, _ in
            let history = try await History(of: ada)
            let key = try await ada.expect(201, "POST access-keys")
            let s3 = ada.anonymous.with(accessKey: key.string("id"), secret: key.string("secret"))
            let padded = String(repeating: "0", count: 32 - history.version.count) + history.version
            for target in ["/ada/kept?versionId=\(padded)", "/ada"] {
                let response = try await s3.request("DELETE \(target)")
                expectTrue((400..<500).contains(response.statusCode), response.text)
            }
            try await s3.expect(204, "DELETE /ada/deleted")
            try await history.expectIntact(for: ada)
        }
    }

    @Test(.ci) func `a session needs the password again after ten minutes`() throws {
        try APIClient.run(nodeCount: 1) { ada, _ in
            let history = try await History(of: ada)
            try await ada.wait(.seconds(601))
            for text in try await history.refusals(of: ada) {
                expectTrue(text.contains("Confirm your password"), text)
            }
            try await history.expectIntact(for: ada)
            try await ada.call(
                "POST", "/v1/me/reauthenticate", ["password": .text(APIClient.password)])
            try await ada.expect(204, "DELETE trash")
            expectEqual(try await ada.get("trash").rows("files", "id"), [])
        }
    }

    @Test func `a folder's session learns of its own share, and of no other drive's`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            _ = try await ada.create("ada/notes/a")
            let notes = try await ada.id("ada/notes")
            try await ada.grant("editor", on: notes, to: "ben")
            try await ben.accept(notes)
            let device = try await ben.signIn(["scope": ["role": "editor", "folder": .text(notes)]])
            try await device.expect(403, "GET mounts")
            let list = try await device.get("mounts?folder=\(notes)")
            expectEqual(list.list("mounts"), [])
            expectEqual(list.list("hidden"), [.text(notes)])
            try await ada.call("DELETE", "/v1/files/\(notes)/grants/ben")
            try await ada.eventually {
                try await device.get("mounts?folder=\(notes)").list("revoked") == [.text(notes)]
            }
        }
    }
}
