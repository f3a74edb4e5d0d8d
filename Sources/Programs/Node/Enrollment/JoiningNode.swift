import Cryptography
import IORuntime
import Primitives

/// Creates the identity of a new node, by presenting a join token to its cluster.
package struct JoiningNode: Sendable {
    /// How long to wait for a cluster that is unreachable or has no quorum.
    private static let timeout: Duration = .seconds(30)
    private static let retryInterval: Duration = .seconds(1)

    private let token: JoinToken
    private let directory: String
    private let environment: any Environment

    package init(_ token: JoinToken, identityDirectory: String, in environment: any Environment) {
        self.token = token
        self.directory = identityDirectory
        self.environment = environment
    }

    /// Joins, and writes the identity directory. Call it on the environment's first loop.
    ///
    /// The node's key is saved before it is presented, so an interrupted join can be repeated with
    /// the same token.
    ///
    /// - Parameters:
    ///   - address: The peer address at which the other nodes reach this one.
    ///   - serverNames: The names for its HTTPS certificate.
    /// - Throws: `NodeError.cannotJoin`.
    package func join(
        address: SocketAddress, serverNames: [String], bootID: String? = nil
    ) async throws {
        let (environment, directory) = (self.environment, self.directory)
        do {
            let node = try await environment.blocking(.disk) { try self.loadOrCreateKey() }
            let server = try CertifiedKey.selfSigned(now: environment.wallClock)
            let application = Application(
                node: self.token.node, secret: self.token.secret, address: address.description,
                certificate: node.certificatePEM, serverCertificate: server.certificatePEM,
                serverNames: serverNames, bootID: bootID)
            let granted = try await self.apply(application, as: node)
            guard let configuration = granted.configuration, let root = granted.root,
                let certificate = granted.certificate, let https = granted.serverCertificate
            else { throw EnrollmentError.unavailable("the response is incomplete") }
            let identity = NodeIdentity(
                configuration: try NodeConfiguration(text: configuration), authority: root,
                node: node.with(certificatePEM: certificate),
                server: server.with(certificatePEM: https),
                intermediate: try granted.intermediate.map { try CertificateAuthority(text: $0) },
                masterKeys: try granted.masterKeys.map { try MasterKeyRing(text: $0) },
                bootstrap: nil)
            try await environment.withFiles { try identity.write(into: directory, $0) }
        } catch EnrollmentError.refused(let reason) {
            throw NodeError.cannotJoin("\(reason). Get a new token with `holdfast node add`")
        } catch EnrollmentError.unavailable(let reason) {
            throw NodeError.cannotJoin(
                "\(reason). Check that the cluster is running and that this machine reaches that "
                    + "address, then try again")
        } catch { throw NodeError.cannotJoin("\(error)") }
    }

    private func loadOrCreateKey() throws -> CertifiedKey {
        let (files, now) = (self.environment.files, self.environment.wallClock)
        let path = self.directory + "/" + NodeIdentity.File.nodeKey
        if let saved = try files.textIfExists(path) {
            return try CertifiedKey.selfSigned(keyPEM: saved, now: now)
        }
        let pair = try CertifiedKey.selfSigned(now: now)
        try files.makeDirectoryDurably(self.directory)
        try files.replace(path, with: Array(pair.keyPEM.utf8))
        return pair
    }

    private func apply(_ application: Application, as key: CertifiedKey) async throws -> Credentials
    {
        let environment = self.environment
        let deadline = environment.now + Self.timeout
        var failure = EnrollmentError.refused("the token names no node")
        repeat {
            for contact in self.token.contacts {
                let security = try TLSChannelSecurity.joining(
                    identity: key, rootKeyHash: self.token.rootKeyHash,
                    cluster: self.token.cluster, now: { environment.wallClock })
                do {
                    return try await EnrollmentExchange.send(
                        .apply(application), to: contact, security: security, in: environment)
                } catch { failure = error }
                if case .refused = failure { throw failure }
            }
            try await environment.loops[0].sleep(for: Self.retryInterval)
        } while environment.now < deadline
        throw failure
    }
}
