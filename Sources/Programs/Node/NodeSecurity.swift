import Cryptography

/// The security of a node's connections: TLS, or asserted identities in the simulator.
package struct NodeSecurity: Sendable {
    package var peers: any ChannelSecurity
    /// The security of the HTTPS listener, or `nil` if there is none.
    package var https: (any ChannelSecurity)?
    /// `https`, if it is a certificate that can be reloaded from its files.
    let serverCertificate: ServerCertificate?
    /// The other nodes, including those whose certificates `peers` rejects.
    package let known: KnownNodes

    package init(
        peers: any ChannelSecurity, https: (any ChannelSecurity)?,
        known: KnownNodes = KnownNodes()
    ) {
        self.peers = peers
        self.https = https
        self.serverCertificate = https as? ServerCertificate
        self.known = known
    }

    /// Sets up TLS with the certificates of an identity.
    ///
    /// - Throws: `CertificateError` if a certificate is malformed or doesn't match its key.
    package init(_ identity: NodeIdentity) throws(CertificateError) {
        let known = KnownNodes()
        self.init(
            peers: try TLSChannelSecurity.peers(
                identity: identity.node, authority: identity.authority,
                cluster: identity.configuration.cluster,
                isRevoked: { known.refuses($0) }),
            https: try ServerCertificate(identity.server),
            known: known)
    }
}
