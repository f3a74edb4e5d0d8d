import Catalog
import CatalogNames
import Cryptography
import DriveAccess
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Testing

/// An edge's response to one request.
package struct APIResponse: Sendable {
    package let status: Status
    package let headers: Headers
    package let body: [UInt8]

    package init(_ head: ResponseHead, body: [UInt8]) {
        self.status = head.status
        self.headers = head.headers
        self.body = body
    }

    package var document: JSONValue? { JSONValue(self.body) }
    package var text: String { String(decoding: self.body, as: UTF8.self) }
}

extension Testbed {
    /// Creates a user with `APIClient.password`, signs them in, and returns the session's token.
    /// The user `ada` is an administrator.
    package func signIn(_ user: UserName) async throws -> String {
        let cost = Scrypt.Cost(costBits: 1, blockSize: 8, parallelism: 1)
        let key = Scrypt.derive(password: Array(APIClient.password.utf8), salt: [1], cost: cost)
        let password = PasswordRecord(salt: [1], costBits: 1, sha256: SHA256.hash(key ?? []))
        let group = try await self.add(
            user, isAdministrator: user.text == "ada", password: password)
        let secret = BearerToken(.session, in: user.slot, random: Array(user.text.utf8))
        let session = CreateUserSession(
            user: user, token: TokenHash(of: secret.text), label: "test",
            lifetimeSeconds: 86_400, password: password.sha256)
        let signedIn = try await self.submit(AnyCommand(session), in: group)
        #expect(signedIn == CommandResult(CreateUserSession.Outcome.signedIn))
        return secret.text
    }

    /// Sends one request to an edge, and returns `nil` if no complete response arrives.
    ///
    /// - Parameters:
    ///   - token: The session's token, or an empty string for an anonymous request.
    ///   - source: The client's machine. The default is `clientMachine`.
    package func send(
        _ method: HTTPSyntax.Method, _ target: String, _ body: [UInt8],
        headers extra: [(name: String, value: String)] = [], token: String,
        at machine: SimulatedNode, from source: SimulatedNode? = nil
    ) async -> APIResponse? {
        let source = source ?? self.cluster.clientMachine
        let environment = source.environment
        let response: APIResponse?? = await self.cluster.run(on: source) {
            let loop = environment.simulatedLoops[0]
            let client = HTTPClient(environment, loop: loop)
            defer { client.closeUnused() }
            do {
                var headers = HeaderBlock()
                if !token.isEmpty, !extra.contains(where: { $0.name == "Authorization" }) {
                    try headers.add("Authorization", "Bearer \(token)")
                }
                var host = machine.host
                for (name, value) in extra where !value.isEmpty {
                    if name == "Host" { host = value } else { try headers.add(name, value) }
                }
                let request = try OutgoingRequest(
                    method, target: target, host: host, headers: headers)
                let response = try await client.send(
                    request, to: HTTPEndpoint(SimulatedClient.edge(of: machine)),
                    body: body.isEmpty ? .none : .bytes(body), deadline: loop.now + .seconds(35))
                return APIResponse(response.head, body: try await response.collect(limit: 64 << 20))
            } catch { return nil }
        }
        return response ?? nil
    }
}
