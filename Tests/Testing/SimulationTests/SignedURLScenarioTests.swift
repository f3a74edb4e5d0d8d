import Catalog
import FileClient
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// Tests how quickly revoked URLs stop working.
@Suite(.short) struct SignedURLScenarioTests {
    @Test func `a signed URL that is revoked at one edge is refused at all within a second`() throws
    {
        try Testbed(seed: 101).run { testbed in
            let (kept, revoked) = try await Self.twoLinks(testbed)
            for machine in testbed.cluster.machines {
                try await testbed.waitForStatus(.ok, to: revoked.target, at: machine)
            }
            try await testbed.revoke(revoked, through: testbed[1])
            try await expectEqual(testbed.status(of: revoked.target, at: testbed[1]), .forbidden)
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            for machine in testbed.cluster.machines {
                try await expectEqual(testbed.status(of: revoked.target, at: machine), .forbidden)
                try await expectEqual(testbed.status(of: kept.target, at: machine), .ok)
            }
            expectEqual(testbed.sum(of: "holdfast_signed_urls_refused_revoked_total"), 6)
        }
    }

    @Test func `all signed URLs of a bucket can be revoked at once, and new ones work`() throws {
        try Testbed(seed: 102).run { testbed in
            let (first, second) = try await Self.twoLinks(testbed)
            for machine in testbed.cluster.machines {
                try await testbed.waitForStatus(.ok, to: first.target, at: machine)
            }
            try await testbed.requestEdge(of: testbed[2]) { client throws(FileClientError) in
                try await client.signedURLs.revokeAll(into: "photos")
            }
            // A signed URL created right afterwards at another edge has the new epoch.
            let later = try await testbed.link(to: "b", through: testbed[3])
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            for machine in testbed.cluster.machines {
                for link in [first, second] {
                    try await expectEqual(testbed.status(of: link.target, at: machine), .forbidden)
                }
                try await expectEqual(testbed.status(of: later.target, at: machine), .ok)
            }
        }
    }

    @Test(.ci) func `an edge that is partitioned from metadata serves signed URLs for at most 5 s`()
        throws
    {
        try Testbed(seed: 103).run { testbed in
            let (link, _) = try await Self.twoLinks(testbed)
            let edge = testbed[4]
            try await testbed.waitForStatus(.ok, to: link.target, at: edge)
            // Clients can still reach the edge, but it cannot reach other nodes.
            testbed.simulator.network.partition([edge], from: testbed.others(than: edge))
            let cutOff = testbed.simulator.now
            try await testbed.revoke(link, through: testbed[0])
            var lastSuccess = cutOff
            while testbed.simulator.now - cutOff < .seconds(12) {
                if try await testbed.status(of: link.target, at: edge) == .ok {
                    lastSuccess = testbed.simulator.now
                }
                try await testbed.simulator.loop.sleep(for: .milliseconds(100))
            }
            #expect(lastSuccess - cutOff < .milliseconds(5_500))
            testbed.simulator.network.heal()
            try await testbed.waitForStatus(.forbidden, to: link.target, at: edge)
        }
    }

    /// Returns signed URLs to two objects of 300 bytes.
    private static func twoLinks(_ testbed: Testbed) async throws -> (IssuedURL, IssuedURL) {
        for name in ["a", "b"] {
            let key = try key(name)
            try await testbed.retry { await $0.put(key, bytes(300, 1), through: testbed[0]) }
        }
        return (
            try await testbed.link(to: "a", through: testbed[0]),
            try await testbed.link(to: "b", through: testbed[0])
        )
    }
}

extension RareEvent {
    static let denial = RareEvent(
        "a request is denied", "holdfast_denials_total", on: { try Testbed(seed: 105) },
        scenario: Self.revokedURL.scenario)

    static let revokedURL = RareEvent(
        "a revoked URL is refused", "holdfast_signed_urls_refused_revoked_total",
        on: { try Testbed(seed: 104) }
    ) { testbed in
        let key = try key("a")
        try await testbed.retry { await $0.put(key, bytes(300), through: testbed[0]) }
        let link = try await testbed.link(to: "a", through: testbed[0])
        try await testbed.waitForStatus(.ok, to: link.target, at: testbed[2])
        try await testbed.revoke(link, through: testbed[1])
        try await testbed.waitForStatus(.forbidden, to: link.target, at: testbed[2])
    }
}

// MARK: - Requests over HTTP

extension Testbed {
    func link(
        to key: String, through machine: SimulatedNode
    ) async throws -> IssuedURL {
        let path = RemotePath(bucket: self.client.bucket.text, key: key)
        return try await self.requestEdge(of: machine) { client throws(FileClientError) in
            try await client.signedURLs.create(SignedURLOptions(path, expiresInSeconds: 3_600))
        }
    }

    func revoke(_ link: IssuedURL, through machine: SimulatedNode) async throws {
        let url = try ParsedSignedURL(link.url)
        try await self.requestEdge(of: machine) { client throws(FileClientError) in
            try await client.signedURLs.revoke(url)
        }
    }

    /// Runs `work` with a client of one machine's edge, and returns its result.
    @discardableResult
    func requestEdge<Value: Sendable>(
        of machine: SimulatedNode,
        _ work: @escaping @Sendable (FileClient) async throws(FileClientError) -> Value
    ) async throws -> Value {
        let result = await self.client.withFileClient(of: machine, work)
        return try #require(result).get()
    }

    /// Returns the status of a GET at a machine's edge, or `nil` if there is no response.
    func status(of target: String, at machine: SimulatedNode) async throws -> Status? {
        var client = APIClient(of: self.cluster)
        client.timeout = .seconds(2)
        return await client.attempt("GET", target, at: SimulatedClient.edge(of: machine))?.status
    }

    /// Polls until a GET has the given status, for at most a minute.
    func waitForStatus(
        _ status: Status, to target: String, at machine: SimulatedNode
    ) async throws {
        let end = self.simulator.now + .seconds(60)
        while try await self.status(of: target, at: machine) != status {
            guard self.simulator.now < end else {
                throw Timeout(reason: "\(machine.name) never responded with \(status)")
            }
            try await self.simulator.loop.sleep(for: .milliseconds(50))
        }
    }
}
