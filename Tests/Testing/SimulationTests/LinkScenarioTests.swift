import Catalog
import CatalogNames
import FileClient
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// Tests how quickly revoked links stop working.
struct LinkScenarioTests {
    @Test func `a link that is revoked at one edge is refused at all within a second`() throws {
        try Stage(seed: 101).tell { stage in
            let (kept, revoked) = try await Self.twoLinks(stage)
            for machine in stage.cluster.machines {
                try await stage.waitForStatus(.ok, to: revoked.target, at: machine)
            }
            try await stage.revoke(revoked, through: stage[1])
            #expect(try await stage.status(of: revoked.target, at: stage[1]) == .forbidden)
            try await stage.simulator.loop.sleep(for: .seconds(1))
            for machine in stage.cluster.machines {
                #expect(try await stage.status(of: revoked.target, at: machine) == .forbidden)
                #expect(try await stage.status(of: kept.target, at: machine) == .ok)
            }
            #expect(stage.sum(of: "holdfast_links_refused_revoked_total") == 6)
        }
    }

    @Test func `all links of a bucket can be revoked at once, and new ones work`() throws {
        try Stage(seed: 102).tell { stage in
            let (first, second) = try await Self.twoLinks(stage)
            for machine in stage.cluster.machines {
                try await stage.waitForStatus(.ok, to: first.target, at: machine)
            }
            try await stage.requestEdge(of: stage[2]) { client throws(FileClientError) in
                try await client.links.revokeAll(into: "photos")
            }
            // A link created right afterwards at another edge has the new epoch.
            let later = try await stage.link(to: "b", through: stage[3])
            try await stage.simulator.loop.sleep(for: .seconds(1))
            for machine in stage.cluster.machines {
                for link in [first, second] {
                    #expect(try await stage.status(of: link.target, at: machine) == .forbidden)
                }
                #expect(try await stage.status(of: later.target, at: machine) == .ok)
            }
        }
    }

    @Test func `an edge that is partitioned from metadata serves links for at most 5 s`()
        throws
    {
        try Stage(seed: 103).tell { stage in
            let (link, _) = try await Self.twoLinks(stage)
            let edge = stage[4]
            try await stage.waitForStatus(.ok, to: link.target, at: edge)
            // Clients can still reach the edge, but it cannot reach other nodes.
            stage.simulator.network.partition([edge], from: stage.others(than: edge))
            let cutOff = stage.simulator.now
            try await stage.revoke(link, through: stage[0])
            var lastSuccess = cutOff
            while stage.simulator.now - cutOff < .seconds(12) {
                if try await stage.status(of: link.target, at: edge) == .ok {
                    lastSuccess = stage.simulator.now
                }
                try await stage.simulator.loop.sleep(for: .milliseconds(100))
            }
            #expect(lastSuccess - cutOff < .milliseconds(5_500))
            stage.simulator.network.heal()
            try await stage.waitForStatus(.forbidden, to: link.target, at: edge)
        }
    }

    /// Returns links to two objects of 300 bytes.
    private static func twoLinks(_ stage: Stage) async throws -> (SignedLink, SignedLink) {
        for name in ["a", "b"] {
            let key = try key(name)
            try await stage.succeed { await $0.put(key, bytes(300, 1), through: stage[0]) }
        }
        return (
            try await stage.link(to: "a", through: stage[0]),
            try await stage.link(to: "b", through: stage[0])
        )
    }
}

extension RareEvent {
    static let revokedLink = RareEvent(
        "a revoked link is refused", "holdfast_links_refused_revoked_total",
        on: { try Stage(seed: 104) }
    ) { stage in
        let key = try key("a")
        try await stage.succeed { await $0.put(key, bytes(300), through: stage[0]) }
        let link = try await stage.link(to: "a", through: stage[0])
        try await stage.waitForStatus(.ok, to: link.target, at: stage[2])
        try await stage.revoke(link, through: stage[1])
        try await stage.waitForStatus(.forbidden, to: link.target, at: stage[2])
    }
}

// MARK: - Requests over HTTP

extension Stage {
    func link(
        to key: String, through machine: SimulatedNode
    ) async throws -> SignedLink {
        let path = RemotePath(bucket: self.client.bucket.text, key: key)
        return try await self.requestEdge(of: machine) { client throws(FileClientError) in
            try await client.links.create(LinkTerms(path, expiresInSeconds: 3_600))
        }
    }

    func revoke(_ link: SignedLink, through machine: SimulatedNode) async throws {
        let url = try LinkURL(link.url)
        try await self.requestEdge(of: machine) { client throws(FileClientError) in
            try await client.links.revoke(url)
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
        let environment = self.cluster.laptop.environment
        let edge = SimulatedClient.edge(of: machine)
        let result: Status?? = await self.cluster.ask(self.cluster.laptop) {
            let loop = environment.simulatedLoops[0]
            let client = HTTPClient(environment, loop: loop)
            defer { client.closeUnused() }
            do {
                let response = try await client.send(
                    try OutgoingRequest(.get, target: target, host: machine.host),
                    to: HTTPEndpoint(edge), deadline: loop.now + .seconds(2))
                _ = try await response.collect(limit: 1 << 20)
                return response.head.status
            } catch { return nil }
        }
        return result ?? nil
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
