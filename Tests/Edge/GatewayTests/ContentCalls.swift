import Catalog
import Cryptography
import Formats
import HTTPSyntax
import MetaNode
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// A request for each route that reads or writes content, by ben, with whom ada shares her drive.
///
/// Copies go to the team's drive `crew`. Once `slowDownDisks` has run, every request takes seconds.
struct ContentCalls: Sendable {
    struct Call: Sendable {
        /// What the call needs besides an active user.
        enum Need { case nothing, writing, reading }

        /// See `ContentRoutes.all`.
        let route: String
        let need: Need
        let line: String
        var headers: [String] = []
        var body: [UInt8] = []
        /// The length of a whole response, if that may be cut off after its status.
        var minBytes = 0
    }

    private static let content = [UInt8].large(600 << 10)
    /// One chunk, and too large to be stored inline.
    private static let small = [UInt8].large(20 << 10)
    private static let json = ["Content-Type: application/json"]
    private static let files = "/remote.php/dav/files/ben/ada%20%28ada%29/docs"

    let ada: APIClient
    let ben: APIClient
    let folder: String
    private(set) var calls: [Call] = []
    /// The IDs of the files that the calls read, by their paths in `docs`.
    private(set) var sources: [String: String] = [:]

    static var settings: SimulatedClusterSettings {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.buckets += ["ada", "ben", "crew"].compactMap { BucketName($0) }
        settings.chunkDisks = [1 << 30]
        settings.access.intakeBudgetBytes = 64 << 20
        settings.sweep.uploadTimeout = .seconds(300)
        return settings
    }

    /// Makes each read or write of a chunk take this long. Metadata is on another disk.
    static func slowDownDisks(_ testbed: Testbed, to time: Duration = .milliseconds(1_500)) {
        testbed.slowDownChunkDisks(to: time)
    }

    init(_ testbed: Testbed) async throws {
        let ada = try await APIClient(testbed, "ada")
        let ben = try await APIClient(testbed, "ben")
        try await ada.createTeam((ada, "manager"), (ben, "editor"))
        self.folder = try await ada.expect(201, "POST folders", ["path": "ada/docs"]).string("id")
        (self.ada, self.ben) = (ada, ben)
        try await ada.grant("manager", on: "ada:1", to: "ben")
        try await ben.accept("ada:1")
        try await ben.eventually {
            try await ben.request("PROPFIND \(Self.files)", headers: ["Depth": "0"]).isSuccess
        }
        let text = Array(String(repeating: "line\n", count: 8_000).utf8)
        let files: [(String, [UInt8])] = [
            ("sub/big", Self.content), ("small", Self.small), ("moved", Self.small),
            ("moved-by-dav", Self.small), ("a.txt", text), ("b.txt", text), ("old", Self.content),
            ("a.pdf", Array("%PDF-1.4".utf8) + Self.small), ("a.gif", Array("GIF89a".utf8)),
        ]
        for (name, content) in files {
            self.sources[name] = try await ada.expect(
                201, "PUT content/ada/docs/\(name)?parents=true", body: content
            ).string("id")
        }
        // The simulated thumbnail process fails at random.
        let thumbnail = "GET files/\(self.id("a.gif"))/thumbnail"
        try await ada.eventually { try await ada.request(thumbnail).status == .ok }
        try await self.addReads()
        try await self.addUploads()
        try await self.addOwnUploads()
        try await self.addS3()
        try await self.addWebDAV()
        try await self.addLinks()
    }

    private func id(_ name: String) -> String { self.sources[name] ?? "" }

    private mutating func read(
        _ route: String, _ line: String, _ headers: [String] = [], json: JSONValue? = nil,
        isLarge: Bool = false
    ) {
        self.calls.append(
            Call(
                route: route, need: .reading, line: line,
                headers: headers + (json == nil ? [] : Self.json), body: json?.bytes ?? [],
                minBytes: isLarge ? Self.content.count : 0))
    }

    private mutating func write(
        _ route: String, _ line: String, _ headers: [String] = [], body: [UInt8] = Self.small,
        need: Call.Need = .writing
    ) {
        self.calls.append(Call(route: route, need: need, line: line, headers: headers, body: body))
    }

    // MARK: The files API

    private mutating func addReads() async throws {
        let (big, text) = (self.id("sub/big"), self.id("a.txt"))
        self.read("v1 GET content/{*}", "GET content/ada/docs/sub/big", isLarge: true)
        for format in ["zip", "tar"] {
            self.read(
                "v1 GET archive/{*}", "GET archive/ada/docs/sub?format=\(format)", isLarge: true)
        }
        self.read(
            "v1 POST fetch", "POST fetch", json: ["files": [["id": .text(big)]]], isLarge: true)
        self.read("v1 GET files/{}/sums", "GET files/\(big)/sums?piece_size=65536")
        self.read("v1 GET files/{}/text", "GET files/\(text)/text")
        self.read("v1 GET files/{}/encoding", "GET files/\(text)/encoding")
        self.read("v1 GET files/{}/thumbnail", "GET files/\(self.id("a.gif"))/thumbnail")
        self.read("v1 GET files/{}/pages/{}", "GET files/\(self.id("a.pdf"))/pages/all")
        self.calls[self.calls.count - 1].minBytes = Self.small.count
        let sub = try await self.ada.id("ada/docs/sub")
        for (name, id) in [("big", big), ("small", self.id("small")), ("sub", sub)] {
            self.read(
                "v1 POST files/{}/copy", "POST files/\(id)/copy", json: ["path": "crew/\(name)"])
        }
        self.read(
            "v1 PATCH files/{}", "PATCH files/\(self.id("moved"))", json: ["path": "crew/moved"])
        let signed = try await self.ben.expect(
            200, "POST download-urls", ["files": [["id": .text(big)]]])
        self.read(
            "v1 POST download-urls", "GET \(signed.string("files.0.origin_url"))", isLarge: true)
        for route in ["files/download/{}", "files/{}/presigned-url"] {
            let url = try await self.ben.get("/" + route.replacing("{}", with: big))
            self.read("presigned GET \(route)", "GET \(url.string("download_url"))", isLarge: true)
        }
    }

    private mutating func addUploads() async throws {
        self.write("v1 PUT content/{*}", "PUT content/ada/docs/put")
        let etag = try await self.ben.get("files/\(self.id("b.txt"))").requiredHeader("etag")
        self.write(
            "v1 PUT files/{}/text",
            "PUT files/\(self.id("b.txt"))/text?size=20000&save_id=0000000000000001",
            ["If-Match: \(etag)"], body: Array(Self.small.hexadecimal.prefix(20_000)))
        let size = JSONValue.integer(Self.small.count)
        let batch: JSONValue = [
            "changes": [["action": "put", "path": "ada/docs/batch", "size": size]]
        ]
        self.write(
            "v1 POST batch", "POST batch", ["Content-Type: application/octet-stream"],
            body: batch.line + Self.small)
        let upload = try await self.ben.expect(
            201, "POST uploads", ["path": "ada/docs/parts", "size": size])
        self.write("v1 PUT uploads/{}/chunks/{}", "PUT uploads/\(upload.string("id"))/chunks/1")
        // Its parts are all in the drive, but in another order, so the edge must read them.
        let parts = Array(Self.content.parts(of: 256 << 10).prefix(2))
        try await Self.announce(parts, at: "ada/docs/first", by: self.ben)
        self.write(
            "v1 POST uploads", "POST uploads", Self.json,
            body: Self.plan(parts.reversed(), at: "ada/docs/reused").bytes)
    }

    /// Returns the plan of an upload that names its parts.
    static func plan(_ parts: [[UInt8]], at path: String) -> JSONValue {
        let hashes = Dictionary(uniqueKeysWithValues: Set(parts).map { ($0, $0.sha256) })
        return [
            "path": .text(path), "size": .integer(parts.count * parts[0].count),
            "chunk_size": .integer(parts[0].count),
            "chunks": .array(parts.map { .text(hashes[$0] ?? "") }),
        ]
    }

    /// Uploads a file in named parts, which later uploads can reuse.
    static func announce(_ parts: [[UInt8]], at path: String, by user: APIClient) async throws {
        let id = try await user.expect(201, "POST uploads", Self.plan(parts, at: path)).string("id")
        for (number, part) in zip(1..., parts) {
            let sent = try await user.request("PUT uploads/\(id)/chunks/\(number)", body: part)
            try #require(sent.isSuccess, "\(sent.text)")
        }
    }

    /// The presigned API writes only to the user's own drive.
    private mutating func addOwnUploads() async throws {
        self.write("presigned POST files", "POST /files?name=own", need: .nothing)
        var ids: [JSONValue] = []
        for name in ["open", "whole"] {
            let begun = try await self.ben.call(
                "POST", "/api/initiate-upload", ["fileName": "\(name)"])
            ids.append(begun["uploadId"] ?? .null)
        }
        func line(_ id: JSONValue, _ number: Int, _ name: String) -> String {
            "PUT /api/parts/\(id.text ?? "")/\(number)?fileName=\(name)"
        }
        self.write("presigned PUT api/parts/{}/{}", line(ids[0], 1, "open"), need: .nothing)
        var parts: [JSONValue] = []
        for (number, part) in zip(1..., Self.content.parts(of: 300 << 10)) {
            let sent = try await self.ben.expect(200, line(ids[1], number, "whole"), body: part)
            parts.append([
                "PartNumber": .integer(number), "ETag": .text(sent.requiredHeader("etag")),
            ])
        }
        let completion: JSONValue = [
            "fileName": "whole", "uploadId": ids[1], "parts": .array(parts),
        ]
        self.write(
            "presigned POST api/complete-upload", "POST /api/complete-upload", Self.json,
            body: completion.bytes, need: .nothing)
    }

    // MARK: Other APIs

    private mutating func addS3() async throws {
        let source = ["x-amz-copy-source: /ada/docs/sub/big"]
        self.read("s3 GetObject", "GET /ada/docs/sub/big", isLarge: true)
        self.write("s3 PutObject", "PUT /ada/docs/by-s3")
        self.read("s3 PutObject", "PUT /crew/by-s3", source)
        func open(_ path: String) async throws -> String {
            let opened = try await self.ben.expect(200, "POST /\(path)?uploads")
            let id = try XMLElement.read(opened.body).first("UploadId")?.text ?? ""
            return "/\(path)?uploadId=\(id)"
        }
        let sent = try await open("ada/docs/s3-parts")
        let copied = try await open("crew/s3-parts")
        self.write("s3 UploadPart", "PUT \(sent)&partNumber=1")
        self.read("s3 UploadPart", "PUT \(copied)&partNumber=1", source)
        // The second block spans both parts, so the edge must read it.
        let whole = try await open("ada/docs/s3-whole")
        var list = ""
        for (number, part) in zip(1..., [[UInt8].large(5 << 20), Self.small]) {
            try await self.ben.expect(200, "PUT \(whole)&partNumber=\(number)", body: part)
            list += "<Part><PartNumber>\(number)</PartNumber><ETag>\(part.md5)</ETag></Part>"
        }
        self.write(
            "s3 CompleteMultipartUpload", "POST \(whole)",
            body: Array("<CompleteMultipartUpload>\(list)</CompleteMultipartUpload>".utf8))
    }

    private mutating func addWebDAV() async throws {
        self.read("dav GET", "GET /dav/ada/docs/sub/big", isLarge: true)
        self.read("dav GET", "GET \(Self.files)/sub/big", isLarge: true)
        self.write("dav PUT", "PUT /dav/ada/docs/by-dav")
        self.read("dav COPY", "COPY /dav/ada/docs/sub/big", ["Destination: /dav/crew/by-dav"])
        self.read("dav MOVE", "MOVE /dav/ada/docs/moved-by-dav", ["Destination: /dav/crew/m"])

        let head =
            "--b\r\nContent-Length: \(Self.small.count)\r\nX-File-Mtime: 1700000000\r\n"
            + "X-File-MD5: \(Self.small.md5)\r\nX-File-Path: /ada (ada)/docs/bulk\r\n\r\n"
        self.write(
            "nextcloud bulk", "POST /remote.php/dav/bulk",
            ["Content-Type: multipart/related; boundary=b"],
            body: Array(head.utf8) + Self.small + Array("\r\n--b--\r\n".utf8))
        let upload = "/remote.php/dav/uploads/ben/1"
        try await self.ben.expect(201, "MKCOL \(upload)")
        try await self.ben.expect(201, "PUT \(upload)/1", body: Self.small)
        self.write(
            "nextcloud uploads", "MOVE \(upload)/.file", ["Destination: \(Self.files)/assembled"],
            body: [])

        func property(_ name: String, of path: String, _ body: String = "") async throws -> String {
            let text = try await self.ben.expect(
                207, "PROPFIND \(path)", text: body, headers: ["Depth": "1"]
            ).text
            let rest = text.split(separator: "<\(name)>").last ?? ""
            return String(rest.prefix { $0 != "<" })
        }
        let question =
            #"<propfind xmlns="DAV:"><prop>"#
            + #"<fileid xmlns="http://owncloud.org/ns"/></prop></propfind>"#
        let image = try await property("oc:fileid", of: "\(Self.files)/a.gif", question)
        self.read("nextcloud preview", "GET /index.php/core/preview?fileId=\(image)&x=64&y=64")
        let big = try await property("oc:fileid", of: "\(Self.files)/sub/big", question)
        let direct = try await self.ben.expect(
            200, "POST /ocs/v2.php/apps/dav/api/v1/direct?format=json&fileId=\(big)")
        self.read("nextcloud ocs", "GET \(direct.string("ocs.data.url"))", isLarge: true)
        try await self.ada.put("ada/docs/old", "new")
        let old = try await property("oc:fileid", of: "\(Self.files)/old", question)
        let version = try await property(
            "d:href", of: "/remote.php/dav/versions/ben/versions/\(old)")
        self.read("nextcloud versions", "GET \(version)", isLarge: true)
    }

    private mutating func addLinks() async throws {
        let link = try await self.ben.link(self.folder, ["role": "editor"]).string("path")
        self.read("link download", "GET \(link)/sub/big?download", isLarge: true)
        self.read("link show", "GET \(link)/sub/big?show", isLarge: true)
        self.read("link archive", "GET \(link)/sub?archive", isLarge: true)
        self.read("link thumbnail", "GET \(link)/a.gif?thumbnail")
        self.read("link page", "GET \(link)/a.pdf?thumbnail&page=all")
        self.calls[self.calls.count - 1].minBytes = Self.small.count
        self.read("link detect", "GET \(link)/a.txt?detect")
        self.read("link text", "GET \(link)/a.txt?text")
        self.write(
            "link POST", "POST \(link)", [Form.contentType],
            body: Form.body(files: [("form", Self.small)]))
        let request = try await self.ben.link(self.folder, ["role": "uploader"]).string("path")
        let key = String(repeating: "k", count: 32)
        let opened = try await self.ben.anonymous.expect(
            200, "PUT \(request)?upload", ["name": "asked", "size": .integer(Self.small.count)],
            headers: ["Upload-Key": key])
        self.write(
            "link chunk", "PUT \(request)?upload=\(opened.string("id"))&chunk=1",
            ["Upload-Key: \(key)"])
    }
}

extension [UInt8] {
    fileprivate var hexadecimal: [UInt8] { Array(Hex.encode(self).utf8) }
}

extension ContentCalls.Call {
    func begin(by user: APIClient) async throws -> OpenRequest {
        let hasOwnCredential = self.route.hasPrefix("link") || self.line.contains("://")
        let length = self.line.hasPrefix("GET") ? [] : ["Content-Length: \(self.body.count)"]
        return try await OpenRequest(
            hasOwnCredential ? user.anonymous : user, self.line,
            headers: self.headers + length + ["Connection: close", "User-Agent: curl/8"],
            body: self.body)
    }

    /// Returns whether the call has succeeded. Some APIs report a failure with the status 200.
    func isServed(_ response: OpenRequest.Received) -> Bool {
        let hasFailed = ["<Error>", #""error":true"#, #""problem":{"#].contains {
            response.text.contains($0)
        }
        return (200..<400).contains(response.status) && !hasFailed
            && response.body.count >= self.minBytes
    }
}
