import Cryptography
import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import TestSupport
import Testing

/// The same cases through every API and upload method.
@Suite struct WritePathTests {
    private enum Method: CaseIterable {
        case put, resumable, webDAV, nextcloud, nextcloudChunks, s3, s3Multipart
        case presignedForm, presignedURLs, presignedHashes, presignedParts
        case batch, nextcloudBulk, nextcloudChunksWithoutDestination, s3Form

        /// The methods that can name another drive than the user's own.
        static let shared: [Method] = [
            .put, .resumable, .webDAV, .s3, .s3Multipart, .s3Form, .batch,
        ]
    }

    /// Too large to be stored inline.
    private static let content = [UInt8].large(20_000)

    /// Uploads `content` under the method's name, and returns the last response.
    private static func upload(
        by method: Method, to drive: String, as user: APIClient
    ) async throws -> APIResponse {
        let (name, path) = ("\(method)", "\(drive)/\(method)")
        let size = JSONValue.integer(self.content.count)
        func put(_ target: String) async throws -> APIResponse {
            try await user.request("PUT \(target)", body: self.content)
        }
        switch method {
        case .put: return try await put("content/\(path)")
        case .webDAV: return try await put("/dav/\(path)")
        case .nextcloud: return try await put("/remote.php/dav/files/\(path)")
        case .nextcloudChunks: return try await self.uploadChunks(to: name, as: user)
        case .nextcloudChunksWithoutDestination:
            return try await self.uploadChunks(to: name, as: user, declaresDestination: false)
        case .nextcloudBulk: return try await self.postBulk(name, as: user)
        case .s3Form: return try await self.postForm(name, to: drive, as: user)
        case .batch:
            let list: JSONValue = [
                "changes": [["action": "put", "path": .text(path), "size": size]]
            ]
            return try await user.request(
                "POST batch", body: list.line + self.content,
                headers: ["Content-Type": "application/octet-stream"])
        case .s3: return try await put("/\(path)")
        case .resumable:
            let begun = try await user.request("POST uploads", ["path": .text(path), "size": size])
            guard begun.status.isSuccess else { return begun }
            return try await put("uploads/\(begun.string("id"))/chunks/1")
        case .s3Multipart: return try await self.uploadS3Parts(to: path, as: user)
        case .presignedForm:
            let form = Form.body(files: [(name, self.content)])
            return try await user.request("POST /files", body: form, headers: Form.headers)
        case .presignedURLs, .presignedHashes:
            let file: JSONValue = ["name": .text(name), "size": size]
            let parts: JSONValue = ["chunks": [["id": .text(self.content.sha256), "size": size]]]
            let begun =
                try await method == .presignedURLs
                ? user.request("POST /files/upload", ["metadata": file])
                : user.request("POST /files/presigned-url", file.with(parts))
            guard begun.status.isSuccess else { return begun }
            return try await put("uploads/\(begun.string("upload_id"))/chunks/1")
        case .presignedParts: return try await self.uploadParts(to: name, as: user)
        }
    }

    private static func uploadS3Parts(
        _ parts: [[UInt8]] = [Self.content], to path: String, as user: APIClient
    ) async throws -> APIResponse {
        let begun = try await user.expect(200, "POST /\(path)?uploads")
        let id = try #require(try XMLElement.read(begun.body).first("UploadId")?.text)
        var list = "<CompleteMultipartUpload>"
        for (number, bytes) in zip(1..., parts) {
            let part = try await user.request(
                "PUT /\(path)?uploadId=\(id)&partNumber=\(number)", body: bytes)
            guard part.status.isSuccess else { return part }
            let etag = part.requiredHeader("etag")
            list += "<Part><PartNumber>\(number)</PartNumber><ETag>\(etag)</ETag></Part>"
        }
        return try await user.request(
            "POST /\(path)?uploadId=\(id)", text: list + "</CompleteMultipartUpload>")
    }

    private static func uploadParts(
        _ parts: [[UInt8]] = [Self.content], to name: String, as user: APIClient
    ) async throws -> APIResponse {
        let file: JSONValue = ["fileName": .text(name)]
        let begun = try await user.expect(200, "POST /api/initiate-upload", file).json.with(file)
        var list: [JSONValue] = []
        for (number, bytes) in zip(1..., parts) {
            let part = try await user.request(
                "PUT /api/parts/\(begun.string("uploadId"))/\(number)?fileName=\(name)", body: bytes
            )
            guard part.status.isSuccess else { return part }
            list.append(["PartNumber": .integer(number), "ETag": .text(bytes.md5)])
        }
        return try await user.request(
            "POST /api/complete-upload", begun.with(["parts": .array(list)]))
    }

    private static func uploadChunks(
        _ chunks: [[UInt8]] = [Self.content], to path: String, as user: APIClient,
        declaresDestination: Bool = true
    ) async throws -> APIResponse {
        let folder = "/remote.php/dav/uploads/\(user.name)/\(Array(path.utf8).md5)"
        let headers = ["Destination": "/remote.php/dav/files/\(user.name)/\(path)"]
        try await user.expect(201, "MKCOL \(folder)", headers: declaresDestination ? headers : [:])
        for (number, bytes) in zip(1..., chunks) {
            let chunk = try await user.request("PUT \(folder)/\(number)", body: bytes)
            guard chunk.status.isSuccess else { return chunk }
        }
        return try await user.request("MOVE \(folder)/.file", headers: headers)
    }

    private static func postBulk(
        _ name: String, _ bytes: [UInt8] = Self.content, as user: APIClient
    ) async throws -> APIResponse {
        let head = "--b\r\nContent-Length: \(bytes.count)\r\nX-File-Path: /\(name)\r\n\r\n"
        return try await user.request(
            "POST /remote.php/dav/bulk",
            body: Array(head.utf8) + bytes + Array("\r\n--b--\r\n".utf8),
            headers: ["Content-Type": "multipart/related; boundary=b"])
    }

    private static func postForm(
        _ name: String, to drive: String, as user: APIClient
    ) async throws -> APIResponse {
        let key = try await user.expect(201, "POST access-keys")
        let document: JSONValue = [
            "expiration": "2099-01-01T00:00:00Z",
            "conditions": [["bucket": .text(drive)], ["key": .text(name)]],
        ]
        let policy = Base64.encode(document.line)
        let signature = HMACSHA1.authenticate(
            Array(policy.utf8), key: Array(key.string("secret").utf8))
        let fields = [
            ("key", name), ("policy", policy), ("AWSAccessKeyId", key.string("id")),
            ("signature", Base64.encode(signature)),
        ]
        let form = Form.body(fields: fields, files: [(name, self.content)])
        return try await user.anonymous.request("POST /\(drive)", body: form, headers: Form.headers)
    }

    private static func expectStored(by methods: [Method], in drive: String, as user: APIClient)
        async throws
    {
        for method in methods {
            let response = try await self.upload(by: method, to: drive, as: user)
            expectTrue(response.status.isSuccess, "\(method): \(response.text)")
            let stored = try await user.get("content/\(drive)/\(method)")
            expectTrue(stored.body == self.content, "\(method)")
            try await user.get("files?path=\(drive)/\(method)")
                .has(["content_hash": .text(self.content.contentHash)])
        }
    }

    @Test(.full) func `every method stores a file with its hash, and logs it`() throws {
        try APIClient.run(hasAllSlots: true) { _, ben in
            try await Self.expectStored(by: Method.allCases, in: "ben", as: ben)
            let log = try await ben.auditLog("ben")
            expectEqual(Method.allCases.filter { !log.contains("created ben \($0)") }, [])
        }
    }

    @Test(.ci) func `every method gets 507 from a full drive`() throws {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 1_000])
            for method in Method.allCases {
                let response = try await Self.upload(by: method, to: "ben", as: ben)
                if method == .batch {
                    response.value("results.0.problem").has(["status": 507])
                } else if method == .nextcloudBulk {
                    response.has(["/\(method)": ["error": true]])
                } else {
                    expectEqual(response.status, .insufficientStorage, "\(method)")
                }
            }
            try await ben.get("me").has(["drive": ["file_bytes": 0, "upload_bytes": 0]])
        }
    }

    @Test(.ci) func `an editor's own quota doesn't limit uploads to another drive`() throws {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 1_000])
            try await ada.createTeam((ben, "editor"))
            try await ben.wait(.seconds(2))
            try await Self.expectStored(by: Method.shared, in: "crew", as: ben)
        }
    }

    @Test(.ci, arguments: [256 << 10, 1_000_000])
    func `small parts give a file the digests of a plain PUT`(partBytes: Int) throws {
        try APIClient.run { _, ben in
            let content = [UInt8].large([UInt8].blockBytes + 300_000)
            let parts = content.parts(of: partBytes)
            let plain = try await ben.expect(201, "PUT content/ben/plain", body: content)
            let sums = try await ben.get("files/\(plain.string("id"))/sums").value("blocks")
            let plan: JSONValue = [
                "path": "ben/v1", "size": .integer(content.count),
                "chunk_size": .integer(partBytes),
            ]
            let id = try await ben.expect(201, "POST uploads", plan).string("id")
            for (number, part) in zip(1..., parts) {
                try await ben.expect(200, "PUT uploads/\(id)/chunks/\(number)", body: part)
            }
            _ = try await Self.uploadChunks(parts, to: "nextcloud", as: ben)
            _ = try await Self.uploadParts(parts, to: "presigned", as: ben)
            let longer = Base64.encode((content + [1]).parts().flatMap { SHA256.hash($0) })
            for name in ["v1", "nextcloud", "presigned"] {
                let file = try await ben.get("files?path=ben/\(name)")
                file.has(["content_hash": plain.value("content_hash")])
                try await ben.get("files/\(file.string("id"))/sums").has(["blocks": sums])
                // This call knows only recorded hashes.
                let block: JSONValue = [
                    "id": .text(content.parts()[0].sha256), "status": "uploaded",
                ]
                try await ben.expect(
                    200, "PATCH /files/\(file.string("id"))/chunks", ["chunks": [block]])
                // A later version can keep a block that consists of whole parts.
                let edit: JSONValue = [
                    "file_id": file.value("id"), "size": .integer(content.count + 1),
                    "blocks": .text(longer),
                    "base": ["file_id": file.value("id"), "version_id": file.value("version_id")],
                ]
                try await ben.expect(201, "POST uploads", edit)
                    .has(["missing": [[partBytes == 256 << 10 ? 2 : 1, 2]]])
            }
        }
    }

    @Test func `named parts don't resume an upload with another part size`() throws {
        try APIClient.run { _, ben in
            let content = [UInt8].large([UInt8].blockBytes)
            let (size, hash) = (JSONValue.integer(content.count), JSONValue.text(content.sha256))
            let plan: JSONValue = [
                "path": "ben/a", "size": size, "content_hash": .text(content.contentHash),
            ]
            try await ben.expect(201, "POST uploads", plan.with(["chunk_size": 262_144]))
            try await ben.expect(201, "POST uploads", plan).has(["chunk_count": 16])
            try await ben.expect(201, "POST uploads", plan.with(["chunks": [hash]]))
                .has(["chunk_count": 1])
            let named: JSONValue = [
                "name": "a", "size": size, "chunks": [["id": hash, "size": size]],
            ]
            try await ben.expect(201, "POST /files/presigned-url", named).has(["chunk_size": size])
        }
    }

    @Test func `the uploads of other APIs are out of reach for S3`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.expect(201, "POST uploads", ["path": "ben/a", "size": 1])
                .string("id")
            for key in ["file", "%2Ffile"] {
                let target = "/ben/\(key)?uploadId=\(id.dropFirst("ben:".count))"
                try await ben.expect(404, "PUT \(target)&partNumber=1", text: "long")
                try await ben.expect(404, "GET \(target)")
                try await ben.expect(404, "DELETE \(target)")
            }
            expectTrue(try await !ben.get("/ben?uploads").text.contains("<Upload>"))
            try await ben.expect(200, "PUT uploads/\(id)/chunks/1", text: "x")
        }
    }

    @Test func `parts can't take a folder's name, and are kept`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/a/b")
            expectEqual(try await Self.uploadParts(to: "a", as: ben).status, .conflict)
            try await ben.get("me").has(["drive": ["upload_bytes": 20_000]])
        }
    }

    @Test func `only a manager's cancel reaches an open-ended upload by its ID`() throws {
        try APIClient.run { _, ben in
            let begun = try await ben.expect(200, "POST /api/initiate-upload", ["fileName": "a"])
            let target = "uploads/ben:\(begun.string("uploadId"))"
            let scoped = try await ben.signIn(["scope": ["role": "editor"]])
            try await scoped.expect(404, "DELETE \(target)")
            try await ben.expect(404, "GET \(target)")
            try await ben.expect(204, "DELETE \(target)")
        }
    }

    @Test func `chunks can replace a file in a full drive, and share that credit`() throws {
        try APIClient.run { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 21_000])
            let id = try await ben.expect(201, "PUT content/ben/a", body: Self.content).string("id")
            try await ben.grant("editor", on: id, to: "ada")
            try await ada.accept(id)
            expectTrue(try await Self.uploadChunks(to: "a%20(ben)", as: ada).status.isSuccess)
            for status in [201, 507] {
                let folder = "/remote.php/dav/uploads/ben/\(status)"
                try await ben.expect(
                    201, "MKCOL \(folder)", headers: ["Destination": "/remote.php/dav/files/ben/a"])
                try await ben.expect(status, "PUT \(folder)/1", body: Self.content)
            }
        }
    }

    @Test func `a bulk upload completes an atomic save`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a")
            try await ben.expect(201, "MOVE /dav/ben/a", headers: ["Destination": "/dav/ben/a~"])
            try await Self.postBulk("a", as: ben).has(["/a": ["error": false]])
            try await ben.expect(204, "DELETE /dav/ben/a~")
            expectEqual(try await ben.id("ben/a"), id)
        }
    }

    @Test func `a bulk upload takes a file of several blocks`() throws {
        try APIClient.run { _, ben in
            let content = [UInt8].large([UInt8].blockBytes + 1)
            try await Self.postBulk("a", content, as: ben).has(["/a": ["error": false]])
            expectTrue(try await ben.get("content/ben/a").body == content)
        }
    }

    @Test func `chunks without a destination count against the sender's drive`() throws {
        try APIClient.run { _, ben in
            let folder = "/remote.php/dav/uploads/ben/u"
            try await ben.expect(201, "MKCOL \(folder)")
            for number in [1, 2, 2] {
                try await ben.expect(201, "PUT \(folder)/\(number)", body: Self.content)
            }
            try await ben.get("me").has(["drive": ["upload_bytes": 40_000]])
            try await ben.expect(204, "DELETE \(folder)")
            try await ben.get("me").has(["drive": ["upload_bytes": 0]])
        }
    }

    @Test func `chunks for a shared folder count against its drive`() throws {
        try APIClient.run { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 1_000])
            let id = try await ada.expect(201, "POST folders", ["path": "ada/plans"]).string("id")
            try await ada.grant("editor", on: id, to: "ben")
            try await ben.accept(id)
            let stored = try await Self.uploadChunks(to: "plans%20(ada)/a", as: ben)
            expectEqual(stored.status, .created)
            expectTrue(try await ada.get("content/ada/plans/a").body == Self.content)

            try await ada.call("PATCH", "/v1/users/ada", ["quota_bytes": 30_000])
            let refused = try await Self.uploadChunks(to: "plans%20(ada)/b", as: ben)
            expectEqual(refused.status, .insufficientStorage)
        }
    }

    @Test func `chunks without a destination share the quota of a writable mount`() throws {
        try APIClient.run { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 1_000])
            try await ada.call("PATCH", "/v1/users/ada", ["quota_bytes": 50_000])
            let id = try await ada.expect(201, "POST folders", ["path": "ada/plans"]).string("id")
            try await ada.grant("editor", on: id, to: "ben")
            try await ben.accept(id)
            for (path, status) in [
                ("plans%20(ada)/a", Status.created), ("own", .insufficientStorage),
            ] {
                let response = try await Self.uploadChunks(
                    to: path, as: ben, declaresDestination: false)
                expectEqual(response.status, status)
                try await ben.get("me").has(["drive": ["file_bytes": 0, "upload_bytes": 0]])
            }
            for status in [201, 507] {
                let folder = "/remote.php/dav/uploads/ben/\(status)"
                try await ben.expect(201, "MKCOL \(folder)")
                try await ben.expect(status, "PUT \(folder)/1", body: Self.content)
            }
        }
    }

    @Test func `an upload can start again after its destination left the share`() throws {
        try APIClient.run { ada, ben in
            try await ada.create("ada/plans/a")
            let id = try await ada.id("ada/plans")
            try await ada.grant("editor", on: id, to: "ben")
            try await ben.accept(id)
            let folder = "/remote.php/dav/uploads/ben/u"
            let headers = ["Destination": "/remote.php/dav/files/ben/plans%20(ada)/a"]
            try await ben.expect(201, "MKCOL \(folder)", headers: headers)
            try await ada.expect(
                201, "MOVE /dav/ada/plans/a", headers: ["Destination": "/dav/ada/a"])
            try await ben.expect(404, "PROPFIND \(folder)")
            try await ben.expect(201, "MKCOL \(folder)", headers: headers)
            try await ben.expect(201, "PUT \(folder)/1", body: Self.content)
        }
    }

    @Test func `every block is known after an upload in unaligned parts`() throws {
        try APIClient.run { _, ben in
            let content = [UInt8].large(9 << 20)
            _ = try await Self.uploadS3Parts(content.parts(of: 5 << 20), to: "ben/a", as: ben)
            _ = try await Self.uploadChunks(content.parts(of: 3 << 20), to: "b", as: ben)
            let blocks: [JSONValue] = content.parts().map {
                ["id": .text($0.sha256), "status": "uploaded"]
            }
            for path in ["ben/a", "ben/b"] {
                let id = try await ben.id(path)
                try await ben.expect(200, "PATCH /files/\(id)/chunks", ["chunks": .array(blocks)])
            }
        }
    }

    @Test func `a body that exceeds the quota is refused before it ends`() throws {
        try APIClient.run { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 1_000])
            let inbox = try await ben.expect(201, "POST folders", ["path": "ben/in"]).string("id")
            let link = try await ben.link(inbox, ["role": "uploader"]).string("path")
            let (long, chunked) = ("Content-Length: \(64 << 20)", "Transfer-Encoding: chunked")
            let waiting = ["Content-Length: \(256 << 10)", "Expect: 100-continue"]
            let chunk = Array("100000\r\n".utf8) + Self.content
            let form = Array(Form.body(files: [("a", Self.content)]).dropLast(100))
            let table: [(APIClient, String, [String], [UInt8])] = [
                (ben, "PUT content/ben/a", [long], []),
                (ben, "PUT content/ben/a", ["Content-Length: \(4 << 20)"], []),
                (ben, "PUT content/ben/a", waiting, []), (ben, "PUT /dav/ben/a", waiting, []),
                (ben, "PUT /ben/a", [long, "Expect: 100-continue"], []),
                (ben, "PUT content/ben/a", [chunked], chunk),
                (ben, "PUT /dav/ben/a", [chunked], chunk),
                (ben, "POST /files", [long, Form.contentType], form),
                (ben.anonymous, "POST \(link)", [long, Form.contentType], form),
            ]
            for (client, line, headers, start) in table {
                let request = try await OpenRequest(client, line, headers: headers, body: start)
                expectEqual(try await request.read().status, 507, "\(line) \(headers)")
                try await request.close()
            }
        }
    }

    @Test func `a body without a length can replace a file in a full drive`() throws {
        try APIClient.run { ada, ben in
            try await ada.expect(204, "PATCH users/ben", ["quota_bytes": 30_000])
            try await Self.expectStored(by: [.presignedForm, .presignedForm], in: "ben", as: ben)
        }
    }

    @Test func `parts whose hashes the drive knows are not asked for`() throws {
        try APIClient.run { _, ben in
            let content = [UInt8].large([UInt8].blockBytes + 1)
            try await ben.expect(201, "PUT content/ben/a", body: content)
            let parts: [JSONValue] = content.parts().map {
                ["id": .text($0.sha256), "size": .integer($0.count), "status": "uploaded"]
            }
            let plan: JSONValue = [
                "name": "b", "size": .integer(content.count), "chunks": .array(parts),
            ]
            let begun = try await ben.expect(201, "POST /files/presigned-url", plan)
            expectEqual(begun.rows("chunks", "status"), ["uploaded", "uploaded"])
            try await ben.expect(200, "PATCH /files/\(begun.string("file_id"))/chunks", plan)
                .has(["name": "b", "status": "uploaded"])
        }
    }

    @Test func `parts replace a file in a full drive, but add none`() throws {
        try APIClient.run { ada, _ in
            try await ada.expect(204, "PATCH users/ada", ["quota_bytes": 1_000])
            try await ada.expect(201, "PUT content/ada/a", body: bytes(1_000))
            let parts = [bytes(600), bytes(400)]
            for (name, status) in [("a", Status.ok), ("b", .insufficientStorage)] {
                expectEqual(try await Self.uploadParts(parts, to: name, as: ada).status, status)
            }
            expectEqual(try await ada.get("content/ada/a").body, parts[0] + parts[1])
        }
    }
}
