import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

@Suite struct ContentTests {
    private static let anonymous = (name: "Authorization", value: "")

    @Test func `a file is readable at every edge by its owner, and by no one else`() throws {
        try APIClient.run { ada, ben in
            try await ben.put("ben/notes.txt", "hello")
            try await expectEqual(
                ben.send("GET", "/v1/content/ben/notes.txt", edge: 2).text, "hello")
            try await expectEqual(ada.send("GET", "/v1/content/ben/notes.txt").status, .notFound)
        }
    }

    @Test func `every API serves a file with the type of its name, and never as script`() throws {
        try APIClient.run { _, ben in
            let multipart = "multipart/x-mixed-replace; boundary=b"
            for (name, type) in [("a", multipart), ("b", "a/b"), ("c.pdf.part", "text/html")] {
                try await ben.send(
                    "PUT", "/v1/content/ben/\(name)", [("Content-Type", type)],
                    body: Array(repeating: 0x61, count: 1_000))
            }
            try await ben.send("MOVE", "/dav/ben/c.pdf.part", [("Destination", "/dav/ben/c.pdf")])
            func check(
                _ target: String, _ headers: APIClient.HeaderList = [], is type: String,
                isSandboxed: Bool
            ) async throws {
                let headers = try await ben.send("GET", target, headers).headers
                expectEqual(headers.text("content-type")?.hasPrefix(type), true, "\(target)")
                let policy = headers.text("content-security-policy") ?? ""
                expectEqual(policy.hasPrefix("sandbox"), isSandboxed, "\(target)")
            }
            for api in ["/v1/content/ben", "/dav/ben", "/ben"] {
                try await check("\(api)/a", is: "application/octet-stream", isSandboxed: false)
                try await check("\(api)/b", is: "a/b", isSandboxed: true)
                try await check("\(api)/c.pdf", is: "application/pdf", isSandboxed: false)
            }
            try await check(
                "/ben/c.pdf?response-content-type=image/png,text/HTML", is: "image/png,",
                isSandboxed: true)
            try await check(
                "/dav/ben/c.pdf", [("Range", "bytes=0-1,900-")], is: "multipart/byteranges",
                isSandboxed: true)
            let document = try await ben.put("ben/d.docx", "x")
            expectEqual(document["mime_type"]?.text?.hasSuffix("wordprocessingml.document"), true)
        }
    }

    @Test func `no API changes names or bytes silently`() throws {
        try APIClient.run { _, ben in
            let song = "%EF%B8%8F%20Album/song.txt"
            try await ben.put("ben/music/\(song)?parents=true", "song")
            let copy = try await ben.send(
                "COPY", "/dav/ben/music", [("Destination", "/dav/ben/copy")])
            expectEqual(copy.status, .created)
            try await expectEqual(ben.send("GET", "/v1/content/ben/copy/\(song)").text, "song")
            try await expectEqual(ben.send("GET", "/ben/copy/\(song)").text, "song")

            try await ben.create(["a/\u{301}b"], in: "ben/new")
            try await expectEqual(ben.send("GET", "/v1/content/ben/new/a/%CC%81b").status, .ok)

            for (method, target) in [
                ("PUT", "/dav/ben/z"), ("PUT", "/ben/z"), ("POST", "/ben/z?uploads"),
                ("PUT", "/ben/z?partNumber=1&uploadId=1"),
                ("POST", "/remote.php/dav/bulk"),
            ] {
                let body: [UInt8] = target.hasSuffix("uploads") ? [] : [0x1f, 0x8b]
                let response = try await ben.send(
                    method, target, [("Content-Encoding", "gzip")], body: body)
                expectEqual(response.status, .unsupportedMediaType, "\(target): \(response.text)")
            }
            let part = try await ben.send(
                "PUT", "/v1/content/ben/z", [("Content-Range", "bytes 5-5/9")], body: [1])
            expectEqual(part.status, .badRequest)
        }
    }

    @Test func `a client-supplied modification time never validates changed content`() throws {
        try APIClient.run { _, ben in
            for (name, seconds) in [("past", "981173106"), ("future", "4000000000")] {
                let target = "/dav/ben/\(name)"
                try await ben.send("PUT", target, [("X-OC-Mtime", seconds)], body: [1, 1])
                let date = try #require(
                    try await ben.send("GET", target).headers.text("last-modified"))
                try await ben.wait(.seconds(2))
                try await ben.send("PUT", target, [("X-OC-Mtime", seconds)], body: [2, 2])
                for header in ["If-Range", "If-Modified-Since"] {
                    let response = try await ben.send(
                        "GET", target, [(header, date), ("Range", "bytes=1-")])
                    expectEqual(response.body, (header == "If-Range" ? [2, 2] : [2]), "\(name)")
                }
                guard name == "past" else { continue }
                for method in ["GET", "DELETE"] {
                    let response = try await ben.send(
                        method, target, [("If-Unmodified-Since", date)])
                    expectEqual(response.status, .preconditionFailed)
                }
            }
            try await ben.put("ben/plain", "x")
            let date = try await ben.send("GET", "/dav/ben/plain").headers.text("last-modified")
            let again = try await ben.send(
                "GET", "/dav/ben/plain", [("If-Modified-Since", date ?? "")])
            expectEqual(again.status, .notModified)
        }
    }

    @Test func `range requests can't bypass a link's download limit`() throws {
        try APIClient.run { _, ben in
            let text = String(repeating: "x", count: 1_000)
            let id = try #require(
                try await ben.put("ben/d/a?parents=true", text)["parent_id"]?.text)
            for target in ["/a?download", "?archive"] {
                let link = try await ben.call(
                    "POST", "/v1/files/\(id)/links", ["max_downloads": .integer(1)])
                let path = try #require(link["path"]?.text)
                let redirect = try await ben.send("GET", path + target, [Self.anonymous])
                let url = try #require(redirect.headers.text("location"))
                func status(_ headers: APIClient.HeaderList) async throws -> Status {
                    try await ben.send("GET", url, headers + [Self.anonymous], edge: 1).status
                }
                try await expectEqual(status([("Range", "bytes=99999-")]).rawValue, 416)
                try await expectEqual(status([]), .ok)
                try await expectEqual(
                    status([("Range", "bytes=1-"), ("If-Range", "\"a\"")]), .forbidden)
                for range in ["bytes=1x", "bytes=1-,0-0", "bytes=900-,0-9", "bytes=-99999"] {
                    try await expectEqual(status([("Range", range)]), .forbidden, "\(range)")
                }
                try await expectEqual(status([("Range", "bytes=10-")]), .partialContent)
                try await expectEqual(status([("Range", "bytes=1-")]), .forbidden)
                try await expectEqual(status([("Range", "bytes=1-1")]), .partialContent)
                try await ben.put("ben/d/a", text.uppercased())
                try await expectEqual(status([("Range", "bytes=1-1")]), .forbidden)
            }
        }
    }

    @Test func `the quirks of real clients are accepted`() throws {
        try APIClient.run { ada, ben in
            let options = try await ben.send("OPTIONS", "/", [Self.anonymous])
            #expect(options.status == .ok && options.headers.text("dav") == "1, 2")

            let old = try await ben.send(
                "PUT", "/dav/ben/old", [("X-OC-Mtime", "-11644473600")], body: [1])
            expectEqual(old.status, .created)
            let listing = try await ben.send("PROPFIND", "/dav/ben/old")
            #expect(listing.status == .multiStatus && listing.text.contains("Sep 1677"))
            try await expectEqual(ben.send("PROPFIND", "/dav/ben/").status, .forbidden)
            try await expectEqual(ben.send("PROPFIND", "/dav/ben/none").status, .notFound)

            let file = try await ben.put("ben/a.txt?modified_at=1601-01-01T00:00:00Z", "a")
            let id = try #require(file["id"]?.text)
            for (token, status) in [("wrong", Status.unauthorized), (ben.token, .created)] {
                let share: JSONValue = [
                    "auth_token": .text(token), "file_id": .text(id),
                    "users": .array([.text("ada")]),
                ]
                let response = try await ben.send(
                    "POST", "/dropbox/v1/files/share",
                    [Self.anonymous, ("Content-Type", "application/json")], body: share.bytes)
                expectEqual(response.status, status)
            }
            try await expectEqual(ada.call("GET", "/v1/files/\(id)")["role"]?.text, "viewer")

            try await ben.call(
                "POST", "/files/share",
                ["file_id": .text(id), "users": .text("ada"), "permissions": .text("write")])
            for (field, text) in [("file_id", "one"), ("path", "two")] {
                let upload = try await ada.call(
                    "POST", "/v1/uploads", [field: .text(id), "size": .integer(3)])
                let sent = try await ada.send(
                    "PUT", "/v1/uploads/\(upload["id"]?.text ?? "")/chunks/1",
                    body: Array(text.utf8))
                expectEqual(sent.status, .ok, "\(sent.text)")
                try await expectEqual(ben.send("GET", "/v1/content/ben/a.txt").text, text)
            }
            try await ada.accept(id)
            let (folder, mount) = (
                "/remote.php/dav/uploads/ada/u", "/remote.php/dav/files/ada/a%20(ben).txt"
            )
            try await ada.send("MKCOL", folder, [("Destination", mount)])
            try await ada.send(
                "PUT", "\(folder)/1", [("Destination", mount)], body: Array("dav".utf8))
            let moved = try await ada.send("MOVE", "\(folder)/.file", [("Destination", mount)])
            try await expectEqual(
                ben.send("GET", "/v1/content/ben/a.txt").text, "dav", "\(moved.text)")
        }
    }
}
