import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite struct TeamTests {
    /// Runs a test on the team `crew`, which `ben` manages and in which `cleo` has `role`. Its
    /// drive has `log.txt`. The administrator `ada` isn't a member.
    private static func run(
        _ role: String,
        _ test:
            @escaping @Sendable (_ ada: APIClient, _ ben: APIClient, _ cleo: APIClient) async throws
            ->
            Void
    ) throws {
        try APIClient.run(withSlotsFor: ["cleo", "dan", "crew-plans", "missing"]) { ada, ben in
            let cleo = try await ada.addUser("cleo")
            try await ada.createTeam((ben, "manager"), (cleo, role))
            try await ben.create("crew/log.txt", "day 1")
            try await test(ada, ben, cleo)
        }
    }

    @Test func `teams, drives and members need valid names and roles`() throws {
        try Self.run("viewer") { ada, ben, _ in
            try await ada.expect(409, "POST teams", ["name": "ben"])
            try await ada.expect(400, "POST teams", ["name": "No!"]).has(["field": "name"])
            try await ada.expect(409, "POST teams/crew/drives", ["name": "ben"])
            try await ben.expect(404, "PUT teams/crew/members/missing", ["role": "viewer"])
            try await ben.expect(400, "PUT teams/crew/members/cleo", ["role": "king"])
                .has(["field": "role"])
        }
    }

    @Test func `a team's further drive has the same members and its own quota`() throws {
        try Self.run("viewer") { ada, ben, cleo in
            try await ada.expect(
                201, "POST teams/crew/drives", ["name": "crew-plans", "quota_bytes": 10])
            try await cleo.eventually {
                try await cleo.drives() == ["cleo manager", "crew viewer", "crew-plans viewer"]
            }
            try await ben.expect(507, "PUT content/crew-plans/a", text: "eleven long")
        }
    }

    @Test func `an editor's links work only while the team allows them`() throws {
        try Self.run("editor") { ada, ben, cleo in
            let (links, on): (String, JSONValue) = ("files/crew:1/links", ["member_links": true])
            try await cleo.expect(403, "POST \(links)", [:])
            try await cleo.expect(403, "PATCH teams/crew", on)
            try await ben.expect(204, "PATCH teams/crew", on)
            try await cleo.expect(200, "PATCH me", ["display_name": "Cleo <Ray>"])
            let own = try await cleo.link("crew:1", ["role": "uploader"])
            let (visitor, page) = (cleo.anonymous, "GET \(own.string("path"))")
            expectTrue(try await visitor.expect(200, page).text.contains("Cleo &lt;Ray"))

            let other = try await ben.link("crew:1", [:]).string("id")
            for list in [links, "shares/by-me"] {
                expectEqual(try await cleo.get(list).rows("links", "created_by"), ["cleo"])
            }
            try await cleo.expect(404, "POST \(links)/\(other)/reveal")
            try await cleo.expect(404, "DELETE \(links)/\(other)")
            try await cleo.expect(200, "PATCH \(links)/\(own.string("id"))", ["label": "Logs"])
            let grant: JSONValue = ["username": "ada", "role": "editor"]
            try await cleo.expect(403, "POST files/crew:1/grants", grant)
            // An editor from outside the team is no member.
            _ = try await ben.call("POST", "/v1/files/crew:1/grants", grant)
            try await ada.expect(403, "POST \(links)", [:])
            try await ada.expect(201, "POST teams/crew/drives", ["name": "crew-plans"])
            try await cleo.expect(201, "POST files/crew-plans:1/links", [:])

            try await ada.expect(204, "PATCH teams/crew", ["member_links": false])
            try await visitor.expect(404, page)
            try await cleo.expect(403, "POST files/crew-plans:1/links", [:])
            try await ben.expect(204, "PATCH teams/crew", on)
            try await visitor.expect(200, page)
            try await ben.expect(204, "PUT teams/crew/members/cleo", ["role": "viewer"])
            try await visitor.expect(404, page)
            try await ben.expect(204, "DELETE teams/crew/members/cleo")
            try await visitor.expect(404, page)
            try await ben.expect(204, "DELETE \(links)/\(own.string("id"))")
        }
    }

    @Test func `members see only each other's names and roles, and outsiders see nothing`() throws {
        try Self.run("viewer") { ada, ben, cleo in
            try await ben.expect(
                200, "PATCH me", ["display_name": "Ben", "email": "ben@example.org"])
            let listed = try await cleo.get("teams").has(["teams": [[:]]]).value("teams.0")
            let single = try await cleo.at(2).get("teams/crew").json
            for team in [listed, single] {
                expectEqual(
                    team.rows("members", "username", "role", "display_name").sorted(),
                    ["ben manager Ben", "cleo viewer "])
                expectEqual(team.list("members").map { $0.names?.count }, [3, 3])
            }
            try await ada.get("teams").has(["teams": [["name": "crew"]]])

            let dan = try await ada.addUser("dan")
            try await dan.expect(404, "GET teams/crew")
            try await dan.get("teams").has(["teams": []])
            for edge in dan.atEveryEdge { try await edge.expect(404, "GET content/crew/log.txt") }
        }
    }

    @Test func `an uploader adds files without replacing or seeing any`() throws {
        try Self.run("uploader") { _, ben, cleo in
            let hidden: JSONValue = ["name": "log.txt", "parent_id": .null]
            let sent = try await cleo.expect(201, "PUT content/crew/log.txt", text: "one").has(
                hidden)
            sent.has(["path": sent.value("id")])
            let upload = try await cleo.expect(
                201, "POST uploads", ["path": "crew/log.txt", "size": 3])
            try await cleo.expect(200, "PUT uploads/\(upload.string("id"))/chunks/1", text: "two")
                .has(["file": hidden])
            expectEqual(try await ben.content("crew/log.txt"), "day 1")
            expectEqual(try await ben.names(in: "crew:1").count, 3)
            for target in [
                "content/crew/log.txt", "files/crew:1", "files/crew:1/children",
                "files/\(sent.string("id"))",
            ] { try await cleo.expect(404, "GET \(target)") }
        }
    }

    @Test func `a new role applies at every edge within a second`() throws {
        try Self.run("viewer") { _, ben, cleo in
            for edge in cleo.atEveryEdge {
                expectEqual(try await edge.content("crew/log.txt"), "day 1")
                try await edge.expect(403, "PUT content/crew/log.txt", text: "x")
            }
            try await ben.expect(204, "PUT teams/crew/members/cleo", ["role": "editor"])
            try await ben.wait(.seconds(1))
            for edge in cleo.atEveryEdge { try await edge.create("crew/\(edge.edge)") }
            try await cleo.expect(403, "DELETE teams/crew/members/ben")
        }
    }

    @Test func `a folder that is shared with a team is shared with its current members`() throws {
        try Self.run("viewer") { ada, ben, cleo in
            let photos = try await ada.expect(201, "POST folders", ["path": "ada/photos"]).string(
                "id")
            try await ada.grant("editor", on: photos, to: "crew")
            try await cleo.eventually { try await cleo.get("shares/with-me").list("shares") != [] }
            try await cleo.get("shares/with-me").has([
                "shares": [["team": "crew", "shared_by": "ada", "file": ["id": "\(photos)"]]]
            ])
            let photo = try await cleo.create("\(photos)/a.jpg")

            try await ben.expect(204, "DELETE teams/crew/members/cleo")
            try await ben.waitForRevocation()
            for edge in cleo.atEveryEdge {
                try await edge.expect(404, "GET content/crew/log.txt")
                try await edge.expect(404, "GET content/\(photo)")
            }
            expectEqual(try await cleo.drives(), ["cleo manager"])
            try await cleo.get("shares/with-me").has(["shares": []])
        }
    }

    @Test func `any member can leave a team`() throws {
        try Self.run("uploader") { _, _, cleo in
            try await cleo.expect(204, "DELETE teams/crew/members/cleo")
            try await cleo.waitForRevocation()
            for edge in cleo.atEveryEdge {
                try await edge.expect(404, "PUT content/crew/a", text: "x")
            }
        }
    }

    @Test func `a deleted user is no longer a member`() throws {
        try Self.run("viewer") { ada, _, _ in
            try await ada.expect(204, "DELETE users/cleo?new_owner=nobody")
            try await ada.get("teams/crew").has(["members": [["username": "ben"]]])
        }
    }

    @Test func `a deleted team's drives go to the new owner, and its name stays taken`() throws {
        try Self.run("viewer") { ada, ben, _ in
            let dan = try await ada.addUser("dan")
            try await ada.expect(201, "POST teams/crew/drives", ["name": "crew-plans"])
            try await ada.expect(400, "DELETE teams/crew")
            try await ada.expect(204, "DELETE teams/crew?new_owner=dan")
            try await dan.eventually {
                try await dan.drives() == ["dan manager", "crew manager", "crew-plans manager"]
            }
            try await ada.waitForRevocation()
            for edge in ben.atEveryEdge { try await edge.expect(404, "GET content/crew/log.txt") }
            expectEqual(try await dan.content("crew/log.txt"), "day 1")
            try await ada.expect(409, "POST teams", ["name": "crew"])
        }
    }
}
