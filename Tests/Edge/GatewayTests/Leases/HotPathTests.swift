import EdgeNode
import Formats
import HTTPSyntax
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

@Suite struct HotPathTests {
    /// A file that is hot at an edge or at the cache node.
    private struct HotFile {
        let branch: Branch
        let client: APIClient
        let machine: SimulatedNode?
        let content: [UInt8]
        let id: String
        let url: String

        init(
            _ branch: Branch, atCache: Bool, size: Int = 30_000, options: JSONValue = [:]
        ) async throws {
            self.branch = branch
            self.client = atCache ? branch.visitor : branch.ada.anonymous
            self.machine = atCache ? branch.cache.machine : nil
            self.content = bytes(size)
            (self.id, self.url) = try await branch.publish("a", self.content, options: options)
            for _ in 0..<4 {
                try await self.client.get(self.url)
                try await branch.settle()
            }
        }

        var hotCount: Int {
            let testbed = self.branch.testbed
            let registry =
                self.machine == nil
                ? testbed.cluster.node(on: testbed[self.client.edge])?.registry
                : self.branch.cache.process?.registry
            let prefix = "holdfast_hot_responses_total "
            return registry?.exposition.split(separator: "\n").first { $0.hasPrefix(prefix) }
                .flatMap { Int($0.dropFirst(prefix.count)) } ?? 0
        }
    }

    /// Settings under which a file of 1 MiB is one cached slice.
    private static var wholeSlices: SimulatedClusterSettings {
        var settings = SimulatedClusterSettings()
        settings.access.chunkBytes = 1 << 20
        settings.access.cacheBytes = 16 << 20
        return settings
    }

    private static func lines(of headers: Headers) -> [String] {
        (0..<headers.count).map { index in
            let name = String(decoding: headers.name(at: index), as: UTF8.self)
            return ["date", "age", "x-amz-request-id"].contains(name)
                ? name : name + String(decoding: headers.value(at: index), as: UTF8.self)
        }
    }

    @Test(.ci, arguments: [false, true], [100, 30_000, 1 << 20])
    func `a hot response equals an ordinary one`(atCache: Bool, size: Int) throws {
        try Branch.run(Self.wholeSlices) { branch in
            let file = try await HotFile(branch, atCache: atCache, size: size)
            let before = file.hotCount
            let hot = try await file.client.get(file.url)
            expectEqual(file.hotCount, before + 1)
            let ordinary = try await file.client.expect(
                200, "GET \(file.url)", headers: ["Prefer": "nothing"])
            expectEqual(Self.lines(of: hot.headers), Self.lines(of: ordinary.headers))
            expectTrue(hot.body == file.content)
            for (status, name, value) in [
                (206, "Range", "bytes=0-0"), (304, "If-None-Match", "*"),
                (412, "If-Match", "\"x\""),
            ] {
                let other = try await file.client.request("GET \(file.url)", headers: [name: value])
                expectEqual(Int(other.status.rawValue), status)
            }
            expectEqual(file.hotCount, before + 1)
        }
    }

    @Test(.ci, arguments: [false, true], [false, true])
    func `a stalled client gets the rest unless access has ended`(
        atCache: Bool, isRevoked: Bool
    ) throws {
        try Branch.run(Self.wholeSlices) { branch in
            let file = try await HotFile(branch, atCache: atCache, size: 1 << 20)
            // Its `Host` has no port, so it may need another lease.
            _ = try await OpenRequest(file.client, "GET \(file.url)", at: file.machine).read()
            let before = file.hotCount
            let stalled = try await OpenRequest(file.client, "GET \(file.url)", at: file.machine)
            try await branch.settle()
            expectEqual(file.hotCount, before + 1)
            if isRevoked { try await branch.ben.call("DELETE", "/v1/sessions/current") }
            try await branch.ben.wait(.seconds(3))
            let body = try await stalled.read().body
            expectTrue(file.content.starts(with: body))
            expectEqual(body.count < file.content.count, isRevoked)
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a hot URL expires, and each use is audited once`(atCache: Bool) throws {
        try Branch.run { branch in
            let file = try await HotFile(branch, atCache: atCache, options: ["expires_in": 4])
            expectTrue(file.hotCount > 0)
            try await branch.ben.wait(.seconds(4))
            #expect(try await file.client.request("GET \(file.url)").status.rawValue / 100 == 4)
            try await branch.ben.wait(.seconds(11))
            let entries = try await branch.ben.get("audit?drive=ben").list("entries")
            // The reads of the first second have an entry of their own.
            let counts = entries.filter { $0["action"] == "read" }
                .compactMap { $0.value("count").integer(as: Int.self) }
            expectEqual(counts.reduce(0, +), 4)
            expectTrue(counts.count <= (atCache ? 1 : 2))
        }
    }

    @Test func `a hot URL is rate limited`() throws {
        var settings = SimulatedClusterSettings()
        settings.edge.clientRequests = 20
        try Branch.run(settings) { branch in
            let file = try await HotFile(branch, atCache: false, size: 100)
            var status = Status.ok
            for _ in 0..<500 where status == .ok {
                status = try await file.client.request("GET \(file.url)").status
            }
            expectEqual(status, .tooManyRequests)
            expectTrue(file.hotCount > 10)
        }
    }
}
