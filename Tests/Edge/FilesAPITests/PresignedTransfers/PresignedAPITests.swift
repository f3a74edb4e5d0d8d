import Formats
import SimulatedAPI
import TestSupport
import Testing

/// The calls below `/files`, `/dropbox/v1/files` and `/api`.
@Suite(.short) struct PresignedAPITests {
    private static let prefixes = ["/files", "/dropbox/v1/files"]
    /// Two parts, since all but the last have at least 5 MiB.
    private static let film = [UInt8].large((5 << 20) + 1_000)

    /// Sends bytes to a signed URL without a session, and returns the ETag without its quotes.
    @discardableResult
    private static func put(_ body: [UInt8], to url: String, _ user: APIClient) async throws
        -> String
    {
        let response = try await user.anonymous.expect(200, "PUT \(url)", body: body)
        return response.requiredHeader("etag").filter { $0 != "\"" }
    }

    @Test func `a call without a token gets 401, unless it looks like an S3 request`() throws {
        try APIClient.run(withSlotsFor: ["files", "dropbox", "api"]) { _, ben in
            let visitor = ben.anonymous
            let id = try await ben.expect(201, "POST /files?name=a", text: "a").string("file_id")
            for api in Self.prefixes {
                try await visitor.expect(401, "POST \(api)", text: "b")
                try await visitor.expect(401, "POST \(api)?name=a", text: "b")
                try await visitor.expect(401, "DELETE \(api)/\(id)")
                try await visitor.expect(401, "GET \(api)/\(String(repeating: "a", count: 64))")
                try await visitor.expect(403, "GET \(api)/a.txt")
                for path in [id, "metadata/\(id)", "download/\(id)", "\(id)/presigned-url"] {
                    try await visitor.expect(401, "GET \(api)/\(path)")
                }
            }
            try await visitor.expect(401, "PUT /api/parts/1/1?fileName=a", text: "b")
            let form = ["Content-Type": "multipart/form-data; boundary=b"]
            for line in ["POST /files", "POST /dropbox/v1/files?uploads", "PUT /api/parts/1/1"] {
                let response = try await visitor.request(line, text: "b", headers: form)
                expectEqual(response.requiredHeader("content-type"), "application/xml")
            }
        }
    }

    // MARK: /files

    @Test(arguments: Self.prefixes)
    func `a file is uploaded in parts and downloaded by signed URLs`(api: String) throws {
        try APIClient.run { _, ben in
            let size = JSONValue.integer(Self.film.count)
            let metadata: JSONValue = ["name": "films/a.mp4", "size": size, "type": "video/mp4"]
            let begun = try await ben.expect(201, "POST \(api)/upload", ["metadata": metadata])
            let id = begun.string("file_id")
            let parts = Self.film.parts(
                of: begun.value("chunk_size").integer(as: Int.self) ?? 1 << 30)
            expectEqual([parts.count, begun.list("upload_urls").count], [2, 2])
            for (index, part) in parts.enumerated().reversed() {
                try await ben.get("\(api)/\(id)").has(["status": "uploading"])
                let etag = try await Self.put(part, to: begun.string("upload_urls.\(index)"), ben)
                expectEqual(etag, part.md5)
            }
            try await ben.get("\(api)/\(id)")
                .has(["status": "uploaded", "size": size, "name": "a.mp4", "owner": "ben"])

            let stored = try await ben.get("\(api)/metadata/\(id)").value("metadata")
            stored.has(metadata.with(["name": "a.mp4"]))
            expectTrue(stored.string("upload_date") != "" && stored.string("version_id") != "")
            for target in ["\(api)/download/\(id)", "\(api)/\(id)/presigned-url"] {
                let download = try await ben.get(target)
                expectEqual(download.value("metadata"), stored)
                expectTrue(
                    try await ben.anonymous.get(download.string("download_url")).body == Self.film)
            }
        }
    }

    @Test(arguments: Self.prefixes)
    func `an upload with part hashes resumes, and the server verifies what clients report`(
        api: String
    ) throws {
        try APIClient.run { _, ben in
            let parts = Self.film.parts(of: 5 << 20)
            let ids = parts.map { JSONValue.text($0.sha256) }
            let plan: JSONValue = [
                "name": "films/a.mp4", "size": .integer(Self.film.count), "mimeType": "video/mp4",
                "chunks": .array(zip(ids, parts).map { ["id": $0, "size": .integer($1.count)] }),
            ]
            let begun = try await ben.expect(201, "POST \(api)/presigned-url", plan).has([
                "chunks": [
                    ["index": 0, "status": "not-uploaded"], ["index": 1, "status": "not-uploaded"],
                ]
            ])
            let url = begun.string("chunks.1.url")
            try await ben.anonymous.expect(400, "PUT \(url)", body: bytes(parts[1].count, 2))
            try await Self.put(parts[1], to: url, ben)
            let again = try await ben.at(2).expect(201, "POST \(api)/presigned-url", plan).has([
                "upload_id": begun.value("upload_id"), "file_id": begun.value("file_id"),
                "chunks": [["status": "not-uploaded"], ["status": "uploaded"]],
            ])

            let line = "PATCH \(api)/\(begun.string("file_id"))/chunks"
            func report(_ ids: [JSONValue]) -> JSONValue {
                ["chunks": .array(ids.map { ["id": $0, "status": "uploaded"] })]
            }
            try await ben.expect(409, line, report(ids))
            try await ben.expect(200, line, report([ids[1]])).has(["status": "uploading"])
            try await ben.expect(409, line, report([ids[0]]))
            let malformed: [JSONValue] = [
                report([]), report(["1"]), ["chunks": [["id": ids[0]]]],
                ["chunks": [["id": ids[0], "status": "done"]]],
            ]
            for document in malformed { try await ben.expect(400, line, document) }
            try await Self.put(parts[0], to: again.string("chunks.0.url"), ben)
            try await ben.expect(200, line, report(ids)).has(["status": "uploaded"])
            try await ben.expect(409, line, report([.text(bytes(5).sha256)]))
        }
    }

    @Test(arguments: Self.prefixes)
    func `a small file is named by the query, a form or a header, or gets a name`(api: String)
        throws
    {
        try APIClient.run { _, ben in
            let first = try await ben.expect(201, "POST \(api)?name=notes/a.txt", text: "first")
            let id = first.has(["size": 5]).string("file_id")
            try await ben.expect(201, "POST \(api)?name=notes/a.txt", text: "second")
                .has(["file_id": "\(id)"])
            try await ben.get("files/\(id)/versions").has(["versions": [["size": 5]]])

            for (fields, path) in [([], "b.txt"), ([("name", "notes/c.txt")], "notes/c.txt")] {
                let form = Form.body(fields: fields, files: [("b.txt", Array("form".utf8))])
                try await ben.expect(201, "POST \(api)", body: form, headers: Form.headers)
                    .has(["name": "\(path.suffix(5))"])
                expectEqual(try await ben.content("ben/\(path)"), "form")
            }
            let disposition = ["Content-Disposition": #"attachment; filename="d.txt""#]
            try await ben.expect(201, "POST \(api)", text: "raw", headers: disposition)
                .has(["name": "d.txt"])

            var ids: Set<String> = []
            for _ in 0..<2 {
                let file = try await ben.expect(
                    201, "POST \(api)", text: "raw", headers: ["Content-Type": "text/plain"])
                let name = file.string("name")
                expectTrue(name.hasPrefix("upload-") && name.hasSuffix(".txt"), name)
                ids.insert(file.string("file_id"))
            }
            expectEqual(ids.count, 2)
        }
    }

    @Test(arguments: Self.prefixes)
    func `a file is shared with all the named users, or with none`(api: String) throws {
        try APIClient.run(withSlotsFor: ["cleo", "dan", "missing"]) { ada, ben in
            let cleo = try await ada.addUser("cleo")
            let dan = try await ada.addUser("dan")
            let id = try await ada.create("ada/a")
            let (line, file) = ("POST \(api)/share", "\(api)/\(id)")
            let single = try await ada.expect(
                201, line, ["file_id": "\(id)", "shared_with": "ben", "permissions": "read"])
            expectTrue(single.string("share_id") != "" && single.string("status") != "")
            try await ben.get(file).has(["role": "viewer"])
            let share: JSONValue = [
                "file_id": "\(id)", "users": ["ben", "cleo"], "permissions": "write",
            ]
            try await ada.expect(201, line, share)
            try await cleo.get(file).has(["role": "editor"])

            let mistakes: [JSONValue] = [
                ["permissions": "own"], ["users": ["name": "ben"]], ["users": []],
                ["users": ["dan", "missing"]], ["shared_with": "dan", "users": ["missing"]],
                ["users": ["dan", "ada"]], ["shared_with": "dan", "users": ["ada"]],
            ]
            for mistake in mistakes { try await ada.expect(400, line, share.with(mistake)) }
            try await dan.expect(404, "GET \(file)")
            try await ada.expect(201, line, share.with(["shared_with": "dan", "users": ["cleo"]]))
            try await dan.get(file).has(["role": "editor"])
        }
    }

    @Test(arguments: Self.prefixes)
    func `a deleted file reports its status, but not without a session`(api: String) throws {
        try APIClient.run(withSlotsFor: ["files", "dropbox"]) { _, ben in
            let file = "\(api)/\(try await ben.create("ben/a"))"
            try await ben.expect(200, "DELETE \(file)").has(["status": "deleted"])
            try await ben.get(file).has(["status": "deleted"])
            try await ben.anonymous.expect(401, "GET \(file)")
        }
    }

    @Test func `a part can be repeated, but not replaced`() throws {
        try APIClient.run { _, ben in
            let urls = try await ben.expect(
                201, "POST /files/upload", ["metadata": ["name": "a", "size": 5]]
            )
            .list("upload_urls")
            expectEqual(urls.count, 1)
            let url = urls.first?.text ?? ""
            let part = Array("first".utf8)
            for _ in 0..<2 { expectEqual(try await Self.put(part, to: url, ben), part.md5) }
            try await ben.anonymous.expect(409, "PUT \(url)", text: "other")
            expectEqual(try await ben.content("ben/a"), "first")
        }
    }

    @Test func `impossible sizes and media types are rejected`() throws {
        try APIClient.run { _, ben in
            func plan(_ size: UInt64, _ parts: [UInt64]) -> JSONValue {
                let id = JSONValue.text(String(repeating: "0", count: 64))
                let list: [JSONValue] = parts.map { ["id": id, "size": .integer($0)] }
                return ["name": "a", "size": .integer(size), "chunks": .array(list)]
            }
            let injection: JSONValue = "text/plain\r\nX-Evil: yes"
            for plan in [
                plan(5, [5, 0]), plan(9, [5, 5]), plan(8, [.max, .max]),
                plan(.max, [.max]), plan(1, [1]).with(["mimeType": injection]),
            ] { try await ben.expect(400, "POST /files/presigned-url", plan) }

            let metadata: JSONValue = ["name": "a", "size": 1]
            let mistakes: [JSONValue] = [
                ["size": .integer(UInt64.max)], ["size": 1_000_000_000_000_000_000], ["size": -1],
                ["size": .number("1.5")], ["size": .null], ["type": injection],
            ]
            for mistake in mistakes {
                try await ben.expect(
                    400, "POST /files/upload", ["metadata": metadata.with(mistake)])
            }
        }
    }

    // MARK: /api

    @Test func `a multipart upload completes only with the right list of parts`() throws {
        try APIClient.run { _, ben in
            let name: JSONValue = ["fileName": "films/a.mp4"]
            let upload = try await ben.expect(200, "POST /api/initiate-upload", name).json.with(
                name)
            var parts: [JSONValue] = []
            for (index, part) in Self.film.parts(of: 5 << 20).enumerated().reversed() {
                let number = JSONValue.integer(index + 1)
                let signed = try await ben.expect(
                    200, "POST /api/get-presigned-url", upload.with(["partNumber": number]))
                expectEqual(
                    try await Self.put(part, to: signed.string("presignedUrl"), ben), part.md5)
                parts.append(["PartNumber": number, "ETag": "\"\(part.md5)\""])
            }
            let wrong = parts[0].with(["ETag": .text(String(repeating: "0", count: 32))])
            for (status, list) in [
                (409, [wrong, parts[1]]), (400, parts + [parts[0]]), (200, parts),
            ] {
                try await ben.expect(
                    status, "POST /api/complete-upload", upload.with(["parts": .array(list)]))
            }
            expectTrue(try await ben.get("content/ben/films/a.mp4").body == Self.film)
        }
    }

    /// These uploads can replace any file of the drive.
    @Test func `a scoped session can't use multipart uploads`() throws {
        try APIClient.run { _, ben in
            let folder = try await ben.expect(201, "POST folders", ["path": "ben/films"]).value(
                "id")
            let name: JSONValue = ["fileName": "films/a.mp4"]
            let upload = try await ben.expect(200, "POST /api/initiate-upload", name).json.with(
                name)
            let part = "PUT /api/parts/\(upload.string("uploadId"))/1?fileName=films/a.mp4"
            try await ben.expect(200, part, body: [1])
            let parts: JSONValue = ["parts": [["PartNumber": 1, "ETag": .text([UInt8]([1]).md5)]]]
            let scopes: [JSONValue] = [["role": "viewer"], ["role": "editor", "folder": folder]]
            for scope in scopes {
                let session = try await ben.signIn(["scope": scope])
                try await session.expect(403, "POST /api/initiate-upload", name)
                try await session.expect(
                    403, "POST /api/get-presigned-url", upload.with(["partNumber": 1]))
                try await session.expect(403, part, text: "other")
                try await session.expect(403, "POST /api/complete-upload", upload.with(parts))
            }
        }
    }
}
