import Formats
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// WebDAV locks, beyond what `litmus` checks.
@Suite struct LockRequestTests {
    /// Some programs save by renaming a new file over the old one.
    @Test func `a lock stays on its path when a MOVE replaces the file`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("doc", "new")
            let token = try await dora.lock("doc")
            try await dora.expect(423, "MOVE new", to: "doc")
            try await dora.expect(
                204, "MOVE new", to: "doc", headers: ["If": "<\(dora.url("doc"))> (\(token))"])
            try await dora.expect(423, "PUT doc", "2")
            try await dora.expect(204, "PUT doc", "2", headers: ["If": "(\(token))"])
            try await dora.unlock("doc", token)
        }
    }

    @Test func `an edge whose clock is hours ahead still lists a lock`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("doc")
            _ = try await dora.lock("doc")
            let id = try await dora.id(of: "doc")
            dora.api.testbed[1].jumpWallClock(by: .seconds(7_200))
            expectEqual(try await dora.at(1).api.get("files/\(id)/locks").list("locks").count, 1)
        }
    }

    @Test(arguments: ["top", "top/shared"])
    func `a lock on a shared folder or above it blocks the recipient`(locked: String) throws {
        try DAVClient.run(.plain) { dora, carl in
            try await dora.create("top/", "top/shared/", "top/shared/b/", "top/shared/b/a")
            let file = "/dav/\(try await dora.share("top/shared", with: carl))/b/a"
            let token = try await dora.lock(locked)
            try await carl.expect(423, "PUT \(file)", "2")
            try await dora.unlock(locked, token)
            try await carl.expect(204, "PUT \(file)", "2")
        }
    }

    @Test func `a recipient's lock blocks the owner, who can remove it`() throws {
        try DAVClient.run(.plain) { dora, carl in
            try await dora.create("top/", "top/shared/", "top/shared/a")
            let file = "/dav/\(try await dora.share("top/shared", with: carl))/a"
            let token = try await carl.lock(file)
            try await dora.expect(423, "DELETE top")
            try await carl.unlock(file, token)
            try await dora.unlock("top/shared/a", carl.lock(file))
            try await dora.expect(204, "DELETE top")
        }
    }

    @Test func `a recipient can't remove the owner's lock, nor learn folder names from it`() throws
    {
        try DAVClient.run(.plain) { dora, carl in
            try await dora.create("secret/", "secret/open/", "secret/open/a")
            let id = try await dora.share("secret/open", with: carl)
            let number = String(id.drop { $0 != ":" }.dropFirst())
            for (locked, suffix) in [("secret/open/a", "/a"), ("secret/open", number)] {
                let token = try await dora.lock(locked)
                let lock = try await carl.property("d:lockdiscovery", of: "/dav/\(id)/a")
                expectTrue(lock.hasSuffix(suffix) && !lock.contains("secret"), lock)
                try await carl.unlock("/dav/\(id)/a", token, status: 403)
                try await dora.unlock(locked, token)
            }
        }
    }

    @Test func `of the edges that race for an exclusive lock, exactly one grants it`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("mapped")
            for edge in 0..<3 { try await dora.at(edge).expectFile("mapped", "old") }
            for file in ["mapped", "unmapped"] {
                let statuses = try await withThrowingTaskGroup(of: Int.self) { group in
                    for edge in 0..<3 {
                        group.addTask {
                            try await dora.at(edge).status("LOCK \(file)", DAVClient.lockInfo)
                        }
                    }
                    return try await group.reduce(into: [Int]()) { $0.append($1) }
                }
                expectEqual(statuses.map { $0 / 100 == 2 ? 200 : $0 }.sorted(), [200, 423, 423])
            }
        }
    }

    @Test func `a lock survives a restart of all nodes`() throws {
        try DAVClient.run(.plain) { dora, _ in
            let token = try await dora.lock("a", status: 201)
            let cluster = dora.api.testbed.cluster
            for machine in cluster.machines { machine.crash() }
            for machine in cluster.machines { cluster.restart(machine) }
            try await dora.api.testbed.wait("all nodes join") { $0.cluster.running.count == 3 }
            try await dora.at(1).expect(423, "PUT a", "2")
            try await dora.at(2).expect(204, "PUT a", "2", headers: ["If": "(\(token))"])
        }
    }

    @Test func `the files API can read and share a locked file, but not change it`() throws {
        try DAVClient.run(.plain) { dora, carl in
            try await dora.create("top/", "top/a")
            try await carl.create("inbox/")
            try await carl.share("inbox", with: dora)
            try await dora.expect(204, "PUT top/a", "new")
            try await dora.lock("top/a")
            let (api, inbox) = (dora.api.at(1), try await carl.id(of: "inbox"))
            let file = try await dora.share("top/a", with: carl)
            let top = try await dora.id(of: "top")
            let old = try await api.get("files/\(file)/versions").string("versions.0.version_id")
            try await api.expect(423, "PUT content/dora/top/a", text: "2").hasCode("locked")
            try await api.expect(423, "POST uploads", ["path": "dora/top/a", "size": 9])
            try await api.expect(423, "POST files/\(file)/versions/\(old)/restore")
            for id in [file, top] {
                try await api.expect(423, "PATCH files/\(id)", ["path": "dora/moved"])
                try await api.expect(423, "PATCH files/\(id)", ["path": .text("\(inbox)/moved")])
                try await api.expect(423, "DELETE files/\(id)")
            }
            expectEqual(try await carl.list("inbox").count, 1)
            expectEqual(try await api.get("content/dora/top/a").text, "new")
        }
    }

    @Test func `a lock's owner puts no markup but URLs into a listing`() throws {
        try DAVClient.run(.plain) { dora, _ in
            let body =
                "<lockinfo xmlns='DAV:'><lockscope><shared/></lockscope><locktype><write/>"
                + "</locktype><owner><name>Dora</name><href>b</href></owner></lockinfo>"
            try await dora.expect(201, "LOCK a", body)
            let listing = try await dora.expect(207, "PROPFIND a", headers: ["Depth": "0"]).text
            #expect(listing.contains(#"<d:owner>Dora<href xmlns="DAV:">b</href></d:owner>"#))
        }
    }

    @Test func `a link can't upload into a locked folder`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("inbox/")
            let link = try await dora.api.expect(
                201, "POST files/\(dora.id(of: "inbox"))/links", ["role": "uploader"]
            ).string("url")
            let token = try await dora.lock("inbox")
            func upload(_ status: Int) async throws {
                let part = "Content-Disposition: form-data; name=\"file\"; filename=\"a\""
                try await dora.api.anonymous.expect(
                    status, "POST \(link)", text: "--b\r\n\(part)\r\n\r\n1\r\n--b--\r\n",
                    headers: ["Content-Type": "multipart/form-data; boundary=b"])
            }
            try await upload(423)
            try await dora.unlock("inbox", token)
            try await upload(200)
        }
    }

    @Test func `a large upload to a locked file is refused before its body is sent`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.lock("a", status: 201)
            let upload = try await OpenRequest(
                dora.api, "PUT /dav/dora/a",
                headers: ["Content-Length: 1000000000", "Expect: 100-continue"], body: [])
            expectEqual(try await upload.read().status, 423)
        }
    }

    @Test func `a manager sees who holds a lock and can break it, which is audited`() throws {
        try DAVClient.run(.plain) { dora, carl in
            try await dora.create("top/", "top/a")
            let top = try await dora.share("top", with: carl)
            let token = try await carl.lock("/dav/\(top)/a")
            try await dora.api.get("files/\(top)/children").has(["files": [["locked_by": "carl"]]])
            let locks = try await dora.api.get("files/\(top)/locks")
            let (file, id) = (locks.string("locks.0.file_id"), locks.string("locks.0.id"))
            try await dora.api.expect(204, "DELETE files/\(file)/locks/\(id)")
            try await carl.expect(412, "PUT /dav/\(top)/a", "2", headers: ["If": "(\(token))"])
            let audit = try await dora.api.get("audit?drive=dora")
            expectEqual(audit.string("entries.0.action"), "lockBroken")
        }
    }

    @Test func `a listing shows each child's own and inherited locks`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("top/", "top/a", "top/b/", "top/b/c", "top/d")
            let (file, folder) = (try await dora.lock("top/a"), try await dora.lock("top/b"))
            func tokens(_ target: String) async throws -> [[String]] {
                try await dora.list(target, "d:lockdiscovery").map { item in
                    [file, folder].filter {
                        item["d:lockdiscovery"]?.contains($0.dropFirst().dropLast()) == true
                    }
                }
            }
            expectEqual(try await tokens("top"), [[], [file], [folder], []])
            expectEqual(try await tokens("top/b"), [[folder], [folder]])
        }
    }

    @Test func `a lock ends when its holder leaves the team or is disabled`() throws {
        try APIClient.run { ada, ben in
            let dav = DAVClient(ben, root: "/dav/")
            try await ada.expect(201, "POST teams", ["name": "crew"])
            for name in ["ada", "ben"] {
                try await ada.expect(204, "PUT teams/crew/members/\(name)", ["role": "editor"])
            }
            try await ada.wait(.seconds(1))
            let own = try await ada.put("ada/a", "1").string("id")
            try await ada.expect(
                201, "POST files/\(own)/grants", ["username": "ben", "role": "editor"])
            try await dav.lock("crew/a", status: 201)
            try await dav.lock(own)
            try await ada.wait(.seconds(2))
            try await ada.expect(423, "PUT content/crew/a", text: "2")
            try await ada.expect(204, "DELETE teams/crew/members/ben")
            try await ada.put("crew/a", "2")
            try await ada.expect(423, "PUT content/ada/a", text: "2")
            try await ada.expect(204, "PATCH users/ben", ["disabled": true])
            try await ada.put("ada/a", "2")
        }
    }

    @Test func `a name that is taken in another case can't be locked`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("a")
            try await dora.lock("A", status: 409)
        }
    }

    @Test func `an upload that began before a lock doesn't replace the locked file`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("a")
            let upload = try await OpenRequest(
                dora.api, "PUT /dav/dora/a", headers: ["Content-Length: 4", "Connection: close"],
                body: Array("sl".utf8))
            // The edge checks the request head meanwhile.
            expectEqual(try await upload.read(for: .milliseconds(500)).bytes, [])
            let condition = ["If": "(\(try await dora.lock("a")))"]
            try await dora.expect(204, "PUT a", "new", headers: condition)
            try await upload.write(Array("ow".utf8))
            expectEqual(try await upload.read().status, 423)
            try await dora.expectFile("a", "new")
            try await dora.expect(204, "DELETE a", headers: condition)
        }
    }
}
