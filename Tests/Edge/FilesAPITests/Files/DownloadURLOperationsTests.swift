import Catalog
import ClusterClient
import Formats
import HTTPSyntax
import IORuntime
import Node
import ObjectAccess
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

extension APIClient {
    /// Returns the entry of one file in the response to `POST /v1/download-urls`.
    fileprivate func signed(_ file: JSONValue, _ options: JSONValue = [:]) async throws -> JSONValue
    {
        try await self.expect(200, "POST download-urls", options.with(["files": [file]]))
            .value("files.0")
    }

    fileprivate func url(_ id: String, _ options: JSONValue = [:]) async throws -> String {
        try await self.signed(["id": .text(id)], options).string("origin_url")
    }

    /// Returns the status of an anonymous GET at another edge.
    fileprivate func status(of url: String) async throws -> Int {
        Int(try await self.anonymous.at(1).request("GET \(url)").status.rawValue)
    }
}

@Suite struct DownloadURLOperationsTests {
    @Test func `a batch has a URL and hashes for each readable file, and a problem for others`()
        throws
    {
        try APIClient.run { ada, ben in
            let (id, content) = (try await ben.create("ben/a.txt", "one"), Array("one".utf8))
            let files: JSONValue = [["path": "ben/a.txt"], ["path": "ben/b"], ["path": "ben"]]
            let batch = try await ben.expect(200, "POST download-urls", ["files": files]).has([
                "files": [
                    ["id": .text(id), "size": 3, "content_hash": .text(content.contentHash)],
                    ["problem": ["status": 404]], ["problem": ["status": 409]],
                ]
            ])
            let url = batch.string("files.0.url")
            expectEqual(url, batch.string("files.0.origin_url"))
            let response = try await ben.anonymous.at(2).get("\(url)&download=true")
            expectEqual(response.text, "one")
            expectEqual(response.headers.text("access-control-allow-origin"), "*")
            expectTrue(response.requiredHeader("content-disposition").hasSuffix("a.txt"))
            try await ben.anonymous.expect(206, "GET \(url)", headers: ["Range": "bytes=1-"])
            // The router refuses this before any API sees it.
            let early = try await ben.anonymous.expect(
                415, "GET \(url)",
                headers: ["Origin": "https://a.example", "Content-Encoding": "br"])
            expectEqual(early.headers.text("access-control-allow-origin"), "*")
            try await ada.signed(["id": .text(id)]).has(["problem": ["status": 404]])
        }
    }

    @Test func `a URL is stable for a session, and its path is the same for every user`() throws {
        try APIClient.run { ada, ben in
            let id = try await ben.create("ben/a")
            try await ben.grant("viewer", on: id, to: "ada")
            let first = try await ben.url(id)
            try await ben.wait(.seconds(2))
            expectEqual(try await ben.url(id), first)
            let other = try await ada.url(id)
            expectTrue(other != first)
            expectEqual(other.prefix { $0 != "?" }, first.prefix { $0 != "?" })
        }
    }

    @Test(.full) func `a URL serves its version after an overwrite, but not from the trash`() throws
    {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a", "one")
            let old = try await ben.signed(["id": .text(id)])
            expectEqual(try await ben.status(of: old.string("url")), 200)
            try await ben.wait(.seconds(120))
            try await ben.put("ben/a", "two")
            expectEqual(try await ben.anonymous.at(1).get(old.string("url")).text, "one")
            try await ben.signed(["id": .text(id), "version_id": old.value("version_id")])
                .has(["sha256": .text(Array("one".utf8).sha256)])
            try await ben.call("DELETE", "/v1/files/\(id)")
            try await ben.waitForRevocation()
            expectEqual(try await ben.status(of: old.string("url")), 404)
        }
    }

    @Test func `a URL opens nothing but its own file, even with a session`() throws {
        try APIClient.run { _, ben in
            let url = try await ben.url(try await ben.create("ben/a"))
            let id = try await ben.create("ben/b")
            let other = try await ben.url(id).prefix { $0 != "?" }
            let query = url.drop { $0 != "?" }
            for line in [
                "GET \(other)", "GET \(other)\(query)", "GET content/\(id)\(query)",
                "GET drives\(query)", "PUT \(url)", "DELETE \(url)", "GET /f/ben/a\(query)",
            ] {
                try await ben.expect(403, line)
            }
        }
    }

    @Test func `a URL expires, and can be bound to a network`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a")
            for (network, status) in [("10.0.0.0/8", 200), ("192.0.2.0/24", 403)] {
                let url = try await ben.url(id, ["network": .text(network)])
                expectEqual(try await ben.status(of: url), status)
            }
            let url = try await ben.url(id, ["expires_in": 3])
            expectEqual(try await ben.status(of: url), 200)
            try await ben.wait(.seconds(3))
            expectEqual(try await ben.status(of: url), 403)
            let mistakes: [JSONValue] = [["expires_in": 604_801], ["network": "a"], ["ip": "::1"]]
            for options in mistakes {
                try await ben.expect(
                    400, "POST download-urls", options.with(["files": [["id": .text(id)]]]))
            }
        }
    }

    @Test func `a URL without a session outlives it, but not the password`() throws {
        try APIClient.run { ada, ben in
            let id = try await ben.create("ben/a")
            let (bound, unbound) = (
                try await ben.url(id), try await ben.url(id, ["bind_session": false])
            )
            try await ben.signIn(["scope": ["role": "viewer"]]).expect(
                403, "POST download-urls", ["files": [["id": .text(id)]], "bind_session": false])
            func expect(_ statuses: [Int], after change: () async throws -> JSONValue) async throws
            {
                _ = try await change()
                try await ben.waitForRevocation()
                expectEqual(
                    [try await ben.status(of: bound), try await ben.status(of: unbound)], statuses)
            }
            try await expect([200, 200]) { .null }
            try await expect([403, 200]) { try await ben.call("DELETE", "/v1/sessions/current") }
            for (isDisabled, status) in [(true, 403), (false, 200)] {
                try await expect([403, status]) {
                    try await ada.call("PATCH", "/v1/users/ben", ["disabled": .bool(isDisabled)])
                }
            }
            try await expect([403, 403]) { try await ada.call("POST", "/v1/users/ben/invitation") }
        }
    }

    @Test func `a thumbnail's URL doesn't open the file`() throws {
        try APIClient.run { _, ben in
            let id = try await ben.create("ben/a.gif", "GIF89a")
            let url = try await ben.signed(["id": .text(id), "thumbnail": "large"])
                .has(["content_hash": .null]).string("url")
            // The simulated thumbnail process fails at random.
            try await ben.eventually { try await ben.status(of: url) == 200 }
            expectEqual(try await ben.anonymous.get(url).headers.text("content-type"), "image/jpeg")
            expectEqual(try await ben.status(of: url.replacing("/thumbnail/large", with: "")), 403)
        }
    }

    /// Has a node's identity sign a link of the thief's choice, or returns `nil` if it can't.
    private static func forge(
        _ path: String, as user: String?, on machine: SimulatedNode, _ testbed: Testbed
    ) async -> String? {
        var draft = SignedURLPolicy(
            id: SignedURLID(0), keyID: URLKeyID(0), methods: [.read, .write],
            path: .exact(Array(path.utf8)), notBeforeSeconds: 0, expirySeconds: 1 << 40,
            epochs: URLEpochs(bucket: Epoch(0), creator: Epoch(0)))
        draft.user = user.map { SignedURLUser(name: $0, session: nil) }
        let reply = await testbed.client.withAccess(on: machine) {
            [draft] access, _, deadline in
            try await access.metadata.cluster.signURLs([draft], deadline: deadline)
        }
        guard case .success(.signed(let queries)) = reply else { return nil }
        return queries.first
    }

    @Test func `links into a bucket named like a path of the files API aren't interchangeable`()
        throws
    {
        try APIClient.run { _, ben in
            let (testbed, path) = (ben.testbed, "api/parts/1/1")
            for (user, prefix) in [(nil, "/"), ("ben", "/f/")] as [(String?, String)] {
                let query = try #require(await Self.forge(path, as: user, on: testbed[0], testbed))
                let response = try await ben.anonymous.expect(403, "PUT \(prefix)\(path)?\(query)")
                expectTrue(response.text.contains("different object"), response.text)
            }
        }
    }

    @Test
    func `after a stolen node is removed and the URL key replaced, nothing that it held signs`()
        throws
    {
        try APIClient.run { _, ben in
            let (testbed, cluster) = (ben.testbed, ben.testbed.cluster)
            let id = try await ben.create("ben/a")
            let version = try await ben.get("files/\(id)").string("version_id")
            let path = "f/\(id)/\(version)"
            let admin = cluster.makeOperator()
            let stolen = try await cluster.addNode(.edge, zone: "c", by: admin)
            try await testbed.wait("it serves") { $0.cluster.running.contains { $0 === stolen } }
            let query = try #require(await Self.forge(path, as: "ben", on: stolen, testbed))
            let forged = "/\(path)?\(query)"
            expectEqual(try await ben.status(of: forged), 200)

            try await cluster.drain(stolen, by: admin)
            try await cluster.remove(cluster.nodeID(of: stolen), isLost: false, by: admin)
            try await cluster.operate {
                _ = try await admin.rotateURLKey()
                _ = try await admin.revokeKey("1")
            }
            try await ben.wait(.seconds(5))
            expectEqual(try await ben.status(of: forged), 403)
            expectEqual(await Self.forge(path, as: "ben", on: stolen, testbed), nil)
            expectEqual(try await ben.status(of: try await ben.url(id)), 200)
        }
    }
}
