import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite struct DirectoryTests {
    private static let anna: JSONValue = [
        "username": "anna.schmidt", "display_name": "Anna Müller", "email": "Anna@example.org",
        "password": "\(APIClient.password)",
    ]

    @discardableResult
    private static func signIn(
        _ status: Int, _ login: String, _ password: String = APIClient.password, at user: APIClient
    ) async throws -> APIResponse {
        try await user.anonymous.expect(
            status, "POST sessions", ["username": "\(login)", "password": "\(password)"])
    }

    private static func find(_ text: String, by user: APIClient) async throws -> [String] {
        try await user.get("directory?q=\(text)").rows("results", "name")
    }

    @Test(.ci) func `a username or a confirmed address signs in, in any case`() throws {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.expect(201, "POST users", Self.anna)
            for login in ["Anna.Schmidt", "anna@EXAMPLE.org"] {
                try await Self.signIn(201, login, at: ben.at(1))
                    .has(["user": ["username": "anna.schmidt"]])
                let client = APIClient(ada.testbed, login, token: "")
                try await DAVClient(client, root: "/dav/anna.schmidt/").create("\(login).txt")
            }

            // Entering someone's address neither takes it nor reveals that it is in use.
            try await ben.expect(200, "PATCH me", ["email": "anna@example.org"])
                .has(["email_confirmed": false])
            try await ada.expect(409, "PATCH users/ben", ["email": "anna@example.org"])
            try await ada.expect(409, "POST users", Self.anna.with(["username": "other"]))
            try await ada.expect(400, "PATCH users/ben", ["email": "ben"])
            try await ben.expect(200, "PATCH me", ["email": "ben@example.org"])
            try await Self.signIn(401, "ben@example.org", at: ben)

            try await ada.expect(204, "DELETE users/anna.schmidt?new_owner=nobody")
            try await ada.expect(204, "PATCH users/ben", ["email": "anna@example.org"])
            try await Self.signIn(201, "anna@example.org", at: ben)
                .has(["user": ["username": "ben"]])
            try await ben.expect(200, "PATCH me", ["email": ""])
            try await Self.signIn(401, "anna@example.org", at: ben)

            // Guesses count per account, and an unknown address behaves like a known one.
            try await ada.expect(204, "PATCH users/ben", ["email": "ben@example.org"])
            for logins in [["ben", "BEN", "ben@example.org"], ["who@example.org"]] {
                for number in 0..<5 {
                    let login = logins[number % logins.count]
                    try await Self.signIn(401, login, "guess \(number)", at: ben)
                }
                try await Self.signIn(429, logins[0], at: ben)
            }
        }
    }

    @Test(.ci) func `the directory suggests users and teams, unless it is turned off`() throws {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.expect(201, "POST users", Self.anna)
            try await ada.expect(201, "POST teams", ["name": "crew", "display_name": "Film Crew"])
            try await ada.expect(
                201, "POST teams", ["name": "board", "display_name": "Film Board"])
            try await ada.expect(204, "PUT teams/crew/members/ben", [:])
            try await ada.expect(200, "PATCH me", ["email": "secret@example.org"])
            try await ben.eventually { try await ben.drives().contains("crew editor") }
            // The directory follows within a second.
            try await ben.wait(.seconds(1))
            for text in ["schm", "MULL%20an", "anna@exa", "example"] {
                expectEqual(try await Self.find(text, by: ben), ["anna.schmidt"])
            }
            expectEqual(try await Self.find("film", by: ben), ["board", "crew"])
            expectEqual(try await Self.find("film&exact=true", by: ben), [])
            expectEqual(try await Self.find("crew&exact=true", by: ben), ["crew"])
            expectEqual(try await Self.find("secret@example.org", by: ben), [])

            try await ada.expect(204, "PATCH policy", ["directory": false])
            try await ada.get("policy").has(["directory": false, "require_two_factor": false])
            expectEqual(try await Self.find("schm", by: ben), [])
            expectEqual(try await Self.find("", by: ben), ["crew"])
            expectEqual(try await Self.find("Board", by: ben), ["board"])
            expectEqual(try await Self.find("anna@example.org", by: ben), ["anna.schmidt"])
            try await ben.get("directory?q=anna.schmidt").list("results")[0].has(["email": ""])
            expectEqual(try await Self.find("schm", by: ada), ["anna.schmidt"])
            let file = try await ben.create("ben/a")
            try await ben.grant("viewer", on: file, to: "anna@example.org")
            try await ben.get("files/\(file)/grants").has(["grants": [["username": "anna.schmidt"]]]
            )

            try await ada.expect(204, "PATCH users/anna.schmidt", ["disabled": true])
            expectEqual(try await Self.find("anna.schmidt", by: ben), [])
        }
    }

    @Test func `administrators see each user's usage and last sign-in`() throws {
        try APIClient.run(withSlotsFor: ["cleo"]) { ada, ben in
            try await ada.expect(201, "POST users", ["username": "cleo", "quota_bytes": 7])
            try await ben.create("ben/a", "12345")
            let users = try await ada.get("users").list("users")
            users[1].has(["used_bytes": 5, "quota_bytes": .null, "two_factor": false])
            expectTrue(users[1]["last_sign_in_at"]?.text != nil)
            users[2].has(["used_bytes": 0, "quota_bytes": 7, "last_sign_in_at": .null])
        }
    }
}
