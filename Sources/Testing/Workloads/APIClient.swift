import APITesting
import Catalog
import ClusterClient
import Formats
import HTTPSyntax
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

    /// Returns the URL with which the text editor saves `bytes`. It needs `If-Match`.
    static func saveTarget(of bytes: [UInt8], to file: String, keepsVersion: Bool) -> String {
        let id = Hex.encode(Array(HashedContent.hash(of: bytes).prefix(8)))
        return "/v1/files/\(file)/text?size=\(bytes.count)&save_id=\(id)&keep=\(keepsVersion)"
    }

    /// Reads a file, and saves new content as the text editor does. Returns whether that succeeded.
    ///
    /// - Parameter isExpected: Whether the user wants to replace what they have read.
    func save(
        _ bytes: [UInt8], to file: String, keepsVersion: Bool, _ model: ContentModel?,
        through machine: SimulatedNode, if isExpected: ([UInt8]) -> Bool = { _ in true }
    ) async -> Bool {
        guard let old = await self.send("GET", "/v1/content/\(file)", through: machine),
            old.isSuccess, isExpected(old.body)
        else { return false }
        model?.save(HashedContent(bytes), over: keepsVersion ? nil : HashedContent(old.body))
        return await self.send(
            "PUT", Self.saveTarget(of: bytes, to: file, keepsVersion: keepsVersion),
            headers: [("If-Match", old.headers.text("etag") ?? "")], body: bytes, through: machine
        )?.isSuccess == true
    }
}
