import Catalog
import ClusterClient
import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation

/// A user who sends HTTP requests to simulated edges, from the loop of the client machine.
package struct APIUser: Sendable {
    package typealias HeaderList = [(name: String, value: String)]

    /// An edge's complete response to one request.
    package struct Response: Sendable {
        package let status: Int
        package let headers: Headers
        package let body: [UInt8]

        package var isSuccess: Bool { (200..<300).contains(self.status) }
        package var json: JSONValue? { JSONValue(self.body) }
        package var text: String { String(decoding: self.body, as: UTF8.self) }
    }

    /// A step that had to succeed and didn't.
    package struct StepError: Error { package let step: String }

    /// The password of every user that `create` creates. It is cheap to check.
    package static let password = "correct horse"
    private static let maxResponseBytes = 64 << 20

    package let cluster: SimulatedCluster
    package let name: String
    /// The session's token, or `nil` for an anonymous client.
    package var token: String?
    /// How long to wait for the head of a response.
    package var timeout: Duration = .seconds(15)

    /// A client without a session.
    package var anonymous: APIUser {
        APIUser(cluster: self.cluster, name: "anonymous", token: nil, timeout: self.timeout)
    }

    /// Creates a user with a drive, and signs them in. Call it before any fault.
    ///
    /// A group must own the name's slot; see `SimulatedClusterSettings.buckets`.
    package static func create(
        _ name: String, isAdministrator: Bool = false, in cluster: SimulatedCluster
    ) async throws -> APIUser {
        let cost = Scrypt.Cost(costBits: 1, blockSize: 8, parallelism: 1)
        guard let user = UserName(name),
            let key = Scrypt.derive(password: Array(Self.password.utf8), salt: [1], cost: cost)
        else { brokenInvariant("the name and the cost are valid") }
        let reply = await SimulatedClient(cluster, bucket: user.drive).withAccess(
            on: cluster.machines[0]
        ) { access, _, deadline throws(AccessError) in
            let cluster = access.metadata.cluster
            return try await access.metadata.mappingErrors { () throws(ClusterError) in
                let key = try await cluster.generateBucketKey(for: user.drive, deadline: deadline)
                let group = try await cluster.owner(of: user.slot, deadline: deadline)
                return (key.bytes, group)
            }
        }
        guard let (wrappedKey, group) = try reply?.get() else {
            throw StepError(step: "generating the key of \(name)")
        }
        let command = CreateUser(
            name: user, isAdministrator: isAdministrator,
            password: PasswordRecord(salt: [1], costBits: 1, sha256: SHA256.hash(key)),
            wrappedKey: wrappedKey)
        guard await cluster.submit(command, to: group) == .userCreated else {
            throw StepError(step: "creating \(name)")
        }
        var client = APIUser(cluster: cluster, name: name, token: nil)
        let response = await client.signIn(through: cluster.machines[0])
        guard let token = response?.json?["token"]?.text else {
            throw StepError(step: "signing in \(name): \(response?.text ?? "no response")")
        }
        client.token = token
        return client
    }

    /// Asks for a new session. The response's `token` is the session's.
    package func signIn(through machine: SimulatedNode) async -> Response? {
        let body: JSONValue = [
            "username": .text(self.name), "password": .text(Self.password), "label": "simulation",
        ]
        return await self.anonymous.send("POST", "/v1/sessions", json: body, through: machine)
    }

    /// Sends a request once, on a new connection, to an edge or a cache node.
    ///
    /// - Parameter headers: An `Authorization` header replaces the session's.
    /// - Returns: The response, whatever its status, or `nil` if no complete one arrived. After
    ///   `nil` or a status of 500 or more, a write may have taken effect, or may still.
    package func send(
        _ method: String, _ target: String, headers: HeaderList = [], body: [UInt8] = [],
        through machine: SimulatedNode
    ) async -> Response? {
        let request: OutgoingRequest
        do {
            var block = HeaderBlock()
            if let token = self.token, !headers.contains(where: { $0.name == "Authorization" }) {
                try block.add("Authorization", "Bearer \(token)")
            }
            for (name, value) in headers { try block.add(name, value) }
            request = try OutgoingRequest(
                Method(method), target: target, host: machine.host, headers: block)
        } catch { brokenInvariant("a workload's request is well-formed: \(method) \(target)") }
        let environment = self.cluster.clientMachine.environment
        let loop = environment.simulatedLoops[0]
        let client = HTTPClient(environment, loop: loop)
        defer { client.closeUnused() }
        do {
            let response = try await client.send(
                request, to: HTTPEndpoint(SimulatedClient.edge(of: machine)),
                body: body.isEmpty ? .none : .bytes(body), deadline: loop.now + self.timeout)
            return Response(
                status: Int(response.head.status.rawValue), headers: response.head.headers,
                body: try await response.collect(limit: Self.maxResponseBytes))
        } catch { return nil }
    }

    /// Sends a request with a JSON body once.
    package func send(
        _ method: String, _ target: String, json: JSONValue, through machine: SimulatedNode
    ) async -> Response? {
        await self.send(
            method, target, headers: [("Content-Type", "application/json")], body: json.bytes,
            through: machine)
    }
}
