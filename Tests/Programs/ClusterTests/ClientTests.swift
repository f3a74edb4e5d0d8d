import APITesting
import ChaosKit
import FileClient
import Foundation
import HTTPSyntax
import IORuntime
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    @Test func `a link opens one object through every edge, and nothing else`() async throws {
        try await withCluster { fixture in
            let content = SeededContent(seed: 2, sizeBytes: 300_000).bytes
            let object = RemotePath(bucket: "linked", key: "a folder/and a file.bin")
            let other = RemotePath(bucket: "linked", key: "secret")
            try await fixture.client.objects.ensureBucket("linked")
            try await fixture.client.objects.put(bytes: content, as: object)
            try await fixture.client.objects.put(bytes: [1, 2, 3], as: other)
            let link = try await fixture.client.signedURLs.create(
                SignedURLOptions(object, expiresInSeconds: 600))
            let otherLink = try await fixture.client.signedURLs.create(
                SignedURLOptions(other, expiresInSeconds: 600))
            for edge in fixture.cluster.variables.edges {
                let answer = try await fixture.fetch(link.target, from: edge)
                #expect(answer.status == .ok)
                #expect(answer.body == content, "through \(edge)")
            }
            try await Self.expectRanges(of: link.target, content, fixture)

            let edge = fixture.cluster.variables.edges[0]
            let query = try #require(link.target.firstIndex(of: "?"))
            let otherQuery = try #require(otherLink.target.firstIndex(of: "?"))
            let tampered = [
                // Another object with this link's signature.
                String(otherLink.target[..<otherQuery]) + link.target[query...],
                String(link.target[..<query]),
                String(link.target.dropLast()),
                Self.changingLast(link.target),
            ]
            for target in tampered {
                let answer = try await fixture.fetch(target, from: edge)
                #expect(answer.status == .forbidden, "\(target)")
                #expect(answer.body != content)
            }
        }
    }

    /// Checks that a request for several ranges returns several parts, also across frame
    /// boundaries.
    private static func expectRanges(
        of target: String, _ content: [UInt8], _ fixture: ClusterFixture
    ) async throws {
        let headers = [("Range", "bytes=250000-250009,65530-65549,0-4,2-9")]
        let edge = fixture.cluster.variables.edges[0]
        let answer = try await fixture.fetch(target, from: edge, headers)
        #expect(answer.status == .partialContent)
        var expected: [UInt8] = []
        for range in [0..<10, 65_530..<65_550, 250_000..<250_010] {
            let text = "Content-Range: bytes \(range.lowerBound)-\(range.upperBound - 1)/300000\r\n"
            let place = answer.body.firstRange(of: Array((text + "\r\n").utf8))
            let start = try #require(place?.upperBound, "no part \(range)")
            expected += content[range]
            #expect(Array(answer.body[start...].prefix(range.count)) == Array(content[range]))
        }
        #expect(answer.body.count > expected.count)

        // HEAD returns the same headers as GET, except those that vary per response.
        let whole = try await fixture.fetch(target, from: edge)
        let head = try await fixture.fetch(target, from: edge, method: "HEAD")
        #expect(head.status == whole.status && head.body.isEmpty)
        #expect(Self.stableHeaders(head.headers) == Self.stableHeaders(whole.headers))
    }

    /// Returns the headers that don't vary between responses.
    private static func stableHeaders(_ headers: Headers) -> [String] {
        (0..<headers.count).map {
            String(decoding: headers.name(at: $0), as: UTF8.self) + ": "
                + String(decoding: headers.value(at: $0), as: UTF8.self)
        }.filter { line in
            !["date:", "x-amz-request-id:", "cache-control:"].contains { line.hasPrefix($0) }
        }
    }

    /// Changes the second-to-last character, because the last Base64 digit may have unused bits.
    private static func changingLast(_ text: String) -> String {
        let last = text.index(before: text.endIndex)
        let before = text.index(before: last)
        let other: Character = text[before] == "A" ? "B" : "A"
        return String(text[..<before]) + String(other) + String(text[last])
    }

    @Test(.ci) func `the command line uploads and downloads folders`() async throws {
        let files = try RealFiles(limitBytes: 20 << 20, perSize: 6)
        try await withCluster { fixture in
            let source = fixture.directory + "/source"
            for item in files.items {
                let path = URL(fileURLWithPath: source + "/" + item.name)
                try FileManager.default.createDirectory(
                    at: path.deletingLastPathComponent(), withIntermediateDirectories: true)
                try FileManager.default.copyItem(atPath: item.path, toPath: path.path)
            }
            let target = fixture.directory + "/target"
            _ = try await fixture.holdfast(["put", "--quiet", source, "folders/tree"])
            let listing = try await fixture.holdfast(["ls", "folders/tree/"])
            #expect(!listing.isEmpty)
            _ = try await fixture.holdfast(["get", "--quiet", "folders/tree", target])
            for item in files.items {
                #expect(
                    try await haveSameBytes(
                        item.path, target + "/" + item.name, fixture.environment))
            }
            await #expect(throws: TestError.self) {
                _ = try await fixture.holdfast(["get", "--quiet", "folders/nothing-here", target])
            }

            // A name that isn't UTF-8 can't be a key. It is reported, and the other files are
            // uploaded.
            let odd = fixture.directory + "/odd"
            let script = """
                mkdir "$1" && printf 1 >"$1/good" && printf 2 >"$1/"$'bad\\xff'
                "$2" put --quiet "$1" folders/odd 2>&1; echo "status $?"
                "$2" cat folders/odd/good | "$2" put --quiet - folders/piped.txt
                "$2" stat folders/piped.txt
                """
            let output = try await fixture.run(
                "bash", ["-c", script, "-", odd, fixture.cluster.plan.program])
            #expect(output.contains("bad\u{FFFD}: file name is not valid UTF-8"))
            #expect(output.contains("status 3\n"))
            #expect(
                output.contains("size") && output.contains("1 byte\n")
                    && output.contains("text/plain"))
        }
    }

    @Test(.full)
    func `the scripts bring a cluster up, show it, kill a node, start it, and take it down`()
        async throws
    {
        try await withCluster { fixture in
            let directory = fixture.directory + "/scripted"
            let base = Int(try #require(fixture.cluster.variables.edges.first).address.port) + 500
            func script(_ name: String, _ words: String...) async throws -> String {
                try await fixture.run(
                    "env",
                    [
                        "HOLDFAST_PROGRAM=\(fixture.cluster.plan.program)",
                        "\(Checkout.root)/cluster/\(name)", "--dir", directory,
                    ] + words)
            }
            do {
                let up = try await script("up", "--nodes", "3", "--base-port", "\(base)")
                #expect(up.contains("nodes 1 2 3 are ready"))
                #expect(up.contains("by a signed URL: identical"))
                #expect(try await script("status").contains("node 3  ready"))
                #expect(try await script("kill", "2").contains("sent KILL to node 2"))
                await #expect(throws: TestError.self) { try await script("status") }
                #expect(try await script("start", "2").contains("node 2 is ready"))
                #expect(try await script("up", "--no-demo").contains("nodes 1 2 3 are ready"))
                #expect(try await script("down", "--wipe").contains("all nodes are stopped"))
                #expect(!FileManager.default.fileExists(atPath: directory))

                // With several hosts, each node gets its own address, and the same ports.
                let hosts = "10.0.0.1,10.0.0.2,10.0.0.3"
                _ = try await fixture.holdfast(
                    ["init", "--dir", directory, "--nodes", "3", "--host", hosts])
                let second = try String(
                    contentsOfFile: directory + "/node-2/identity/node.conf", encoding: .utf8)
                #expect(second.contains("https = 10.0.0.2:9401\nadmin = 127.0.0.1:9101\n"))
            } catch {
                _ = try await script("down")
                throw error
            }
        }
    }
}

extension ClusterFixture {
    /// Sends an unauthenticated request to an edge.
    func fetch(
        _ target: String, from edge: EdgeAddress, _ headers: [(String, String)] = [],
        method: String = "GET"
    ) async throws -> APIResponse {
        var client = TestClient(of: self.cluster)
        client.timeout = .seconds(60)
        return try await client.exchange(
            method, target, headers: [("Host", edge.host)] + headers, with: edge.address)
    }
}
