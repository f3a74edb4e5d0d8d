import APITesting
import Cryptography
import Formats
import Primitives
import Simulation
import TestSupport
import Testing

/// Steps that many tests take to prepare what they check.
extension APIClient {
    /// Returns the ID of the file or folder at `DRIVE/PATH`.
    package func id(_ path: String) async throws -> String {
        try await self.get("files?path=\(path)").string("id")
    }

    /// Creates a file and its folders, and returns its ID.
    @discardableResult
    package func create(_ path: String, _ text: String = "x") async throws -> String {
        try await self.expect(201, "PUT content/\(path)?parents=true", text: text).string("id")
    }

    /// Creates files below a folder in batches. By default each contains its own relative path.
    package func create(
        _ paths: [String], in folder: String, text: (String) -> String = { $0 }
    ) async throws {
        for start in stride(from: 0, to: paths.count, by: 1_000) {
            let batch = paths[start...].prefix(1_000)
            let changes = batch.map { path -> JSONValue in
                [
                    "action": "put", "path": "\(folder)/\(path)",
                    "size": .integer(text(path).utf8.count),
                ]
            }
            let document: JSONValue = ["changes": .array(changes)]
            let response = try await self.expect(
                200, "POST batch", body: document.line + batch.flatMap { text($0).utf8 },
                headers: ["Content-Type": "application/octet-stream"])
            expectEqual(response.list("results").compactMap { $0["problem"] }, [])
        }
    }

    package func content(_ path: String) async throws -> String {
        try await self.get("content/\(path)").text
    }

    package func names(in folder: String) async throws -> [String] {
        try await self.get("files/\(folder)/children").rows("files", "name")
    }

    /// Returns all pages of a listing whose target has a query already.
    package func pages(_ target: String) async throws -> [APIResponse] {
        var pages = [try await self.get(target)]
        while let cursor = pages.last?.value("next_cursor").text {
            pages.append(try await self.get("\(target)&cursor=\(cursor)"))
        }
        return pages
    }

    /// Returns the user's drives, as "name role".
    package func drives() async throws -> Set<String> {
        Set(try await self.get("drives").rows("drives", "name", "role"))
    }

    /// Returns a drive's audit log, newest first, as "action user name".
    package func auditLog(_ drive: String) async throws -> [String] {
        try await self.get("audit?drive=\(drive)").rows("entries", "action", "username", "name")
    }

    package func grant(_ role: String, on file: String, to user: String) async throws {
        try await self.expect(
            201, "POST files/\(file)/grants", ["username": "\(user)", "role": "\(role)"])
    }

    package func link(_ file: String, _ options: JSONValue = [:]) async throws -> APIResponse {
        try await self.expect(201, "POST files/\(file)/links", options)
    }

    /// Creates the team `crew`, and waits until each member has its drive.
    package func createTeam(_ members: (user: APIClient, role: String)...) async throws {
        try await self.expect(201, "POST teams", ["name": "crew"])
        for (user, role) in members {
            try await self.expect(204, "PUT teams/crew/members/\(user.name)", ["role": "\(role)"])
            // Uploaders can't read the drive, so it isn't listed for them.
            guard role != "uploader" else { continue }
            try await self.eventually { try await user.drives().contains("crew \(role)") }
        }
    }

    /// Creates another user in this cluster, and signs them in.
    package func addUser(_ name: String) async throws -> APIClient {
        try await APIClient(self.testbed, name)
    }

    /// Waits for the second within which every edge learns of a revocation.
    package func waitForRevocation() async throws { try await self.wait(.seconds(1)) }

    /// Stores a file by an S3 multipart upload, and returns it.
    @discardableResult
    package func putMultipart(
        _ path: String, _ parts: [[UInt8]]
    ) async throws -> JSONValue {
        let opened = try await self.send("POST", "/\(path)?uploads")
        let id = try #require(try XMLElement.read(opened.body).first("UploadId")?.text)
        var list = ""
        for (number, part) in zip(1..., parts) {
            try await self.expect(
                200, "PUT /\(path)?uploadId=\(id)&partNumber=\(number)", body: part)
            list += "<Part><PartNumber>\(number)</PartNumber><ETag>\(part.md5)</ETag></Part>"
        }
        try await self.expect(
            200, "POST /\(path)?uploadId=\(id)",
            text: "<CompleteMultipartUpload>\(list)</CompleteMultipartUpload>")
        return try await self.get("files?path=\(path)").json
    }
}

/// A `multipart/form-data` body.
package enum Form {
    package static let headers = ["Content-Type": "multipart/form-data; boundary=x"]
    package static let contentType = "Content-Type: multipart/form-data; boundary=x"

    package static func body(fields: [(String, String)] = [], files: [(String, [UInt8])]) -> [UInt8]
    {
        let start = "--x\r\nContent-Disposition: form-data; name="
        var body: [UInt8] = []
        for (name, value) in fields { body += "\(start)\"\(name)\"\r\n\r\n\(value)\r\n".utf8 }
        for (name, content) in files {
            body += "\(start)\"file\"; filename=\"\(name)\"\r\n\r\n".utf8
            body += content + [13, 10]
        }
        return body + Array("--x--\r\n".utf8)
    }

    package static func file(_ name: String, _ text: String) -> [UInt8] {
        self.body(files: [(name, Array(text.utf8))])
    }
}

extension [UInt8] {
    /// The size of the blocks of a content hash, and of an upload's parts by default.
    package static let blockBytes = 4 << 20

    package var sha256: String { Hex.encode(SHA256.hash(self)) }
    package var md5: String { Hex.encode(MD5.hash(self)) }
    /// The SHA-256 of the SHA-256s of all blocks.
    package var contentHash: String { self.parts().flatMap { SHA256.hash($0) }.sha256 }

    package func parts(of size: Int = Self.blockBytes) -> [[UInt8]] {
        stride(from: 0, to: Swift.max(self.count, 1), by: size).map {
            Array(self[$0..<Swift.min($0 + size, self.count)])
        }
    }

    /// Returns content that is quick to generate, and whose chunks all differ.
    package static func large(_ count: Int) -> [UInt8] {
        var content = bytes(4_099)
        while content.count < count { content += content }
        return Array(content[..<count])
    }
}
