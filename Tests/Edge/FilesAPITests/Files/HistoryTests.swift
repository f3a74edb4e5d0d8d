import Catalog
import Formats
import HTTPSyntax
import SimulatedAPI
import Simulation
import TestSupport
import Testing

extension APIClient {
    fileprivate func versionIDs(_ file: String) async throws -> [String] {
        try await self.get("files/\(file)/versions").rows("versions", "version_id")
    }

    /// Returns the current content of a file, followed by that of its old versions.
    fileprivate func history(_ path: String) async throws -> [String] {
        let file = try await self.id(path)
        var contents = [try await self.send("GET", "/v1/content/\(file)").text]
        for version in try await self.versionIDs(file) {
            let response = try await self.send("GET", "/v1/content/\(file)?version_id=\(version)")
            contents.append(response.text)
        }
        return contents
    }

    fileprivate func save(_ path: String, _ contents: String...) async throws {
        for content in contents { try await self.put("\(path)?parents=true", content) }
    }

    fileprivate func batch(_ changes: [(action: String, id: String)]) async throws {
        let list = changes.map { ["action": .text($0.action), "id": .text($0.id)] as JSONValue }
        let response = try await self.call("POST", "/v1/batch", ["changes": .array(list)])
        expectEqual(response.list("results").compactMap { $0["problem"] }, [])
    }
}

@Suite(.short) struct HistoryTests {
    @Test func `a version stays credited to whoever saved it`() throws {
        try APIClient.run { ada, ben in
            let file = try await ada.create("ada/docs/a")
            let docs = try await ada.id("ada/docs")
            try await ada.grant("editor", on: docs, to: "ben")
            func authors(_ file: String) async throws -> [String] {
                let old = try await ben.get("files/\(file)/versions").rows(
                    "versions", "uploaded_by")
                return [try await ben.get("files/\(file)").string("uploaded_by")] + old
            }
            let saved = try await ben.get("files/\(file)").value("updated_at")
            try await ben.expect(200, "PATCH files/\(file)", ["name": "b"]).has([
                "uploaded_by": "ada", "uploaded_at": saved,
            ])
            for action in ["delete", "restore"] { try await ben.batch([(action, file)]) }
            try await ben.put("\(docs)/b", "second")
            expectEqual(try await authors(file), ["ben", "ada"])
            let first = try #require(try await ben.versionIDs(file).first)
            try await ben.call("POST", "/v1/files/\(file)/versions/\(first)/restore")
            expectEqual(try await authors(file), ["ada", "ben", "ada"])
            for folder in [docs, "ben:1"] {
                try await ben.expect(
                    201, "POST files/\(file)/copy", ["parent_id": .text(folder), "name": "copy"]
                ).has(["uploaded_by": "ben"])
            }
            try await ben.expect(200, "PATCH files/\(file)", ["parent_id": "ben:1"])
            expectEqual(try await authors(try await ben.id("ben/b")), ["ada", "ben", "ada"])

            let other = try await ada.create("ada/docs/other")
            try await ben.expect(200, "PATCH files/\(other)", ["name": "copy", "replace": true])
            expectEqual(try await authors(try await ada.id("ada/docs/copy")), ["ada", "ben"])
        }
    }

    @Test(.full)
    func `saving evicts the oldest versions at their limit, and managers can delete versions`()
        throws
    {
        try APIClient.run { ada, ben in
            try await ada.call("PATCH", "/v1/drives/ben", ["quota_bytes": .integer(1_000)])
            for _ in 0..<13 { try await ben.put("ben/a", String(repeating: "x", count: 100)) }
            let file = try await ben.id("ben/a")
            let versions = try await ben.versionIDs(file)
            try #require(versions.count == 10)
            try await ben.call(
                "POST", "/v1/files/\(file)/grants", ["username": "ada", "role": "editor"])
            let all = "/v1/files/\(file)/versions"
            try await expectEqual(ada.send("DELETE", all).status, .forbidden)
            try await ben.call("DELETE", "\(all)/\(versions[3])")
            try await expectEqual(ben.send("DELETE", "\(all)/\(versions[3])").status, .notFound)
            try await expectEqual(ben.versionIDs(file), versions.filter { $0 != versions[3] })
            try await ben.call("DELETE", all)
            try await expectEqual(ben.history("ben/a").map(\.utf8.count), [100])

            try await ben.put("ben/a", "new")
            let version = try #require(try await ben.versionIDs(file).first)
            try await ben.wait(.seconds(601))
            for target in [all, "\(all)/\(version)"] {
                #expect(try await ben.send("DELETE", target).text.contains("reauthentication"))
            }
        }
    }

    @Test func `every API that moves or copies over a file gives it a new version`() throws {
        try APIClient.run { _, ben in
            try await ben.save("ben/doc", "first")
            let file = try await ben.id("ben/doc")
            let link = try await ben.call("POST", "/v1/files/\(file)/links", ["label": "x"])
            let ways = ["PATCH", "POST", "move", "copy", "MOVE", "COPY"]
            for (number, way) in ways.enumerated() {
                try await ben.save("ben/\(number)", way)
                let source = try await ben.id("ben/\(number)")
                let change: JSONValue = [
                    "action": .text(way), "id": .text(source), "path": "ben/doc", "replace": true,
                ]
                let target: JSONValue = ["path": "ben/doc", "replace": true]
                switch way {
                case "PATCH": try await ben.call(way, "/v1/files/\(source)", target)
                case "POST": try await ben.call(way, "/v1/files/\(source)/copy", target)
                case "move", "copy": try await ben.call("POST", "/v1/batch", ["changes": [change]])
                default:
                    try await ben.send(way, "/dav/ben/\(number)", [("Destination", "/dav/ben/doc")])
                }
            }
            try await expectEqual(ben.id("ben/doc"), file)
            try await expectEqual(ben.history("ben/doc"), ways.reversed() + ["first"])
            #expect(try await ben.send("GET", try #require(link["path"]?.text)).status == .ok)
            try await expectEqual(ben.call("GET", "/v1/trash")["files"], [])
        }
    }

    @Test(arguments: ["ada/docs", "ada/docs/a"])
    func `a move by a user who can't remove its source replaces nothing`(shared: String) throws {
        try APIClient.run { ada, ben in
            try await ada.save("ada/docs/a", "theirs")
            let role = shared == "ada/docs" ? "viewer" : "editor"
            let id = try await ada.id(shared)
            try await ada.grant(role, on: id, to: "ben")
            try await ben.wait(.seconds(3))
            try await ben.save("ben/mine", "mine")
            let source = shared == "ada/docs" ? "/dav/\(id)/a" : "/dav/\(id)"
            try await ben.save("ben/folder/a", "mine")
            let folder = try await ben.get("files?path=ben/folder")
            for target in ["/dav/ben/mine", "/dav/ben/folder"] {
                let response = try await ben.send("MOVE", source, [("Destination", target)])
                expectEqual(response.status, .forbidden)
            }
            // It hasn't even been to the trash and back.
            let after = try await ben.get("files?path=ben/folder")
            expectEqual(after.value("change"), folder.value("change"))
            try await expectEqual(ben.history("ben/mine"), ["mine"])
        }
    }

    @Test func `a copy that doesn't fit displaces no version`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        settings.buckets += ["ada", "ben"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            try await ada.call("PATCH", "/v1/drives/ada", ["quota_bytes": .integer(1_000)])
            try await ada.save("ada/doc", "first", "second")
            for name in 1...3 {
                try await ada.save("ada/f/\(name)", String(repeating: "x", count: 200))
            }
            let folder = try await ada.id("ada/f")
            for _ in 0..<6 {
                try await ada.expect(507, "POST files/\(folder)/copy", ["path": "ada/g"])
            }
            try await expectEqual(ada.history("ada/doc"), ["second", "first"])
            try await expectEqual(ada.call("GET", "/v1/trash")["files"], [])
        }
    }

    @Test
    func `a move to a team's drive keeps versions, hides them from members, and revokes links`()
        throws
    {
        try APIClient.run { ada, ben in
            try await ada.call("POST", "/v1/teams", ["name": "crew"])
            for user in ["ada", "ben"] {
                try await ada.call("PUT", "/v1/teams/crew/members/\(user)", ["role": "manager"])
            }
            try await ada.wait(.seconds(3))
            let large = String(repeating: "x", count: 40_000)
            for name in ["work/deep/a", "one", "two"] {
                try await ben.save("ben/\(name)", large, "2", "3")
            }
            let cases = [
                ("work", "work/deep/a", false), ("one", "one", false), ("two", "two", true),
            ]
            for (name, file, replaces) in cases {
                let (top, inner) = (
                    try await ben.id("ben/\(name)"), try await ben.id("ben/\(file)")
                )
                let link = try await ben.call("POST", "/v1/files/\(inner)/links", ["label": "x"])
                let nested = try await ben.call("GET", "/v1/files/\(top)/nested-links")
                expectEqual(nested.list("links").map { $0["id"] }, [link["id"]])
                try await ben.call(
                    "PATCH", "/v1/files/\(top)",
                    ["path": .text("crew/\(name)"), "replace": .bool(replaces)])
                try await expectEqual(ben.history("crew/\(file)"), ["3", "2", large])
                try await expectEqual(ada.history("crew/\(file)"), ["3"])
                let moved = try await ben.id("crew/\(file)")
                let version = try #require(try await ben.versionIDs(moved).first)
                let restore = "/v1/files/\(moved)/versions/\(version)/restore"
                try await expectEqual(ada.send("POST", restore).status, .notFound)
                let read = "/v1/content/\(moved)?version_id=\(version)"
                try await expectEqual(ada.send("GET", read).status, .notFound)
                // The newest entry comes first: no crash can leave a link to a deleted source.
                try await expectEqual(
                    ben.auditLog("ben").filter { !$0.hasPrefix("read") }.prefix(2),
                    ["deleted ben \(name)", "linkDeleted ben \(name)"])
                try await ben.call("POST", "/v1/trash/\(top)/restore")
                try await expectEqual(ben.call("GET", "/v1/files/\(inner)/links")["links"], [])
            }
        }
    }

    @Test func `a batch restores files into their folders, in whatever order it names them`() throws
    {
        try APIClient.run { _, ben in
            var changes: [(action: String, id: String)] = []
            func delete(_ path: String) async throws {
                let id = try await ben.id(path)
                try await ben.call("DELETE", "/v1/files/\(id)")
                changes.append(("restore", id))
            }
            try await ben.save("ben/a/b/f", "earlier")
            try await delete("ben/a/b/f")
            for path in ["a/b/f", "a/f", "a/b/stays", "other"] {
                try await ben.save("ben/\(path)", path)
            }
            changes.append(("restore", try await ben.id("ben/a/b/stays")))
            for path in ["a/b/f", "a/f", "a/b", "a"] { try await delete("ben/\(path)") }
            let other = try await ben.id("ben/other")
            changes.insert(contentsOf: [("delete", other), ("delete-permanently", other)], at: 3)
            try await ben.batch(changes)
            for path in ["a/b/f", "a/f", "a/b/stays"] {
                try await expectEqual(ben.history("ben/\(path)"), [path])
            }
            try await expectEqual(ben.history("ben/a/b/f%20(restored)"), ["earlier"])
        }
    }
}
