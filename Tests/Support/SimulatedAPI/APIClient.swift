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

    package let stage: Stage
    package let name: String
    package let token: String

    /// Runs a test on a new three-node cluster with two users: the administrator `ada`, and `ben`.
    package static func run(
        seed: UInt64 = 1, within span: Duration = .seconds(900),
        _ test: @escaping @Sendable (_ ada: APIClient, _ ben: APIClient) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.buckets += ["ada", "ben", "crew"].compactMap { BucketName($0) }
        try Stage(seed: seed, settings).tell(within: span) { stage in
            try await test(APIClient(stage, "ada"), APIClient(stage, "ben"))
        }
    }

    /// Creates a user and signs them in.
    package init(_ stage: Stage, _ name: String) async throws {
        self.init(stage, name, token: try await stage.signIn(try #require(UserName(name))))
    }

    package init(_ stage: Stage, _ name: String, token: String) {
        self.stage = stage
        self.name = name
        self.token = token
    }

    /// Sends a request once and returns the response, whatever its status.
    ///
    /// - Parameter headers: An `Authorization` header replaces the session's. An empty one sends none.
    @discardableResult
    package func send(
        _ method: String, _ target: String, _ headers: HeaderList = [], body: [UInt8] = [],
        edge: Int = 0
    ) async throws -> APIResponse {
        let answer = await self.stage.ask(
            Method(method), target, body, headers: headers, token: self.token, at: self.stage[edge])
        return try #require(answer, "no response to \(method) \(target)")
    }

    /// Sends a JSON request once and returns the response, whatever its status.
    @discardableResult
    package func send(_ method: String, _ target: String, json: JSONValue) async throws -> APIResponse {
        try await self.send(
            method, target, [("Content-Type", "application/json")], body: json.bytes)
    }

    /// Sends a request that must succeed, and returns the JSON response (`.null` if it has none).
    @discardableResult
    package func call(_ method: String, _ target: String, _ json: JSONValue? = nil) async throws
        -> JSONValue
    {
        let answer =
            if let json { try await self.send(method, target, json: json) } else {
                try await self.send(method, target)
            }
        try #require(answer.status.rawValue < 300, "\(method) \(target): \(answer.text)")
        return answer.document ?? .null
    }

    /// Stores a file at `DRIVE/PATH`, percent-encoded, and returns its metadata.
    @discardableResult
    package func put(_ path: String, _ content: String) async throws -> JSONValue {
        let answer = try await self.send("PUT", "/v1/content/\(path)", body: Array(content.utf8))
        try #require(answer.status.rawValue < 300, "PUT \(path): \(answer.text)")
        return try #require(answer.document)
    }

    /// Lets virtual time pass.
    package func wait(_ span: Duration) async throws {
        try await self.stage.simulator.loop.sleep(for: span)
    }
}
