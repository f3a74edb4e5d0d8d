import Formats
import SimulatedAPI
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

    @Test func `a lock ends when the files API moves or deletes its file`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("top/", "top/moved", "top/deleted")
            try await dora.lock("top/moved")
            try await dora.lock("top/deleted")
            try await dora.api.expect(
                200, "PATCH files/\(dora.id(of: "top/moved"))", ["path": "dora/moved"])
            try await dora.api.expect(200, "DELETE files/\(dora.id(of: "top/deleted"))")
            try await dora.expect(204, "DELETE top")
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
