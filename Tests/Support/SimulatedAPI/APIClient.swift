import Catalog
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Testing

/// A signed-in user who sends HTTP requests to simulated edges, in virtual time.
package struct APIClient: Sendable {
    package typealias HeaderList = [(name: String, value: String)]

    /// The password of every user that `init(_:_:)` creates. It is cheap to check.
    package static let password = "correct horse"

    package let testbed: Testbed
    package let name: String
    /// The session's token. It is empty for an anonymous client.
    package let token: String
    /// The index of the node that gets the requests.
    package private(set) var edge = 0
    /// The cache node that gets the requests instead.
    private var cache: SimulatedNode?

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
        self.testbed = testbed
        self.name = name
        self.token = token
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
        client.cache = cache.machine
        return client
    }

    /// One client for each node.
    package var atEveryEdge: [APIClient] { self.testbed.cluster.machines.indices.map(self.at) }

    /// A client of the same node without a session.
    package var anonymous: APIClient { APIClient(self.testbed, self.name, token: "").at(self.edge) }

    /// Sends a request once and returns the response, whatever its status.
    ///
    /// - Parameter headers: An `Authorization` header replaces the session's; an empty one omits
    ///   it.
    @discardableResult
    package func send(
        _ method: String, _ target: String, _ headers: HeaderList = [], body: [UInt8] = [],
        edge: Int? = nil
    ) async throws -> APIResponse {
        let response = await self.testbed.send(
            Method(method), target, body, headers: headers, token: self.token,
            at: self.cache ?? self.testbed[edge ?? self.edge])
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
