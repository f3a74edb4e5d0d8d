import Cryptography
import Gateway
import Primitives

/// Decides which of a node's certificates an intermediate replaces, and with what.
struct RenewalPolicy {
    /// A certificate is renewed when less than this remains.
    static let minRemaining: Duration = .seconds(60 * 86_400)

    let intermediate: CertificateAuthority
    let now: Timestamp

    /// Returns whether a certificate is valid, and needs no renewal because of its dates.
    static func isFresh(_ chain: CertificateChain, at now: Timestamp) -> Bool {
        chain.validity.contains(now) && now + Self.minRemaining < chain.validity.upperBound
    }

    /// Returns the new certificates of a node that has been authenticated.
    ///
    /// - Parameter cacheURL: The recorded URL of a cache node.
    func renew(
        _ application: Application, publicKey: [UInt8], roles: NodeRoles, cacheURL: String? = nil
    ) throws(CertificateError) -> Credentials {
        var renewed = Credentials()
        let chain = try CertificateChain(pem: application.certificate)
        // A node that has a later intermediate than this one would refuse the result.
        if let rank = chain.intermediateRank, rank > self.intermediate.rank { return renewed }
        if !self.isCurrent(chain) {
            renewed.certificate = try self.intermediate.certify(
                publicKey, node: application.node, roles: roles, now: self.now)
        }
        guard let pem = application.serverCertificate else { return renewed }
        let server = try CertificateChain(pem: pem)
        // Only edges are trusted with users' traffic to names of their own choice.
        let names =
            roles.contains(.edge)
            ? application.serverNames
            : [cacheURL.flatMap(Self.host) ?? "node-\(application.node).invalid"]
        if !self.isCurrent(server) || !names.allSatisfy(server.isValid) {
            renewed.serverCertificate = try self.intermediate.certify(
                server.publicKey, serverNames: names, now: self.now)
        }
        return renewed
    }

    /// Returns the host name or IP address in a URL.
    static func host(of url: String) -> String? {
        PublicURL(url).map { $0.name.filter { $0 != "[" && $0 != "]" } }
    }

    private func isCurrent(_ chain: CertificateChain) -> Bool {
        chain.intermediateRank == self.intermediate.rank && Self.isFresh(chain, at: self.now)
    }
}
