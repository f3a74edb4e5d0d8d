import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

@Suite struct FileTests {
    @Test func `a stored file has its metadata, and a path that ignores case`() throws {
        try APIClient.run { _, ben in
            let text = "hello, drive\n"
            try await ben.expect(201, "PUT content/ben/work/a b.txt?parents=true", text: text).has([
                "path": "ben/work/a b.txt", "mime_type": "text/plain", "size": 13,
                "status": "uploaded", "role": "manager",
                "content_hash": .text(Array(text.utf8).contentHash),
            ])
            expectEqual(try await ben.at(2).content("ben/work/a b.txt"), text)
            try await ben.get("files?path=ben/work").has(["kind": "folder", "size": 13, "files": 1])

            let part = try await ben.at(1).expect(
                206, "GET content/ben/work/A B.TXT", headers: ["Range": "bytes=0-4"])
            expectEqual(part.text, "hello")
            expectEqual(part.requiredHeader("x-content-type-options"), "nosniff")
            try await ben.expect(
                304, "GET content/ben/work/a b.txt",
                headers: ["If-None-Match": part.requiredHeader("etag")])
        }
    }

    @Test func `a large file keeps its time and mode, and is hashed in blocks`() throws {
        try APIClient.run { _, ben in
            let (content, time) = ([UInt8].large(9 << 20), "2001-02-03T04:05:06.000000007Z")
            let line = "PUT content/ben/big?modified_at=\(time)&executable=true"
            try await ben.expect(201, line, body: content).has([
                "content_hash": .text(content.contentHash), "modified_at": "\(time)",
                "executable": true,
            ])
            expectTrue(try await ben.at(2).get("content/ben/big").body == content)
        }
    }

    @Test func `stored HTML is served in a sandbox`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/page.html", "<script>1</script>")
            for target in ["content/ben/page.html", "/ben/page.html"] {
                let policy = try await ben.get(target).requiredHeader("content-security-policy")
                expectTrue(policy.hasPrefix("sandbox"), target)
            }
        }
    }

    @Test func `renaming a folder keeps its contents and IDs, and is a single change`() throws {
        try APIClient.run { _, ben in
            let note = try await ben.create("ben/work/notes/a", "text")
            let work = try await ben.id("ben/work")
            let cursor = try await ben.get("changes").string("cursor")
            try await ben.expect(200, "PATCH files/\(work)", ["name": "Play"])
                .has(["id": "\(work)", "path": "ben/Play"])
            try await ben.expect(404, "GET content/ben/work/notes/a")
            try await ben.at(2).get("files/\(note)").has(["path": "ben/Play/notes/a"])
            expectEqual(try await ben.content("ben/Play/notes/a"), "text")
            let changes = try await ben.at(1).get("changes?since=\(cursor)")
                .has(["changes": [["kind": "changed", "file": ["id": "\(work)"]]]])
            try await ben.get("changes?since=\(changes.string("cursor"))").has(["changes": []])
        }
    }

    @Test func `a conditional write fails if the file has changed or exists`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a")
            let etag = try await ben.get("files/\(id)").requiredHeader("etag")
            try await ben.expect(200, "PUT content/ben/a", text: "new", headers: ["If-Match": etag])
                .has(["id": "\(id)"])
            for headers in [["If-Match": etag], ["If-None-Match": "*"]] {
                try await ben.expect(412, "PUT content/ben/a", text: "lost", headers: headers)
            }
            expectEqual(try await ben.content("ben/a"), "new")
        }
    }

    @Test func `an old version can be read and restored`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a", "old")
            try await ben.put("ben/a", "new")
            let version = try await ben.get("files/\(id)/versions").has(["versions": [[:]]])
                .string("versions.0.version_id")
            expectEqual(try await ben.content("\(id)?version_id=\(version)"), "old")
            try await ben.expect(200, "POST files/\(id)/versions/\(version)/restore")
            expectEqual(try await ben.content("ben/a"), "old")
        }
    }

    @Test func `a deleted folder stays unchanged in the trash until it is restored`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/work/notes/a", "text")
            let work = try await ben.id("ben/work")
            try await ben.expect(200, "DELETE files/\(work)")
            try await ben.expect(404, "GET content/ben/work/notes/a")
            try await ben.expect(404, "PATCH files/\(work)", ["name": "back"])
            try await ben.get("trash").has(["files": [["id": "\(work)", "deleted_by": "ben"]]])
            try await ben.expect(200, "POST trash/\(work)/restore").has(["path": "ben/work"])
            try await ben.get("trash").has(["files": []])
            expectEqual(try await ben.content("ben/work/notes/a"), "text")
        }
    }

    @Test func `a copy has its own ID, and needs a free name`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a", "text")
            let copy = try await ben.expect(201, "POST files/\(id)/copy", ["path": "ben/b"])
            expectTrue(copy.string("id") != id)
            expectEqual(try await ben.content("ben/b"), "text")
            try await ben.expect(409, "POST files/\(id)/copy", ["path": "ben/b"])
            try await ben.expect(409, "POST folders", ["path": "ben/b"])
        }
    }

    @Test func `a folder can't be moved or copied into itself`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/work/notes/a")
            let work = try await ben.id("ben/work")
            for line in ["PATCH files/\(work)", "POST files/\(work)/copy"] {
                try await ben.expect(409, line, ["path": "ben/work/notes/x"]).hasCode(
                    "inside-itself")
            }
        }
    }

    @Test func `each kind of invalid name has its own explanation`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a")
            var details: Set<String> = []
            for name in ["a/b", "..", String(repeating: "x", count: 256)] {
                let problem = try await ben.expect(400, "PATCH files/\(id)", ["name": "\(name)"])
                details.insert(problem.string("detail"))
            }
            expectEqual(details.count, 3)
            try await ben.expect(400, "POST folders", ["parent_id": "ben:1", "name": "a/b"])
                .has(["field": "name"])
        }
    }

    @Test func `a paginated listing equals the full one, and can select fields`() throws {
        try APIClient.run { _, ben in
            try await ben.create((10..<35).map { "\($0)" }, in: "ben/many")
            let folder = try await ben.id("ben/many")
            let names = try await ben.names(in: folder)
            expectEqual(names.count, 25)
            let pages = try await ben.pages("files/\(folder)/children?limit=10")
            expectEqual(pages.flatMap { $0.rows("files", "name") }, names)

            let opened = try await ben.get("files?path=ben/many&children=10&fields=name,size")
            expectTrue(opened.has(["id": "\(folder)"]).string("children.next_cursor") != "")
            expectEqual(
                opened.list("children.files"),
                names.prefix(10).map { ["name": "\($0)", "size": 2] })
            try await ben.get("files?path=ben/many/10&children=10").has(["children": .null])

            let first = "files/\(folder)/children?limit=1"
            let whole = try await ben.get(first).list("files")[0]
            expectTrue(whole.names?.contains("version_id") == true)
            for name in whole.names ?? [] {
                let alone = JSONValue.object([.init(name, whole[name] ?? .null)])
                expectEqual(try await ben.get("\(first)&fields=x,\(name)").list("files"), [alone])
            }
        }
    }

    @Test func `an administrator sees nothing of another user's drive`() throws {
        try APIClient.run { ada, ben in
            try await ben.expect(200, "DELETE files/\(try await ben.create("ben/deleted"))")
            let id = try await ben.create("ben/a")
            for line in [
                "GET files?path=ben", "GET files/\(id)", "GET content/ben/a", "PUT content/ben/a",
                "DELETE files/\(id)",
            ] { try await ada.expect(404, line) }
            try await ada.get("trash?drive=ben").has(["files": []])
        }
    }

    @Test func `unknown endpoints and methods are rejected`() throws {
        try APIClient.run { _, ben in
            try await ben.expect(404, "GET nothing")
            try await ben.expect(405, "POST me")
        }
    }

    @Test func `deleting an S3 key deletes neither a folder nor a name in another case`() throws {
        try APIClient.run { _, ben in
            try await ben.expect(200, "PUT /ben/Case/one", text: "first")
            try await ben.expect(204, "DELETE /ben/Case")
            expectEqual(try await ben.get("/ben/Case/one").text, "first")
            // This is how an S3 client renames a key.
            try await ben.expect(200, "PUT /ben/Case/ONE", text: "first")
            try await ben.expect(204, "DELETE /ben/Case/one")
            expectEqual(try await ben.get("/ben/Case/ONE").text, "first")
        }
    }

    @Test func `an S3 copy onto itself replaces a file's metadata`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/a", "text")
            let headers = [
                "x-amz-copy-source": "/ben/a", "x-amz-metadata-directive": "REPLACE",
                "x-amz-meta-color": "red",
            ]
            try await ben.expect(200, "PUT /ben/a", headers: headers)
            let file = try await ben.get("/ben/a")
            expectEqual([file.text, file.requiredHeader("x-amz-meta-color")], ["text", "red"])
        }
    }

    @Test func `an S3 key that ends with a slash is a folder`() throws {
        try APIClient.run { _, ben in
            for (method, status) in [
                ("PUT", 200), ("HEAD", 200), ("GET", 200), ("DELETE", 204), ("HEAD", 404),
            ] { expectEqual(try await ben.expect(status, "\(method) /ben/empty/").body, []) }
        }
    }

    @Test func `a rename never undoes a concurrent deletion`() throws {
        try APIClient.run { _, ben in
            // With some head start, the deletion falls between the rename's lookup and its command.
            for step in 0..<20 {
                let file = try await ben.create("ben/a")
                async let deletion = ben.expect(200, "DELETE files/\(file)")
                try await ben.wait(.microseconds(100 * step))
                let rename = try await ben.request("PATCH files/\(file)", ["name": "b\(step)"])
                _ = try await deletion
                expectTrue([200, 404].contains(rename.status.rawValue), "for \(rename.text)")
            }
            expectEqual(try await ben.names(in: "ben:1"), [])
        }
    }

    @Test func `a folder can be downloaded while a subfolder is deleted`() throws {
        try APIClient.run { _, ben in
            // With some head start, the deletion falls between the listings of the two folders.
            for step in 0..<20 {
                try await ben.put("ben/top/sub/file?parents=true", "text")
                async let archive = ben.send("GET", "/v1/archive/ben/top")
                try await ben.wait(.microseconds(100 * step))
                try await ben.expect(204, "DELETE /dav/ben/top/sub")
                expectEqual(try await archive.status, .ok)
            }
        }
    }
}
