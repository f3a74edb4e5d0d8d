import Cryptography
import HTTPTransport
import IORuntime
import Primitives

/// The security of a node's connections: TLS, or asserted identities in the simulator.
package struct NodeSecurity: Sendable {
    package var peers: any ChannelSecurity
    /// The security of the HTTPS listener, or `nil` if there is none.
    package var https: (any ChannelSecurity)?
    /// `peers`, if it is a certificate that can be renewed.
    let credentials: NodeCredentials?
    /// `https`, if it is a certificate that can be reloaded from its files.
    let serverCertificate: ServerCertificate?
    /// The other nodes, including those whose certificates `peers` rejects.
    package let known: KnownNodes
    /// The security of calls to servers outside the cluster.
    package let outbound: OutboundNetwork

    package init(
        peers: any ChannelSecurity, https: (any ChannelSecurity)?,
        known: KnownNodes = KnownNodes(), outbound: OutboundNetwork = OutboundNetwork()
    ) {
        self.peers = peers
        self.https = https
        self.credentials = peers as? NodeCredentials
        self.serverCertificate = https as? ServerCertificate
        self.known = known
        self.outbound = outbound
    }

    /// Sets up TLS with the certificates of an identity.
    ///
    /// - Throws: `CertificateError` if a certificate is malformed or doesn't match its key.
    package init(_ identity: NodeIdentity, in environment: any Environment) throws(CertificateError)
    {
        let known = KnownNodes()
        let credentials = try NodeCredentials(identity, known: known, in: environment)
        self.init(peers: credentials, https: credentials.server, known: known)
    }

    /// The current certificates: `node`, `https`, `acme`, `intermediate` and `root`.
    package var certificates: [(name: String, validity: ClosedRange<Timestamp>)] {
        self.credentials?.validities ?? []
    }
}
