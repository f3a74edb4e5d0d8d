import Cryptography
import Formats
import Primitives
import SimulatedAPI
import TestSupport
import Testing

/// What desktop sync clients expect beyond WebDAV. Such a client must never replace or delete a
/// file that it hasn't seen.
@Suite struct DesktopClientTests {
    @Test func `a file has the properties that sync clients read`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.expect(
                201, "PUT /dav/dora/d e.txt", "text", headers: ["X-OC-Mtime": mtime.seconds])
            let file = try await dora.item(
                "d e.txt",
                "d:getlastmodified d:getcontentlength d:getcontenttype oc:checksums oc:permissions oc:id"
            ).has([
                "d:getlastmodified": .text(mtime.date), "d:getcontentlength": "4",
                "d:getcontenttype": "text/plain", "oc:permissions": "RGDNVW",
            ])
            expectEqual(file.href, "/remote.php/dav/files/dora/d%20e.txt")
            expectTrue(file.string("oc:checksums").contains(sha1("text".utf8)))
            expectTrue(file.string("oc:id").hasSuffix("ocdora"))
            let download = try await dora.expect(200, "GET /dav/dora/d e.txt")
            expectEqual(download.requiredHeader("last-modified"), mtime.date)
        }
    }

    @Test func `a file has the checksums that its uploader compares, or else a SHA-256`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let text = Array("text".utf8)
            let both = "\(sha1(text)) MD5:\(Hex.encode(MD5.hash(text)))"
            let cases = [
                ("mirall/3.16.7", both), ("rclone/v1.60.1", both),
                ("Mozilla/5.0 (Android) Nextcloud-android/3.30.0", both),
                ("WebDAVFS/3.0.0", "SHA256:\(Hex.encode(SHA256.hash(text)))"),
            ]
            for (index, (agent, sums)) in cases.enumerated() {
                try await dora.with(agent: agent).expect(201, "PUT \(index)", "text")
                expectEqual(try await dora.property("oc:checksums", of: "\(index)"), sums, agent)
            }
        }
    }

    @Test func `a PUT replaces a file only with its ETag or with the same content`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (client, checksum) = (dora.desktop, ["OC-Checksum": sha1("hi".utf8)])
            try await client.expect(201, "PUT a", "hi", headers: checksum)
            // The client has missed the response, and retries.
            let etag = try await client.expect(204, "PUT a", "hi", headers: checksum)
                .requiredHeader("etag")
            try await client.expect(
                412, "PUT a", "other", headers: ["OC-Checksum": sha1("other".utf8)])
            try await client.expect(204, "PUT a", "known", headers: ["If-Match": etag])
        }
    }

    @Test func `a PUT that is stored before any lookup gets the same responses`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (client, file) = (dora.desktop, content(300_000))
            let (right, wrong) = (["OC-Checksum": sha1(file)], ["OC-Checksum": sha1([1])])
            let refused = try await client.expect(400, "PUT a", body: file, headers: wrong)
            expectTrue(refused.text.containsBytes("The computed checksum does not match"))
            // The drive refuses the repetition, and takes the same chunks after the lookup.
            for status in [201, 204] {
                try await client.expect(status, "PUT a", body: file, headers: right)
                try await dora.expectFile("a", body: file)
            }
            expectTrue(try await dora.property("oc:checksums", of: "a").hasBytePrefix(sha1(file)))
            try await client.expect(412, "PUT a", body: file)
            try await dora.create("folder/")
            for (status, path) in [(409, "A"), (409, "missing/a"), (405, "folder")] {
                try await dora.expect(status, "PUT \(path)", body: file)
            }
        }
    }

    @Test func `a MOVE doesn't replace a file`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("a")
            try await dora.desktop.expect(201, "PUT b", "b")
            try await dora.desktop.expect(412, "MOVE b", to: dora.root + "a")
            try await dora.desktop.expect(423, "MOVE b", to: dora.root + "A")
            try await dora.expectFile("a", "old")
        }
    }

    /// After any other status the client postpones deleting folders.
    @Test func `a name that is taken in another case or normalization gets 423`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("Report.txt", "%C3%BC", "Notes/")
            let refusal = try await dora.desktop.expect(423, "PUT report.txt", "other")
            expectTrue(refusal.text.contains("Report.txt"), refusal.text)
            try await dora.desktop.expect(423, "PUT u%CC%88", "other")
            try await dora.desktop.expect(423, "MKCOL notes")
        }
    }

    /// After a 405 the client would merge the two folders.
    @Test func `of two concurrent MKCOLs for equivalent names, one gets 423`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            for number in 0..<20 {
                let statuses = try await withThrowingTaskGroup(of: Int.self) { group in
                    for name in ["%C3%B6", "o%CC%88"] {
                        group.addTask { try await dora.desktop.status("MKCOL \(name)\(number)") }
                    }
                    return try await group.reduce(into: Set<Int>()) { $0.insert($1) }
                }
                expectEqual(statuses, [201, 423])
            }
        }
    }

    @Test func `deleting a missing or renamed file gets 412, so that the client lists again`()
        throws
    {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.desktop.expect(201, "PUT b", "b")
            try await dora.desktop.expect(201, "MOVE b", to: dora.root + "B")
            // Another device has the new name already, and deletes the old one.
            try await dora.desktop.expect(412, "DELETE b")
            try await dora.expectFile("B", "b")
            try await dora.desktop.expect(412, "DELETE none")
            try await dora.expect(404, "DELETE none")
        }
    }

    /// Real clients often hang between these requests.
    @Test(arguments: [false, true])
    func `a file replaces a deleted folder that has kept an unseen file`(isChunked: Bool) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let client = dora.desktop
            try await dora.create("top/", "top/notes/", "top/notes/old")
            // The server can't know what a device has before it has listed anything.
            try await dora.with(agent: "mirall/3.7.4").expect(412, "DELETE top/notes")
            for folder in ["", "top", "top/notes"] {
                try await client.expect(207, "PROPFIND \(folder)", headers: ["Depth": "1"])
            }
            try await dora.create("top/notes/new")
            try await client.expect(204, "DELETE top/notes")
            if isChunked {
                try await client.expect(201, "MKCOL \(upload)")
                try await client.expect(201, "PUT \(upload)/0", "a file")
                try await client.expect(
                    201, "MOVE \(upload)/.file", to: "top/notes", headers: ["OC-Total-Length": "6"])
            } else {
                try await client.expect(201, "PUT top/notes", "a file")
            }
            try await dora.expectFile("top/notes", "a file")
            let kept = try await dora.list("top").only { $0.path.contains("conflicted") }.path
            expectEqual(try await dora.list(kept).map(\.path), [kept, kept + "new"])
        }
    }
}
