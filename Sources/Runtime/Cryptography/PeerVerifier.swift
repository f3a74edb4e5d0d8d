internal import COpenSSL
internal import Primitives

/// Verifies the peer's certificate during the handshake, so that a rejected peer receives an alert.
/// `@unchecked Sendable`: only its own connection uses it.
final class PeerVerifier: @unchecked Sendable {
    enum Expectation {
        /// A node of the cluster that is not revoked. If an ID is given, it must match.
        case node(NodeID?, ClusterID, isRevoked: @Sendable (NodeID) -> Bool)
        /// Any certificate whose chain and host name OpenSSL accepts.
        case validChain
    }

    private let expectation: Expectation
    /// The peer's authenticated identity.
    private(set) var identity = PeerIdentity.anonymous
    /// The reason that the certificate was rejected.
    private(set) var reason: String?

    init(_ expectation: Expectation) { self.expectation = expectation }

    /// Makes every connection of `context` call the verifier that is attached to it.
    static func install(in context: OpaquePointer) {
        SSL_CTX_set_cert_verify_callback(
            context,
            { store, _ in
                let index = SSL_get_ex_data_X509_STORE_CTX_idx()
                guard let ssl = X509_STORE_CTX_get_ex_data(store, index),
                    let check = SSL_get_ex_data(OpaquePointer(ssl), PeerVerifier.dataIndex)
                else { return 0 }
                let verifier = Unmanaged<PeerVerifier>.fromOpaque(check).takeUnretainedValue()
                return verifier.accepts(store) ? 1 : 0
            }, nil)
    }

    /// Attaches the verifier to a connection, which must not outlive it.
    func attach(to ssl: OpaquePointer) {
        SSL_set_ex_data(ssl, Self.dataIndex, Unmanaged.passUnretained(self).toOpaque())
    }

    /// The `ex_data` index that OpenSSL reserves for the application.
    private static let dataIndex: Int32 = 0

    private func accepts(_ store: OpaquePointer?) -> Bool {
        guard X509_verify_cert(store) == 1 else {
            let error = X509_STORE_CTX_get_error(store)
            self.reason = X509_verify_cert_error_string(Int(error)).map { String(cString: $0) }
            return false
        }
        switch self.expectation {
        case .validChain:
            return true
        case .node(let expected, let cluster, let isRevoked):
            let uri = NodeURI.of(X509_STORE_CTX_get0_cert(store))
            guard let uri, let named = NodeURI.parse(uri) else {
                return self.refuse(store, "not a node certificate")
            }
            guard named.cluster == cluster else {
                return self.refuse(store, "issued for cluster \(named.cluster), not \(cluster)")
            }
            if let expected, named.node != expected {
                return self.refuse(store, "issued for node \(named.node), not \(expected)")
            }
            guard !isRevoked(named.node) else {
                X509_STORE_CTX_set_error(store, X509_V_ERR_CERT_REVOKED)
                self.reason = "node \(named.node) is revoked"
                return false
            }
            self.identity = .node(named.node, cluster: cluster, roles: named.roles)
            return true
        }
    }

    private func refuse(_ store: OpaquePointer?, _ reason: String) -> Bool {
        X509_STORE_CTX_set_error(store, X509_V_ERR_HOSTNAME_MISMATCH)
        self.reason = reason
        return false
    }
}
