import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

@Suite(.short) struct RoleTests {
    /// `RouteTests` checks that the table has every operation.
    @Test(arguments: RoleTable.groups.keys.sorted())
    func `every operation returns the status that the role table lists`(group: String) throws {
        try RoleFixture.run(hasAllSlots: group == "accounts") { fixture in
            for row in RoleTable.groups[group] ?? [] {
                try await Self.expectDriveIsHidden(row, fixture)
                // Managers come last, because their requests change what the others would find.
                let actors = RoleTable.Actor.allCases.filter { $0 != .owner && $0 != .leader }
                for actor in actors + [.owner, .leader] {
                    try await Self.check(row, as: actor, fixture[actor], fixture)
                }
                try await Self.check(row, as: .anonymous, fixture.link, fixture)
            }
        }
    }

    @Test(.ci) func `whatever only an administrator may do asks an old session for the password`()
        throws
    {
        try RoleFixture.run { fixture in
            let ada = fixture[.administrator]
            try await ada.expect(204, "PATCH policy", ["directory": false])
            try await ada.get("directory?q=gue").has(["results": [["name": "guest"]]])
            try await ada.wait(.seconds(601))
            let rows = RoleTable.groups.values.joined().filter {
                $0.statuses[RoleTable.Actor.administrator.rawValue]
                    != $0.statuses[RoleTable.Actor.stranger.rawValue]
                    && !["GET cluster/health", "GET cluster/setup"].contains($0.line)
            }
            let reads = ["teams", "drives?owner=guest", "audit?drive=guest&about=account"]
            for row in rows.sorted(by: { $0.line < $1.line })
                + reads.map({ RoleTable.Row("GET \($0)", []) })
            {
                let (line, body) = try await fixture.prepare(row, for: .administrator)
                let response = try await ada.request(line, body: body)
                expectTrue(response.text.contains("reauthentication-required"), line)
            }
            try await ada.get("directory?q=gue").has(["results": []])
            #expect(try await ada.expect(403, "PUT /missing").text.contains(">reauthentication-"))
            try await ada.get("cluster/setup")
            for target in ["cluster/health", "teams?mine=true", "audit?about=account"] {
                try await ada.get(target)
            }
            let promotion = "PUT teams/crew/members/guest"
            try await fixture[.leader].expect(204, promotion, ["role": "viewer"])
            try await ada.call(
                "POST", "/v1/me/reauthenticate", ["password": .text(APIClient.password)])
            try await ada.expect(204, promotion, ["role": "manager"])
            try await ada.expect(200, "PUT /missing")
        }
    }

    private static func check(
        _ row: RoleTable.Row, as actor: RoleTable.Actor, _ client: APIClient, _ fixture: RoleFixture
    ) async throws {
        let (line, body) = try await fixture.prepare(row, for: actor)
        let response = try await client.request(line, body: body)
        let context = "for \(client.name) as \(actor): \(line): \(response.text.prefix(200))"
        expectEqual(Int(response.status.rawValue), row.statuses[actor.rawValue], context)
        expectTrue(
            response.status.isSuccess || !response.text.contains(RoleFixture.content), context)
    }

    /// Checks that a stranger gets the same response for a drive that exists and one that doesn't.
    private static func expectDriveIsHidden(_ row: RoleTable.Row, _ fixture: RoleFixture)
        async throws
    {
        let (line, body) = try await fixture.prepare(row, for: .stranger)
        let (existing, missing) = (Array("owner".utf8), Array("missing".utf8))
        guard line.contains("owner") || body.contains(existing) else { return }
        func outcome(_ line: String, _ body: [UInt8]) async throws -> String {
            let response = try await fixture[.stranger].request(line, body: body)
            let id = response.requiredHeader("x-amz-request-id")
            return "\(response.status) \(response.text.replacing(id, with: ""))"
        }
        expectEqual(
            try await outcome(line, body),
            try await outcome(
                line.replacing("owner", with: "missing"), body.replacing(existing, with: missing)),
            line)
    }

    @Test(.ci) func `a batch allows what the single requests allow`() throws {
        let actions = [
            ("delete", "fresh", RoleTable.editors), ("move", "fresh", RoleTable.editors),
            ("copy", "fresh", RoleTable.editors), ("restore", "trashed", RoleTable.editors),
            ("delete-permanently", "trashed", RoleTable.unscopedManagers),
        ]
        try RoleFixture.run { fixture in
            for (action, item, statuses) in actions {
                var change = #""id": "<\#(item)>""#
                if ["move", "copy"].contains(action) {
                    change += #", "parent_id": "<root>", "name": "<new>""#
                }
                let row = RoleTable.Row(
                    "POST batch", #"{"changes": [{"action": "\#(action)", \#(change)}]}"#, statuses)
                for actor in RoleTable.Actor.allCases.dropFirst() {
                    let (line, body) = try await fixture.prepare(row, for: actor)
                    let result = try await fixture[actor].expect(200, line, body: body)
                        .has(["results": [[:]]]).value("results.0")
                    expectEqual(
                        result["problem"]?["status"] ?? 200, .integer(statuses[actor.rawValue]),
                        "for \(actor): \(action)")
                }
            }
        }
    }

    @Test func `S3 treats a drive as a bucket for those who may read its root`() throws {
        typealias Actors = Set<RoleTable.Actor>
        let readers: Actors = [.owner, .viewer, .editor, .member, .leader]
        let writers: Actors = [.owner, .editor, .leader]
        // Only the owner learns that a drive lacks the settings of a bucket.
        let table: [(method: String, path: String, status: Int, allowed: Actors)] = [
            ("HEAD", "", 200, readers), ("GET", "", 200, readers), ("GET", "/file", 200, readers),
            ("GET", "/file?versionId=null", 404, readers), ("GET", "?uploads", 200, writers),
            ("PUT", "/by-s3", 200, writers), ("POST", "/parts?uploads", 200, writers),
            ("DELETE", "/by-s3", 204, writers), ("PUT", "?versioning", 501, [.owner]),
            ("DELETE", "", 404, [.owner]),
        ]
        let versioning =
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        try RoleFixture.run { fixture in
            for (method, path, status, allowed) in table {
                let text = method != "PUT" ? "" : path == "?versioning" ? versioning : "x"
                for drive in ["owner", "crew"] {
                    let line = "\(method) /\(drive)\(path)"
                    try await fixture.link.expect(403, line, text: text)
                    for actor in RoleTable.Actor.allCases.reversed() {
                        let isAllowed = allowed.contains(actor) && fixture.drive(of: actor) == drive
                        try await fixture[actor].at(actor.rawValue % 3)
                            .expect(isAllowed ? status : 403, line, text: text)
                    }
                }
            }
            expectTrue(try await fixture[.owner].auditLog("owner").contains("created editor by-s3"))
        }
    }
}
