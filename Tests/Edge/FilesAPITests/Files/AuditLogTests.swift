import Formats
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct AuditLogTests {
    /// Returns an account's log, as "action user name change…".
    private static func accountLog(_ name: String, _ reader: APIClient) async throws -> Set<String>
    {
        let entries = try await reader.get("audit?drive=\(name)&about=account").list("entries")
        return Set(
            entries.map { entry in
                entry.has(["file_id": .null])
                let words = ["action", "username", "name"].map { entry.value($0) }
                return (words + entry.list("changes")).compactMap(\.text).joined(separator: " ")
            })
    }

    @Test func `a drive's log has every change, newest first and in pages`() throws {
        try APIClient.run { ada, ben in
            let folder = try await ben.expect(201, "POST folders", ["path": "ben/photos"]).string(
                "id")
            try await ben.grant("editor", on: folder, to: "ada")
            _ = try await ben.link(folder)
            try await ada.create("\(folder)/a.jpg")
            let note = try await ben.create("ben/note")
            try await ben.put("ben/note", "new")
            try await ben.expect(200, "DELETE files/\(note)")

            let pages = try await ben.pages("audit?drive=ben&limit=5")
            expectEqual(pages.map { $0.list("entries").count }, [5, 2])
            let times = pages.flatMap { $0.rows("entries", "time") }
            expectEqual(times, times.sorted(by: >))
            expectEqual(
                pages.flatMap { $0.rows("entries", "action", "username", "name") },
                [
                    "deleted ben note", "changed ben note", "created ben note", "created ada a.jpg",
                    "linkCreated ben photos", "shared ben photos", "created ben photos",
                ])
            try await ada.expect(404, "GET audit?drive=ben")
        }
    }

    @Test func `an entry says what changed`() throws {
        try APIClient.run { _, ben in
            let folder = try await ben.expect(201, "POST folders", ["path": "ben/photos"])
                .string("id")
            let file = try await ben.create("ben/a")
            try await ben.expect(200, "PATCH files/\(file)", ["name": "b"])
            try await ben.expect(200, "PATCH files/\(file)", ["path": "ben/photos/c"])
            try await ben.expect(200, "DELETE files/\(file)")
            try await ben.expect(200, "POST trash/\(file)/restore")
            try await ben.call("DELETE", "/v1/trash")
            let link = try await ben.link(file, ["label": "Press", "max_downloads": 3]).string("id")
            try await ben.request("PATCH files/\(file)/links/\(link)", ["password": "a password"])
            try await ben.grant("viewer", on: folder, to: "ada")
            try await ben.grant("editor", on: folder, to: "ada")

            let log = try await ben.get("audit")
            expectEqual(
                Array(log.rows("entries", "description").reversed()),
                [
                    "Added “photos”", "Added “a”", "Renamed “a” to “b”",
                    "Moved “c” (formerly “b”) from “ben” to “photos”", "Deleted “c”",
                    "Restored “c” to “photos”", "Emptied the trash",
                    "Created a link to “c” (“Press”, viewer, download limit 3)",
                    "Edited a link to “c” (“Press”, password set)",
                    "Shared “photos” with ada as viewer",
                    "Shared “photos” with ada as editor instead of viewer",
                ])
            expectEqual(
                log.value("entries.0.details"),
                ["user": "ada", "role": "editor", "previousRole": "viewer"])
        }
    }

    @Test func `an entry names the session or link, and the client's address`() throws {
        try APIClient.run { _, ben in
            let camera = try await ben.signIn(["label": "camera", "scope": ["role": "uploader"]])
            try await camera.expect(201, "PUT content/ben/a.jpg", text: "x")
            try await ben.get("audit?drive=ben").value("entries.0").has([
                "action": "created", "username": "ben", "name": "a.jpg", "session": "camera",
                "address": .text(ben.testbed.cluster.clientMachine.host),
            ])
            let link = try await ben.link("ben:1", ["role": "uploader", "label": "Offers"])
            try await ben.anonymous.expect(
                200, "POST \(link.string("path"))", body: Form.file("a", "x"), headers: Form.headers
            )
            try await ben.get("audit?drive=ben").value("entries.0").has(["session": "link: Offers"])
        }
    }

    @Test func `a team's log names the manager who added a member`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "manager"))
            try await ben.expect(204, "PUT teams/crew/members/ada", ["role": "viewer"])
            try await ben.eventually {
                try await ben.auditLog("crew").contains("memberAdded ben ada")
            }
        }
    }

    @Test func `administrators see what happens to an account, but not to its files`() throws {
        try APIClient.run { ada, ben in
            try await ben.signIn().create("ben/a")
            try await ben.eventually {
                try await Self.accountLog("ben", ben).contains("signedIn ben ben")
            }
            try await ben.expect(404, "GET audit?drive=ada&about=account")

            try await ada.expect(204, "PATCH users/ben", ["administrator": true])
            try await ada.expect(
                204, "PATCH users/ben", ["administrator": false, "disabled": true])
            try await ada.eventually {
                try await Self.accountLog("ben", ada.at(2)).isSuperset(of: [
                    "userChanged ada ben promoted", "userChanged ada ben demoted disabled",
                    "signedIn ben ben",
                ])
            }
            try await ada.expect(404, "GET audit?drive=ben")
            try await ada.signIn(["scope": ["role": "viewer"]])
                .expect(404, "GET audit?drive=ben&about=account")
        }
    }

    @Test func `the deletion of a user is in the administrator's log`() throws {
        try APIClient.run { ada, _ in
            try await ada.expect(204, "DELETE users/ben?new_owner=nobody")
            try await ada.eventually {
                try await Self.accountLog("ada", ada).contains("userRemoved ada ben")
            }
        }
    }
}
