internal import COpenSSL
internal import COpenSSLShim
package import Primitives

/// An error in creating or reading a certificate.
package enum CertificateError: Error, Equatable, Sendable {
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
    package var description: String {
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
package struct CertifiedKey: Equatable, Sendable, CustomStringConvertible, CustomReflectable {
    package let certificatePEM: String
    package let keyPEM: String

    package init(certificatePEM: String, keyPEM: String) {
        self.certificatePEM = certificatePEM
        self.keyPEM = keyPEM
    }

    package var description: String { "<redacted>" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}

/// The URI that identifies a node in its certificate's subject alternative names (RFC 5280
/// §4.2.1.6): `holdfast://CLUSTER/node/7/store+edge`. The last segment lists the node's roles, and
/// is absent if the certificate states none.
enum NodeURI {
    static let lengthLimit = 128

    static func text(_ node: NodeID, of cluster: ClusterID, roles: NodeRoles) -> String {
        let base = "holdfast://\(cluster)/node/\(node)"
        return roles.isEmpty ? base : base + "/" + roles.names.joined(separator: "+")
    }

    static func authority(of cluster: ClusterID) -> String { "holdfast://\(cluster)/authority" }

    /// Parses a node URI. Returns `nil` unless it is in canonical form.
    static func parse(_ text: String) -> (node: NodeID, cluster: ClusterID, roles: NodeRoles)? {
        let parts = text.splitBytes(separator: "/", omittingEmptySubsequences: false)
        guard parts.count >= 5, let cluster = ClusterID(parts[2]), let number = UInt32(parts[4]),
            let roles = parts.count == 5
                ? NodeRoles() : NodeRoles(names: parts[5].splitBytes(separator: "+")),
            Self.text(NodeID(number), of: cluster, roles: roles) == text
        else { return nil }
        return (NodeID(number), cluster, roles)
    }

    static func parseAuthority(_ text: String) -> ClusterID? {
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
        return String(validating: text[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}

/// A cluster's certificate authority, which signs the certificates that nodes authenticate each
/// other with. The operator keeps its key; nodes don't have it.
package struct CertificateAuthority: Sendable {
    package static let validity: Duration = .seconds(20 * 365 * 86_400)
    package static let issuedValidity: Duration = .seconds(5 * 365 * 86_400)
    /// How far certificates are backdated, to tolerate clock skew.
    package static let backdating: Duration = .seconds(3_600)

    package let cluster: ClusterID
    /// The CA certificate and its private key.
    package let pem: CertifiedKey
    private let certificate: CertificateHandle
    private let key: KeyHandle

    /// Creates the CA of a new cluster, with a key from OpenSSL's random generator.
    ///
    /// - Throws: `CertificateError` if OpenSSL fails.
    package static func create(
        cluster: ClusterID, now: Timestamp
    ) throws(CertificateError) -> CertificateAuthority {
        let key = try CertificateBuilder.makeKey()
        let builder = try CertificateBuilder(
            commonName: "Holdfast cluster \(cluster)", key: key,
            validFrom: now + (.zero - Self.backdating), until: now + Self.validity)
        try builder.extend(
            issuer: nil,
            [
                (NID_basic_constraints, "critical,CA:TRUE,pathlen:0"),
                (NID_key_usage, "critical,keyCertSign,cRLSign"),
                (NID_subject_key_identifier, "hash"),
                (NID_subject_alt_name, "URI:\(NodeURI.authority(of: cluster))"),
            ])
        let certificate = try builder.signed(by: key)
        let pem = CertifiedKey(
            certificatePEM: try PEM.text(of: certificate), keyPEM: try PEM.text(of: key))
        return CertificateAuthority(
            cluster: cluster, pem: pem, certificate: certificate, key: key)
    }

    /// Loads an existing CA.
    ///
    /// - Throws: `CertificateError.unreadable`, `.notAnAuthority` or `.keyMismatch` if `pem` is not
    ///   a valid CA.
    package init(_ pem: CertifiedKey) throws(CertificateError) {
        let certificates = try PEM.certificates(in: pem.certificatePEM)
        guard let certificate = certificates.first,
            let uri = NodeURI.of(certificate.pointer),
            let cluster = NodeURI.parseAuthority(uri)
        else { throw .notAnAuthority }
        let key = try PEM.privateKey(in: pem.keyPEM)
        guard X509_check_private_key(certificate.pointer, key.pointer) == 1 else {
            OpenSSLErrors.clear()
            throw .keyMismatch
        }
        self.init(cluster: cluster, pem: pem, certificate: certificate, key: key)
    }

    private init(
        cluster: ClusterID, pem: CertifiedKey, certificate: CertificateHandle, key: KeyHandle
    ) {
        self.cluster = cluster
        self.pem = pem
        self.certificate = certificate
        self.key = key
    }

    /// Issues the certificate that `node` presents to its peers, as both server and client.
    ///
    /// - Parameter names: The node's host names and IP addresses.
    /// - Throws: `CertificateError.badName` for an invalid name.
    package func issue(
        node: NodeID, roles: NodeRoles, names: [String], now: Timestamp
    ) throws(CertificateError) -> CertifiedKey {
        try self.issue(
            commonName: "Holdfast node \(node)",
            alternativeNames: ["URI:\(NodeURI.text(node, of: self.cluster, roles: roles))"]
                + Self.alternativeNames(names),
            usage: "serverAuth,clientAuth", now: now)
    }

    /// Issues an HTTPS server certificate, which is not valid as a node's identity.
    ///
    /// - Throws: `CertificateError.badName` if `names` is empty or has an invalid name.
    package func issueServer(
        names: [String], now: Timestamp
    ) throws(CertificateError) -> CertifiedKey {
        guard let first = names.first else { throw .badName("") }
        return try self.issue(
            commonName: first, alternativeNames: Self.alternativeNames(names),
            usage: "serverAuth", now: now)
    }

    private func issue(
        commonName: String, alternativeNames: [String], usage: String, now: Timestamp
    ) throws(CertificateError) -> CertifiedKey {
        let key = try CertificateBuilder.makeKey()
        let builder = try CertificateBuilder(
            commonName: commonName, key: key, validFrom: now + (.zero - Self.backdating),
            until: now + Self.issuedValidity)
        try builder.extend(
            issuer: self.certificate,
            [
                (NID_basic_constraints, "critical,CA:FALSE"),
                (NID_key_usage, "critical,digitalSignature"),
                (NID_ext_key_usage, usage),
                (NID_subject_key_identifier, "hash"),
                (NID_authority_key_identifier, "keyid:always"),
                (NID_subject_alt_name, alternativeNames.joined(separator: ",")),
            ])
        let certificate = try builder.signed(by: self.key)
        return CertifiedKey(
            certificatePEM: try PEM.text(of: certificate), keyPEM: try PEM.text(of: key))
    }

    /// Formats names in OpenSSL's configuration syntax. The characters are restricted, because a
    /// comma would inject another name.
    private static func alternativeNames(_ names: [String]) throws(CertificateError) -> [String] {
        var texts: [String] = []
        for name in names {
            let isNumeric =
                name.contains(":") || name.utf8.allSatisfy { "0123456789.".utf8.contains($0) }
            let allowed = isNumeric ? "0123456789abcdefABCDEF.:" : Self.hostCharacters
            guard !name.isEmpty, name.utf8.count <= 253,
                name.utf8.allSatisfy({ allowed.utf8.contains($0) })
            else { throw .badName(name) }
            texts.append(isNumeric ? "IP:\(name)" : "DNS:\(name)")
        }
        return texts
    }

    private static let hostCharacters =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.*"
}
