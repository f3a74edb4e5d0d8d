import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite struct UserTests {
    @Test(.ci) func `an invitation lets a new user choose a password once`() throws {
        try APIClient.run(hasAllSlots: true) { ada, _ in
            let created = try await ada.expect(
                201, "POST users", ["username": "cleo", "email": "cleo@example.org"])
            expectTrue(created.string("invitation.path").hasPrefix("/ui/#/invitation/cleo/hi_"))
            let accept: JSONValue = [
                "username": "cleo", "token": created.value("invitation.token"),
                "password": "long enough",
            ]
            let guest = ada.anonymous
            try await guest.expect(400, "POST invitations", accept.with(["password": "short"]))
                .has(["field": "password"])
            let token = try await guest.at(1).expect(201, "POST invitations", accept).string(
                "token")
            try await guest.expect(410, "POST invitations", accept)
            try await APIClient(ada.testbed, "cleo", token: token).get("me")
                .has(["email": "cleo@example.org"])
        }
    }

    @Test func `a user who is created with a password can sign in`() throws {
        try APIClient.run(withSlotsFor: ["cleo"]) { ada, _ in
            let account: JSONValue = ["username": "cleo", "password": "long enough"]
            try await ada.expect(201, "POST users", account)
            try await ada.anonymous.at(2).expect(201, "POST sessions", account)
            let names = try await ada.get("users").rows("users", "username")
            expectEqual(names.sorted(), ["ada", "ben", "cleo"])
        }
    }

    @Test func `a username can't be taken or reserved`() throws {
        try APIClient.run(withSlotsFor: ["api", "team"]) { ada, _ in
            try await ada.createTeam()
            // On devices, a share `design` of the user `team` would be called `design (team)`.
            for name in ["ben", "crew", "api", "team"] {
                try await ada.expect(409, "POST users", ["username": "\(name)"])
            }
        }
    }

    @Test func `users edit their profile, but not their privileges`() throws {
        try APIClient.run { _, ben in
            try await ben.expect(200, "PATCH me", ["email": "ben@example.org"])
            try await ben.expect(400, "PATCH me", ["administrator": true])
            try await ben.expect(200, "PATCH me", ["display_name": "Ben Hur"])
                .has(["display_name": "Ben Hur"])
            try await ben.get("me").has([
                "display_name": "Ben Hur", "email": "ben@example.org", "administrator": false,
            ])
            try await ben.expect(400, "PATCH me", ["email": "a\u{1b}[2J@example.org"])
                .has(["field": "email"])
            try await ben.expect(200, "PATCH me", ["display_name": "\u{2003}\u{200b}"])
                .has(["display_name": ""])
        }
    }

    @Test func `administrators can't disable themselves`() throws {
        try APIClient.run { ada, _ in
            try await ada.expect(409, "PATCH users/ada", ["disabled": true])
        }
    }

    @Test func `a deleted user's drive goes to the new owner, and their name stays taken`() throws {
        try APIClient.run(withSlotsFor: ["cleo", "missing"]) { ada, ben in
            let cleo = try await ada.addUser("cleo")
            let file = try await cleo.create("cleo/a", "text")
            try await ada.expect(400, "DELETE users/cleo")
            try await ada.expect(404, "DELETE users/cleo?new_owner=missing")
            try await ada.expect(204, "DELETE users/cleo?new_owner=ben")
            try await ben.eventually { try await ben.drives().contains("cleo manager") }
            expectEqual(try await ben.content("cleo/a"), "text")
            try await ben.get("files/\(file)").has(["owner": "ben"])
            try await ben.grant("viewer", on: file, to: "ada")
            expectTrue(try await ben.get("shares/by-me").rows("grants", "username").contains("ada"))

            try await ada.waitForRevocation()
            try await cleo.expect(401, "GET me")
            try await ada.expect(409, "POST users", ["username": "cleo"])
            expectEqual(
                try await ada.get("users").rows("users", "username").sorted(), ["ada", "ben"])
        }
    }
}
