internal import COpenSSL
public import Primitives

/// A certificate authority of a cluster: its root, whose key the operator keeps, or an
/// intermediate, which meta nodes hold to certify nodes.
///
/// Methods throw a `CertificateError` if OpenSSL fails, or a name or key is invalid.
public struct CertificateAuthority: Sendable {
    /// Authorities are replaced when the operator decides so, never because of a date.
    public static let validity: Duration = .seconds(100 * 365 * 86_400)
    public static let issuedValidity: Duration = .seconds(90 * 86_400)
    /// How far certificates are backdated, to tolerate clock skew.
    public static let backdating: Duration = .seconds(3_600)
    /// Authorities are backdated further, since a corrected clock doesn't replace them.
    private static let authorityBackdating: Duration = .seconds(10 * 365 * 86_400)
    /// How long after an intermediate's creation nodes still accept its predecessors.
    public static let overlap: Duration = .seconds(60)

    public let cluster: ClusterID
    /// The CA certificate and its private key.
    public let pem: CertifiedKey
    private let certificate: CertificateHandle
    private let key: KeyHandle

    /// Creates the root of a new cluster, with a key from OpenSSL's random generator.
    public static func create(
        cluster: ClusterID, now: Timestamp
    ) throws(CertificateError) -> CertificateAuthority {
        try Self(cluster: cluster, under: nil, now: now)
    }

    /// Creates an intermediate under this root.
    ///
    /// - Parameter previous: The start of an intermediate that it must follow, whatever the date.
    public func createIntermediate(
        now: Timestamp, after previous: Timestamp? = nil
    ) throws(CertificateError) -> CertificateAuthority {
        try Self(cluster: self.cluster, under: self, now: now, after: previous)
    }

    private init(
        cluster: ClusterID, under root: Self?, now: Timestamp, after previous: Timestamp? = nil
    ) throws(CertificateError) {
        let key = try CertificateBuilder.makeKey()
        var start = now + (.zero - Self.authorityBackdating)
        // The intermediate with the later start replaces the other; see `IntermediateRank`. If this
        // clock is behind the one that created the previous intermediate, the new one would
        // otherwise rank below it, and nodes would reject it.
        if let previous { start = max(start, previous + .seconds(1)) }
        let builder = try CertificateBuilder(
            commonName: "Holdfast \(root == nil ? "cluster" : "intermediate") \(cluster)", key: key,
            validFrom: start, until: now + Self.validity)
        try builder.extend(
            issuer: root?.certificate,
            [
                (NID_basic_constraints, "critical,CA:TRUE,pathlen:\(root == nil ? 1 : 0)"),
                (NID_key_usage, "critical,keyCertSign,cRLSign"),
                (NID_subject_key_identifier, "hash"),
                (NID_authority_key_identifier, "keyid:always"),
                (NID_subject_alt_name, "URI:\(NodeURI.authority(of: cluster))"),
            ])
        let certificate = try builder.signed(by: root?.key ?? key)
        self.pem = CertifiedKey(
            certificatePEM: try PEM.text(of: certificate), keyPEM: try PEM.text(of: key))
        self.cluster = cluster
        self.certificate = certificate
        self.key = key
    }

    /// Loads an existing CA.
    ///
    /// - Throws: `CertificateError.unreadable`, `.notAnAuthority` or `.keyMismatch` if `pem` is not
    ///   a valid CA.
    public init(_ pem: CertifiedKey) throws(CertificateError) {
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
        // Encoded again, because the input may have both in one text, or further certificates.
        self.pem = CertifiedKey(
            certificatePEM: try PEM.text(of: certificate), keyPEM: try PEM.text(of: key))
        self.cluster = cluster
        self.certificate = certificate
        self.key = key
    }

    /// Loads an existing CA from its `text`.
    public init(text: String) throws(CertificateError) {
        try self.init(CertifiedKey(certificatePEM: text, keyPEM: text))
    }

    /// The certificate and the private key as one text.
    public var text: String { self.pem.certificatePEM + self.pem.keyPEM }

    /// The period in which this authority's own certificate is valid.
    public var period: ClosedRange<Timestamp> { X509Fields.validity(of: self.certificate.pointer) }

    /// The position of this intermediate among those of its cluster.
    public var rank: IntermediateRank { IntermediateRank(of: self.certificate.pointer) }

    /// Whether this is a root, as opposed to an intermediate.
    public var isRoot: Bool {
        let pointer = self.certificate.pointer
        return X509_NAME_cmp(X509_get_subject_name(pointer), X509_get_issuer_name(pointer)) == 0
    }

    // MARK: Issuing

    /// Creates a key, and certifies it as that of `node`.
    public func issue(
        node: NodeID, roles: NodeRoles, now: Timestamp
    ) throws(CertificateError) -> CertifiedKey {
        let pair = try CertifiedKey.selfSigned(now: now)
        let key = try CertificateChain(pem: pair.certificatePEM).publicKey
        return pair.with(certificatePEM: try self.certify(key, node: node, roles: roles, now: now))
    }

    /// Creates a key, and certifies it as that of an HTTPS server.
    public func issueServer(
        names: [String], now: Timestamp
    ) throws(CertificateError) -> CertifiedKey {
        let pair = try CertifiedKey.selfSigned(now: now)
        let key = try CertificateChain(pem: pair.certificatePEM).publicKey
        return pair.with(certificatePEM: try self.certify(key, serverNames: names, now: now))
    }

    /// Returns the chain in PEM that `node` presents to its peers, as both server and client. It
    /// names no host, so it is not valid for HTTPS.
    ///
    /// - Parameter publicKey: A SubjectPublicKeyInfo in DER.
    public func certify(
        _ publicKey: [UInt8], node: NodeID, roles: NodeRoles, now: Timestamp
    ) throws(CertificateError) -> String {
        try self.certify(
            publicKey, commonName: "Holdfast node \(node)",
            alternativeNames: ["URI:\(NodeURI.text(node, of: self.cluster, roles: roles))"],
            usage: "serverAuth,clientAuth", now: now)
    }

    /// Returns the chain in PEM of an HTTPS server, which is not valid as a node's identity.
    public func certify(
        _ publicKey: [UInt8], serverNames: [String], now: Timestamp
    ) throws(CertificateError) -> String {
        guard let first = serverNames.first else { throw .badName("") }
        return try self.certify(
            publicKey, commonName: first, alternativeNames: Self.alternativeNames(serverNames),
            usage: "serverAuth", now: now)
    }

    private func certify(
        _ publicKey: [UInt8], commonName: String, alternativeNames: [String], usage: String,
        now: Timestamp
    ) throws(CertificateError) -> String {
        let parsed = publicKey.withUnsafeBufferPointer { buffer in
            var cursor = buffer.baseAddress
            return buffer.isEmpty ? nil : d2i_PUBKEY(nil, &cursor, buffer.count)
        }
        guard let parsed else { throw .lastError(from: "d2i_PUBKEY") }
        let builder = try CertificateBuilder(
            commonName: commonName, key: KeyHandle(parsed),
            validFrom: now + (.zero - Self.backdating), until: now + Self.issuedValidity)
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
        let text = try PEM.text(of: builder.signed(by: self.key))
        return self.isRoot ? text : text + self.pem.certificatePEM
    }

    /// Formats names in OpenSSL's configuration syntax. The characters are restricted, because a
    /// comma would inject another name.
    static func alternativeNames(_ names: [String]) throws(CertificateError) -> [String] {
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
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.*"
}
