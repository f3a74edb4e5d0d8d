import Catalog
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

@Suite struct VerdictWaitTests {
    /// Starts a scanner that takes three seconds for a file, and a drive that both users edit.
    private static func start(_ ada: APIClient, _ ben: APIClient) async throws -> SimulatedClamd {
        try await ada.createTeam((ada, "manager"), (ben, "editor"))
        let clamd = try await SimulatedClamd(in: ada.testbed)
        clamd.behavior.withLock { $0.delay = .seconds(3) }
        try await ada.wait(.seconds(5))
        return clamd
    }

    /// Returns the whole seconds that some requests take.
    private static func seconds(_ client: APIClient, _ work: () async throws -> Void) async throws
        -> Int
    {
        let environment = client.testbed.cluster.clientMachine.environment
        let start = environment.now
        try await work()
        return Int((environment.now - start) / .seconds(1))
    }

    @Test(.ci, arguments: [false, true])
    func `others get new content only after its verdict, in every way`(isInfected: Bool) throws {
        try APIClient.run { ada, ben in
            _ = try await Self.start(ada, ben)
            let link = try await ada.link("crew:1").string("path")
            let ways = [
                "GET content/crew/DIR/f", "GET /dav/crew/DIR/f", "GET /crew/DIR/f", "POST fetch",
                "GET archive/crew/DIR", "GET archive/crew/DIR?format=tar", "GET files/ID/text",
                "GET archive/crew/DIR?only=NUMBER", "GET \(link)/DIR/f?download",
                "POST files/ID/copy", "GET /files/download/ID",
            ]
            for (number, way) in ways.enumerated() {
                // The link's visitors must wait even for what its creator has uploaded.
                let (writer, reader) = way.contains(link) ? (ada, ada.anonymous) : (ben, ada.at(1))
                let text = "\(isInfected ? "VIRUS" : "fine") zebra \(number)"
                let id = try await writer.create("crew/d\(number)/f", text)
                let line = way.replacing("DIR", with: "d\(number)").replacing("ID", with: id)
                    .replacing("NUMBER", with: id.dropFirst("crew:".count))
                let bodies: [String: JSONValue] = [
                    "POST fetch": ["files": [["id": .text(id)]]],
                    "POST files/ID/copy": ["path": "ada/copy"],
                ]
                var response = try await reader.request(line, bodies[way])
                if way == ways.last {
                    let url = response.string("download_url")
                    let path = url[(url.firstRange(of: "/f/")?.lowerBound ?? url.startIndex)...]
                    response = try await ada.anonymous.request("GET \(path)")
                }
                let hasText = response.body.firstRange(of: Array("zebra".utf8)) != nil
                let isServed =
                    way.hasSuffix("/text") || way.hasSuffix("/copy")
                    ? response.status.rawValue < 300 : hasText
                expectEqual(isServed, !isInfected, way)
            }
        }
    }

    @Test func `an uploader and the editors of a text don't wait`() throws {
        try APIClient.run { ada, ben in
            _ = try await Self.start(ada, ben)
            let id = try await ben.create("crew/d/a.txt", "mine")
            let seconds = try await Self.seconds(ben) {
                expectEqual(try await ben.content("crew/d/a.txt"), "mine")
                try await ben.expect(200, "POST fetch", ["files": [["id": .text(id)]]])
                try await ben.get("archive/crew/d")
                let etag = try await ben.get("files/\(id)/text").string("etag")
                try await ben.saveText(200, "ours", at: "files/\(id)/text?", over: etag, id: 1)
                try await ada.get("files/\(id)/text")
            }
            expectEqual(seconds, 0)
        }
    }

    @Test func `a scanner that hangs delays reads only until that is known`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let clamd = try await Self.start(ada, ben)
            clamd.behavior.withLock { $0.isHung = true }
            var waits: [Int] = []
            for name in ["a", "b"] {
                try await ben.create("crew/\(name)")
                waits.append(
                    try await Self.seconds(ada) { try await ada.get("content/crew/\(name)") })
                try await ada.wait(.seconds(10))
            }
            expectTrue((15...21).contains(waits[0]) && waits[1] == 0, "\(waits)")
        }
    }

    @Test func `a scanner that is down delays no edge's reads for long`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ada, "manager"), (ben, "editor"))
            try await ada.testbed.configure(.scanning, ["clamd": "/run/no-clamd"])
            try await ada.wait(.seconds(5))
            try await ben.create("crew/a")
            for edge in ada.atEveryEdge {
                let seconds = try await Self.seconds(ada) { try await edge.get("content/crew/a") }
                expectTrue(seconds <= 3, "\(seconds)")
            }
        }
    }

    @Test(.ci) func `a scanner that is behind withholds new content for five minutes`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let clamd = try await Self.start(ada, ben)
            clamd.behavior.withLock { $0.delay = .seconds(170) }
            for name in ["a", "b", "c"] { try await ben.create("crew/\(name)", name) }
            try await ada.expect(403, "GET content/crew/c").hasCode("not-scanned")
            try await ada.wait(.seconds(285))
            try await ada.get("files?path=crew/c").has(["scan": ["verdict": "pending"]])
            expectEqual(try await ada.content("crew/c"), "c")
        }
    }

    @Test func `a file that needs a release tells its sender, its owner and the administrators`()
        throws
    {
        try APIClient.run { ada, ben in
            _ = try await Self.start(ada, ben)
            try await ben.create("ben/in/other")
            let folder = try await ben.id("ben/in")
            let link = try await ben.link(folder, ["role": "uploader"]).string("path")
            let locked = "PK\u{3}\u{4}..\u{1}" + String(repeating: ".", count: 40)
            for (name, text) in [("fine.txt", "fine"), ("secret.zip", locked)] {
                let page = try await ben.anonymous.expect(
                    200, "POST \(link)", body: Form.file(name, text), headers: Form.headers)
                let isTold = page.body.firstRange(of: Array("by a password".utf8)) != nil
                expectEqual(isTold, text == locked)
            }
            let refusal = try await ben.expect(403, "GET content/ben/in/secret.zip")
            expectTrue(refusal.string("detail").contains("by a password"))
            func awaitNotification(_ kind: String, _ user: APIClient) async throws {
                try await user.eventually {
                    try await user.get("me/notifications").rows("notifications", "kind").contains(
                        kind)
                }
            }
            try await awaitNotification("fileBlocked", ben)
            try await awaitNotification("releaseNeeded", ada)
            expectTrue(try await !ada.get("me/notifications").text.contains("secret"))
            let finding = try await ada.get("scanning/findings?verdict=not_scanned")
            try await ada.expect(
                204, "POST scanning/findings/\(finding.string("findings.0.id"))/release")
            try await awaitNotification("fileReleased", ben)
        }
    }

    @Test func `the strict rule tells the administrators of what it blocks`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            _ = try await Self.start(ada, ben)
            try await ben.create("ben/a", "PK\u{3}\u{4}..\u{1}" + String(repeating: ".", count: 40))
            for isStrict in [false, true] {
                if isStrict { try await ada.testbed.configure(.scanning, ["strict": "on"]) }
                try await ada.wait(.seconds(10))
                let kinds = try await ada.get("me/notifications").rows("notifications", "kind")
                expectEqual(kinds.contains("releaseNeeded"), isStrict)
            }
        }
    }
}
