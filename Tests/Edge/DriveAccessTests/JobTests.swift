import Formats
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Copies and moves that continue in the background (`Prefer: respond-async`).
@Suite(.short) struct JobTests {
    private static let respondAsync = ["Prefer": "respond-async"]
    private static let longPath =
        String(repeating: String(repeating: "ä", count: 90) + "/", count: 2) + "a"

    /// Creates a folder that is large enough for a test to act while it is copied.
    private static func folder(_ path: String, _ user: APIClient) async throws -> APIResponse {
        let files = (0..<100).map { "\($0 % 20)/\($0)" } + [self.longPath]
        try await user.create(files, in: path)
        try await user.expect(201, "POST folders", ["path": "\(path)/empty"])
        let link: JSONValue = [
            "changes": [["action": "put", "path": "\(path)/link", "size": 3, "symlink": true]]
        ]
        try await user.expect(
            200, "POST batch", body: link.line + Array("big".utf8),
            headers: ["Content-Type": "application/octet-stream"]
        ).has(["results": [["file": ["kind": "link"]]]])
        try await user.expect(201, "PUT content/\(path)/big", body: bytes(300_000))
        return try await user.get("files?path=\(path)")
    }

    private static func totals(_ folder: APIResponse) -> JSONValue {
        [
            "status": "uploaded", "files": folder.value("files"),
            "folders": folder.value("folders"),
            "size": folder.value("size"),
        ]
    }

    private static func start(_ line: String, to path: String, _ user: APIClient) async throws
        -> APIResponse
    {
        try await user.expect(202, line, ["path": "\(path)"], headers: self.respondAsync)
    }

    /// Waits until a job has finished or failed, and returns its state.
    private static func end(of job: APIResponse, _ user: APIClient) async throws -> APIResponse {
        let target = "jobs/\(job.string("id"))"
        try await user.eventually { try await user.get(target).string("status") != "running" }
        return try await user.get(target)
    }

    /// Waits until a job has finished, and returns the folder that it created.
    private static func result(of job: APIResponse, _ user: APIClient) async throws -> APIResponse {
        let end = try await self.end(of: job, user)
        end.has([
            "status": "finished", "items": end.value("total_items"),
            "bytes": end.value("total_bytes"),
        ])
        return try await user.get("files/\(end.string("file_id"))")
    }

    @Test func `a copy continues after its response, and every edge reports it`() throws {
        try APIClient.run { _, ben in
            let source = try await Self.folder("ben/a", ben)
            let line = "POST files/\(source.string("id"))/copy"
            let job = try await Self.start(line, to: "ben/b", ben).has(["kind": "copy"])
            expectEqual(job.requiredHeader("location"), "/v1/jobs/\(job.string("id"))")
            try await ben.at(1).get("jobs").has(["jobs": [["id": job.value("id")]]])
            let copy = try await Self.result(of: job, ben.at(2))
            copy.has(Self.totals(source)).has(["path": "ben/b"])
            expectTrue(copy.string("id") != source.string("id"))
            for path in ["ben/b", "ben/a/0/inside"] {
                try await ben.expect(409, line, ["path": "\(path)"], headers: Self.respondAsync)
            }
        }
    }

    @Test func `a move to another drive deletes its source when it finishes`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let source = try await Self.folder("ben/a", ben)
            let job = try await Self.start("PATCH files/\(source.string("id"))", to: "crew/a", ben)
            try await Self.result(of: job, ben.at(1)).has(Self.totals(source)).has([
                "path": "crew/a"
            ])
            try await ben.expect(404, "GET files?path=ben/a")
            expectEqual(try await ben.at(2).content("crew/a/7/7"), "7/7")
        }
    }

    @Test(arguments: [false, true])
    func `a move that loses access to its source loses no files`(regainsAccess: Bool) throws {
        try APIClient.run { ada, ben in
            let source = try await Self.folder("ada/lent/a", ada)
            let (id, lent) = (source.string("id"), source.string("parent_id"))
            try await ada.grant("manager", on: lent, to: "ben")
            let job = try await Self.start("PATCH files/\(id)", to: "ben/a", ben)
            try await ada.expect(204, "DELETE files/\(lent)/grants/ben")
            if regainsAccess { try await ada.grant("manager", on: lent, to: "ben") }
            if try await Self.end(of: job, ben).string("status") == "finished", regainsAccess {
                try await Self.result(of: job, ben).has(Self.totals(source))
            } else {
                try await ada.get("files/\(id)").has(Self.totals(source))
            }
        }
    }

    @Test func `a move that loses access to its destination leaves nothing there`() throws {
        try APIClient.run { ada, ben in
            let lent = try await ada.expect(201, "POST folders", ["path": "ada/lent"]).string("id")
            try await ada.grant("editor", on: lent, to: "ben")
            let source = try await Self.folder("ben/a", ben)
            let job = try await Self.start(
                "PATCH files/\(source.string("id"))", to: "\(lent)/a", ben)
            // Without a pause, which the move would outrun.
            while try await ada.get("files/\(lent)").value("files") == 0 {}
            try await ada.expect(204, "DELETE files/\(lent)/grants/ben")
            expectTrue(
                try await Self.end(of: job, ben).has(["status": "failed"]).string("detail") != "")
            try await ben.get("files/\(source.string("id"))").has(Self.totals(source))
            try await ada.expect(404, "GET files?path=ada/lent/a")
            try await ada.get("trash").has(["files": []])
        }
    }

    @Test(arguments: ["nothing", "version", "trash"])
    func `a failed move keeps its copy only for history that the source lacks`(added: String) throws
    {
        try APIClient.run { ada, ben in
            let lent = try await ada.expect(201, "POST folders", ["path": "ada/lent"]).string("id")
            try await ada.grant("editor", on: lent, to: "ben")
            try await ben.create(["plan"], in: "ben/a")
            // Versions are moved one by one, which leaves time to act during the move.
            for size in 1...100 {
                _ = try await ben.request("PUT content/ben/a/slow", body: bytes(size))
            }
            let source = try await ben.get("files?path=ben/a").string("id")
            let network = ben.testbed.simulator.network
            let before = network.conditions
            network.conditions.delay = .milliseconds(50) ... .milliseconds(50)
            let job = try await Self.start("PATCH files/\(source)", to: "\(lent)/a", ben)
            try await ada.eventually {
                try await ada.request("GET files?path=ada/lent/a/plan").statusCode == 200
            }
            if added == "version" {
                for text in ["only here", "plan"] {
                    _ = try await ada.request("PUT content/ada/lent/a/plan", body: Array(text.utf8))
                }
            } else if added == "trash" {
                let notes = try await ada.expect(201, "PUT content/ada/lent/a/notes", text: "notes")
                _ = try await ada.request("DELETE files/\(notes.string("id"))")
            }
            try await ada.expect(204, "DELETE files/\(lent)/grants/ben")
            network.conditions = before
            try await Self.end(of: job, ben).has(["status": "failed"])
            try await ada.expect(404, "GET files?path=ada/lent/a")
            let isKept = try await ada.get("trash").rows("files", "name").contains("a")
            expectEqual(isKept, added != "nothing")
        }
    }

    @Test(.ci) func `a job that spends long on one file doesn't look stalled`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "editor"))
            let file = try await ben.expect(201, "PUT content/ben/a", body: bytes(1))
            for size in 2...100 {
                _ = try await ben.request("PUT content/ben/a", body: bytes(size))
            }
            // Versions are moved one by one.
            let network = ben.testbed.simulator.network
            let before = network.conditions
            network.conditions.delay = .milliseconds(50) ... .milliseconds(50)
            let job = try await Self.start("PATCH files/\(file.string("id"))", to: "crew/a", ben)
            try await ben.wait(.seconds(6))
            let later = try await ben.get("jobs/\(job.string("id"))").has(["status": "running"])
            expectTrue(later.string("updated_at") != job.string("updated_at"))
            network.conditions = before
            try await Self.result(of: job, ben).has(["path": "crew/a"])
        }
    }

    @Test(.ci) func `another edge finishes the copy of a crashed one without being asked`() throws {
        try APIClient.run(nodeCount: 5) { _, ben in
            let source = try await Self.folder("ben/a", ben)
            let job = try await Self.start(
                "POST files/\(source.string("id"))/copy", to: "ben/b", ben.at(4))
            ben.testbed[4].crash()
            try await ben.get("jobs/\(job.string("id"))").has(["status": "running"])
            // Reading the job would resume it, so this watches the folder.
            try await ben.eventually {
                try await ben.request("GET files?path=ben/b").json["files"] == source.value("files")
            }
            try await Self.result(of: job, ben).has(Self.totals(source)).has(["path": "ben/b"])
            expectTrue(try await ben.at(2).get("content/ben/b/big").body == bytes(300_000))
            expectEqual(try await ben.content("ben/b/\(Self.longPath)"), Self.longPath)
        }
    }

    @Test(.full, arguments: ["COPY", "MOVE"])
    func `a WebDAV request is finished if its edge crashes during the first files`(method: String)
        throws
    {
        try APIClient.run(nodeCount: 5) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            try await ben.create((0..<30).map { "\($0)" }, in: "ben/a")
            let address = SimulatedClient.edge(of: ben.testbed[4])
            async let lost = ben.exchange(
                method, "/dav/ben/a", headers: [("Destination", "/dav/crew/b")], with: address)
            for _ in 0..<1_000 {
                if try await ben.request("GET files?path=crew/b").statusCode == 200 { break }
            }
            ben.testbed[4].crash()
            _ = try? await lost
            try await ben.eventually { try await ben.get("files?path=crew/b").value("files") == 30 }
            let status = method == "COPY" ? 200 : 404
            try await ben.eventually {
                try await ben.request("GET files?path=ben/a").statusCode == status
            }
        }
    }

    @Test func `a quick copy leaves no job behind`() throws {
        try APIClient.run { _, ben in
            try await ben.create(["x"], in: "ben/a")
            try await ben.expect(201, "COPY /dav/ben/a", headers: ["Destination": "/dav/ben/b"])
            expectEqual(try await ben.get("jobs").list("jobs"), [])
        }
    }
}
