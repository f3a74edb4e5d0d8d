import Compression
import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import TestSupport
import Testing

@Suite(.short) struct GzipUploadTests {
    private static let text = Array((0..<4_000).map { "line \($0 % 500)\n" }.joined().utf8)

    /// Sends damaged encodings of a body, which must be refused, and then the right one.
    @discardableResult
    private static func send(
        _ body: [UInt8], _ line: String, type: String = "application/octet-stream", status: Int,
        by client: APIClient
    ) async throws -> APIResponse {
        let member = StreamCompressor.compress(body, as: .gzip, level: 1)
        var wrongChecksum = member
        wrongChecksum[member.count - 8] ^= 1
        let damaged: [[UInt8]] = [wrongChecksum, Array(member.dropLast()), member + [0], body, []]
        let headers = ["Content-Encoding": "gzip", "Content-Type": type]
        for bytes in damaged { try await client.expect(400, line, body: bytes, headers: headers) }
        return try await client.expect(status, line, body: member, headers: headers)
    }

    @Test func `a file, form or batch is stored decoded, and only if all of it is valid`() throws {
        try APIClient.run { _, ben in
            try await Self.send(Self.text, "PUT content/ben/a", status: 201, by: ben)
            try await Self.send(Self.text, "POST /files?name=b", status: 201, by: ben)

            let head =
                "--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"c\"\r\n\r\n"
            var form = Array(head.utf8) + Self.text
            form += "\r\n--x--\r\n".utf8
            try await Self.send(
                form, "POST /files", type: "multipart/form-data; boundary=x", status: 201, by: ben)

            let put: JSONValue = [
                "action": "put", "path": "ben/d", "size": .integer(Self.text.count),
            ]
            let line = (["changes": [put]] as JSONValue).line
            try await Self.send(line + Self.text, "POST batch", status: 200, by: ben)
            for name in ["a", "b", "c", "d"] {
                let response = try await ben.get("content/ben/\(name)")
                expectTrue(response.body == Self.text, name)
                expectTrue(!response.headers.contains("content-encoding"), name)
            }
        }
    }

    @Test func `a page of any origin may send gzip to the URL of any kind of part`() throws {
        try APIClient.run { _, ben in
            let upload = try await ben.expect(
                201, "POST uploads", ["path": "ben/a", "size": .integer(Self.text.count)])
            let begun = try await ben.expect(200, "POST /api/initiate-upload", ["fileName": "b"])
            let named = begun.json.with(["fileName": "b"])
            let part = try await ben.expect(
                200, "POST /api/get-presigned-url", named.with(["partNumber": 1]))
            let names = "content-encoding, x-decoded-content-length"
            for url in [upload.string("chunks.0.url"), part.string("presignedUrl")] {
                let preflight = try await ben.anonymous.expect(
                    200, "OPTIONS \(url)",
                    headers: [
                        "Origin": "https://example.org", "Access-Control-Request-Method": "PUT",
                        "Access-Control-Request-Headers": names,
                    ])
                expectEqual(preflight.headers.text("access-control-allow-headers"), names)
                try await Self.send(Self.text, "PUT \(url)", status: 200, by: ben.anonymous)
            }
            let parts: JSONValue = ["parts": [["PartNumber": 1, "ETag": .text(Self.text.md5)]]]
            try await ben.expect(200, "POST /api/complete-upload", named.with(parts))
            for name in ["a", "b"] {
                expectTrue(try await ben.get("content/ben/\(name)").body == Self.text, name)
            }
        }
    }
}
