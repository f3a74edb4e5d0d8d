// Cryptography wraps OpenSSL. `SecureChannel` and `TLSChannelSecurity` provide TLS, with
// certificates from `CertificateAuthority`. `FrameSealing` encrypts stored data, and `MasterKey`
// wraps stored secrets. The rest are primitives: `Digest`, `HMACSHA256`, `AES256GCM`,
// `Ed25519PrivateKey`, `Scrypt` and `TOTP`.

public import IORuntime
public import Primitives

/// An authenticated and encrypted byte stream: TLS in production, or plaintext with an asserted
/// identity in simulation.
public protocol SecureChannel: ByteStream {
    /// The peer's authenticated identity.
    var peer: PeerIdentity { get }
    /// The transport for already encrypted data between nodes, or `nil` if the channel does not
    /// protect the integrity of its bytes.
    var sealedRecords: (any SealedRecordTransport)? { get }
    /// Whether the handshake has chosen HTTP/2 (ALPN, RFC 7301). Only HTTPS servers offer it.
    var usesHTTP2: Bool { get }
    /// The client, if it has connected to ask for a certificate. `peer` is then `.anonymous`.
    var applicant: Applicant? { get }
    /// A value that only the two ends of this connection share (RFC 9266), or `nil` without TLS.
    var binding: [UInt8]? { get }
}

extension SecureChannel {
    public var usesHTTP2: Bool { false }
    public var applicant: Applicant? { nil }
    public var binding: [UInt8]? { nil }
}

/// A client of the peer port that asks for a certificate. It may be anybody.
@Memberwise public struct Applicant: Equatable, Sendable {
    /// The server name (SNI, RFC 6066 §3) by which a client identifies itself as an applicant.
    static let serverName = "enrollment.holdfast.invalid"

    /// The key that the client has proven to hold, as a SubjectPublicKeyInfo in DER.
    public let publicKey: [UInt8]
    /// The node that its certificate names, if that would be accepted but for its dates.
    public let certifiedNode: NodeID?
}

/// The identity that a peer has proven.
public enum PeerIdentity: Equatable, Sendable {
    /// The peer presented no node certificate, as is the case with HTTPS.
    case anonymous
    /// The peer has the certificate of this node. `roles` is empty for the operator.
    case node(NodeID, cluster: ClusterID, roles: NodeRoles = [])

    /// The roles that the peer's certificate states.
    public var roles: NodeRoles {
        switch self {
        case .anonymous: []
        case .node(_, _, let roles): roles
        }
    }

    /// Returns whether the peer has the certificate of `node`.
    public func isNode(_ node: NodeID, of cluster: ClusterID) -> Bool {
        self == .node(node, cluster: cluster, roles: self.roles)
    }
}

/// This side's role in the handshake, and the peer that it expects.
public enum ChannelRole: Equatable, Sendable {
    /// Accepts a connection. The `ChannelSecurity` decides whether clients need a certificate.
    case server
    /// Connects to a node, which must prove to be that node of our cluster.
    case client(of: NodeID)
    /// Connects to an HTTPS server, whose certificate must be valid for this host name or address.
    case clientOfHost(String)
}

/// Establishes secure channels with one set of certificates.
public protocol ChannelSecurity: Sendable {
    /// Performs the handshake on a new stream. The channel must be used on the stream's loop, and
    /// closing it closes the stream.
    ///
    /// - Throws: `StreamError.insecure` if the handshake fails, or the stream's own error. The
    ///   stream is closed in either case.
    func secure(
        _ stream: any ByteStream, as role: ChannelRole, deadline: Instant
    ) async throws(StreamError) -> any SecureChannel
}

extension ChannelSecurity {
    /// Performs a server's handshake as `secure` does, and charges it to the client's network.
    public func accept(
        _ stream: any ByteStream, meter: (any UsageMeter)? = nil, by deadline: Instant
    ) async throws(StreamError) -> any SecureChannel {
        let context = TenantContext(.unauthenticated(from: stream.remoteAddress.host), meter: meter)
        return try await context.run { () async -> Result<any SecureChannel, StreamError> in
            do throws(StreamError) {
                return .success(try await self.secure(stream, as: .server, deadline: deadline))
            } catch { return .failure(error) }
        }.get()
    }
}
