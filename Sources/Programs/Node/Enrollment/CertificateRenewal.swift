import Cryptography
import IORuntime
import Primitives
import Telemetry

/// Keeps a node's credentials current, by asking one meta node after another what it lacks.
///
/// That one mechanism renews certificates, and spreads a new intermediate or master key. It works
/// with an expired certificate and without a quorum.
struct CertificateRenewal: Sendable {
    /// Four periods fit into `CertificateAuthority.overlap`.
    private static let period: Duration = .seconds(15)
    /// The period while the node's certificate isn't valid.
    private static let urgentPeriod: Duration = .seconds(1)

    let credentials: NodeCredentials
    let configuration: NodeConfiguration
    let directory: String
    let known: KnownNodes
    let environment: any Environment
    let logger: Logger

    /// Installs credentials, and logs what has changed.
    func install(_ credentials: Credentials) async throws(EnrollmentError) {
        let changed = try await self.environment.blocking(.disk) { () throws(EnrollmentError) in
            try self.credentials.install(credentials, into: self.directory)
        }
        guard !changed.isEmpty else { return }
        self.logger.info("renewed credentials", ["files": changed.joined(separator: ",")])
    }

    /// Renews a meta node's own certificates, if they are due. A failure is logged.
    func renewLocally() async {
        do { try await self.install(Credentials()) } catch {
            self.logger.error("cannot renew the node's certificates", ["reason": "\(error)"])
        }
    }

    /// Runs on the first loop until it shuts down.
    ///
    /// - Parameter issuer: This node's own issuer, if it is a meta node.
    func run(issuer: CertificateIssuer?) async {
        // Starting at the node's own number spreads the nodes' requests over their contacts.
        var turn = Int(self.configuration.node.rawValue)
        var reported: EnrollmentError?
        while true {
            if issuer != nil { await self.renewLocally() }
            let failure = await self.ask(beginningAt: turn, issuer)
            turn += 1
            let (chain, now) = (self.credentials.chain, self.environment.wallClock)
            if RenewalPolicy.isFresh(chain, at: now) {
                reported = nil
            } else if let failure, reported == nil {
                self.logger.warning("cannot renew the node's certificate", ["reason": "\(failure)"])
                reported = failure
            }
            let pause = chain.validity.contains(now) ? Self.period : Self.urgentPeriod
            do { try await self.environment.loops[0].sleep(for: pause) } catch { return }
        }
    }

    /// Tries the nodes in turn until one answers. Returns the last failure if none does.
    private func ask(beginningAt turn: Int, _ issuer: CertificateIssuer?) async -> EnrollmentError?
    {
        var application = self.credentials.application
        application.newestMasterKey = issuer?.masterKeys?.newest.id
        let contacts = self.contacts
        var failure = EnrollmentError.unavailable("no meta node is known")
        for offset in 0..<max(1, contacts.count) {
            do {
                if !contacts.isEmpty {
                    try await self.install(
                        EnrollmentExchange.send(
                            .apply(application), to: contacts[(turn + offset) % contacts.count],
                            security: self.credentials.security, in: self.environment))
                } else if let issuer {
                    // The only meta node must get its key recorded too.
                    let key = self.credentials.chain.publicKey
                    _ = try await issuer.answer(
                        application,
                        from: Applicant(publicKey: key, certifiedNode: application.node))
                } else {
                    break
                }
                return nil
            } catch { failure = error }
        }
        return failure
    }

    /// The other meta nodes or, for a cache node, the edges.
    private var contacts: [JoinToken.Contact] {
        let own = self.configuration
        return self.known.addresses(besides: own).sorted { $0.key < $1.key }
            .filter { node, _ in
                node != own.node
                    && (own.roles == .cache
                        || self.known.roles(of: node, besides: own).contains(.meta))
            }
            .map { JoinToken.Contact(node: $0.key, address: $0.value) }
    }
}
