import CacheNode
import Catalog
import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Node
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Requests that need a session or an access key.
@Suite struct ForwardingTests {
    @Test func `without forwarding, a request is redirected, and its credentials stay here`() throws
    {
        try Branch.run { branch in
            let cluster = "http://\(try #require(branch.cache.edge).host):9000"
            let moved = try await branch.visitor.expect(307, "GET /ui/?a=b")
            expectEqual(moved.headers.text("location"), "\(cluster)/ui/?a=b")
            let refused = try await branch.ben.through(branch.cache).expect(403, "GET me")
            #expect(refused.string("detail").hasSuffix(cluster))
            for target in ["/photos/private", "/photos?list-type=2", "/root/a"] {
                let unsigned = try await branch.visitor.expect(307, "GET \(target)")
                expectEqual(unsigned.headers.text("location"), cluster + target)
            }
            expectEqual(branch.requests("relayed"), 0)
        }
    }

    @Test func `every download is authorized by the edge, but its bytes are cached`() throws {
        try Branch.run(allowsForwarding: true) { branch in
            let ben = branch.ben.through(branch.cache)
            for size in [70_000, 600_000] {
                try await ben.expect(201, "PUT content/ben/\(size)", body: bytes(size))
                let first = try await ben.get("content/ben/\(size)")
                let second = try await ben.get("content/ben/\(size)")
                #expect(first.body == bytes(size) && second.body == first.body)
                expectEqual(first.cacheStatus, "fwd=uri-miss")
                expectEqual(second.cacheStatus, "fwd=stale; detail=memory")
                let head = try await ben.expect(200, "HEAD content/ben/\(size)")
                expectEqual(head.headers.text("content-length"), "\(size)")
                try await branch.visitor.expect(401, "GET content/ben/\(size)")
                try await branch.ada.through(branch.cache).expect(404, "GET content/ben/\(size)")
            }
            #expect(try await ben.get("/dav/ben/600000").body == bytes(600_000))
            try await ben.expect(207, "PROPFIND /dav/ben/", headers: ["Depth": "1"])
            expectEqual(branch.missBytes, 670_000)
        }
    }

    @Test func `S3 signatures survive, also over Date, Expect and Content-Length`() throws {
        try Branch.run(allowsForwarding: true) { branch in
            let key = branch.testbed.cluster.credentials
            let signer = SigV4Signer(
                accessKey: key.accessKey, secret: key.secret, region: "holdfast-1",
                primitives: OpenSSLPrimitives())
            func send(_ method: String, _ extra: [(String, String)], _ body: [UInt8] = [])
                async throws -> OpenRequest.Received
            {
                let headers = [
                    ("host", branch.cache.machine.host), ("content-length", "\(body.count)"),
                ]
                var request = SignableRequest(
                    method: method, target: "/photos/a%20b",
                    headers: (headers + extra).map { .init($0.0, $0.1) })
                let now = branch.testbed[0].environment.wallClock
                signer.sign(&request, payload: .hash(SHA256.hash(body)), at: now)
                let lines = request.headers.dropFirst().map {
                    "\($0.name): \(String(decoding: $0.value, as: UTF8.self))"
                }
                return try await branch.open(
                    "\(method) /photos/a%20b", headers: lines + ["Connection: close"], body: body
                ).read()
            }
            let content = bytes(20_000)
            let date = HTTPDate.text(branch.testbed[0].environment.wallClock)
            let put = try await send("PUT", [("date", date), ("expect", "100-continue")], content)
            #expect(put.text.contains("HTTP/1.1 200"), "\(put.text)")
            #expect(try await send("GET", []).body == content)
            let failed = try await send("GET", [("if-match", "\"other\"")])
            #expect(failed.status == 412 && failed.text.contains("<Code>PreconditionFailed</Code>"))
            expectEqual(try await send("DELETE", []).status, 204)
        }
    }

    @Test func `an upload is refused before its body, or streamed in chunks`() throws {
        try Branch.run(allowsForwarding: true) { branch in
            let (line, ben) = ("PUT content/ben/a", branch.ben)
            let headers = [
                "Expect: 100-continue", "Transfer-Encoding: chunked", "Connection: close",
            ]
            let refused = try await branch.open(line, headers: headers)
            expectEqual(try await refused.read(for: .milliseconds(500)).status, 401)

            let upload = try await branch.open(line, as: ben, headers: headers)
            expectEqual(try await upload.read(for: .milliseconds(500)).status, 100)
            try await upload.write(Array("3\r\none\r\n".utf8))
            try await ben.wait(.seconds(1))
            try await upload.write(Array("4\r\n two\r\n0\r\n\r\n".utf8))
            expectEqual(try await upload.read().status, 201)

            let broken = try await branch.open(line, as: ben, headers: Array(headers.dropFirst()))
            try await broken.write(Array("3\r\nbad\r\n".utf8))
            try await broken.close()
            try await ben.wait(.seconds(2))
            expectEqual(try await ben.get("content/ben/a").text, "one two")
        }
    }

    @Test(.ci) func `long polls and WebSockets pass through, and end at a shutdown`() throws {
        try Branch.run(allowsForwarding: true) { branch in
            let ben = branch.ben
            func poll() async throws -> OpenRequest {
                let state = try await ben.get("notifications?wait=0").string("state")
                return try await branch.open("GET notifications?since=\(state)&wait=60", as: ben)
            }
            let declined = try await branch.open("GET notifications", headers: OpenRequest.upgrade)
            expectEqual(try await declined.read(for: .milliseconds(300)).status, 401)
            let socket = try await branch.open(
                "GET notifications", as: ben, headers: OpenRequest.upgrade)
            let accepted = try await socket.read(for: .milliseconds(300))
            #expect(
                accepted.status == 101 && accepted.text.contains("s3pPLMBiTxaQ9kYGzzhZRbK+xOo="))
            let first = try await poll()
            expectEqual(try await first.read(for: .seconds(10)).bytes, [])

            try await ben.put("ben/a", "x")
            expectEqual(try await first.read(for: .seconds(1)).status, 200)
            #expect(try await socket.read(for: .seconds(1)).text.contains("ben:1"))
            // A masked ping, and its pong.
            try await socket.write([0x89, 0x80, 0, 0, 0, 0])
            expectEqual(try await socket.read(for: .seconds(6)).bytes, [0x8a, 0])

            let second = try await poll()
            try await branch.settle()
            let process = try #require(branch.cache.process)
            let deadline = branch.cache.machine.environment.now + .seconds(30)
            let stopped: Void? = await branch.testbed.cluster.run(
                on: branch.cache.machine, timeout: .seconds(5)
            ) { await process.stop(by: deadline) }
            #expect(stopped != nil)
            expectEqual(try await second.read().status, 503)
            #expect(try await socket.read().isClosed)
        }
    }
}
