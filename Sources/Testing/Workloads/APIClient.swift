import APITesting
import Catalog
import ClusterClient
import Formats
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation

package typealias APIClient = TestClient<SimulatedCluster>

/// The requests of workloads, which run on the loop of the client machine.
extension APIClient {
    /// A step that had to succeed and didn't.
    package struct StepError: Error { package let step: String }

    /// Creates a user with a drive, and signs them in. Call it before any fault.
    ///
    /// A group must own the name's slot; see `SimulatedClusterSettings.buckets`.
    package static func create(
        _ name: String, isAdministrator: Bool = false, in cluster: SimulatedCluster
    ) async throws -> APIClient {
        guard let user = UserName(name) else { brokenInvariant("the name is valid") }
        let reply = await SimulatedClient(cluster, bucket: user.drive).withAccess(
            on: cluster.machines[0]
        ) { access, _, deadline in
            let cluster = access.metadata.cluster
            let key = try await cluster.generateBucketKey(for: user.drive, deadline: deadline)
            let group = try await cluster.owner(of: user.slot, deadline: deadline)
            return (key.bytes, group)
        }
        guard let (wrappedKey, group) = try reply?.get() else {
            throw StepError(step: "generating the key of \(name)")
        }
        let command = CreateUser(
            name: user, isAdministrator: isAdministrator, password: Self.passwordRecord,
            wrappedKey: wrappedKey)
        guard await cluster.submit(command, to: group) == .userCreated else {
            throw StepError(step: "creating \(name)")
        }
        try await SimulatedClient(cluster, bucket: user.drive)
            .list(user, isAdministrator: isAdministrator, through: cluster.machines[0])
        var client = APIClient(of: cluster, name: name)
        let response = await client.signIn(through: cluster.machines[0])
        guard let token = response?.document?["token"]?.text else {
            throw StepError(step: "signing in \(name): \(response?.text ?? "no response")")
        }
        client.token = token
        return client
    }

    /// Asks for a new session. The response's `token` is the session's.
    package func signIn(through machine: SimulatedNode) async -> APIResponse? {
        let body: JSONValue = [
            "username": .text(self.name), "password": .text(Self.password), "label": "simulation",
        ]
        return await self.anonymous.send("POST", "/v1/sessions", json: body, through: machine)
    }

    /// Calls `exchange` with an edge or a cache node. Returns `nil` if no response arrives.
    package func send(
        _ method: String, _ target: String, headers: HeaderList = [], body: [UInt8] = [],
        through machine: SimulatedNode
    ) async -> APIResponse? {
        do {
            return try await self.exchange(
                method, target, headers: headers, body: body,
                with: SimulatedClient.edge(of: machine))
        } catch { return nil }
    }

    /// Sends a request with a JSON body once.
    package func send(
        _ method: String, _ target: String, json: JSONValue, through machine: SimulatedNode
    ) async -> APIResponse? {
        await self.send(
            method, target, headers: [("Content-Type", "application/json")], body: json.bytes,
            through: machine)
    }
}
