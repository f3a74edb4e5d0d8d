internal import COpenSSL
internal import COpenSSLShim
public import Primitives

/// An error in creating or reading a certificate.
public enum CertificateError: Error, Equatable, Sendable {
    /// The text has no certificate or key in PEM that OpenSSL can read.
    case unreadable(what: String, reason: String)
    /// The certificate is not the CA certificate of a Holdfast cluster.
    case notAnAuthority
    /// The private key does not match the certificate.
    case keyMismatch
    /// The name is neither a host name nor an IP address.
    case badName(String)
    /// The OpenSSL function `call` failed.
    case openSSL(call: String, reason: String)

    static func lastError(from call: String) -> CertificateError {
        .openSSL(call: call, reason: OpenSSLErrors.takeReason() ?? "no reason given")
    }
}

extension CertificateError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unreadable(let what, let reason): "cannot read the \(what): \(reason)"
        case .notAnAuthority: "the certificate is not the CA certificate of a Holdfast cluster"
        case .keyMismatch: "the private key does not match the certificate"
        case .badName(let name): "'\(name)' is not a valid host name or IP address"
        case .openSSL(let call, let reason): "\(call) failed: \(reason)"
        }
    }
}

/// A certificate, optionally followed by its intermediate certificates, and its private key, in
/// PEM.
@Memberwise
public struct CertifiedKey: Equatable, Sendable, CustomStringConvertible, CustomReflectable {
    public let certificatePEM: String
    public let keyPEM: String

    /// Creates a key with a self-signed certificate, which proves only that its holder has the key.
    ///
    /// - Parameter keyPEM: An existing key to use, or `nil` to generate one.
    /// - Throws: `CertificateError` if the key is unreadable or OpenSSL fails.
    public static func selfSigned(
        keyPEM: String? = nil, now: Timestamp
    ) throws(CertificateError) -> CertifiedKey {
        let key =
            if let keyPEM { try PEM.privateKey(in: keyPEM) } else {
                try CertificateBuilder.makeKey()
            }
        // The certificate only carries the public key. Peers don't check an applicant's dates,
        // so it needs no period of validity.
        let builder = try CertificateBuilder(
            commonName: "Holdfast applicant", key: key, validFrom: now, until: now)
        try builder.extend(issuer: nil, [])
        return CertifiedKey(
            certificatePEM: try PEM.text(of: builder.signed(by: key)),
            keyPEM: try PEM.text(of: key))
    }

    /// Returns the same key with another certificate.
    public func with(certificatePEM: String) -> CertifiedKey {
        CertifiedKey(certificatePEM: certificatePEM, keyPEM: self.keyPEM)
    }

    public var description: String { "<redacted>" }
    public var customMirror: Mirror { Mirror(self, children: []) }
}

/// The URI that identifies a node in its certificate's subject alternative names (RFC 5280
/// §4.2.1.6): `holdfast://CLUSTER/node/7/store+edge`. The last segment lists the node's roles, and
/// is absent if the certificate states none.
public enum NodeURI {
    static let lengthLimit = 128
    /// The node ID in an operator's certificate.
    static let operatorNode = NodeID(.max)

    static func text(_ node: NodeID, of cluster: ClusterID, roles: NodeRoles) -> String {
        let base = "holdfast://\(cluster)/node/\(node)"
        return roles.isEmpty ? base : base + "/" + roles.names.joined(separator: "+")
    }

    static func authority(of cluster: ClusterID) -> String { "holdfast://\(cluster)/authority" }

    /// Parses a node URI. Returns `nil` unless it is in canonical form.
    public static func parse(_ text: String) -> (
        node: NodeID, cluster: ClusterID, roles: NodeRoles
    )? {
        let parts = text.splitBytes(separator: "/", omittingEmptySubsequences: false)
        guard parts.count >= 5, let cluster = ClusterID(parts[2]), let number = UInt32(parts[4]),
            let roles = parts.count == 5
                ? NodeRoles() : NodeRoles(names: parts[5].splitBytes(separator: "+")),
            Self.text(NodeID(number), of: cluster, roles: roles) == text
        else { return nil }
        return (NodeID(number), cluster, roles)
    }

    public static func parseAuthority(_ text: String) -> ClusterID? {
        let parts = text.splitBytes(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 4, let cluster = ClusterID(parts[2]),
            Self.authority(of: cluster) == text
        else { return nil }
        return cluster
    }

    /// Returns the certificate's URI, if it has exactly one.
    static func of(_ certificate: OpaquePointer?) -> String? {
        var text = [CChar](repeating: 0, count: Self.lengthLimit)
        let count = holdfast_certificate_uri(certificate, &text, text.count)
        guard count >= 0 else { return nil }
        return String(checking: text[..<count].map { UInt8(truncatingIfNeeded: $0) })
    }
}
