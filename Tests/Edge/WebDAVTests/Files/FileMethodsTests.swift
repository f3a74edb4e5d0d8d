import Formats
import SimulatedAPI
import TestSupport
import Testing

/// WebDAV requests for files and folders, beyond what `litmus` checks.
@Suite struct FileMethodsTests {
    @Test func `OPTIONS advertises locking without authentication`() throws {
        try DAVClient.run(.plain) { dora, _ in
            let response = try await dora.anonymous.expect(200, "OPTIONS /dav/dora/")
            expectEqual(response.requiredHeader("dav"), "1, 2")
        }
    }

    @Test func `Basic authentication takes a password or a session token`() throws {
        try DAVClient.run(.plain) { dora, _ in
            let (line, depth) = ("PROPFIND /dav/dora/", ["Depth": "0"])
            let challenge = try await dora.anonymous.expect(401, line, headers: depth)
            expectTrue(challenge.requiredHeader("www-authenticate").hasPrefix("Basic "))
            try await dora.with(password: "wrong").expect(401, line, headers: depth)
            try await dora.expect(207, line, headers: depth)
            try await dora.with(password: dora.api.token).expect(207, line, headers: depth)
            try await dora.expect(404, "PROPFIND /dav/carl/", headers: depth)
        }
    }

    @Test func `infinite listings and copies of a drive into itself are refused`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("photos/")
            try await dora.expect(403, "PROPFIND /dav/dora/", headers: ["Depth": "infinity"])
            try await dora.expect(403, "COPY /dav/dora/", to: "photos/inside")
        }
    }

    @Test func `a write changes the ETags of its ancestors and of no other folder`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("a/", "a/b/", "c/")
            let before = try await dora.list("")
            try await dora.create("a/b/d e.txt")
            let changed = try await dora.list("").filter { !before.contains($0) }
            expectEqual(changed.map(\.href), ["/dav/dora/", "/dav/dora/a/"])
        }
    }

    @Test func `a PUT with a stale ETag is refused`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("a")
            let etag = try await dora.expect(200, "GET a").requiredHeader("etag")
            try await dora.expect(204, "PUT a", "other", headers: ["If-Match": etag])
            try await dora.expect(412, "PUT a", "late", headers: ["If-Match": etag])
            try await dora.expect(412, "PUT a", "late", headers: ["If": "([\(etag)])"])
            let range = try await dora.expect(206, "GET a", headers: ["Range": "bytes=1-2"])
            expectEqual(range.text, "th")
        }
    }

    @Test func `of a move and a write that expect the same ETag, only one succeeds`() throws {
        try DAVClient.run(.plain) { dora, _ in
            for round in 0..<10 {
                try await dora.create("a\(round)")
                let etag = try await dora.expect(200, "GET a\(round)").requiredHeader("etag")
                let client = dora.with(headers: ["If-Match": etag])
                async let moved = client.status(
                    "MOVE a\(round)", headers: ["Destination": dora.url("b\(round)")])
                try await dora.api.wait(.microseconds(300 * round))
                let written = try await client.status("PUT a\(round)", "new")
                expectEqual(try await [moved, written].filter { $0 >= 300 }, [412])
            }
        }
    }

    @Test func `moves that lose a race for their destination fail with 412`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("a", "b", "c", "d")
            let headers = ["Destination": dora.url("target"), "Overwrite": "F"]
            let statuses = try await withThrowingTaskGroup(of: Int.self) { group in
                for name in ["a", "b", "c", "d"] {
                    group.addTask { try await dora.status("MOVE \(name)", headers: headers) }
                }
                return try await group.reduce(into: [Int]()) { $0.append($1) }
            }
            expectEqual(statuses.sorted(), [201, 412, 412, 412])
        }
    }

    @Test func `Finder's chunked PUT must have the length that it declares`() throws {
        try DAVClient.run(.plain) { dora, _ in
            let headers = [
                "Transfer-Encoding: chunked", "X-Expected-Entity-Length: 5", "Connection: close",
            ]
            for (chunks, status) in [("2\r\n12\r\n3\r\n345\r\n", 201), ("2\r\n12\r\n", 400)] {
                let request = try await OpenRequest(
                    dora.api, "PUT /dav/dora/a", headers: headers,
                    body: Array("\(chunks)0\r\n\r\n".utf8))
                expectEqual(try await request.read().status, status)
            }
            try await dora.expectFile("a", "12345")
        }
    }

    @Test func `PROPPATCH sets the modification time without creating a version`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("a")
            let cases = [
                ("lastmodified", "DAV:", "981173106", "Sat, 03 Feb 2001 04:05:06 GMT"),
                (
                    "Win32LastModifiedTime", "urn:schemas-microsoft-com:",
                    "Sat, 03 Feb 2001 04:05:07 GMT", "Sat, 03 Feb 2001 04:05:07 GMT"
                ),
            ]
            for (name, namespace, value, date) in cases {
                for (text, status) in [(value, 200), ("some day", 403)] {
                    let xml = "<\(name) xmlns=\"\(namespace)\">\(text)</\(name)>"
                    expectEqual(try await dora.patch("a", xml), [status])
                }
                let item = try await dora.item("a", "d:getlastmodified d:lastmodified")
                expectEqual(
                    Set([item["d:getlastmodified"], item["d:lastmodified"] ?? date]), [date])
            }
            try await dora.api.get("files/\(dora.id(of: "a"))/versions").has(["versions": []])
        }
    }

    @Test(.ci) func `an uploader can add files to a folder but not read or list them`() throws {
        try DAVClient.run(.plain) { dora, carl in
            try await carl.create("inbox/")
            let id = try await carl.share("inbox", with: dora, as: "uploader")
            let inbox = "/dav/\(id)/"
            try await dora.api.eventually {
                try await dora.list("/dav/").contains { $0.path == inbox }
            }
            try await dora.list("/dav/", "d:displayname oc:permissions").only { $0.path == inbox }
                .has(["d:displayname": "inbox", "oc:permissions": "SC"])
            // Sync clients don't see the folder.
            expectEqual(try await dora.list("/remote.php/dav/files/dora/").count, 1)

            try await dora.create(inbox + "a.txt", inbox + "a.txt")
            // Clients check the size of what they have just sent, at any edge.
            try await dora.api.testbed.restartEveryNode()
            expectEqual(
                try await dora.at(1).property("d:getcontentlength", of: inbox + "a.txt"), "3")
            expectEqual(try await dora.list(inbox).map(\.path), [inbox])
            try await dora.expect(404, "GET \(inbox)a.txt")
            try await dora.expect(404, "PROPFIND \(inbox)b.txt", headers: ["Depth": "0"])
            let names = try await carl.api.get("files/\(id)/children").rows("files", "name")
            expectTrue(names.count == 2 && names.contains("a.txt"), "\(names)")
            try await dora.api.wait(.seconds(60))
            try await dora.expect(404, "PROPFIND \(inbox)a.txt", headers: ["Depth": "0"])
        }
    }

    @Test(arguments: ["/grants/dora", ""])
    func `an upload-only folder disappears as soon as it is unshared or deleted`(
        suffix: String
    ) throws {
        try DAVClient.run(.plain) { dora, carl in
            try await carl.create("inbox/")
            let id = try await carl.share("inbox", with: dora, as: "uploader")
            let inbox = "/dav/\(id)/"
            try await dora.api.eventually {
                try await dora.list("/dav/").contains { $0.path == inbox }
            }
            expectEqual(try await dora.api.get("shares/with-me").rows("shares", "state").count, 1)

            try await carl.api.expect(suffix.isEmpty ? 200 : 204, "DELETE files/\(id)\(suffix)")
            try await dora.expect(404, "PROPFIND \(inbox)", headers: ["Depth": "0"])
            expectTrue(try await !dora.list("/dav/").contains { $0.path == inbox })
            try await dora.api.get("shares/with-me").has(["shares": []])
        }
    }

    // MARK: Names that differ only in case or in Unicode normalization

    @Test func `a path in another case names nothing for a case-sensitive client`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("Notes/", "Notes/Report.txt")
            for method in ["GET", "HEAD", "PROPFIND", "DELETE"] {
                try await dora.expect(404, "\(method) Notes/report.txt", headers: ["Depth": "0"])
            }
            try await dora.expect(404, "PROPFIND notes", headers: ["Depth": "1"])
            try await dora.expect(404, "MOVE Notes/report.txt", to: "x")
            try await dora.expectFile("Notes/Report.txt", "old")
        }
    }

    @Test func `a name that is taken in another case is a conflict`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("Notes/", "Report.txt", "b")
            try await dora.expect(409, "MKCOL notes")
            let refusal = try await dora.expect(409, "PUT report.txt", "other")
            expectTrue(refusal.text.contains("Report.txt"), refusal.text)
            try await dora.expect(409, "MOVE b", to: "/dav/dora/report.txt")
            try await dora.expectFile("Report.txt", "old")
        }
    }

    @Test func `Windows and Finder ignore the case of names`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("Report.txt")
            let windows = dora.with(agent: "Microsoft-WebDAV-MiniRedir/10.0.19043")
            try await windows.expect(204, "PUT REPORT.txt", "by Windows")
            try await dora.expectFile("Report.txt", "by Windows")
            let finder = dora.with(agent: "WebDAVFS/3.0.0 (03008000) Darwin/23.0.0")
            try await finder.expectFile("report.txt", "by Windows")
            try await finder.expect(204, "DELETE report.txt")
        }
    }

    @Test func `a decomposed name replaces the file with the precomposed one`() throws {
        try DAVClient.run(.plain) { dora, _ in
            try await dora.create("%C3%BC")
            try await dora.expect(204, "PUT u%CC%88", "by a Mac")
            try await dora.expectFile("%C3%BC", "by a Mac")
        }
    }
}
