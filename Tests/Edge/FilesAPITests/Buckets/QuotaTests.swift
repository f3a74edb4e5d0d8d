import Catalog
import Formats
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

@Suite(.short) struct QuotaTests {
    private static func body(_ count: Int) -> [UInt8] { Array(repeating: 0x61, count: count) }

    private static func usage(_ client: APIClient, _ member: String) async throws -> JSONValue? {
        try await client.call("GET", "/v1/me")["drive"]?[member]
    }

    /// Starts an S3 multipart upload, and returns its target.
    private static func multipart(_ client: APIClient, _ path: String) async throws -> String {
        let opened = try await client.send("POST", "\(path)?uploads")
        let id = try #require(try XMLElement.read(opened.body).first("UploadId")?.text)
        return "\(path)?uploadId=\(id)"
    }

    @Test func `buckets need a permission, and share the quota of their owner's drive`() throws {
        try APIClient.run(withSlotsFor: ["one", "two"]) { ada, ben in
            func put(_ target: String, _ count: Int) async throws -> Status {
                try await ben.send("PUT", target, body: Self.body(count)).status
            }
            try await expectEqual(ben.send("PUT", "/one").status, .forbidden)
            try await expectEqual(ben.send("PUT", "/ben").status, .conflict)
            try await ada.call(
                "PATCH", "/v1/users/ben",
                ["may_create_buckets": true, "quota_bytes": .integer(1_000)])
            try await expectEqual(put("/v1/content/ben/file", 200), .created)
            try await expectEqual(ben.send("PUT", "/one").status, .ok)

            // With a single bucket, the quota is enforced exactly from the start.
            try await expectEqual(put("/one/a", 801), .insufficientStorage)
            try await expectEqual(put("/one/a", 500), .ok)
            try await expectEqual(put("/one/a", 500), .ok)
            let copy = try await ben.send("PUT", "/one/b", [("x-amz-copy-source", "/one/a")])
            #expect(copy.text.contains("QuotaExceeded"))
            let upload = try await Self.multipart(ben, "/one/c")
            try await expectEqual(put(upload + "&partNumber=1", 200), .ok)
            try await expectEqual(put(upload + "&partNumber=2", 101), .insufficientStorage)

            try await ben.wait(.seconds(11))
            try await expectEqual(Self.usage(ben, "bucket_bytes"), .integer(700))
            try await expectEqual(put("/v1/content/ben/more", 101), .insufficientStorage)
            try await expectEqual(ben.send("PUT", "/two").status, .ok)
            try await expectEqual(put("/two/a", 101), .insufficientStorage)

            try await ben.call("DELETE", "/one/a")
            try await ben.call("DELETE", "/one")
            try await ben.wait(.seconds(11))
            try await expectEqual(Self.usage(ben, "bucket_bytes"), .integer(0))
            try await expectEqual(put("/two/a", 800), .ok)
        }
    }

    @Test func `the metadata of empty objects fills the quota of buckets and drive`() throws {
        try APIClient.run(withSlotsFor: ["one"]) { ada, _ in
            try await ada.call("PATCH", "/v1/users/ada", ["quota_bytes": .integer(1_000)])
            try await expectEqual(ada.send("PUT", "/one").status, .ok)
            let headers = [("Cache-Control", String(repeating: "a", count: 7 << 10))]
            for index in 0..<125 {
                try #require(try await ada.send("PUT", "/one/\(index)", headers).status == .ok)
            }
            try await ada.wait(.seconds(11))
            for target in ["/one/more", "/ada/more", "/v1/content/ada/more"] {
                let response = try await ada.send("PUT", target, body: [1])
                expectEqual(response.status, .insufficientStorage)
                #expect(response.text.contains("one file or folder for every 4 KiB"))
            }
            try await ada.call("DELETE", "/one/0")
            try await expectEqual(ada.send("PUT", "/one/more", headers).status, .ok)
        }
    }

    @Test func `the smallest quota allows ten buckets`() throws {
        let names = (0...10).map { "bucket-\($0)" }
        try APIClient.run(withSlotsFor: names) { ada, _ in
            try await ada.call("PATCH", "/v1/users/ada", ["quota_bytes": .integer(1_000)])
            for name in names + [names[0]] {
                let expected: Status = name == names.last ? .insufficientStorage : .ok
                try await expectEqual(ada.send("PUT", "/\(name)").status, expected)
            }
        }
    }

    @Test func `a multipart upload replaces a file in a full drive`() throws {
        try APIClient.run { ada, _ in
            try await ada.call("PATCH", "/v1/users/ada", ["quota_bytes": .integer(1_000)])
            try await ada.send("PUT", "/ada/a", body: Self.body(900))
            let part = try await Self.multipart(ada, "/ada/a") + "&partNumber="
            for (number, status) in [(1, Status.ok), (2, .ok), (3, .insufficientStorage)] {
                let response = try await ada.send("PUT", part + "\(number)", body: Self.body(500))
                expectEqual(response.status, status)
            }
        }
    }

    @Test func `unfinished uploads count against the quota, but an uploader reserves none`() throws
    {
        try APIClient.run { ada, ben in
            try await ada.call("PATCH", "/v1/users/ada", ["quota_bytes": .integer(1_000)])
            let folder = try await ada.call("POST", "/v1/folders", ["path": "ada/inbox"])
            let id = try #require(folder["id"]?.text)
            try await ada.call(
                "POST", "/v1/files/\(id)/grants", ["username": "ben", "role": "uploader"])
            func announce(_ size: Int) async throws -> APIResponse {
                try await ben.send(
                    "POST", "/v1/uploads",
                    json: ["parent_id": .text(id), "name": "big", "size": .integer(size)])
            }
            try await expectEqual(announce(1_001).status, .insufficientStorage)
            let name = try #require(try await announce(1_000).document?["id"]?.text)
            try await expectEqual(Self.usage(ada, "upload_bytes"), .integer(0))

            let upload = try await Self.multipart(ada, "/ada/parts")
            let part = try await ada.send("PUT", upload + "&partNumber=1", body: Self.body(600))
            try await expectEqual(Self.usage(ada, "upload_bytes"), .integer(600))
            let second = try await ada.send("PUT", upload + "&partNumber=2", body: Self.body(401))
            expectEqual(second.status, .insufficientStorage)
            let resumable = try await ben.send(
                "PUT", "/v1/uploads/\(name)/chunks/1", body: Self.body(1_000))
            expectEqual(resumable.status, .insufficientStorage)
            let list =
                "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"
                + (part.headers.text("etag") ?? "") + "</ETag></Part></CompleteMultipartUpload>"
            try await ada.send("POST", upload, body: Array(list.utf8))
            try await expectEqual(Self.usage(ada, "file_bytes"), .integer(600))
            try await expectEqual(Self.usage(ada, "upload_bytes"), .integer(0))

            try await expectEqual(ben.send("GET", "/v1/uploads?drive=ada").status, .notFound)
            #expect(try await ada.send("GET", "/v1/uploads?drive=ada").text.contains(name))
            try await ada.call("DELETE", "/v1/uploads/\(name)")
            try await expectEqual(ada.call("GET", "/v1/uploads?drive=ada")["uploads"], [])

            let small = try #require(try await announce(400).document?["id"]?.text)
            try await ben.send("PUT", "/v1/uploads/\(small)/chunks/1", body: Self.body(400))
            try await expectEqual(Self.usage(ada, "file_bytes"), .integer(1_000))
            try await expectEqual(Self.usage(ada, "upload_bytes"), .integer(0))
        }
    }

    @Test(arguments: [false, true])
    func `discarded content counts against its sender alone, at every edge`(isAborted: Bool) throws
    {
        try APIClient.run { ada, ben in
            try await ada.call("PATCH", "/v1/users/ada", ["quota_bytes": .integer(8 << 20)])
            try await ada.grant("editor", on: "ada:1", to: "ben")
            let drive = try Self.driveOfAda()
            // This leaves 1.5 MiB of the limit.
            try await ben.testbed.retry {
                await $0.withAccess(on: ben.testbed[1]) { access, _, _ in
                    await TenantContext(.user("ben")).run {
                        if isAborted {
                            access.bodies.discard(509 << 19, sentTo: drive)
                        } else {
                            access.bodies.charge(541 << 19, to: drive)
                        }
                    }
                }
            }
            try await ben.wait(.seconds(1))
            let (edge, content) = (ben.at(0), Self.body(1 << 20))
            try await edge.expect(201, "PUT content/ada/a", body: content)
            try await edge.expect(200, "PUT content/ada/a", body: content + [1])
            for _ in 0..<(isAborted ? 2 : 0) {
                let opened = try await edge.call(
                    "POST", "/v1/uploads",
                    ["parent_id": "ada:1", "name": "c", "size": .integer(5 << 20)])
                let id = try #require(opened["id"]?.text)
                try await edge.expect(200, "PUT uploads/\(id)/chunks/2", body: content)
                try await edge.call("DELETE", "/v1/uploads/\(id)")
            }
            let refused = try await edge.expect(507, "PUT content/ada/a", body: bytes(70_000))
            expectNil(refused.headers.text("retry-after"))
            #expect(refused.text.contains("several times as much as this quota"))
            try await edge.expect(201, "PUT content/ben/a", body: bytes(70_000))
            try await ada.at(0).expect(201, "PUT content/ada/b", body: content)
        }
    }

    @Test func `tiny parts count against their sender, and are refused like large ones`() throws {
        try APIClient.run { ada, _ in
            try await ada.call("PATCH", "/v1/users/ada", ["quota_bytes": .integer(8 << 20)])
            let opened = try await ada.call(
                "POST", "/v1/uploads", ["parent_id": "ada:1", "name": "c", "size": .integer(1)])
            let (id, drive) = (try #require(opened["id"]?.text), try Self.driveOfAda())
            try await ada.testbed.retry {
                await $0.withAccess(on: ada.testbed[1]) { access, _, _ in
                    await TenantContext(.user("ada")).run {
                        // This leaves 1.5 MiB of the limit, which 1,024 single bytes exceed.
                        access.bodies.charge(541 << 19, to: drive)
                        for _ in 0..<1_024 { access.bodies.charge(1, to: drive) }
                    }
                }
            }
            try await ada.wait(.seconds(1))
            let edge = ada.at(0)
            try await edge.expect(507, "PUT content/ada/a", body: Self.body(1 << 20))
            try await edge.expect(507, "PUT uploads/\(id)/chunks/1", body: [1])
        }
    }

    private static func driveOfAda() throws -> Bucket {
        Bucket(
            name: try #require(BucketName("ada")), version: VersionID(rawValue: 0),
            owner: try #require(OwnerID("ada")), created: Timestamp(milliseconds: 0),
            wrappedKey: [], isDrive: true)
    }
}
