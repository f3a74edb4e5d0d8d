import Cryptography
import Formats
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// A write stores the name and the bytes that its client said, or is refused.
@Suite struct ExactWriteTests {
    private static let otherSpellings = [
        "Caf\u{e9}/makefile", "caf\u{e9}/Makefile", "Cafe\u{301}/Makefile", "CAF\u{c9}/new/file",
    ]

    private static func encoded(_ path: String) -> String {
        path.utf8.map { $0 < 0x80 ? String(Unicode.Scalar($0)) : "%" + Hex.encode([$0]) }.joined()
    }

    @Test func `S3 refuses a key whose file or folder has another spelling`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let original = "/ben/" + Self.encoded("Caf\u{e9}/Makefile")
            try await ben.expect(200, "PUT \(original)", text: "good")
            try await ben.create("ben/other", "evil")
            for key in Self.otherSpellings.map(Self.encoded) {
                try await ben.expect(409, "PUT /ben/\(key)", text: "evil")
                try await ben.expect(409, "PUT /ben/\(key)", body: bytes(300_000))
                try await ben.expect(
                    409, "PUT /ben/\(key)", headers: ["x-amz-copy-source": "/ben/other"])
                let begun = try await ben.expect(200, "POST /ben/\(key)?uploads").text
                let id = begun.split(separator: "UploadId>")[1].dropLast(2)
                let etag = try await ben.expect(
                    200, "PUT /ben/\(key)?partNumber=1&uploadId=\(id)", text: "evil"
                )
                .requiredHeader("etag")
                let part = "<Part><PartNumber>1</PartNumber><ETag>\(etag)</ETag></Part>"
                try await ben.expect(
                    409, "POST /ben/\(key)?uploadId=\(id)",
                    text: "<CompleteMultipartUpload>\(part)</CompleteMultipartUpload>")
            }
            let folder = "/ben/" + Self.encoded("caf\u{e9}")
            try await ben.expect(409, "PUT \(folder)/sub/", text: "")
            try await ben.expect(409, "PUT \(folder)/Makefile", text: "good")
            expectEqual(try await ben.get(original).text, "good")
            // A copy of the file itself renames it.
            let renamed = "/ben/" + Self.encoded(Self.otherSpellings[0])
            try await ben.expect(200, "PUT \(renamed)", headers: ["x-amz-copy-source": original])
            expectEqual(try await ben.get(renamed).text, "good")
        }
    }

    @Test func `the files API keeps a spelling only for a client that asks`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let exact = ["Holdfast-Spelling": "exact"]
            try await ben.create("ben/Docs/A", "good")
            for path in ["ben/Docs/a", "ben/docs/b"] {
                try await ben.expect(409, "PUT content/\(path)", text: "evil", headers: exact)
                try await ben.expect(
                    409, "POST uploads", ["path": .text(path), "size": 4], headers: exact)
                let put: JSONValue = ["action": "put", "path": .text(path), "size": 0]
                try await ben.expect(200, "POST batch", ["changes": [put]], headers: exact)
            }
            try await ben.expect(409, "POST folders", ["path": "ben/docs/c"], headers: exact)
            expectEqual(try await ben.get("content/ben/Docs/A").text, "good")
            try await ben.expect(404, "GET content/ben/Docs/b")
            try await ben.expect(200, "PUT content/ben/Docs/A", text: "next", headers: exact)
            try await ben.expect(200, "PUT content/ben/docs/a", text: "last")
        }
    }

    @Test func `every checksum header is verified or refused, in every API`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let text = Array("Wikipedia".utf8)
            let (md5, sha256) = (Base64.encode(MD5.hash(text)), Base64.encode(SHA256.hash(text)))
            let everywhere = [
                ["Content-MD5": md5], ["Content-Digest": "sha-256=:\(sha256):"],
                ["Repr-Digest": "md5=:\(md5):, sha-256=:\(sha256):"],
                ["Digest": "SHA-256=\(sha256)"],
                ["OC-Checksum": "SHA256:\(text.sha256)"],
            ]
            let onlyWebDAV = [["OC-Checksum": "ADLER32:11e60398"]]
            let refused = [
                ["OC-Checksum": "SHA3-256:\(text.sha256)"], ["Digest": "crc32c=AAAAAA=="],
                [
                    "Content-MD5": Base64.encode(MD5.hash(bytes(1))),
                    "OC-Checksum": "MD5:\(text.md5)",
                ],
            ]
            try await ben.create("ben/a")
            for (line, status) in [
                ("PUT content/ben/a", 200), ("PUT /ben/a", 200), ("PUT /dav/ben/a", 204),
                ("POST /files?name=a", 201),
            ] {
                for headers in everywhere + (status == 204 ? onlyWebDAV : []) {
                    try await ben.expect(status, line, body: text, headers: headers)
                }
                for headers in everywhere + onlyWebDAV {
                    try await ben.expect(400, line, text: "Wikipedio", headers: headers)
                }
                for headers in refused {
                    try await ben.expect(400, line, body: text, headers: headers)
                }
                expectEqual(try await ben.get("content/ben/a").body, text)
            }
            try await ben.expect(
                400, "PUT content/ben/a", text: "x", headers: ["x-amz-checksum-sha256": sha256])
        }
    }

    @Test func `a range and a small file's parts have their declared hashes`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (content, other) = (bytes(40_000), bytes(40_000, 2))
            let plan: JSONValue = [
                "path": "ben/a", "size": 40_000, "chunks": [.text(content.sha256)],
            ]
            let id = try await ben.expect(201, "POST uploads", plan).string("id")
            let (line, range) = ("PUT uploads/\(id)/chunks/1", Array(content[..<20_000]))
            for (status, declared) in [(400, other), (200, range)] {
                try await ben.expect(
                    status, "\(line)?length=20000", body: range,
                    headers: ["Content-MD5": Base64.encode(MD5.hash(declared))])
            }
            try await ben.expect(400, line, body: other).hasCode("content-mismatch")
            try await ben.expect(404, "GET content/ben/a")
        }
    }
}
