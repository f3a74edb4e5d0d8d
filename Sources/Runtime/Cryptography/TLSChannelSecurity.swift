internal import COpenSSL
internal import COpenSSLShim
public import IORuntime
public import Primitives

/// Secures channels with OpenSSL, using TLS 1.3 (RFC 8446), or for HTTPS also TLS 1.2. All
/// connections and loops share its contexts. To change certificates, create a new value and use it
/// for new connections.
public struct TLSChannelSecurity: ChannelSecurity {
    /// The certificate authorities that a client trusts.
    public enum Trust: Sendable {
        /// The system's trust store.
        case system
        /// The given CA certificates, in PEM.
        case authorities(String)
        /// Both. The text may be empty.
        case systemAnd(String)
    }

    private enum Purpose: Sendable {
        case peers(NodeTrust)
        case unverified
        case https
    }

    private let purpose: Purpose
    /// The server context, or `nil` if there is no server certificate.
    private let server: TLSContext?
    private let client: TLSContext
    private var queue: HandshakeQueue?

    /// Returns the mutual TLS configuration for connections between nodes.
    ///
    /// - Parameters:
    ///   - identity: This node's certificate and key.
    ///   - authority: The cluster's CA certificate in PEM, or several during a rotation.
    ///   - former: The certificate that `identity` replaces. Its intermediate is still accepted
    ///     during the overlap of a rotation.
    ///   - now: The clock by which certificates expire.
    ///   - isRevoked: Called in every handshake. It must not block.
    /// - Throws: `CertificateError` if a certificate or key is unreadable or they don't match.
    public static func peers(
        identity: CertifiedKey, authority: String, cluster: ClusterID,
        replacing former: CertificateChain? = nil,
        now: @escaping @Sendable () -> Timestamp,
        isRevoked: @escaping @Sendable (NodeID) -> Bool
    ) throws(CertificateError) -> TLSChannelSecurity {
        let trust = Trust.authorities(authority)
        let nodes = NodeTrust(
            cluster: cluster,
            intermediate: try CertificateChain(pem: identity.certificatePEM).intermediateRank,
            formerIntermediate: former?.intermediateRank, now: now,
            isRevoked: isRevoked)
        // A joining node has only the root's key hash, so the server presents the root too.
        let rooted = identity.with(certificatePEM: identity.certificatePEM + "\n" + authority)
        return TLSChannelSecurity(
            purpose: .peers(nodes),
            server: try TLSContext(
                .server(requiresClientCertificate: true), identity: rooted, trust: trust),
            client: try TLSContext(.client, identity: identity, trust: trust))
    }

    /// Returns the configuration of a node that has no certificate yet, for one call of `apply`.
    ///
    /// - Parameter rootKeyHash: The SHA-256 of the public key of the cluster's root.
    /// - Throws: `CertificateError` if `identity` is unreadable.
    public static func joining(
        identity: CertifiedKey, rootKeyHash: [UInt8], cluster: ClusterID,
        now: @escaping @Sendable () -> Timestamp
    ) throws(CertificateError) -> TLSChannelSecurity {
        let nodes = NodeTrust(
            cluster: cluster, rootKeyHash: rootKeyHash, now: now, isRevoked: { _ in false })
        return TLSChannelSecurity(
            purpose: .peers(nodes), server: nil,
            client: try TLSContext(.client, identity: identity, trust: nil))
    }

    /// Returns the configuration of a node that knows no cluster yet, as a server and for `apply`.
    /// It accepts any certificate, so the caller must authenticate `SecureChannel.binding`.
    ///
    /// - Throws: `CertificateError` if `identity` is unreadable.
    public static func unverified(
        identity: CertifiedKey
    ) throws(CertificateError) -> TLSChannelSecurity {
        TLSChannelSecurity(
            purpose: .unverified,
            server: try TLSContext(
                .server(requiresClientCertificate: true), identity: identity, trust: nil),
            client: try TLSContext(.client, identity: identity, trust: nil))
    }

    /// Returns the configuration for HTTPS, where only the server presents a certificate.
    ///
    /// - Parameters:
    ///   - certificate: The server's certificate and key, or `nil` for a client.
    ///   - named: A certificate that takes its place for clients that ask for one of its names.
    ///   - trust: The authorities that a client trusts.
    /// - Throws: `CertificateError` if a certificate or key is unreadable or they don't match.
    public static func https(
        certificate: CertifiedKey? = nil, named: CertifiedKey? = nil, trust: Trust = .system
    ) throws(CertificateError) -> TLSChannelSecurity {
        var server: TLSContext?
        // The context built last is the default, and switches to the earlier one by SNI.
        for case let identity? in [named, certificate] {
            server = try TLSContext(
                .server(requiresClientCertificate: false), identity: identity, trust: nil,
                allowsTLS12: true, named: server)
        }
        return TLSChannelSecurity(
            purpose: .https, server: server,
            client: try TLSContext(.client, identity: nil, trust: trust, allowsTLS12: true))
    }

    /// Returns a copy that performs handshakes in `queue`, except for `Tenant.system`.
    public func queued(in queue: HandshakeQueue?) -> Self {
        var copy = self
        copy.queue = queue
        return copy
    }

    public func secure(
        _ stream: any ByteStream, as role: ChannelRole, deadline: Instant
    ) async throws(StreamError) -> any SecureChannel {
        do throws(StreamError) {
            let channel = try self.channel(over: stream, as: role)
            try await channel.handshake(in: self.queue, by: deadline)
            return channel
        } catch {
            stream.close()
            throw error
        }
    }

    /// Connects to a node of the cluster as an `Applicant`. `nil` accepts any of its nodes.
    ///
    /// - Throws: `StreamError`, as `secure` does.
    public func apply(
        to node: NodeID?, over stream: any ByteStream, deadline: Instant
    ) async throws(StreamError) -> any SecureChannel {
        do throws(StreamError) {
            let expectation: PeerVerifier.Expectation
            switch self.purpose {
            case .peers(let trust): expectation = .server(node, trust)
            case .unverified: expectation = .anybody
            case .https: throw Self.mixedPurposes
            }
            let connection = try self.connection(self.client, over: stream)
            try connection.request(serverName: Applicant.serverName)
            let channel = TLSChannel(connection, check: PeerVerifier(expectation), over: stream)
            try await channel.handshake(by: deadline)
            return channel
        } catch {
            stream.close()
            throw error
        }
    }

    private static let mixedPurposes = StreamError.insecure(
        "peer and HTTPS configurations cannot be mixed")

    private func channel(
        over stream: any ByteStream, as role: ChannelRole
    ) throws(StreamError) -> TLSChannel {
        let expectation: PeerVerifier.Expectation =
            switch (role, self.purpose) {
            case (.server, .peers(let trust)): .client(trust)
            case (.client(let node), .peers(let trust)): .server(node, trust)
            case (.server, .https), (.clientOfHost, .https): .validChain
            case (.server, .unverified): .anybody
            case (.client, .unverified), (.clientOfHost, .unverified): throw Self.mixedPurposes
            case (.client, .https), (.clientOfHost, .peers): throw Self.mixedPurposes
            }
        let context = role == .server ? self.server : self.client
        let connection = try self.connection(context, over: stream)
        if case .clientOfHost(let host) = role { try connection.expect(host: host) }
        return TLSChannel(connection, check: PeerVerifier(expectation), over: stream)
    }

    private func connection(
        _ context: TLSContext?, over stream: any ByteStream
    ) throws(StreamError) -> TLSConnection {
        guard let context else { throw .insecure("no server certificate is configured") }
        let carriesSealed = if case .https = self.purpose { false } else { true }
        return try TLSConnection(context, over: stream, carriesSealed: carriesSealed)
    }
}

/// An `SSL_CTX`. `@unchecked Sendable`: it is immutable, and OpenSSL's reference counts are atomic.
final class TLSContext: @unchecked Sendable {
    enum Side {
        case server(requiresClientCertificate: Bool)
        case client
    }

    let pointer: OpaquePointer
    let isServer: Bool
    /// The context for clients that ask for a name in its certificate (SNI, RFC 6066 §3).
    private let named: TLSContext?

    /// The handshake messages, including later key updates, after which a client's input ends.
    private static let maxMessages = 32
    private static let maxChainBytes = 16 << 10

    init(
        _ side: Side, identity: CertifiedKey?, trust: TLSChannelSecurity.Trust?,
        allowsTLS12: Bool = false, named: TLSContext? = nil
    ) throws(CertificateError) {
        self.named = named
        self.isServer = if case .server = side { true } else { false }
        let method = self.isServer ? TLS_server_method() : TLS_client_method()
        guard let pointer = SSL_CTX_new(method) else { throw .lastError(from: "SSL_CTX_new") }
        self.pointer = pointer
        guard holdfast_ssl_ctx_only_tls13(pointer) == 1 else {
            throw .lastError(from: "SSL_CTX_set_min_proto_version")
        }
        guard !allowsTLS12 || holdfast_ssl_ctx_allow_tls12(pointer) == 1 else {
            throw .lastError(from: "SSL_CTX_set_cipher_list")
        }
        if self.isServer { try self.limitWork() }
        holdfast_ssl_ctx_set_modes(pointer)
        holdfast_ssl_ctx_read_ahead(pointer)
        holdfast_ssl_ctx_without_session_cache(pointer)
        SSL_CTX_set_num_tickets(pointer, Self.ticketCount(side))
        PeerVerifier.install(in: pointer)
        switch side {
        case .server(requiresClientCertificate: true):
            SSL_CTX_set_verify(pointer, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nil)
        case .server(requiresClientCertificate: false):
            SSL_CTX_set_verify(pointer, SSL_VERIFY_NONE, nil)
            holdfast_ssl_ctx_offer_http2(pointer)
        case .client:
            SSL_CTX_set_verify(pointer, SSL_VERIFY_PEER, nil)
        }
        if let identity { try self.use(identity) }
        if let trust { try self.trust(trust) }
        if let named { holdfast_ssl_ctx_switch_by_name(pointer, named.pointer) }
    }

    deinit { SSL_CTX_free(self.pointer) }

    /// Bounds the computation that one client can cause.
    private func limitWork() throws(CertificateError) {
        SSL_CTX_ctrl(self.pointer, SSL_CTRL_SET_MAX_CERT_LIST, Self.maxChainBytes, nil)
        SSL_CTX_set_msg_callback(self.pointer) { isSent, _, type, _, _, ssl, argument in
            guard isSent == 0, type == SSL3_RT_HANDSHAKE else { return }
            // A C callback can't capture state, so its per-connection argument holds the count.
            let count = Int(bitPattern: argument) + 1
            SSL_ctrl(ssl, SSL_CTRL_SET_MSG_CALLBACK_ARG, 0, .init(bitPattern: count))
            guard count > TLSContext.maxMessages else { return }
            SSL_set_shutdown(ssl, SSL_get_shutdown(ssl) | SSL_RECEIVED_SHUTDOWN)
        }
        // No finite-field groups (CVE-2002-20001). The post-quantum one needs OpenSSL 3.5.
        let hybrid = OpenSSL_version_num() >= 0x3050_0000 ? "?X25519MLKEM768:" : ""
        var groups = Array((hybrid + "X25519:P-256:P-384:P-521").utf8CString)
        guard SSL_CTX_ctrl(self.pointer, SSL_CTRL_SET_GROUPS_LIST, 0, &groups) == 1 else {
            throw .lastError(from: "SSL_CTX_set1_groups_list")
        }
    }

    /// Returns the number of session tickets to issue per handshake (RFC 8446 §4.6.1).
    ///
    /// Nodes get none, because a ticket would outlive the revocation of their certificate. HTTPS
    /// clients have no certificate and get one. Tickets are stateless and encrypted with a key of
    /// this context, so another edge, a restart or a new certificate requires a full handshake.
    private static func ticketCount(_ side: Side) -> Int {
        switch side {
        case .server(requiresClientCertificate: false): 1
        case .server(requiresClientCertificate: true), .client: 0
        }
    }

    private func use(_ identity: CertifiedKey) throws(CertificateError) {
        let certificates = try PEM.certificates(in: identity.certificatePEM)
        let key = try PEM.privateKey(in: identity.keyPEM)
        guard SSL_CTX_use_certificate(self.pointer, certificates[0].pointer) == 1 else {
            throw .lastError(from: "SSL_CTX_use_certificate")
        }
        guard SSL_CTX_use_PrivateKey(self.pointer, key.pointer) == 1 else {
            OpenSSLErrors.clear()
            throw .keyMismatch
        }
        for certificate in certificates.dropFirst() {
            guard holdfast_ssl_ctx_add_chain_certificate(self.pointer, certificate.pointer) == 1
            else { throw .lastError(from: "SSL_CTX_add1_chain_cert") }
        }
    }

    private func trust(_ trust: TLSChannelSecurity.Trust) throws(CertificateError) {
        switch trust {
        case .system:
            guard SSL_CTX_set_default_verify_paths(self.pointer) == 1 else {
                throw .lastError(from: "SSL_CTX_set_default_verify_paths")
            }
        case .systemAnd(let text):
            try self.trust(.system)
            if !text.isEmpty { try self.trust(.authorities(text)) }
        case .authorities(let text):
            let store = SSL_CTX_get_cert_store(self.pointer)
            for certificate in try PEM.certificates(in: text) {
                guard X509_STORE_add_cert(store, certificate.pointer) == 1 else {
                    throw .lastError(from: "X509_STORE_add_cert")
                }
            }
        }
    }
}
