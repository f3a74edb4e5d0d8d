@_exported import APITesting
import Catalog
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Testing

/// A signed-in user who sends HTTP requests to simulated edges, in virtual time.
package typealias APIClient = TestClient<SimulatedCluster>

extension APIClient {
    package var testbed: Testbed { Testbed(of: self.cluster) }

    /// Runs a test on a new cluster with two users: the administrator `ada`, and `ben`.
    ///
    /// - Parameters:
    ///   - names: The users, teams and buckets that the test names besides `crew`, whether or not
    ///     it creates them. Requests for any other name fail, because no group has its slot.
    ///   - hasAllSlots: Allows any name, and access keys, whose IDs are random. It is slower.
    package static func run(
        seed: UInt64 = 1, within span: Duration = .seconds(900), nodeCount: Int = 3,
        withSlotsFor names: [String] = [], hasAllSlots: Bool = false,
        _ test: @escaping @Sendable (_ ada: APIClient, _ ben: APIClient) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = nodeCount
        settings.hasAllSlots = hasAllSlots
        settings.buckets += (["ada", "ben", "crew"] + names).compactMap { BucketName($0) }
        try Testbed(seed: seed, settings).run(within: span) { testbed in
            try await test(APIClient(testbed, "ada"), APIClient(testbed, "ben"))
        }
    }

    /// Creates a user and signs them in.
    package init(_ testbed: Testbed, _ name: String) async throws {
        self.init(testbed, name, token: try await testbed.signIn(try #require(UserName(name))))
    }

    package init(_ testbed: Testbed, _ name: String, token: String) {
        self.init(of: testbed.cluster, name: name, token: token)
        self.timeout = .seconds(35)
    }

    /// Returns a client that sends this one's requests to another node.
    package func at(_ edge: Int) -> APIClient {
        var client = self
        client.edge = edge
        return client
    }

    /// Returns a client that sends this one's requests to a cache node.
    package func through(_ cache: SimulatedCache) -> APIClient {
        var client = self
        client.cache = SimulatedClient.edge(of: cache.machine)
        return client
    }

    /// One client for each node.
    package var atEveryEdge: [APIClient] { self.testbed.cluster.machines.indices.map(self.at) }

    /// Sends a request once and returns the response, whatever its status.
    ///
    /// - Parameter headers: An `Authorization` header replaces the session's; an empty one omits
    ///   it.
    @discardableResult
    package func send(
        _ method: String, _ target: String, _ headers: HeaderList = [], body: [UInt8] = [],
        edge: Int? = nil
    ) async throws -> APIResponse {
        let response = await self.attempt(
            method, target, headers: headers, body: body,
            at: self.cache ?? SimulatedClient.edge(of: self.testbed[edge ?? self.edge]))
        return try #require(response, "no response to \(method) \(target)")
    }

    /// Sends a JSON request once and returns the response, whatever its status.
    @discardableResult
    package func send(_ method: String, _ target: String, json: JSONValue) async throws
        -> APIResponse
    {
        try await self.send(
            method, target, [("Content-Type", "application/json")], body: json.bytes)
    }

    /// Sends a request that must succeed, and returns the JSON response (`.null` if it has none).
    @discardableResult
    package func call(_ method: String, _ target: String, _ json: JSONValue? = nil) async throws
        -> JSONValue
    {
        let response =
            if let json { try await self.send(method, target, json: json) } else {
                try await self.send(method, target)
            }
        try #require(response.status.rawValue < 300, "\(method) \(target): \(response.text)")
        return response.document ?? .null
    }

    /// Stores a file at `DRIVE/PATH`, percent-encoded, and returns its metadata.
    @discardableResult
    package func put(_ path: String, _ content: String) async throws -> JSONValue {
        let response = try await self.send("PUT", "/v1/content/\(path)", body: Array(content.utf8))
        try #require(response.status.rawValue < 300, "PUT \(path): \(response.text)")
        return try #require(response.document)
    }

    /// Lets virtual time pass.
    package func wait(_ span: Duration) async throws {
        try await self.testbed.simulator.loop.sleep(for: span)
    }
}
