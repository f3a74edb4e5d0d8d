import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Testing

extension Testbed {
    /// A socket buffer so small that a response stalls until the client reads on.
    package static let socketBufferBytes = 32 << 10

    /// Creates a user with `APIClient.password`, signs them in, and returns the session's token.
    /// The user `ada` is an administrator.
    package func signIn(_ user: UserName, lifetimeSeconds: UInt32 = 86_400) async throws -> String {
        let password = APIClient.passwordRecord
        let group = try await self.add(
            user, isAdministrator: user.text == "ada", password: password)
        let secret = BearerToken(.session, in: user.slot, random: Array(user.text.utf8))
        let session = CreateUserSession(
            user: user, token: TokenHash(of: secret.text), label: "test",
            lifetimeSeconds: lifetimeSeconds, password: password.sha256)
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
        await APIClient(self, "test", token: token).attempt(
            method.description, target, headers: extra, body: body,
            at: SimulatedClient.edge(of: machine), from: source)
    }
}
