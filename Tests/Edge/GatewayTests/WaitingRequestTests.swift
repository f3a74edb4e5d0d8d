import Catalog
import Formats
import HTTPSyntax
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Requests that wait at an edge that is cut off, and continue when the partition heals. Every cut
/// here is so short that the edge doesn't refuse them by itself.
@Suite struct WaitingRequestTests {
    private static func cutOff(_ edge: Int, _ testbed: Testbed) {
        testbed.simulator.network.partition(
            [testbed[edge]], from: testbed.others(than: testbed[edge]))
    }

    /// Runs a test on three nodes, of which the second leads no group, so that cutting it off
    /// doesn't delay the others.
    private static func run(
        hasAllSlots: Bool = false,
        _ test: @escaping @Sendable (_ ada: APIClient, _ ben: APIClient) async throws -> Void
    ) throws {
        try APIClient.run(hasAllSlots: hasAllSlots) { ada, ben in
            let meta = try #require(try ada.testbed.node(1).meta)
            _ = await ada.testbed.cluster.run(on: ada.testbed[1]) { await meta.drain() }
            try await ada.wait(.seconds(1))
            try await test(ada, ben)
        }
    }

    // MARK: Revocation

    @Test(.ci, arguments: [Revocation.revokeCredentials, .revokeShare, .leaveTeam])
    func `a request that waited while its access was revoked neither reads nor writes`(
        revocation: Revocation
    ) throws {
        try Self.run(hasAllSlots: true) { ada, ben in
            let drive = revocation == .leaveTeam ? "crew" : "ada"
            try await ada.call("POST", "/v1/teams", ["name": "crew"])
            for name in ["ada", "ben"] {
                try await ada.call("PUT", "/v1/teams/crew/members/\(name)", ["role": "manager"])
            }
            try await ada.call(
                "POST", "/v1/files/ada:\(ItemNumber.root)/grants",
                ["username": "ben", "role": "manager"])
            let account = try await RevocationAccount(ben, drive: drive)
            let edge = ben.anonymous.at(1)
            let probes = account.probes.filter(revocation.stops).flatMap(Self.variants)
            // Fill the caches of credentials. The next writes empty those of content.
            var fills: [OpenRequest] = []
            for probe in probes where probe.isDownload {
                fills.append(try await OpenRequest(edge, probe.line, headers: probe.headers))
            }
            try await ada.wait(.milliseconds(50))
            for request in fills { try await request.close() }
            for path in ["/v1/content/\(drive)/docs/big", "/\(account.bucket)/big"] {
                try await account.ben.send("PUT", path, body: Array("secret".utf8))
            }
            try await ada.wait(.milliseconds(20))

            Self.cutOff(1, ada.testbed)
            var requests: [OpenRequest] = []
            for probe in probes { requests.append(try await probe.send(edge)) }
            try await revocation.carryOut(account, by: ada)
            try await ada.wait(.milliseconds(1_300))
            var waiting: [(RevocationProbe, OpenRequest)] = []
            for (probe, request) in zip(probes, requests) {
                let early = try await request.read(for: .milliseconds(1))
                if early.bytes.isEmpty { waiting.append((probe, request)) }
                // Only links that are cached may be served during a cut.
                let mayBeCached = [.bucketURL, .cloudFrontURL].contains(probe.credential)
                #expect(early.bytes.isEmpty || mayBeCached, "\(probe.line): \(early.text)")
            }
            ada.testbed.simulator.network.heal()

            for (probe, request) in waiting {
                let response = try await request.read()
                #expect(response.status >= 400, "\(probe.line.prefix(60)): \(response.text)")
            }
            let listing = try await ada.send("GET", "/\(drive)?list-type=2")
            #expect(listing.text.contains("docs/big"), "\(listing.text)")
            #expect(!listing.text.contains("docs/by-"), "\(listing.text)")
        }
    }

    /// Returns an upload, or a download as GET and as HEAD.
    private static func variants(of probe: RevocationProbe) -> [RevocationProbe] {
        switch probe.shape {
        case .upload: return [probe]
        case .wait: return []
        // The signature covers the method.
        case .download where probe.credential.isAccessKey: return [probe]
        case .download:
            let head = RevocationProbe(
                credential: probe.credential, needsPermission: probe.needsPermission,
                line: "HEAD" + probe.line.dropFirst("GET".count), headers: probe.headers,
                shape: probe.shape)
            return [probe, head]
        }
    }

    @Test(.ci) func `a link that was revoked during a cut doesn't serve the next version`() throws {
        try Self.run(hasAllSlots: true) { ada, ben in
            try await ada.call(
                "POST", "/v1/files/ada:\(ItemNumber.root)/grants",
                ["username": "ben", "role": "manager"])
            let account = try await RevocationAccount(ben, drive: "ada")
            let bucket = account.bucket
            var links: [String] = []
            for name in ["big", "next"] {
                let link = try await account.sendSigned(
                    "POST", "/f/\(bucket)/\(name)?expires-in=600&methods=GET")
                links.append(try #require(link.document?["path"]?.text))
            }
            let edge = ben.anonymous.at(1)
            try await expectEqual(edge.send("GET", links[0]).status, .ok)

            Self.cutOff(1, ada.testbed)
            let revoked = try await account.sendSigned("POST", "/f/\(bucket)?revoke=all", edge: 0)
            expectEqual(revoked.status, .ok)
            let waiting = try await OpenRequest(edge, "GET \(links[1])")
            try await account.ben.send("PUT", "/\(bucket)/next", body: Array("secret".utf8))
            // Other requests keep the stale permission in use.
            var others: [OpenRequest] = []
            defer { withExtendedLifetime(others) {} }
            for _ in 1...8 {
                others.append(try await OpenRequest(edge, "HEAD \(links[0])"))
                try await ada.wait(.milliseconds(200))
            }
            ada.testbed.simulator.network.heal()

            try await expectEqual(waiting.read().status, 403)
        }
    }

    @Test func `an administrator who was demoted during a wait gets no report`() throws {
        try Self.run { ada, ben in
            let target = "/v1/cluster/usage/accounts"
            try await ada.call("PATCH", "/v1/users/ben", ["administrator": true])
            try await ada.waitForRevocation()
            try await ben.at(1).call("GET", target)
            Self.cutOff(1, ada.testbed)
            let report = try await OpenRequest(ben.at(1), "GET \(target)")
            try await ada.call("PATCH", "/v1/users/ben", ["administrator": false])
            try await ada.wait(.milliseconds(1_300))
            ada.testbed.simulator.network.heal()

            try await expectEqual(report.read().status, 403)
        }
    }

    @Test func `a public object's lease doesn't hide an acknowledged write`() throws {
        try Self.run(hasAllSlots: true) { ada, _ in
            let (visitor, open) = (ada.anonymous.at(1), ["x-amz-acl": "public-read"])
            try await ada.expect(200, "PUT /ada-site")
            try await ada.expect(200, "PUT /ada-site/a", text: "old", headers: open)
            for _ in 1...4 {
                try await visitor.expect(200, "GET /ada-site/a")
                try await ada.wait(.milliseconds(200))
            }
            Self.cutOff(1, ada.testbed)
            try await ada.expect(200, "PUT /ada-site/a", text: "new", headers: open)
            let read = try await OpenRequest(visitor, "GET /ada-site/a")
            try await ada.wait(.milliseconds(300))
            ada.testbed.simulator.network.heal()

            try await expectEqual(read.read().body, Array("new".utf8))
        }
    }

    @Test func `a request that waited is served if its access remains`() throws {
        try Self.run { ada, _ in
            try await ada.at(1).put("ada/a", "first")
            Self.cutOff(1, ada.testbed)
            let read = try await OpenRequest(ada.at(1), "GET /v1/content/ada/a")
            let write = try await Self.put("/v1/content/ada/b", "second", ada.at(1))
            try await ada.wait(.milliseconds(1_300))
            ada.testbed.simulator.network.heal()

            try await expectEqual(read.read().body, Array("first".utf8))
            try await expectEqual(write.read().status, 201)
        }
    }

    @Test func `a slow download of a file that is purged meanwhile gets 404`() throws {
        try Self.run { ada, _ in
            let (testbed, edge) = (ada.testbed, ada.testbed[1])
            let id = try #require(try await ada.at(1).put("ada/a", "first")["id"]?.text)
            // The lookup finds the file, but its answer is so late that access is confirmed.
            for other in testbed.others(than: edge) {
                testbed.simulator.network.clog(from: other, to: edge, for: .milliseconds(600))
            }
            let read = try await OpenRequest(ada.at(1), "GET /v1/content/\(id)")
            try await ada.wait(.milliseconds(100))
            try await ada.call("DELETE", "/v1/files/\(id)")
            try await ada.call("DELETE", "/v1/trash/\(id)")

            try await expectEqual(read.read().status, 404)
        }
    }

    // MARK: Clients that disconnect

    private static func put(
        _ path: String, _ text: String, _ client: APIClient, method: String = "PUT"
    ) async throws -> OpenRequest {
        try await OpenRequest(
            client, "\(method) \(path)",
            headers: ["Connection: close", "Content-Length: \(text.utf8.count)"],
            body: Array(text.utf8))
    }

    @Test(.ci, arguments: [Duration.milliseconds(400), .milliseconds(1_300)])
    func `a write whose client has left doesn't replace a later one`(cut: Duration) throws {
        try Self.run { ada, _ in
            for path in ["/v1/content/ada/a", "/ada/b", "/dav/ada/c"] {
                try await ada.at(1).send("PUT", path, body: Array("old".utf8))
                Self.cutOff(1, ada.testbed)
                let abandoned = try await Self.put(path, "a", ada.at(1))
                try await ada.wait(.milliseconds(100))
                try await abandoned.close()
                try await ada.send("PUT", path, body: Array("b".utf8))
                try await ada.wait(cut)
                ada.testbed.simulator.network.heal()
                try await ada.wait(.seconds(5))

                let text = try await ada.send("GET", path).text
                expectEqual(text, "b", "\(path)")
            }
        }
    }

    @Test func `an account change whose client has left doesn't undo a later one`() throws {
        try Self.run { ada, ben in
            try await ada.at(1).call("PATCH", "/v1/users/ben", ["disabled": false])
            Self.cutOff(1, ada.testbed)
            let abandoned = try await Self.put(
                "/v1/users/ben", #"{"disabled": false}"#, ada.at(1), method: "PATCH")
            try await ada.wait(.milliseconds(100))
            try await abandoned.close()
            try await ada.call("PATCH", "/v1/users/ben", ["disabled": true])
            try await ada.wait(.seconds(1))
            ada.testbed.simulator.network.heal()
            try await ada.wait(.seconds(5))

            try await expectEqual(ben.send("GET", "/v1/me").status, .unauthorized)
        }
    }

    @Test func `a client that shuts down its sending side gets its write`() throws {
        try APIClient.run { ada, _ in
            let request = try await Self.put("/v1/content/ada/a", "a", ada)
            try await request.finishWriting()
            try await expectEqual(request.read().status, 201)
        }
    }
}

extension RevocationProbe {
    /// Sends the whole request.
    fileprivate func send(_ client: APIClient) async throws -> OpenRequest {
        var body: [UInt8] = []
        var headers = self.headers + ["Connection: close"]
        if case .upload(let content) = self.shape {
            body = content
            headers.append("Content-Length: \(content.count)")
        }
        return try await OpenRequest(client, self.line, headers: headers, body: body)
    }
}
