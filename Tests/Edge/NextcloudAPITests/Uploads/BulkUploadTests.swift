import Cryptography
import Formats
import Primitives
import SimulatedAPI
import TestSupport
import Testing

/// Many small files in one request, each with a result of its own.
@Suite struct BulkUploadTests {
    private static func part(_ path: String, _ content: [UInt8], md5: String? = nil) -> [UInt8] {
        let head =
            "--b\r\nContent-Length: \(content.count)\r\nX-File-Mtime: \(mtime.seconds)\r\n"
            + "X-File-MD5: \(md5 ?? Hex.encode(MD5.hash(content)))\r\nX-File-Path: \(path)\r\n\r\n"
        return Array(head.utf8) + content + Array("\r\n".utf8)
    }

    private static func post(_ parts: [[UInt8]], by user: DAVClient) async throws -> JSONValue {
        try await user.desktop.expect(
            200, "POST /remote.php/dav/bulk", body: parts.flatMap { $0 } + Array("--b--\r\n".utf8),
            headers: ["Content-Type": "multipart/related; boundary=\"b\""]
        ).json
    }

    @Test func `bulk upload is offered to desktop clients from version 3.10`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            for (version, isOffered) in [("3.7.3", false), ("3.10.0", true), ("4.0.1", true)] {
                let client = dora.with(agent: "Mozilla/5.0 (Linux) mirall/\(version) (Nextcloud)")
                let offer = try await client.capabilities().value("dav")["bulkupload"]
                expectEqual(offer != nil, isOffered, version)
            }
        }
    }

    @Test func `a file's activity shows its upload among others`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            _ = try await Self.post(["/a", "/b", "/c"].map { Self.part($0, [1]) }, by: dora)
            let id = try await dora.property("oc:fileid", of: "b")
            let activity = try await dora.ocs(
                "GET apps/activity/api/v2/activity/filter?object_type=files&object_id=\(id)")
            expectEqual(activity.list("").map { $0.string("subject") }, ["dora added b"])
        }
    }

    @Test func `a file for a locked folder fails alone`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("locked/")
            try await dora.lock("locked")
            let parts = ["/locked/a", "/a"].map { Self.part($0, [1]) }
            try await Self.post(parts, by: dora).has([
                "/locked/a": ["error": true], "/a": ["error": false],
            ])
        }
    }

    @Test func `only the holder of a user lock replaces the file`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await dora.create("top/")
            let etag = try await dora.expect(201, "PUT top/a", "old").requiredHeader("etag")
            try await dora.share("top", with: carl)
            try await carl.waitFor("top (dora)/", permissions: "SGDNVCK")
            try await carl.expect(200, "LOCK top (dora)/a", headers: ["X-User-Lock": "1"])
            for (user, path) in [(dora, "/top/a"), (carl, "/top (dora)/a")] {
                let part = Self.part("\(path)\r\nIf-Match: \(etag)", Array(user.api.name.utf8))
                _ = try await Self.post([part], by: user)
            }
            try await dora.expectFile("top/a", "carl")
        }
    }

    @Test func `a hundred files are stored, and their results match their properties`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("bulk/")
            let all = content(10_000)
            let files = (0..<100).map {
                (path: "/bulk/ä \($0).txt", body: Array(all.suffix($0 * 100)))
            }
            let results = try await Self.post(files.map { Self.part($0.path, $0.body) }, by: dora)
            expectEqual(results.names?.sorted(), files.map(\.path).sorted())
            for file in files { (results[file.path] ?? .null).has(["error": false]) }
            for file in [files[0], files[99]] {
                let (result, path) = (results[file.path] ?? .null, String(file.path.dropFirst()))
                let download = try await dora.expectFile(path, body: file.body)
                expectEqual(download.requiredHeader("etag"), "\"\(result.string("etag"))\"")
                try await dora.item(path, "d:getlastmodified oc:permissions oc:id").has([
                    "d:getlastmodified": .text(mtime.date),
                    "oc:permissions": result.value("permissions"), "oc:id": result.value("fileid"),
                ])
            }
        }
    }

    @Test func `a file with a wrong checksum fails alone, and the others keep theirs`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (body, wrong) = (content(20_000), String(repeating: "0", count: 32))
            let parts = [
                Self.part("/a", body), Self.part("/b", body, md5: wrong), Self.part("/c", []),
                Self.part("/d", content(300_000), md5: wrong),
            ]
            try await Self.post(parts, by: dora).has([
                "/a": ["error": false], "/b": ["error": true], "/c": ["error": false],
                "/d": ["error": true],
            ])
            let download = try await dora.expectFile("a", body: body)
            expectEqual(
                download.requiredHeader("oc-checksum"), "SHA1:\(Hex.encode(SHA1.hash(body)))")
            try await dora.expect(404, "GET b")
        }
    }

    @Test func `a wrong checksum, a missing folder or a taken name fails its file`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("ä 1", "ä 2")
            let paths = ["/wrong", "/none/a", "/ä 1", "/Ä 2"]
            let parts = paths.map {
                Self.part($0, [1], md5: $0 == "/wrong" ? String(repeating: "0", count: 32) : nil)
            }
            let results = try await Self.post(parts, by: dora)
            expectEqual(results.names?.sorted(), paths.sorted())
            for path in paths { results.value(path).has(["error": true]) }
            try await dora.expectFile("ä 1", "old")
            // The message is that of a single PUT.
            let refusal = try await dora.desktop.expect(423, "PUT Ä 2", "other")
            expectEqual(
                try XMLElement.read(refusal.body).first("message")?.text,
                results.string("/Ä 2.message"))
        }
    }
}
