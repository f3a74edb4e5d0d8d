import Catalog
import CatalogNames
import Cryptography
import Formats
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Testing

/// The answer of an edge to one request.
package struct APIResponse: Sendable {
    package let status: Status
    package let headers: Headers
    package let body: [UInt8]

    package var document: JSONValue? { JSONValue(self.body) }
    package var text: String { String(decoding: self.body, as: UTF8.self) }
}

extension Stage {
    /// Creates a user who is an administrator if the name is `ada`, and a session of theirs. Returns its token.
    package func signIn(_ user: UserName) async throws -> String {
        let password = PasswordRecord(
            salt: [1], costBits: PasswordRecord.newCostBits, sha256: SHA256.hash([1]))
        let group = try await self.add(
            user, isAdministrator: user.text == "ada", password: password)
        let secret = PersonalSecret(.session, in: user.slot, random: Array(user.text.utf8))
        let session = CreateUserSession(
            user: user, token: SessionToken(of: secret.text), label: "test",
            lifetimeSeconds: 86_400, password: password.sha256)
        let signedIn = try await self.decide(AnyCommand(session), in: group)
        #expect(signedIn == CommandResult(CreateUserSession.Outcome.signedIn))
        return secret.text
    }

    /// Sends one request of a session to an edge, from the laptop. Nil if no answer came.
    package func ask(
        _ method: HTTPSyntax.Method, _ target: String, _ body: [UInt8],
        headers extra: [(name: String, value: String)] = [], token: String,
        at machine: SimulatedNode
    ) async -> APIResponse? {
        let environment = self.cluster.laptop.environment
        let answer: APIResponse?? = await self.cluster.ask(self.cluster.laptop) {
            let loop = environment.simulatedLoops[0]
            let client = HTTPClient(environment, loop: loop)
            defer { client.closeUnused() }
            do {
                var headers = HeaderBlock()
                if !extra.contains(where: { $0.name == "Authorization" }) {
                    try headers.add("Authorization", "Bearer \(token)")
                }
                for (name, value) in extra where !value.isEmpty { try headers.add(name, value) }
                let request = try OutgoingRequest(
                    method, target: target, host: machine.host, headers: headers)
                let response = try await client.send(
                    request, to: HTTPEndpoint(SimulatedClient.edge(of: machine)),
                    body: body.isEmpty ? .none : .bytes(body), deadline: loop.now + .seconds(35))
                return APIResponse(
                    status: response.head.status, headers: response.head.headers,
                    body: try await response.collect(limit: 1 << 20))
            } catch { return nil }
        }
        return answer ?? nil
    }
}
