import Catalog
import ClusterClient
import Cryptography
import Gateway
import IORuntime
import Primitives

/// The operator's commands that need the cluster's root: inviting a node, and replacing the
/// intermediate. They throw an `OperatorError`.
package struct OperatorAuthority: Sendable {
    private let admin: ClusterOperator
    private let root: CertificateAuthority

    package init(_ admin: ClusterOperator, root: CertifiedKey) throws {
        self.admin = admin
        self.root = try Self.certifying { try CertificateAuthority(root) }
    }

    /// Creates the token with which one node can join.
    ///
    /// - Parameters:
    ///   - zone: The node's zone, or `nil` for that of its machine.
    ///   - url: The URL of a cache node, and `nil` for any other.
    package func invite(
        roles: NodeRoles, zone: String? = nil, url: PublicURL? = nil, lifetime: Duration
    ) async throws -> JoinToken {
        let root = try Self.certifying { try CertificateChain(pem: self.root.pem.certificatePEM) }
        let nodes = try await self.admin.nodes()
        let site = url.map { CacheSite(url: $0.description) }
        if let site { try Self.checkHasOwnHost(site, among: nodes) }
        let environment = self.admin.environment
        let secret = environment.randomBytes(JoinToken.secretBytes)
        let offer = JoinOffer(
            secret: TokenHash(of: secret), expires: environment.wallClock + lifetime,
            roles: roles, zone: zone, cacheSite: site)
        var contacts: [JoinToken.Contact] = []
        for contact in Self.contacts(roles == .cache ? .edge : .meta, among: nodes)
        where contacts.count < JoinToken.maxContacts {
            let deadline = environment.now + Self.probeTimeout
            if await self.admin.cluster.responds(contact.node, by: deadline) {
                contacts.append(contact)
            }
        }
        guard !contacts.isEmpty else {
            throw OperatorError.cluster("no node that could admit it responds")
        }
        switch try await self.admin.proposeToSystem(CreateJoinToken(offer)) {
        case .joinTokenCreated(let node):
            return JoinToken(
                cluster: self.root.cluster, node: node,
                rootKeyHash: SHA256.hash(root.publicKey), secret: secret, contacts: contacts)
        }
    }

    private static let probeTimeout: Duration = .seconds(1)

    /// Gives the meta nodes a new intermediate. The other nodes follow by themselves.
    ///
    /// - Returns: The meta nodes that didn't take it, with the reasons. At least one did.
    package func rotateIntermediate() async throws -> [String] {
        try await self.rotateIntermediate(after: nil)
    }

    private func rotateIntermediate(after previous: Timestamp?) async throws -> [String] {
        let contacts = Self.contacts(.meta, among: try await self.admin.nodes())
        let (environment, root) = (self.admin.environment, self.root)
        let (intermediate, security) = try Self.certifying {
            let now = environment.wallClock
            let security = try TLSChannelSecurity.peers(
                identity: try CertifiedKey.selfSigned(now: now), authority: root.pem.certificatePEM,
                cluster: root.cluster, now: { environment.wallClock }, isRevoked: { _ in false })
            return (try root.createIntermediate(now: now, after: previous), security)
        }
        let request = EnrollmentRequest.install(intermediate: intermediate.text)
        let answers = await contacts.concurrentResults {
            (contact) async throws(EnrollmentError) -> Credentials in
            let address = self.admin.configuration.routes[contact.node] ?? contact.address
            return try await EnrollmentExchange.send(
                request, to: contact.node, at: address, security, environment)
        }
        var failures: [String] = []
        var laterStarts: [Timestamp] = []
        for (contact, answer) in zip(contacts, answers) {
            do {
                // The node may have fetched this very one from another node already.
                guard let later = try answer.get().certificate,
                    later != intermediate.pem.certificatePEM
                else { continue }
                failures.append("node \(contact.node) has a later intermediate")
                if let start = try? CertificateChain(pem: later).validity.lowerBound,
                    start < environment.wallClock
                {
                    laterStarts.append(start)
                }
            } catch { failures.append("\(error)") }
        }
        // A clock that was ahead created the current one.
        if previous == nil, let latest = laterStarts.max() {
            return try await self.rotateIntermediate(after: latest)
        }
        guard failures.count < contacts.count else {
            throw OperatorError.refused(
                "no meta node took the intermediate: \(failures.joined(separator: "; "))")
        }
        return failures
    }

    /// Checks that a cache node doesn't share its host with another node. Browsers would send it
    /// that node's cookies, and its certificate would be valid for that node.
    static func checkHasOwnHost(_ site: CacheSite, among nodes: [NodeRecord]) throws {
        let host = RenewalPolicy.host(of: site.url)
        for node in nodes where node.isPeer {
            guard let address = SocketAddress(node.address), address.host == host else { continue }
            throw OperatorError.refused(
                "a cache node needs its own host, but \(address.host) is that of node \(node.id); "
                    + "pass another --url")
        }
    }

    private static func contacts(
        _ role: NodeRoles, among nodes: [NodeRecord]
    ) -> [JoinToken.Contact] {
        nodes.filter { $0.isPeer && $0.roles.contains(role) }.compactMap { record in
            SocketAddress(record.address).map { JoinToken.Contact(node: record.id, address: $0) }
        }
    }

    private static func certifying<Value>(_ work: () throws -> Value) throws -> Value {
        do {
            return try work()
        } catch let error as CertificateError { throw OperatorError.certificate(error) }
    }
}
