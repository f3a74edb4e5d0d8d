import Catalog
import ClusterClient
import Cryptography
import IORuntime
import Primitives
import Wire

/// Verifies a user's token, and proposes the user's command if it is allowed.
package struct UserCommandCalls: Sendable {
    private let meta: MetaNode

    package init(_ meta: MetaNode) { self.meta = meta }

    /// The timeout for looking up a session in another group.
    private static let proofTimeout: Duration = .seconds(5)

    func answer(_ request: UserCommandRequest) async throws -> UserCommandAnswer {
        let command = try CatalogCommand(decoding: request.command)
        let proof: VerifiedCredential?
        // Waiting for a turn here would make the command late, and so extend its deadline.
        do {
            proof = try await TenantContext.system.run { try await self.proof(by: request.secret) }
        } catch {
            throw CallFailure("cannot verify the session: \(error)")
        }
        guard let proof, command.identity == nil, command.operation.isAllowed(to: proof) else {
            return .forbidden
        }
        if let name = (command.operation.command as? any PasswordCommand)?.name,
            let user = try await self.meta.read(UserQuery(name), of: request.group),
            try await !PasswordRule.allowsPassword(of: user, on: self.meta)
        {
            return .forbidden
        }
        let proposal = ProposeRequest(
            group: request.group, encoded: [request.command], deadline: request.deadline)
        let result = try await self.meta.commit(proposal).results.first ?? .refused(.malformed)
        if case .slotNotOwned? = result.read(as: CommandRefusal.self) {
            throw GroupRefusal.slotNotOwned
        }
        return .decided(result)
    }

    /// Verifies a token. Returns `nil` if it is invalid, or its session is restricted.
    package func proof(by text: String) async throws(ClusterError) -> VerifiedCredential? {
        guard let secret = BearerToken(text) else { return nil }
        let token = TokenHash(of: text)
        let environment = self.meta.environment
        if secret.kind == .confirmation {
            let found = try await self.meta.cluster.query(
                MailTokenQuery(token, in: secret.slot),
                deadline: environment.now + Self.proofTimeout
            ).found
            return found.flatMap { $0.purpose == .confirmation ? .confirmation($0) : nil }
        }
        guard secret.kind == .session else { return .secret(token) }
        let signedIn = try await self.meta.cluster.query(
            UserSessionQuery(token, in: secret.slot),
            deadline: environment.now + Self.proofTimeout
        ).found
        // A restricted session must not gain its user's full permissions.
        guard let signedIn, signedIn.session.mayManageAccount else { return nil }
        return .session(signedIn, age: self.meta.clock.time - signedIn.session.authenticated)
    }
}
